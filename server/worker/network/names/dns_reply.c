#include "server/worker/network/names/dns_reply.h"

#include <ldns/ldns.h>

#include "server/base/mem.h"

enum {
    PLAIN_DATAGRAM_BYTES = 512,
    RECORD_BYTES = 12, /* No record is shorter. */
};

static inline void packet_free(ldns_pkt *packet)
{
    ldns_pkt_free(packet);
}
SCOPED(ldns_pkt *, packet_free);

static size_t max_reply_bytes(const struct dns_reply *reply)
{
    size_t requested = reply->query->edns_bytes;

    if (reply->is_tcp)
        return DNS_MESSAGE_BYTES;
    if (requested < PLAIN_DATAGRAM_BYTES)
        return PLAIN_DATAGRAM_BYTES;
    return requested < DNS_DATAGRAM_BYTES ? requested : DNS_DATAGRAM_BYTES;
}

static void push(ldns_pkt *packet, ldns_pkt_section section, ldns_rr *record)
{
    mem_must_have(ldns_pkt_push_rr(packet, section, record) ? packet : NULL);
}

static void push_copies(const struct dns_reply *reply, const ldns_rr_list *records, size_t count,
                        ldns_pkt_section section, ldns_pkt *packet)
{
    size_t all = ldns_rr_list_rr_count(records), chain = 0;

    /* C libraries follow CNAMEs in order, so only the records after them rotate. */
    while (chain < all && ldns_rr_get_type(ldns_rr_list_rr(records, chain)) == LDNS_RR_TYPE_CNAME)
        chain++;
    for (size_t i = 0; i < count && i < all; i++) {
        size_t at = i < chain ? i : chain + (reply->rotation + i - chain) % (all - chain);
        ldns_rr *copy = ldns_rr_clone(ldns_rr_list_rr(records, at));

        mem_must_have(copy);
        if (reply->is_stale && ldns_rr_ttl(copy) > DNS_STALE_TTL_S)
            ldns_rr_set_ttl(copy, DNS_STALE_TTL_S);
        if (reply->is_stale && ldns_rr_ttl(copy) == 0)
            ldns_rr_set_ttl(copy, 1);
        push(packet, section, copy);
    }
}

static ldns_rr *question_new(const struct dns_query *query)
{
    ldns_rr *question = ldns_rr_new();
    ldns_rdf *name = ldns_dname_new_frm_data((uint16_t)query->name_len, query->name);

    mem_must_have(question);
    mem_must_have(name);
    ldns_rr_set_owner(question, name);
    ldns_rr_set_question(question, true);
    ldns_rr_set_type(question, query->type);
    ldns_rr_set_class(question, query->class);
    return question;
}

/* Give the records of the name that was answered the name that was queried. */
static void rename_answers(const ldns_pkt *answer, ldns_pkt *packet)
{
    const ldns_rdf *answered = ldns_rr_list_owner(ldns_pkt_question(answer));
    const ldns_rdf *queried = ldns_rr_list_owner(ldns_pkt_question(packet));

    for (size_t i = 0; answered && i < ldns_pkt_ancount(packet); i++) {
        ldns_rr *record = ldns_rr_list_rr(ldns_pkt_answer(packet), i);

        if (ldns_dname_compare(ldns_rr_owner(record), answered) != 0)
            continue;
        ldns_rdf_deep_free(ldns_rr_owner(record));
        ldns_rr_set_owner(record, ldns_rdf_clone(queried));
        mem_must_have(ldns_rr_owner(record));
    }
}

/* How many of the answer's records a reply includes. */
struct record_counts {
    size_t answers, additionals;
};

static ldns_pkt *packet_new(const struct dns_reply *reply, const ldns_pkt *answer,
                            struct record_counts counts)
{
    const struct dns_query *query = reply->query;
    ldns_pkt *packet = ldns_pkt_new();

    mem_must_have(packet);
    ldns_pkt_set_id(packet, query->id);
    ldns_pkt_set_qr(packet, true);
    ldns_pkt_set_rd(packet, query->wants_recursion);
    ldns_pkt_set_ra(packet, true);
    ldns_pkt_set_tc(packet, !reply->is_tcp &&
                                (ldns_pkt_tc(answer) || counts.answers < ldns_pkt_ancount(answer)));
    ldns_pkt_set_rcode(packet, (uint8_t)ldns_pkt_get_rcode(answer));
    if (query->has_edns)
        ldns_pkt_set_edns_udp_size(packet, DNS_DATAGRAM_BYTES);
    push(packet, LDNS_SECTION_QUESTION, question_new(query));
    push_copies(reply, ldns_pkt_answer(answer), counts.answers, LDNS_SECTION_ANSWER, packet);
    if (reply->renames)
        rename_answers(answer, packet);
    push_copies(reply, ldns_pkt_authority(answer),
                ldns_rr_list_rr_count(ldns_pkt_authority(answer)), LDNS_SECTION_AUTHORITY, packet);
    push_copies(reply, ldns_pkt_additional(answer), counts.additionals, LDNS_SECTION_ADDITIONAL,
                packet);
    return packet;
}

/* Append the reply if it fits. Return its length, or SIZE_MAX if it cannot be encoded. */
static size_t write_records(const struct dns_reply *reply, const ldns_pkt *answer,
                            struct record_counts counts, struct buffer *out)
{
    scope(packet_free) ldns_pkt *packet = packet_new(reply, answer, counts);
    uint8_t *wire = NULL;
    size_t len;

    if (ldns_pkt2wire(&wire, packet, &len) != LDNS_STATUS_OK)
        len = SIZE_MAX;
    if (len <= max_reply_bytes(reply))
        buffer_append(out, wire, len);
    free(wire);
    return len;
}

static bool write_truncated(const struct dns_reply *reply, const ldns_pkt *answer,
                            struct buffer *out)
{
    struct record_counts counts = {ldns_rr_list_rr_count(ldns_pkt_answer(answer)),
                                   ldns_rr_list_rr_count(ldns_pkt_additional(answer))};
    size_t max_bytes = max_reply_bytes(reply), len;

    if (counts.answers > max_bytes / RECORD_BYTES)
        counts = (struct record_counts){max_bytes / RECORD_BYTES, 0};
    while ((len = write_records(reply, answer, counts, out)) > max_bytes) {
        if (counts.additionals > 0)
            counts.additionals = 0;
        else if (counts.answers > 0)
            counts.answers = counts.answers * max_bytes / len;
        else
            return false;
    }
    return true;
}

void dns_reply_write(const struct dns_reply *reply, struct buffer *out)
{
    scope(packet_free) ldns_pkt *answer = NULL;

    if (ldns_wire2pkt(&answer, reply->answer.base, reply->answer.len) != LDNS_STATUS_OK ||
        !write_truncated(reply, answer, out))
        dns_query_fail(reply->query, DNS_SERVFAIL, out);
}
