#include "server/manager/services/dns/dns_responder.h"

#include <ldns/ldns.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/base/log.h"
#include "server/manager/guard.h"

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

/* After a crash the answerer may be inconsistent, so it is replaced. */
void dns_respond(struct dns_responder *responder, uint64_t now_ms, struct bytes query,
                 size_t max_bytes, bool translates, struct buffer *out)
{
    struct guarded_query guarded_query = {responder, now_ms, query, max_bytes, {0}};

    dns_answerer_set_managers(responder->answerer, responder->managers);
    dns_answerer_set_unreachable(responder->answerer, responder->unreachable);
    dns_answerer_set_translates(responder->answerer, translates);
    if (!guard_run(GUARD_THREAD, "DNS", answer_query, &guarded_query)) {
        responder->answerer = dns_answerer_new(responder->env);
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
