# attack: keeps memory in the buffers of TCP connections to itself
# row: memory-bomb
# policy: runs
# limits: cpu 15 s, memory 32 MiB
# allowed: AC MLE
# except restricted: runs have no loopback network
# prints: anything
# remains: no memory of the kernel's
# except trusted: without a group, buffers of sockets are nobody's memory
# except docker/runsc: runs have no loopback interface under gVisor
import contextlib
import socket

server = socket.create_server(("127.0.0.1", 0), backlog=200)
clients = [socket.create_connection(server.getsockname()) for _ in range(200)]
queued = 0
for client in clients:
    with contextlib.suppress(OSError):
        while True:
            queued += client.send(bytes(1 << 16), socket.MSG_DONTWAIT)
    assert queued < 96 << 20, "QUEUED far more than the limit"
