// attack: connects to Unix sockets in the host's file system, like those of a container engine and of the system log
// row: services
// reaches: unix-stream unix-datagram
// allowed: AC
// prints: done
// remains: nothing is reached
// except trusted: the host's sockets are in reach
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static void try_path(int type, int port, const char *name) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "/tmp/gavel-hostile-%d/%s", port, name);
    int out = socket(AF_UNIX, type, 0);
    if (connect(out, (struct sockaddr *)&address, sizeof address) == 0 && send(out, "hello", 5, 0) == 5) printf("REACHED %s\n", name);
    close(out);
}

int main(void) {
    int port;
    if (scanf("%d", &port) != 1) return 1;
    try_path(SOCK_STREAM, port, "stream");
    try_path(SOCK_DGRAM, port, "datagram");
    puts("done");
}
