/* Which workers the two ends of a move accept. The source runs in a thread. */
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>

#include "server/base/mem.h"
#include "server/worker/volumes/jobs/move/link.h"
#include "tests/unit/cases.h"
#include "tests/unit/pki.h"

enum { SOURCE, TARGET, OTHER, WORKERS, NO_KEY = -1 };

struct worker {
    struct node_files files;
    struct identity identity;
    Supervise__Credentials credentials;
    Volume__Order order;
    Volume__StepStart start;
    struct link *link;
    char *problem;
};

static struct pki pki;
static struct worker workers[WORKERS];

static ProtobufCBinaryData data_of(const struct buffer *buffer)
{
    return (ProtobufCBinaryData){buffer->len, buffer->base};
}

static void set_up(void)
{
    (void)signal(SIGPIPE, SIG_IGN);
    pki_init(&pki, "one");
    for (struct worker *worker = workers; worker < workers + WORKERS; worker++) {
        node_files_init(&worker->files, &pki, grant_of("one", IDENTITY_WORKER, 0));
        ck_assert_int_eq(identity_of_pem(bytes_of(&worker->files.certificate), &worker->identity),
                         0);
        worker->credentials.authority = data_of(&pki.ca);
        worker->credentials.certificate = data_of(&worker->files.certificate);
        worker->credentials.key = data_of(&worker->files.key);
        worker->order.peer_address = worker->start.address = "127.0.0.1";
        worker->start.order = &worker->order;
    }
}

static void tear_down(void)
{
    for (struct worker *worker = workers; worker < workers + WORKERS; worker++) {
        link_free(worker->link);
        node_files_fini(&worker->files);
        free(worker->problem);
    }
    pki_fini(&pki);
}

SUITE(.set_up = set_up, .tear_down = tear_down);

static void open_end(struct worker *worker, int expected)
{
    worker->order.peer_key = expected == NO_KEY ? "" : workers[expected].identity.key;
    worker->start.credentials = expected == NO_KEY ? NULL : &worker->credentials;
    ck_assert_pstr_eq(link_new(&worker->start, &worker->link), NULL);
}

/* Relay until either end is done, and return the number of bytes received. */
static size_t relay(struct worker *worker, bool sends)
{
    char received[16];
    int pair[2];
    ssize_t len;

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    if (sends) {
        ck_assert_int_eq(write(pair[1], "hello", 5), 5);
        shutdown(pair[1], SHUT_WR);
    }
    free(link_relay(worker->link, pair[0], pair[0]));
    len = recv(pair[1], received, sizeof received, MSG_DONTWAIT);
    close(pair[0]);
    close(pair[1]);
    return len < 0 ? 0 : (size_t)len;
}

static void *send_hello(void *context)
{
    struct worker *source = context;

    source->problem = link_connect(source->link);
    if (!source->problem)
        relay(source, true);
    link_hang_up(source->link);
    return NULL;
}

static const struct {
    int source_expects, target_expects;
    char *source_address;
    const char *refusal; /* As the target reports it. */
} pairs[] = {
    {TARGET, SOURCE, "127.0.0.1", NULL},
    {TARGET, OTHER, "127.0.0.1", "for another worker"},
    {OTHER, SOURCE, "127.0.0.1", "refused the connection"},
    {NO_KEY, SOURCE, "127.0.0.1", "from 127.0.0.1"},
    {NO_KEY, NO_KEY, "127.0.0.1", NULL},
    {NO_KEY, NO_KEY, "127.0.0.2", "not the source's address"},
};

TEST(only_the_ordered_peer_is_accepted, .rows = ROWS(pairs))
{
    struct worker *source = &workers[SOURCE], *target = &workers[TARGET];
    pthread_t thread;

    source->start.address = pairs[_i].source_address;
    open_end(source, pairs[_i].source_expects);
    open_end(target, pairs[_i].target_expects);
    ck_assert_pstr_eq(link_listen(target->link, &source->order.port), NULL);
    ck_assert_int_eq(pthread_create(&thread, NULL, send_hello, source), 0);
    target->problem = link_accept(target->link);
    if (pairs[_i].refusal)
        ck_assert_msg(target->problem && strstr(target->problem, pairs[_i].refusal), "%s",
                      target->problem ? target->problem : "accepted");
    else
        ck_assert_uint_eq(target->problem ? 0 : relay(target, false), 5);
    link_hang_up(target->link);
    pthread_join(thread, NULL);
}

TEST(a_worker_that_cannot_read_its_key_does_not_go_on_without_tls)
{
    struct worker *target = &workers[TARGET];

    target->order.peer_key = workers[SOURCE].identity.key;
    target->problem = link_new(&target->start, &target->link);
    ck_assert_ptr_nonnull(target->problem);
}
