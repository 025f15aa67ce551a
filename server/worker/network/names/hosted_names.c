#include "server/worker/network/names/hosted_names.h"

#include <ldns/ldns.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/worker/network/names/dns_reply.h"
#include "server/worker/network/names/forwarding.h"

SCOPED(ldns_pkt *, ldns_pkt_free);

struct lookup {
    struct name_request *request; /* The task's. */
    struct name_request inner;    /* To the managers, and then perhaps to the host's servers. */
    uv_loop_t *loop;
    struct name_sources *sources;
    ldns_pkt *partial; /* The managers' answer. */
};

static void lookup_free(struct lookup *lookup)
{
    ldns_pkt_free(lookup->partial);
    free(lookup);
}

static void cancel(void *work)
{
    struct lookup *lookup = work;

    lookup->inner.cancel(lookup->inner.work);
    lookup_free(lookup);
}

/* An empty answer becomes SERVFAIL. */
static void finish(struct lookup *lookup, struct bytes answer)
{
    struct name_request *request = lookup->request;
    scope(buffer_fini) struct buffer out = {0};

    dns_reply_write(&(struct dns_reply){&request->query, answer, .is_tcp = request->is_tcp}, &out);
    request->read_bytes = answer.len;
    request->answer(request, (struct bytes){out.base, out.len});
    lookup_free(lookup);
}

/* ---- the host's servers */

/* Move the answers of `first` in front of those of `rest`. */
static void prepend_answers(ldns_pkt *first, ldns_pkt *rest)
{
    ldns_rr_list *all = ldns_pkt_answer(first), *emptied = ldns_pkt_answer(rest);

    must_do(ldns_rr_list_cat(all, emptied));
    ldns_rr_list_set_rr_count(emptied, 0);
    ldns_pkt_set_answer(first, emptied);
    ldns_pkt_set_answer(rest, all);
    ldns_pkt_set_ancount(rest, (uint16_t)ldns_rr_list_rr_count(all));
}

static void on_outside_answer(struct name_request *inner, struct bytes answer)
{
    struct lookup *lookup = list_entry(inner, struct lookup, inner);
    scope(ldns_pkt_free) ldns_pkt *rest = NULL;
    uint8_t *wire = NULL;
    size_t len = 0;

    if (ldns_wire2pkt(&rest, answer.base, answer.len) == LDNS_STATUS_OK) {
        prepend_answers(lookup->partial, rest);
        (void)ldns_pkt2wire(&wire, rest, &len);
    }
    finish(lookup, (struct bytes){wire, len});
    free(wire);
}

static void continue_outside(struct lookup *lookup, const ldns_rdf *name)
{
    struct name_request *inner = &lookup->inner;
    scope(buffer_fini) struct buffer message = {0};

    inner->query.name_len = ldns_rdf_size(name);
    memcpy(inner->query.name, ldns_rdf_data(name), inner->query.name_len);
    inner->query.view[0] = '\0';
    inner->is_tcp = lookup->request->is_tcp;
    inner->answer = on_outside_answer;
    dns_query_write(&inner->query, &message);
    LDNS_RD_SET(message.base);
    forwarding_begin(lookup->loop, name_sources_upstreams(lookup->sources), inner,
                     (struct bytes){message.base, message.len});
}

/* ---- the managers */

static bool ends_with(const ldns_rr_list *records, ldns_rr_type type)
{
    size_t count = ldns_rr_list_rr_count(records);

    return count > 0 && ldns_rr_get_type(ldns_rr_list_rr(records, count - 1)) == type;
}

/* Return the name at which the managers' answer leaves the cluster, or NULL if it is complete. */
static const ldns_rdf *unresolved_name(const ldns_pkt *answer, ldns_rr_type type)
{
    const ldns_rr_list *records = ldns_pkt_answer(answer), *authority = ldns_pkt_authority(answer);

    if (type == LDNS_RR_TYPE_ANY && ldns_rr_list_rr_count(records) > 0)
        return NULL;
    if (ends_with(records, type) || ends_with(authority, LDNS_RR_TYPE_SOA))
        return NULL;
    if (ends_with(records, LDNS_RR_TYPE_CNAME))
        return ldns_rr_rdf(ldns_rr_list_rr(records, ldns_rr_list_rr_count(records) - 1), 0);
    return ends_with(authority, LDNS_RR_TYPE_NS) ? ldns_rr_list_owner(ldns_pkt_question(answer))
                                                 : NULL;
}

static void on_cluster_answer(struct name_request *inner, struct bytes answer)
{
    struct lookup *lookup = list_entry(inner, struct lookup, inner);
    const ldns_rdf *name = NULL;

    if (ldns_wire2pkt(&lookup->partial, answer.base, answer.len) == LDNS_STATUS_OK)
        name = unresolved_name(lookup->partial, inner->query.type);
    if (name && ldns_rdf_size(name) <= DNS_NAME_BYTES)
        continue_outside(lookup, name);
    else
        finish(lookup, answer);
}

void hosted_names_resolve(uv_loop_t *loop, struct cluster_names *cluster,
                          struct name_sources *sources, struct name_request *request)
{
    struct lookup *lookup;

    if (request->query.edns_version > 0) {
        name_request_fail(request, DNS_BADVERS);
        return;
    }
    lookup = mem_new(struct lookup);
    *lookup = (struct lookup){request, *request, loop, sources, NULL};
    lookup->inner.is_tcp = true; /* Only the final answer is truncated. */
    lookup->inner.answer = on_cluster_answer;
    snprintf(lookup->inner.query.view, sizeof lookup->inner.query.view, "%s",
             request->vpc_id ? request->vpc_id : DNS_VIEW_ALL);
    request->cancel = cancel;
    request->work = lookup;
    cluster_names_resolve(cluster, &lookup->inner, uv_now(loop));
}
