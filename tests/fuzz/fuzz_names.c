/* Any bytes as a task's DNS query, and as the answer of a manager or an upstream server: the
 * worker's reply must match that query and stay within the size limit. */
#include <string.h>

#include "server/base/must.h"
#include "server/worker/network/names/dns_reply.h"

static void must_answer(struct dns_query *query, struct buffer *answer)
{
    const struct bytes message = {answer->base, answer->len};
    struct dns_query repeated;

    if (dns_query_of_answer(message, &repeated)) /* Tasks ignore the view, so any will do. */
        memcpy(query->view, repeated.view, sizeof query->view);
    must(message.len <= DNS_DATAGRAM_BYTES);
    must(dns_query_is_answered(query, query->id, message));
    buffer_clear(answer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct bytes message = {data, len};
    scope(buffer_fini) struct buffer out = {0};
    struct dns_query query;

    if (dns_query_parse(message, &query) != DNS_QUERY_NONE) {
        (void)dns_query_is_in(&query, "b.a");
        dns_query_fail(&query, DNS_SERVFAIL, &out);
        must_answer(&query, &out);
    }
    if (dns_query_of_answer(message, &query)) {
        dns_reply_write(&(struct dns_reply){.query = &query, .answer = message, .rotation = len},
                        &out);
        must_answer(&query, &out);
    }
    return 0;
}
