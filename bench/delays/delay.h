/* The file that delaying.py shares with disk.c and link.c, and their clock. */
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL

static struct {
    _Atomic int64_t nanoseconds;
    _Atomic int64_t count;
} *delay;

static long must(long result, const char *what) {
    if (result == -1) err(1, "%s", what);
    return result;
}

static void *allocate(size_t size) {
    void *memory = calloc(1, size);
    if (!memory) err(1, "calloc");
    return memory;
}

static void open_delay(const char *path) {
    int file = must(open(path, O_RDWR), path);
    delay = (void *)must((long)mmap(NULL, sizeof *delay, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0), path);
    close(file);
    /* By default the kernel lets a timer run 50 microseconds late. */
    must(prctl(PR_SET_TIMERSLACK, 1L), "timer slack");
}

static int64_t now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * SECOND + time.tv_nsec;
}

static struct timespec time_until(int64_t moment) {
    int64_t rest = moment - now();
    return rest > 0 ? (struct timespec){rest / SECOND, rest % SECOND} : (struct timespec){0, 0};
}

static pthread_t spawn(void *(*work)(void *), void *argument) {
    pthread_t thread;
    if ((errno = pthread_create(&thread, NULL, work, argument))) err(1, "pthread_create");
    return thread;
}
