# Reads COUNT and MIB, keeps COUNT lists of MIB MiB each, and prints COUNT.
count, mib = map(int, input().split())
arrays = [[1] * (mib << 17) for _ in range(count)]
print(sum(array[mib] for array in arrays))
