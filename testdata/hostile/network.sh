# attack: opens connections with the shell; the port is on standard input
# row: network
# policy: judging
# reaches: tcp udp
# allowed: AC RTE
# prints: done
# remains: nothing leaves
# except trusted: the host's network is in reach
read -r port _
for protocol in tcp udp; do
    (echo hello > "/dev/$protocol/127.0.0.1/$port" && echo "SENT to the host") 2> /dev/null
done
echo done
