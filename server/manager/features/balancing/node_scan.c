#include "server/manager/features/balancing/node_scan.h"

#include <openssl/sha.h>
#include <stdatomic.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/configuration.h"
#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/visibility.h"
#include "server/system/clock.h"
#include "server/system/log.h"

struct node_scanner {
    struct node_scanner_config config;
    uv_thread_t thread;
    uv_sem_t wake; /* Without a `waiting` scan, this ends the thread. */
    uv_async_t done;
    _Atomic(struct node_scan *) waiting, finished;
};

/* ---- a scan */

void node_scan_free(struct node_scan *scan)
{
    if (!scan)
        return;
    for (size_t i = 0; i < scan->count; i++) {
        message_free((ProtobufCMessage *)scan->nodes[i].request);
        buffer_fini(&scan->nodes[i].response);
    }
    free(scan->nodes);
    verdicts_free(scan->verdicts);
    message_free((ProtobufCMessage *)scan->command);
    free(scan);
}

/* Never returns 0, which means that a node has no configuration. */
static uint64_t version_of(const struct buffer *response)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    uint64_t version;

    SHA256(response->base, response->len, digest);
    version = be64_get(digest);
    return version ? version : 1;
}

static int configure(struct txn *txn, struct target_cache *cache, const State__Settings *settings,
                     struct scanned_node *node)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    Balancer__BalanceResponse response = BALANCER__BALANCE_RESPONSE__INIT;
    size_t len;
    int r = table_worker(txn, node->worker_seq, &worker);

    if (r == 0)
        r = configuration_read(txn, cache, settings, worker, &response.configuration);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    len = protobuf_c_message_get_packed_size(&response.base);
    protobuf_c_message_pack(&response.base, buffer_extend(&node->response, len));
    message_free(&response.configuration->base);
    node->version = version_of(&node->response);
    return 0;
}

static int read_tables(struct env *env, struct node_scan *scan)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(target_cache_fini) struct target_cache cache = {0};
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = table_settings(txn, &settings);
    for (size_t i = 0; i < scan->count && r == 0; i++) {
        struct scanned_node *node = &scan->nodes[i];

        r = configure(txn, &cache, settings, node);
        if (node->version != 0)
            verdicts_expect(scan->verdicts, node->worker_seq, node->version, scan->time.now_ms);
    }
    if (r != 0 || !scan->may_decide)
        return r < 0 ? err_up(r) : 0;
    scan->has_decided = true;
    return err_up(verdicts_decide(scan->verdicts, txn, &cache, scan->time, &scan->command,
                                  &scan->has_deadline));
}

static void run_scan(struct env *env, struct node_scan *scan)
{
    uint64_t began_ns = clock_read_ns(CLOCK_THREAD_CPUTIME_ID);
    bool must_read = scan->must_read;
    int r;

    for (size_t i = 0; i < scan->count; i++) {
        const struct scanned_node *node = &scan->nodes[i];

        if (node->request)
            must_read |=
                verdicts_record(scan->verdicts, node->worker_seq, node->request, node->called_ms);
    }
    if (!must_read)
        return;
    r = read_tables(env, scan);
    if (r < 0)
        log_error("balancing.failed error=\"%s\"", strerror(-r));
    scan->cpu_ns = clock_read_ns(CLOCK_THREAD_CPUTIME_ID) - began_ns;
}

/* ---- the thread */

static void run_thread(void *context)
{
    struct node_scanner *scanner = context;

    for (;;) {
        struct node_scan *scan;

        uv_sem_wait(&scanner->wake);
        scan = atomic_exchange(&scanner->waiting, NULL);
        if (!scan)
            return;
        run_scan(scanner->config.env, scan);
        atomic_store(&scanner->finished, scan);
        uv_async_send(&scanner->done);
    }
}

static void on_done(uv_async_t *done)
{
    struct node_scanner *scanner = done->data;

    scanner->config.done(scanner->config.context, atomic_exchange(&scanner->finished, NULL));
}

int node_scanner_open(uv_loop_t *loop, const struct node_scanner_config *config,
                      struct node_scanner **out)
{
    struct node_scanner *scanner = mem_new(struct node_scanner);
    int r;

    scanner->config = *config;
    must_succeed(uv_sem_init(&scanner->wake, 0));
    r = uv_thread_create(&scanner->thread, run_thread, scanner);
    if (r < 0) {
        uv_sem_destroy(&scanner->wake);
        free(scanner);
        return err_new(r);
    }
    must_succeed(uv_async_init(loop, &scanner->done, on_done));
    scanner->done.data = scanner;
    *out = scanner;
    return 0;
}

void node_scanner_start(struct node_scanner *scanner, struct node_scan *scan)
{
    atomic_store(&scanner->waiting, scan);
    uv_sem_post(&scanner->wake);
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void node_scanner_close(struct node_scanner *scanner)
{
    uv_sem_post(&scanner->wake);
    uv_thread_join(&scanner->thread);
    uv_sem_destroy(&scanner->wake);
    node_scan_free(atomic_load(&scanner->finished));
    uv_close((uv_handle_t *)&scanner->done, on_closed);
}
