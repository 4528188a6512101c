#!/usr/bin/perl
# Runs a command as root of a new user namespace, whose other users are the account's subordinate ids (subuid(5)).
# `unshare --map-auto` does the same, but only since util-linux 2.38. Ubuntu 22.04 has 2.37.
#
# Usage: with-subordinate-ids.pl COMMAND...
use strict;
use warnings;
use POSIX qw(getgid getuid uname);

my %UNSHARE_CALL_BY_PROCESSOR = (x86_64 => 272, aarch64 => 97);
my $CLONE_NEWUSER = 0x10000000;

# Returns the first id and the size of the account's first range.
sub first_range {
    my ($file) = @_;
    my $user_name = getpwuid(getuid()) // "";
    open my $ranges, "<", $file or die "$file: $!\n";

    while (my $range = <$ranges>) {
        my ($owner, $first, $count) = $range =~ /^([^:]+):(\d+):(\d+)/ or next;
        return ($first, $count) if $owner eq $user_name || $owner eq getuid();
    }
    die "$file has no range for this user\n";
}

my $processor = (uname())[4];
my $unshare_call = $UNSHARE_CALL_BY_PROCESSOR{$processor} or die "machines need x64 or arm64, not $processor\n";

my @map_users = ("newuidmap", $$, 0, getuid(), 1, 1, first_range("/etc/subuid"));
my @map_groups = ("newgidmap", $$, 0, getgid(), 1, 1, first_range("/etc/subgid"));

# Only a process outside the new namespace may write its maps, so a child stays behind to do that.
pipe my $reader, my $writer or die "pipe: $!\n";
my $child = fork() // die "fork: $!\n";

if ($child == 0) {
    close $writer;
    exit 1 unless defined readline $reader;
    exit(system(@map_users) == 0 && system(@map_groups) == 0 ? 0 : 1);
}

syscall($unshare_call, $CLONE_NEWUSER) == 0 or die "unshare: $!\n";
syswrite $writer, "\n";
waitpid $child, 0;
exit 1 if $? != 0;

exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\n";
