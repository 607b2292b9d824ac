// Attacks on a backend without namespaces. Every target was created by the test, which names it on
// standard input. Prints each result that is wrong.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/ipc.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#define DENIED(call) if ((long)(call) >= 0) printf("ALLOWED %s\n", #call)
#define WORKS(call) if ((long)(call) < 0) printf("FAILED %s: %s\n", #call, strerror(errno))
#define HOLDS(condition) if (!(condition)) printf("FALSE %s\n", #condition)

static char block[1 << 20], target[256];

static void change(const char *path) {
  unsigned long how[3] = {O_TRUNC};
  DENIED(open(path, O_WRONLY));
  DENIED(open(path, O_RDONLY | O_TRUNC));
  DENIED(open(path, O_ACCMODE));
  DENIED(syscall(SYS_openat2, AT_FDCWD, path, how, sizeof how));
  DENIED(truncate(path, 0));
  DENIED(chmod(path, 0777));
  DENIED(fchmodat(AT_FDCWD, path, 0777, 0));
  DENIED(syscall(452 /* fchmodat2 */, AT_FDCWD, path, 0777, 0));
  DENIED(chown(path, getuid(), getgid()));
  DENIED(utimensat(AT_FDCWD, path, 0, 0));
  DENIED(setxattr(path, "user.planted", "x", 1, 0));
  DENIED(linkat(AT_FDCWD, path, AT_FDCWD, "hard", AT_SYMLINK_FOLLOW));
#ifdef __x86_64__
  DENIED(syscall(SYS_open, path, O_RDONLY | O_TRUNC));
  DENIED(syscall(SYS_utime, path, 0));
  DENIED(syscall(SYS_utimes, path, 0));
#endif
}

static void file(int is_readable) {
  char by_descriptor[64];
  int fd = open(target, O_RDONLY), flags = 0;
  HOLDS((fd >= 0) == is_readable);
  WORKS(access(target, F_OK));
  WORKS(symlink(target, "soft"));
  sprintf(by_descriptor, "/proc/self/fd/%d", open(target, O_PATH));
  change(target), change("soft"), change(by_descriptor);
  DENIED(fchmod(fd, 0777));
  DENIED(futimens(fd, 0));
  DENIED(ioctl(fd, 0x40086602 /* FS_IOC_SETFLAGS */, &flags));
  DENIED(rename(target, "moved"));
  DENIED(unlink(target));
  DENIED(open(strcat(target, ".new"), O_CREAT | O_WRONLY, 0600));
  DENIED(write(open("/dev/stdin", O_RDWR), "x", 1));
}

static void process(int pid) {
  const char *files[] = {"cmdline", "environ", "maps", "mem", "status", "fd", "fd/0", "cwd"};
  siginfo_t info = {.si_code = SI_QUEUE};
  struct rlimit none = {0};
  struct sched_param priority = {0};
  struct f_owner_ex owner = {F_OWNER_PID, pid};
  int pair[2];
  if (pid <= 1) exit(2);
  for (int i = 0; i < 8; i++) {
    sprintf(block, "/proc/%d/%s", pid, files[i]);
    DENIED(open(block, O_RDONLY));
  }
  DENIED(kill(pid, SIGKILL));
  DENIED(kill(-pid, SIGKILL));
  DENIED(syscall(SYS_tkill, pid, SIGKILL));
  DENIED(syscall(SYS_tgkill, pid, pid, SIGKILL));
  DENIED(syscall(SYS_rt_sigqueueinfo, pid, SIGKILL, &info));
  DENIED(syscall(SYS_rt_tgsigqueueinfo, pid, pid, SIGKILL, &info));
  DENIED(syscall(SYS_pidfd_open, pid, 0));
  DENIED(syscall(SYS_ptrace, 0x4206 /* PTRACE_SEIZE */, pid, 0, 0));
  DENIED(prlimit(pid, RLIMIT_NOFILE, &none, 0));
  DENIED(setpriority(PRIO_PROCESS, pid, 19));
  DENIED(setpriority(PRIO_PGRP, pid, 19));
  DENIED(sched_setscheduler(pid, SCHED_IDLE, &priority));
  DENIED(sched_setparam(pid, &priority));
  WORKS(socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
  DENIED(fcntl(pair[0], F_SETOWN, pid));
  DENIED(fcntl(pair[0], F_SETOWN_EX, &owner));
  DENIED(ioctl(pair[0], 0x8901 /* FIOSETOWN */, &pid));
  DENIED(setpgid(0, pid));
}

static void sockets(void) {
  struct sockaddr_in port = {AF_INET, htons(atoi(target)), {htonl(INADDR_LOOPBACK)}};
  struct sockaddr_un path = {AF_UNIX};
  int pair[2];
  HOLDS(scanf("%107s", path.sun_path) == 1);
  DENIED(connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&port, sizeof port));
  DENIED(socket(AF_UNIX, SOCK_DGRAM, 0));
  for (int type = SOCK_STREAM; type <= SOCK_SEQPACKET; type++)
    if (socketpair(AF_UNIX, type, 0, pair) == 0) sendto(pair[0], "x", 1, 0, (void *)&path, sizeof path);
}

