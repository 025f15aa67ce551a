#include "server/manager/features/dns/dns_responder.h"

#include <ldns/ldns.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/guard.h"
#include "server/manager/quarantine.h"
#include "server/system/log.h"

enum { ID_BYTES = 2 };

struct dns_responder {
    struct env *env;
    struct live_managers *managers;
    struct unreachable *unreachable;
    struct dns_answerer *answerer;
    bool has_failed; /* The failure has been logged. */
};

struct guarded_query {
    struct dns_responder *responder;
    uint64_t now_ms;
    struct bytes query;
    size_t max_bytes;
    struct buffer out;
};

static void answer_query(void *context)
{
    struct guarded_query *guarded_query = context;
    struct dns_responder *responder = guarded_query->responder;
    int r = dns_answer(responder->answerer, guarded_query->now_ms, guarded_query->query,
                       guarded_query->max_bytes, &guarded_query->out);

    if (r < 0 && !responder->has_failed)
        log_error("dns.failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    responder->has_failed = r < 0;
}

/* A sender's address can be forged, so queries are grouped by their name and their length. The id
 * differs in every query. */
static struct fingerprint fingerprint_of(struct bytes query)
{
    struct fingerprint fingerprint = {.action = "DNS", .socket = -1};
    const char *name;

    if (query.len < LDNS_HEADER_SIZE)
        return fingerprint;
    name = (const char *)query.base + LDNS_HEADER_SIZE;
    fingerprint.hashes[BY_CALLER] = crc32c(0, name, strnlen(name, query.len - LDNS_HEADER_SIZE));
    fingerprint.hashes[BY_ACTION] = (uint32_t)query.len;
    fingerprint.hashes[BY_CONTENT] = crc32c(0, query.base + ID_BYTES, query.len - ID_BYTES);
    return fingerprint;
}

/* After a failed must() the answerer may be inconsistent, so it is replaced. */
static bool answer_guarded(struct guarded_query *guarded_query)
{
    struct dns_responder *responder = guarded_query->responder;
    const struct fingerprint fingerprint = fingerprint_of(guarded_query->query);
    bool is_answered;

    if (quarantine_refuses(&fingerprint))
        return false;
    quarantine_enter(&fingerprint);
    is_answered = guard_run("DNS", answer_query, guarded_query);
    quarantine_leave();
    if (!is_answered)
        responder->answerer = dns_answerer_new(responder->env);
    return is_answered;
}

void dns_respond(struct dns_responder *responder, uint64_t now_ms, struct bytes query,
                 size_t max_bytes, const struct dns_client *client, struct buffer *out)
{
    struct guarded_query guarded_query = {responder, now_ms, query, max_bytes, {0}};

    dns_answerer_set_managers(responder->answerer, responder->managers);
    dns_answerer_set_unreachable(responder->answerer, responder->unreachable);
    dns_answerer_set_client(responder->answerer, client);
    if (!answer_guarded(&guarded_query)) {
        dns_answer_header(query, LDNS_RCODE_SERVFAIL, out);
        return;
    }
    buffer_append(out, guarded_query.out.base, guarded_query.out.len);
    buffer_fini(&guarded_query.out);
}

struct dns_responder *dns_responder_new(struct env *env, struct live_managers *managers,
                                        struct unreachable *unreachable)
{
    struct dns_responder *responder = mem_new(struct dns_responder);

    responder->env = env;
    responder->managers = managers;
    responder->unreachable = unreachable;
    responder->answerer = dns_answerer_new(env);
    return responder;
}

void dns_responder_free(struct dns_responder *responder)
{
    dns_answerer_free(responder->answerer);
    free(responder);
}
