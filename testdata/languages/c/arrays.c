// Reads COUNT and MIB, keeps COUNT arrays of MIB MiB each, and prints COUNT.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(void) {
    long count, mib, sum = 0;
    if (scanf("%ld %ld", &count, &mib) != 2) return 1;
    char *volatile arrays[16];
    for (long i = 0; i < count; i++) {
        arrays[i] = malloc(mib << 20);
        memset(arrays[i], 1, mib << 20);
    }
    for (long i = 0; i < count; i++) sum += arrays[i][mib];
    printf("%ld\n", sum);
}