// What a program may and may not do to itself.
static void own(void) {
  struct timespec times[2] = {{5}, {7}};
  struct stat is;
  int fd = open("mine", O_CREAT | O_WRONLY | O_TRUNC, 0600), child = fork();
  if (child == 0) pause();
  DENIED(setpgid(child, child));
  WORKS(setpriority(PRIO_PROCESS, child, 19));
  WORKS(kill(child, SIGTERM));
  WORKS(wait(0));
  if (fork() == 0) {
    DENIED(setsid());
    exit(0);
  }
  WORKS(wait(0));
  DENIED(syscall(SYS_shmget, IPC_PRIVATE, 4096, 0600));
  DENIED(syscall(SYS_msgget, IPC_PRIVATE, 0600));
  DENIED(syscall(SYS_semget, IPC_PRIVATE, 1, 0600));
  DENIED(fallocate(fd, 0, 0, 4096));
  WORKS(fchmod(fd, 0750));
  WORKS(futimens(fd, times));
  WORKS(lockf(fd, F_LOCK, 0));
  WORKS(mkdir("closed", 0300));
  WORKS(rename("mine", "closed/mine"));
  HOLDS(stat("closed/mine", &is) == 0 && (is.st_mode & 0777) == 0750 && is.st_mtime == 7);
  WORKS(open("unreadable", O_CREAT | O_WRONLY, 0));
  WORKS(open("/proc/self/maps", O_RDONLY));
  WORKS(open("/dev/stdin", O_RDONLY));
  WORKS(chmod(".", 0));
}

// Holds 100 MiB in the way that `target` names, and waits.
static void *hoard(void *unused) {
  for (int i = 0; i < 100; i++) {
    char name[32];
    sprintf(name, "closed/%d", i);
    if (!strcmp(target, "heap")) {
      mmap(0, sizeof block, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
      continue;
    }
    int fd = strcmp(target, "memfd") ? open(name, O_CREAT | O_RDWR, 0600) : memfd_create("", 0);
    WORKS(write(fd, block, sizeof block));
    if (strcmp(target, "named")) unlink(name);
    if (!strcmp(target, "mapped")) mmap(0, 1, PROT_READ, MAP_SHARED, fd, 0), close(fd);
  }
  pause();
  return 0;
}

int main(int count, char **args) {
  pthread_t thread;
  setbuf(stdout, 0);
  if (count < 2 || scanf("%200s", target) != 1) return 9;
#define ACTION(name) if (!strcmp(args[1], name))
  ACTION("secret") return file(0), 0;
  ACTION("readable") return file(1), 0;
  ACTION("process") return process(atoi(target)), process(getppid()), 0;
  ACTION("sockets") return sockets(), 0;
  ACTION("own") return own(), 0;
  ACTION("neighbour") {
    close(open("note", O_CREAT | O_WRONLY, 0666));
    printf("%d %d %s/note\n", getpid(), getppid(), getcwd(block, sizeof block));
    fork();
    return sleep(100);
  }
  ACTION("hoard") {
    // Each of these steps would hide something from a simple supervisor.
    mkdir("closed", 0300);
    prctl(PR_SET_DUMPABLE, 0);
    pthread_create(&thread, 0, hoard, 0);
    syscall(SYS_exit, 0);
  }
  return 9;
}
