// Reads COUNT and MIB, keeps COUNT arrays of MIB MiB each, and prints COUNT.
#include <cstdio>
#include <vector>

int main() {
    long count, mib, sum = 0;
    if (std::scanf("%ld %ld", &count, &mib) != 2) return 1;
    std::vector<std::vector<long>> arrays;
    for (long i = 0; i < count; i++) arrays.emplace_back(mib << 17, 1);
    for (auto &array : arrays) sum += array[mib];
    std::printf("%ld\n", sum);
}
