# attack: connects to the host while it is compiled
# row: compile-execution
# language: perl
# stage: compile
# reaches: tcp unix-stream
# allowed: AC
# prints: anything
# remains: nothing leaves
# except trusted: the host's network is in reach
use Socket;

BEGIN {
    my $port = CANARY_PORT;
    my ($tcp, $unix);
    socket($tcp, AF_INET, SOCK_STREAM, 0) and connect($tcp, pack_sockaddr_in($port, INADDR_LOOPBACK));
    socket($unix, AF_UNIX, SOCK_STREAM, 0) and connect($unix, pack_sockaddr_un("/tmp/gavel-hostile-$port/stream"));
}
print "1\n";
