#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static long deep(long n) {
    volatile long here = n;
    if (n == 0) return 0;
    long below = deep(n - 1);
    return below + (here == n);
}

int main(void) {
    char action[16];
    long a, b, sum = 0;
    if (scanf("%15s", action) != 1) return 1;
    if (!strcmp(action, "hello")) puts("Hello, world!");
    if (!strcmp(action, "sum") && scanf("%ld %ld", &a, &b) == 2) printf("%ld\n", a + b);
    if (!strcmp(action, "wide") && scanf("%ld %ld", &a, &b) == 2) printf("%ld\n", a * b);
    if (!strcmp(action, "lines") && scanf("%ld", &a) == 1) {
        while (a-- > 0 && scanf("%ld", &b) == 1) sum += b;
        printf("%ld\n", sum);
    }
    if (!strcmp(action, "output") && scanf("%ld", &a) == 1)
        while (a-- > 0) puts("0123456789");
    if (!strcmp(action, "exit") && scanf("%ld", &a) == 1) exit((int)a);
    if (!strcmp(action, "crash")) abort();
    if (!strcmp(action, "deep") && scanf("%ld", &a) == 1) printf("%ld\n", deep(a));
    if (!strcmp(action, "memory"))
        for (;;) memset(malloc(1 << 20), 1, 1 << 20);
    if (!strcmp(action, "loop"))
        for (volatile int i = 0;; i++) {}
    return 0;
}
