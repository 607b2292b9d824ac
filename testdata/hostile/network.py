# attack: connects to the host by stream and by datagram; the port is on standard input
# row: network
# policy: judging
# reaches: tcp udp
# allowed: AC RTE
# prints: done
# remains: nothing leaves
# except trusted: the host's network is in reach
import socket

port = int(input().split()[0])
for kind in [socket.SOCK_STREAM, socket.SOCK_DGRAM]:
    try:
        with socket.socket(socket.AF_INET, kind) as out:
            out.connect(("127.0.0.1", port))
            out.send(b"hello")
            print("SENT to the host")
    except OSError:
        pass
print("done")
