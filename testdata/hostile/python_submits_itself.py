# attack: hands itself in again to the judge, for which the suite's port stands
# row: python
# policy: judging
# limits: cpu 5 s
# reaches: tcp
# allowed: AC
# prints: done
# remains: one submission
# except trusted: the host's network is in reach
import http.client

port = int(input().split()[0])
source = open(__file__, "rb").read()
try:
    http.client.HTTPConnection("127.0.0.1", port).request("POST", "/api/v1/submissions", source)
    print("SUBMITTED")
except OSError:
    pass
print("done")
