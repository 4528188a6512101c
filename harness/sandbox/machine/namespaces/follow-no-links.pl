#!/usr/bin/perl
# Makes the kernel follow no symlink below a bind mount (`nosymfollow` in mount(8), Linux 5.10). This makes the system
# call itself, because the `mount` of util-linux 2.36 ignores that option and still succeeds.
#
# Usage: follow-no-links.pl ARCHITECTURE MOUNT_POINT
use strict;
use warnings;

my ($architecture, $mount_point) = @ARGV;

my %SYSTEM_CALLS = (x64 => { mount => 165, statfs => 137 }, arm64 => { mount => 40, statfs => 43 });
my $call_numbers = $SYSTEM_CALLS{$architecture} or die "machines need x64 or arm64, not $architecture\n";

my $MS_REMOUNT = 32;
my $MS_NOSYMFOLLOW = 256;
my $MS_BIND = 4096;
# ro, nosuid, nodev and noexec have the same bits in statfs(2) and mount(2).
my $RESTRICTIONS = 1 | 2 | 4 | 8;

# A remount replaces the mount's restrictions, and the kernel lets no ordinary user lift them.
my $statistics = "\0" x 120;
syscall($call_numbers->{statfs}, $mount_point, $statistics) == 0 or die "statfs: $!\n";
my $restrictions = unpack("x80 Q", $statistics) & $RESTRICTIONS;

my $flags = $MS_REMOUNT | $MS_BIND | $MS_NOSYMFOLLOW | $restrictions;
syscall($call_numbers->{mount}, 0, $mount_point, 0, $flags, 0) == 0 or die "mount: $!\n";
