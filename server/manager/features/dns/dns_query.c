#include "server/manager/features/dns/dns_query.h"

#include <string.h>

#include "server/manager/features/dns/dns_answer.h"

char *dns_query_name(const ldns_rr *question_rr)
{
    char *name = ldns_rdf2str(ldns_rr_owner(question_rr));
    size_t len = name ? strlen(name) : 0;

    if (len > 0 && name[len - 1] == '.')
        name[len - 1] = '\0';
    return name;
}

bool dns_query_view(const ldns_pkt *query, char out[DNS_VIEW_CHARS + 1])
{
    const ldns_rdf *options = ldns_pkt_edns_data(query);

    return options &&
           dns_view_read((struct bytes){ldns_rdf_data(options), ldns_rdf_size(options)}, out);
}

size_t dns_query_max_bytes(const ldns_pkt *query, size_t max_bytes)
{
    size_t requested = ldns_pkt_edns(query) ? ldns_pkt_edns_udp_size(query) : 0;

    if (max_bytes != DNS_UDP_BYTES || requested < DNS_UDP_BYTES)
        return max_bytes;
    return requested < DNS_UDP_MAX ? requested : DNS_UDP_MAX;
}

void dns_answer_header(struct bytes query, int code, struct buffer *out)
{
    uint8_t header[LDNS_HEADER_SIZE] = {0};

    if (query.len < LDNS_HEADER_SIZE || ((const uint8_t *)query.base)[2] & 0x80)
        return;
    memcpy(header, query.base, 2);
    header[2] = (uint8_t)(0x80 | (((const uint8_t *)query.base)[2] & 0x79));
    header[3] = (uint8_t)code;
    buffer_append(out, header, sizeof header);
}

bool dns_query_is_served(const ldns_rr *question_rr)
{
    ldns_rr_class class = ldns_rr_get_class(question_rr);
    ldns_rr_type type = ldns_rr_get_type(question_rr);

    return (class == LDNS_RR_CLASS_IN || class == LDNS_RR_CLASS_ANY) && type != LDNS_RR_TYPE_AXFR &&
           type != LDNS_RR_TYPE_IXFR;
}
