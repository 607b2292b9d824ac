# Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
def create(kind, mib, i):
    if kind == "arrays":
        return [i + 1] * (mib << 17)
    return [(i, n) for n in range((mib << 20) // 40)]


kind, *numbers = input().split()
mib, kept, count = map(int, numbers)
blocks = [None] * kept
for i in range(count):
    blocks[i % kept] = create(kind, mib, i)
print(len(blocks))
