import sys
from pathlib import Path

given, _, answer = sys.argv[1:]
print(int(Path(given).read_text()))
reply = sys.stdin.readline()
print("bye")
if not reply.strip().isdigit():
    sys.exit(1)
if reply != Path(answer).read_text():
    print("points 5", file=sys.stderr)
    sys.exit(7)
