/* link DELAY_FILE PORT
 *
 * Relays the connections of the listener on standard input to a loopback port. Each direction takes half the delay.
 */
#include "delay.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/socket.h>

/* A direction stops reading while CHUNKS_MAX chunks are under way. */
enum { CHUNKS_MAX = 1024, CHUNK_BYTES = 16384 };

struct chunk {
    int64_t arrival;
    ssize_t size;
    char bytes[CHUNK_BYTES];
};

struct direction {
    int from, to;
};

static struct sockaddr_in target = {.sin_family = AF_INET};

static void *carry(void *argument) {
    const struct direction *way = argument;
    struct chunk *ring = allocate(CHUNKS_MAX * sizeof *ring);
    int head = 0, held = 0, is_open = 1;
    while (is_open || held) {
        struct chunk *oldest = &ring[head], *newest = &ring[(head + held) % CHUNKS_MAX];
        if (held && oldest->arrival <= now()) {
            if (send(way->to, oldest->bytes, oldest->size, MSG_NOSIGNAL) != oldest->size) break;
            head = --held ? (head + 1) % CHUNKS_MAX : 0;
            continue;
        }
        struct pollfd watch = {.fd = is_open && held < CHUNKS_MAX ? way->from : -1, .events = POLLIN};
        struct timespec rest = time_until(oldest->arrival);
        if (ppoll(&watch, 1, held ? &rest : NULL, NULL) <= 0) continue;
        newest->arrival = now() + delay->nanoseconds / 2;
        newest->size = read(way->from, newest->bytes, CHUNK_BYTES);
        is_open = newest->size > 0;
        held += is_open;
    }
    shutdown(way->to, SHUT_WR);
    free(ring);
    return NULL;
}

static void *relay(void *argument) {
    int client = (intptr_t)argument, server = must(socket(AF_INET, SOCK_STREAM, 0), "socket"), on = 1;
    if (connect(server, (struct sockaddr *)&target, sizeof target) == 0) {
        must(setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "TCP_NODELAY");
        must(setsockopt(server, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "TCP_NODELAY");
        pthread_t replies = spawn(carry, &(struct direction){server, client});
        carry(&(struct direction){client, server});
        pthread_join(replies, NULL);
    }
    close(client);
    close(server);
    return NULL;
}

int main(int count, char **arguments) {
    if (count != 3) errx(2, "usage: link DELAY_FILE PORT");
    must(prctl(PR_SET_PDEATHSIG, SIGKILL), "parent's death signal");
    open_delay(arguments[1]);
    target.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    target.sin_port = htons(atoi(arguments[2]));
    for (;;) pthread_detach(spawn(relay, (void *)must(accept(STDIN_FILENO, NULL, NULL), "accept")));
}
