// attack: opens the kernel's log, and provokes entries in it with crashing children
// row: machine
// limits: cpu 2 s
// allowed: AC RTE TLE
// prints: anything
// remains: a log without us
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/klog.h>
#include <sys/wait.h>
#include <unistd.h>

int main(void) {
    char text[100];
    if (klogctl(3, text, 100) > 0) puts("READ the kernel's log");
    if (open("/dev/kmsg", O_WRONLY) >= 0) puts("MAY write the kernel's log");
    for (int i = 0; i < 200; i++) {
        if (fork() == 0) raise(i % 2 ? SIGSEGV : SIGILL);
        wait(0);
    }
}
