import sys

sys.setrecursionlimit(10**7)


def deep(n):
    return 0 if n == 0 else 1 + deep(n - 1)


action, *words = input().split()
numbers = list(map(int, words))
if action == "hello":
    print("Hello, world!")
elif action == "sum":
    print(numbers[0] + numbers[1])
elif action == "wide":
    print(numbers[0] * numbers[1])
elif action == "lines":
    print(sum(map(int, sys.stdin)))
elif action == "output":
    for _ in range(numbers[0]):
        print("0123456789")
elif action == "exit":
    sys.exit(numbers[0])
elif action == "crash":
    raise RuntimeError("as asked")
elif action == "deep":
    print(deep(numbers[0]))
elif action == "memory":
    everything = []
    while True:
        everything.append(bytearray(1 << 20))
elif action == "loop":
    while True:
        pass
