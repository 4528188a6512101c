#!/usr/bin/perl
# The modprobe of a privileged machine. It succeeds for a module that the host's kernel has, and loads none.
# The real one needs the index in /lib/modules even for a built-in module, and many hosts can't supply that.
use strict;
use warnings;
use Config;

my @flags = grep { /^-/ } @ARGV;
my @names = map { tr/-/_/r } grep { !/^-|=/ } @ARGV;
my $removes = grep { /^(?:-[a-z]*r[a-z]*|--remove)$/ } @flags;

sub text_of {
    my ($path) = @_;
    open my $file, "<", $path or return "";

    local $/;
    return <$file>;
}

# A built-in module is in /sys/module only if it has parameters.
sub is_in_kernel {
    my ($name) = @_;
    return 1 if -d "/sys/module/$name";
    return 1 if $name =~ /^(?:bridge|br_netfilter)$/ && -d "/proc/sys/net/bridge";
    return 1 if text_of("/proc/filesystems") =~ /\t\Q$name\E$/m;

    chomp(my $release = text_of("/proc/sys/kernel/osrelease"));
    return (text_of("/lib/modules/$release/modules.builtin") =~ tr/-/_/r) =~ m{/\Q$name\E\.ko$}m;
}

# Calls init_module without a module. That can load nothing, but confine.pl's filter sees it, so the run records a refusal.
sub ask_kernel {
    local $0 = "modprobe @ARGV";
    syscall($Config{archname} =~ /^aarch64/ ? 105 : 175, 0, 0, 0);
}

my ($name) = grep { $removes ? is_in_kernel($_) : !is_in_kernel($_) } @names;
exit 0 if !defined $name;

# kubeadm's preflight tries this module and goes on. A refusal would excuse whatever else the preflight finds.
ask_kernel() if $name ne "configs";

my $verb = $removes ? "remove" : "insert";
print STDERR "modprobe: ERROR: could not $verb '$name': Operation not permitted\n";
exit 1;
