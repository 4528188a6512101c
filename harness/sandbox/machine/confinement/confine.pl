#!/usr/bin/perl
# Usage: confine.pl FOLDER COMMAND...
# Runs the command so that neither it nor its descendants can change the host's clock, swap, modules or disks, even as
# the host's root. A filter (seccomp_unotify(2)) passes those system calls to refuse-calls.pl, which listens in FOLDER.
# If nothing listens there, the calls fail with ENOSYS.
#
# Every shell of a drill starts through this file, so it loads no module for its constants.
use strict;
use warnings;
use Config;

my ($folder, @command) = @ARGV;

my %X64 = (
    architecture => 0xc000003e, prctl => 157, seccomp => 317, sendmsg => 46,
    settimeofday => 164, clock_settime => 227, swapon => 167, swapoff => 168,
    init_module => 175, finit_module => 313, delete_module => 176, mknod => 133, mknodat => 259, ioctl => 16,
);
my %ARM64 = (
    architecture => 0xc00000b7, prctl => 167, seccomp => 277, sendmsg => 211,
    settimeofday => 170, clock_settime => 112, swapon => 224, swapoff => 225,
    init_module => 105, finit_module => 273, delete_module => 106, mknodat => 33, ioctl => 29,
);
my %NUMBER = $Config{archname} =~ /^aarch64/ ? %ARM64 : %X64;

my ($S_IFMT, $S_IFBLK, $FIFREEZE, $ALL_BITS) = (0xf000, 0x6000, 0xc0045877, 0xffffffff);

# systemd makes a block device with the number 0 to hide paths behind it. Nobody can open that one.
sub makes_block_device {
    my ($mode_index) = @_;
    return [ $mode_index, $S_IFMT, "==", $S_IFBLK ], [ $mode_index + 1, $ALL_BITS, "!=", 0 ];
}

# Each row has a call, what it would change, and any conditions: an argument's index, a mask, a comparison and a value.
my @REFUSED = grep { exists $NUMBER{ $_->[0] } } (
    [ "settimeofday",  "clock" ],
    [ "clock_settime", "clock" ],
    [ "swapon",        "swap" ],
    [ "swapoff",       "swap" ],
    [ "init_module",   "modules" ],
    [ "finit_module",  "modules" ],
    [ "delete_module", "modules" ],
    [ "mknod",         "disks", makes_block_device(1) ],
    [ "mknodat",       "disks", makes_block_device(2) ],
    [ "ioctl",         "disks", [ 1, $ALL_BITS, "==", $FIFREEZE ] ],
);

# The filter can't tell whether adjtimex reads the clock or sets it. Without the capability, it can only read.
sub drop_capabilities {
    my ($PR_CAPBSET_DROP, $CAP_SYS_MODULE, $CAP_SYS_TIME) = (24, 16, 25);

    for my $capability ($CAP_SYS_MODULE, $CAP_SYS_TIME) {
        syscall($NUMBER{prctl}, $PR_CAPBSET_DROP, $capability, 0, 0, 0) == 0 or die "prctl: $!\n";
    }
}

# Each instruction has an operation, the instructions to skip if true and if false, and a value.
sub filter_instructions {
    my ($LOAD, $AND, $IF_EQUAL, $RETURN) = (0x20, 0x54, 0x15, 0x06);
    my ($CALL_OFFSET, $ARCHITECTURE_OFFSET, $ARGUMENTS_OFFSET) = (0, 4, 16);
    my $allow = [ $RETURN, 0, 0, 0x7fff0000 ];
    my $notify = [ $RETURN, 0, 0, 0x7fc00000 ];

    my @instructions = ([ $LOAD, 0, 0, $ARCHITECTURE_OFFSET ], [ $IF_EQUAL, 1, 0, $NUMBER{architecture} ], $allow);
    push @instructions, [ $LOAD, 0, 0, $CALL_OFFSET ];

    for my $row (@REFUSED) {
        my ($call, undef, @conditions) = @$row;

        # A condition that doesn't hold skips to the last instruction.
        my @decision = @conditions ? ($notify, $allow) : ($notify);
        for my $condition (reverse @conditions) {
            my ($index, $mask, $comparison, $value) = @$condition;
            my @skips = $comparison eq "==" ? (0, $#decision) : ($#decision, 0);
            unshift @decision, [ $LOAD, 0, 0, $ARGUMENTS_OFFSET + 8 * $index ], [ $AND, 0, 0, $mask ], [ $IF_EQUAL, @skips, $value ];
        }

        push @instructions, [ $IF_EQUAL, 0, scalar @decision, $NUMBER{$call} ], @decision;
    }
    return @instructions, $allow;
}

# Returns the descriptor on which the refused calls arrive, or nothing.
sub install_filter {
    my ($SET_MODE_FILTER, $SPEC_ALLOW, $NEW_LISTENER) = (1, 4, 8);

    my @instructions = filter_instructions();
    my $code = join "", map { pack "S C C L", @$_ } @instructions;
    my $program = pack "S x6 P", scalar @instructions, $code;

    # Without SPEC_ALLOW, kernels before 5.16 slow a filtered process down to protect it from speculative execution.
    my $listener = syscall($NUMBER{seccomp}, $SET_MODE_FILTER, $SPEC_ALLOW | $NEW_LISTENER, $program);
    return $listener if $listener >= 0;

    # A process can have only one listener, and in WSL or LXD it has one already.
    syscall($NUMBER{seccomp}, $SET_MODE_FILTER, $SPEC_ALLOW, $program) == 0 or die "seccomp: $!\n";
    return;
}

# Sends the descriptor (SCM_RIGHTS in unix(7)), together with what each call would change.
sub hand_over {
    my ($listener) = @_;
    my ($AF_UNIX, $SOCK_DGRAM, $SOL_SOCKET, $SCM_RIGHTS) = (1, 2, 1, 1);

    # The folder's own path may be too long for a socket's address.
    open my $opened_folder, "<", $folder or return;
    my $address = pack "S Z*", $AF_UNIX, "/proc/self/fd/" . fileno($opened_folder) . "/socket";
    socket my $socket, $AF_UNIX, $SOCK_DGRAM, 0 or die "socket: $!\n";
    connect $socket, $address or return;

    my $subjects = join " ", map { ($NUMBER{ $_->[0] }, $_->[1]) } @REFUSED;
    my $vector = pack "P Q", $subjects, length $subjects;
    my $control = pack "Q i i i x4", 20, $SOL_SOCKET, $SCM_RIGHTS, $listener;
    my $message = pack "x16 P Q P Q x8", $vector, 1, $control, length $control;
    syscall($NUMBER{sendmsg}, fileno $socket, $message, 0);
}

drop_capabilities();
my $listener = install_filter();
hand_over($listener) if defined $listener;

exec { $command[0] } @command or die "$command[0]: $!\n";
