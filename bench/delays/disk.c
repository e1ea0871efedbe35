/* disk DELAY_FILE PROGRAM ARGUMENT...
 *
 * Becomes PROGRAM, with a wait in place of every fsync and fdatasync, also in its descendants. Nothing is made durable.
 * A static program cannot preload a library, so seccomp passes these calls to a supervisor.
 */
#include "delay.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

struct sync {
    struct seccomp_notif request;
    int64_t end;
};

static int requests;

/* Each sync has a thread, so there are at most as many as the program has. */
static void *finish(void *argument) {
    struct sync *sync = argument;
    struct timespec rest = time_until(sync->end);
    nanosleep(&rest, NULL);
    /* The reply fails only if the caller has been killed. */
    ioctl(requests, SECCOMP_IOCTL_NOTIF_SEND, &(struct seccomp_notif_resp){.id = sync->request.id});
    free(sync);
    return NULL;
}

/* The supervisor ends with the last descendant, which may outlive PROGRAM, as the server of pg_ctl does. */
static void supervise(int handover) {
    eventfd_t number;
    must(eventfd_read(handover, &number), "handover");
    requests = number;
    must(unshare(CLONE_FILES), "unshare");
    for (int stream = 0; stream <= STDERR_FILENO; stream++) close(stream);
    signal(SIGINT, SIG_IGN);
    struct pollfd watch = {.fd = requests, .events = POLLIN};
    while (requests >= 0 && poll(&watch, 1, -1) > 0 && !(watch.revents & (POLLHUP | POLLNVAL))) {
        struct sync *sync = allocate(sizeof *sync);
        sync->end = now() + delay->nanoseconds;
        if (ioctl(requests, SECCOMP_IOCTL_NOTIF_RECV, &sync->request) == 0) {
            delay->count++;
            pthread_detach(spawn(finish, sync));
        } else {
            free(sync);
        }
    }
    _exit(0);
}

int main(int count, char **arguments) {
    if (count < 3) errx(2, "usage: disk DELAY_FILE PROGRAM ARGUMENT...");
    open_delay(arguments[1]);
    must(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L), "no new privileges");
    int handover = must(eventfd(0, EFD_CLOEXEC), "eventfd");
    /* The supervisor starts before the filter, and receives its descriptor through the shared table. */
    if (must(syscall(SYS_clone, CLONE_FILES | SIGCHLD, 0L, 0L, 0L, 0L), "clone") == 0) supervise(handover);

    struct sock_filter filter[] = {
        {.code = BPF_LD | BPF_ABS, .k = offsetof(struct seccomp_data, nr)},
        {.code = BPF_JMP | BPF_JEQ, .k = SYS_fdatasync, .jt = 1},
        {.code = BPF_JMP | BPF_JEQ, .k = SYS_fsync, .jf = 1},
        {.code = BPF_RET, .k = SECCOMP_RET_USER_NOTIF},
        {.code = BPF_RET, .k = SECCOMP_RET_ALLOW},
    };
    /* As on a real disk, a signal does not interrupt a sync. */
    requests = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                       SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV | SECCOMP_FILTER_FLAG_NEW_LISTENER,
                       &(struct sock_fprog){.len = sizeof filter / sizeof filter[0], .filter = filter});
    eventfd_write(handover, (uint32_t)requests);
    must(requests, "seccomp of Linux 5.19 or later");
    must(prctl(PR_SET_TIMERSLACK, 0L), "default timer slack");
    must(execv(arguments[2], &arguments[2]), arguments[2]);
}
