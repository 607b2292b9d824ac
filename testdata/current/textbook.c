#include <stdio.h>
#include <stdlib.h>

int by_size(int *a, int *b) { return *a - *b; }
inline __attribute__((noinline)) twice(n) { return 2 * n; }
nothing() { return; }

main() {
    char line[9];
    int numbers[] = {30, 18};
    gets(line);
    qsort(numbers, 2, sizeof(int), by_size);
    printf("%d\n", twice(numbers[0] + (int)strlen("abc")));
}
