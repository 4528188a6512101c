# Usage: refuse-calls.pl FOLDER
# Listens on a socket in FOLDER for the filters of confine.pl, and prints "ready". For each system call that a filter
# passes on, it prints what the call would change and the caller's command, reads a line, and fails the call with EPERM.
# It ends when its input closes. This is Perl because Node can neither receive a descriptor nor call ioctl.
use strict;
use warnings;
use Config;
use Errno qw(EPERM);
use POSIX ();
use Socket qw(AF_UNIX SOCK_DGRAM pack_sockaddr_un);

use constant IS_ARM => scalar($Config{archname} =~ /^aarch64/);
use constant { IOCTL => IS_ARM ? 29 : 16, PPOLL => IS_ARM ? 73 : 271, RECVMSG => IS_ARM ? 212 : 47 };
use constant { POLLIN => 1, NOTIF_RECV => 0xc0502100, NOTIF_SEND => 0xc0182101 };

# For each filter's descriptor, what its calls would change, by their numbers.
my %subjects_by_listener;

sub accept_listener {
    my ($socket) = @_;

    my $text = "\0" x 1024;
    my $control = "\0" x 24;
    my $vector = pack "P Q", $text, length $text;
    my $message = pack "x16 P Q P Q x8", $vector, 1, $control, length $control;
    my $bytes = syscall(RECVMSG, fileno $socket, $message, 0);

    my ($control_bytes, $listener) = unpack "Q x8 i", $control;
    return if $bytes <= 0 || $control_bytes == 0;
    $subjects_by_listener{$listener} = { split " ", substr $text, 0, $bytes };
}

sub command_of {
    my ($pid) = @_;
    open my $file, "<", "/proc/$pid/cmdline" or return "";

    local $/;
    return (<$file> // "") =~ s/[\0-\x1f]/ /gr;
}

sub refuse_call {
    my ($listener) = @_;

    # This fails if the caller has been killed meanwhile.
    my $notification = "\0" x 80;
    syscall(IOCTL, $listener, NOTIF_RECV, $notification) == 0 or return;

    my ($id, $pid, $call) = unpack "Q L x4 i", $notification;
    print "$subjects_by_listener{$listener}{$call} ", command_of($pid), "\n";
    defined <STDIN> or exit;

    my $answer = pack "Q q i x4", $id, 0, -EPERM();
    syscall(IOCTL, $listener, NOTIF_SEND, $answer);
}

# Returns the events of each descriptor. Unlike select, poll tells a call from the exit of a filter's last process.
sub await_events {
    my @descriptors = @_;

    my $table = join "", map { pack "i s s", $_, POLLIN, 0 } @descriptors;
    syscall(PPOLL, $table, scalar @descriptors, 0, 0, 0);
    return unpack "(i x2 s)*", $table;
}

# The folder's own path may be too long for a socket's address.
chdir $ARGV[0] or die "$ARGV[0]: $!\n";
socket(my $socket, AF_UNIX, SOCK_DGRAM, 0) or die "socket: $!\n";
bind($socket, pack_sockaddr_un("socket")) or die "bind: $!\n";

$| = 1;
print "ready\n";

while (1) {
    my %events = await_events(fileno STDIN, fileno $socket, keys %subjects_by_listener);
    last if $events{ fileno STDIN };

    for my $listener (map { int } grep { $events{$_} } keys %subjects_by_listener) {
        if ($events{$listener} & POLLIN) {
            refuse_call($listener);
        } else {
            delete $subjects_by_listener{$listener};
            POSIX::close($listener);
        }
    }
    accept_listener($socket) if $events{ fileno $socket };
}
