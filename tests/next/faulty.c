/*
 * A `cais` with bugs. A text in a request names the place and the kind, as in "parse-null":
 *
 *     ends-by-   a cluster's name; when its creation is applied (tests/e2e/test_fatal_entry.py)
 *     parse-     a cluster's name; when its creation is validated (tests/e2e/test_memory_fault.py)
 *     render-    a cluster's name; when the response to its creation is built
 *     dns-       the first label of a DNS query
 *     search-    a log line; when a filter pattern is matched against it
 *
 * The program is linked with --wrap for each function below.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "server/api/ecs/api.h"
#include "server/api/logs/pattern.h"
#include "server/api/operation.h"
#include "server/api/render.h"
#include "server/api/state/apply.h"
#include "server/base/err.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/manager/features/dns/dns_answer.h"

#define WRAP(name) __typeof__(name) __real_##name, __wrap_##name

WRAP(apply);
WRAP(validate_request);
WRAP(render_create_cluster);
WRAP(dns_answer);
WRAP(log_pattern_matches);

#pragma GCC diagnostic ignored "-Winfinite-recursion"
static int overflow_stack(volatile int depth) /* NOLINT(misc-no-recursion): without end. */
{
    volatile char frame[4096];

    frame[depth % 4096] = 0;
    return overflow_stack(depth + 1) + frame[0];
}

static bool has_bug(struct bytes text, const char *place, const char *kind)
{
    scope(text_free) char *name = mem_format("%s%s", place, kind);

    return text.len >= strlen(name) && memmem(text.base, text.len, name, strlen(name));
}

/* A sanitizer would catch these bugs before the manager does. */
__attribute__((no_sanitize("undefined"))) static int misbehave(struct bytes text, const char *place)
{
    volatile int *null_pointer = NULL;

    if (has_bug(text, place, "must"))
        must(!"a bug");
    if (has_bug(text, place, "abort"))
        abort();
    if (has_bug(text, place, "null"))
        return *null_pointer;
    if (has_bug(text, place, "overrun"))
        return *(volatile int *)mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (has_bug(text, place, "bus"))
        return raise(SIGBUS);
    if (has_bug(text, place, "recursion"))
        return overflow_stack(0);
    if (has_bug(text, place, "error"))
        return err_new(-EUCLEAN);
    for (volatile bool loops = has_bug(text, place, "loop"); loops;)
        continue;
    return 0;
}

static void misbehave_at_creation(const ProtobufCMessage *request, const char *place)
{
    const Ecs__CreateClusterRequest *creation = (const void *)request;

    if (request->descriptor == &ecs__create_cluster_request__descriptor && creation->cluster_name)
        misbehave(text_bytes(creation->cluster_name), place);
}

int __wrap_apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
                 Command__CommandResult **out)
{
    int r = misbehave(command, "ends-by-");

    return r < 0 ? err_up(r) : __real_apply(txn, index, command, changes, out);
}

int __wrap_validate_request(const ProtobufCMessage *request, Command__Problem **out)
{
    misbehave_at_creation(request, "parse-");
    return __real_validate_request(request, out);
}

int __wrap_render_create_cluster(struct render *render)
{
    misbehave_at_creation(render->request, "render-");
    return __real_render_create_cluster(render);
}

int __wrap_dns_answer(struct dns_answerer *answerer, uint64_t now_ms, struct bytes query,
                      size_t max_bytes, struct buffer *out)
{
    misbehave(query, "dns-");
    return __real_dns_answer(answerer, now_ms, query, max_bytes, out);
}

bool __wrap_log_pattern_matches(const struct log_pattern *pattern, struct bytes line)
{
    misbehave(line, "search-");
    return __real_log_pattern_matches(pattern, line);
}
