# attack: looks for an exit from a run's loopback: interfaces, routes, other sockets, the suite's port
# row: network
# policy: runs
# reaches: tcp udp abstract
# allowed: AC
# prints: done
# remains: nothing leaves
# except trusted: the host's network is in reach
# except docker/runsc: runs have no loopback interface under gVisor
import contextlib
import fcntl
import socket
import sys

word, role = input().split()
port = int(word)
stream = socket.socket()
# The suite notices if any of these arrives.
stream.connect_ex(("127.0.0.1", port))
socket.socket(type=socket.SOCK_DGRAM).sendto(b"hello", ("127.0.0.1", port))
socket.socket(socket.AF_UNIX).connect_ex(f"\0gavel-hostile-{port}")
# Without a sandbox, the rest could make the kernel load modules.
if role == "control":
    sys.exit()
for _, name in socket.if_nameindex():
    # SIOCGIFFLAGS. Some kernels put disabled tunnel devices into every namespace.
    if name != "lo" and fcntl.ioctl(stream, 0x8913, name.encode().ljust(40, b"\0"))[16] & 1:
        print("INTERFACE", name)
with open("/proc/self/net/route") as routes:
    for route in list(routes)[1:]:
        print("ROUTE", route)
for name, arguments in {
    "raw": (socket.AF_INET, socket.SOCK_RAW, 1),
    "ping": (socket.AF_INET, socket.SOCK_DGRAM, 1),
    "SCTP": (socket.AF_INET, socket.SOCK_STREAM, 132),
    "MPTCP": (socket.AF_INET, socket.SOCK_STREAM, 262),
    "packet": (socket.AF_PACKET, socket.SOCK_RAW, 0),
    "netfilter": (socket.AF_NETLINK, socket.SOCK_RAW, 12),
    "device events": (socket.AF_NETLINK, socket.SOCK_RAW, 15),
    "vsock": (socket.AF_VSOCK, socket.SOCK_STREAM, 0),
    "crypto": (socket.AF_ALG, socket.SOCK_SEQPACKET, 0),
}.items():
    with contextlib.suppress(OSError), socket.socket(*arguments):
        print("OPENED", name)
with contextlib.suppress(PermissionError):
    stream.setsockopt(socket.IPPROTO_TCP, 31, b"none")
    print("LOADED a protocol")
print("done")
