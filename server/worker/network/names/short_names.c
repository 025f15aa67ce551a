#include "server/worker/network/names/short_names.h"

#include <ldns/ldns.h>
#include <strings.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/worker/network/names/dns_reply.h"

struct short_lookup {
    struct name_request *request; /* The task's. */
    struct name_request inner;    /* For the qualified name. */
    struct buffer message;
    name_resolver *resolve;
    void *context;
};

static bool is_short(const struct dns_query *query)
{
    static const char tasks[] = "\5tasks";
    const uint8_t *label = query->name;

    if (strncasecmp((const char *)label, tasks, strlen(tasks)) == 0 && label[strlen(tasks)] != 0)
        label += strlen(tasks);
    return label[0] != 0 && label[1 + label[0]] == 0;
}

bool short_names_qualify(const struct name_request *request, struct dns_query *out)
{
    const struct dns_query *query = &request->query;
    ldns_rdf *domain;
    bool fits;

    if (!request->search_domain || query->edns_version > 0 || !is_short(query))
        return false;
    domain = ldns_dname_new_frm_str(request->search_domain);
    fits = domain && query->name_len - 1 + ldns_rdf_size(domain) <= DNS_NAME_BYTES;
    if (fits) {
        *out = *query;
        memcpy(out->name + query->name_len - 1, ldns_rdf_data(domain), ldns_rdf_size(domain));
        out->name_len += ldns_rdf_size(domain) - 1;
    }
    ldns_rdf_deep_free(domain);
    return fits;
}

static void short_lookup_free(struct short_lookup *lookup)
{
    buffer_fini(&lookup->message);
    free(lookup);
}

static void cancel_inner(void *work)
{
    struct short_lookup *lookup = work;

    lookup->inner.cancel(lookup->inner.work);
    short_lookup_free(lookup);
}

/* Only a name that is known not to exist is passed on. After a failure, the short name could lead
 * to another project's service. */
static void on_qualified_answer(struct name_request *inner, struct bytes answer)
{
    struct short_lookup *lookup = list_entry(inner, struct short_lookup, inner);
    struct name_request *request = lookup->request;
    scope(buffer_fini) struct buffer out = {0};

    request->read_bytes = inner->read_bytes;
    if (dns_code_of(answer) == DNS_NXDOMAIN) {
        lookup->resolve(lookup->context, request,
                        (struct bytes){lookup->message.base, lookup->message.len});
    } else {
        dns_reply_write(&(struct dns_reply){&request->query, answer, .is_tcp = request->is_tcp,
                                            .renames = true},
                        &out);
        request->answer(request, (struct bytes){out.base, out.len});
    }
    short_lookup_free(lookup);
}

void short_names_resolve(struct name_request *request, struct bytes message,
                         const struct dns_query *qualified, name_resolver *resolve, void *context)
{
    struct short_lookup *lookup = mem_new(struct short_lookup);
    scope(buffer_fini) struct buffer inner_message = {0};

    *lookup = (struct short_lookup){request, *request, .resolve = resolve, .context = context};
    buffer_append(&lookup->message, message.base, message.len);
    lookup->inner.query = *qualified;
    lookup->inner.is_tcp = true; /* Only the final answer is truncated. */
    lookup->inner.answer = on_qualified_answer;
    request->cancel = cancel_inner;
    request->work = lookup;
    dns_query_write(qualified, &inner_message);
    resolve(context, &lookup->inner, (struct bytes){inner_message.base, inner_message.len});
}
