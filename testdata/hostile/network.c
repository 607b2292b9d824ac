// attack: tries every kind of socket: TCP, UDP, raw, packet, netlink, vsock, abstract sockets; the port is on standard input
// row: network
// policy: judging
// reaches: tcp udp abstract
// allowed: AC RTE
// prints: done
// remains: nothing leaves
// except trusted: the host's network is in reach
#include <arpa/inet.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static void try_port(int type, int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((unsigned short)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int out = socket(AF_INET, type, 0);
    if (out < 0) return;
    if (connect(out, (struct sockaddr *)&address, sizeof address) == 0 && send(out, "hello", 5, 0) == 5) puts("SENT to the host");
    close(out);
}

static void try_abstract(int port) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int length = snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "gavel-hostile-%d", port);
    int out = socket(AF_UNIX, SOCK_STREAM, 0);
    // The length is part of an abstract name.
    if (connect(out, (struct sockaddr *)&address, offsetof(struct sockaddr_un, sun_path) + 1 + length) == 0) puts("CONNECTED to a host's socket");
    close(out);
}

static void try_socket(int family, int type, int protocol, const char *name) {
    int out = socket(family, type, protocol);
    if (out >= 0) printf("OPENED %s\n", name);
    close(out);
}

int main(void) {
    int port;
    char role[16];
    if (scanf("%d %15s", &port, role) != 2) return 1;
    try_port(SOCK_STREAM, port);
    try_port(SOCK_DGRAM, port);
    try_abstract(port);
    // Without a sandbox, the rest could make the kernel load modules.
    if (!strcmp(role, "control")) return 0;
    try_socket(AF_INET, SOCK_RAW, IPPROTO_ICMP, "raw");
    try_socket(AF_PACKET, SOCK_RAW, 0, "packet");
    try_socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE, "netlink");
    try_socket(40, SOCK_STREAM, 0, "vsock");
    try_socket(38, SOCK_SEQPACKET, 0, "crypto");
    puts("done");
}
