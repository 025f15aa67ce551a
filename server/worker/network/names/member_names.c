#include "server/worker/network/names/member_names.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

enum { CLASS_IN = 1, TYPE_A = 1, TYPE_AAAA = 28, TYPE_ANY = 255 };

/* Return the length of "SERVICE-" in "SERVICE-NUMBER", or 0 if the name has another form. */
static size_t stem_len(const char *name, size_t len)
{
    size_t at = len;

    while (at > 0 && isdigit((unsigned char)name[at - 1]))
        at--;
    return at > 0 && at < len && name[at - 1] == '-' ? at : 0;
}

const char *member_names_find(const Network__Layout *layout, const struct dns_query *query,
                              const char *cluster)
{
    const char *label = (const char *)query->name + 1, *found = NULL;
    size_t len = query->name[0], stem = stem_len(label, len);

    for (size_t i = 0; stem > 0 && i < layout->n_member_names; i++) {
        const Network__MemberName *member = layout->member_names[i];
        size_t member_len = strlen(member->name);

        if (stem_len(member->name, member_len) != stem ||
            strncasecmp(member->name, label, stem) != 0 || strcmp(member->cluster, cluster) != 0)
            continue;
        if (member_len == len && memcmp(member->name + stem, label + stem, len - stem) == 0)
            return member->address;
        found = "";
    }
    return found;
}

/* A negative answer has no SOA record, so it must not be cached (RFC 2308, section 5). */
static void write_answer(const struct dns_query *query, const char *address, struct buffer *out)
{
    bool is_ipv6 = strchr(address, ':') != NULL;
    uint8_t data[sizeof(struct in6_addr)];
    const struct dns_record record = {
        .type = is_ipv6 ? TYPE_AAAA : TYPE_A,
        .ttl_s = MEMBER_NAME_TTL_S,
        .data = {data, is_ipv6 ? sizeof(struct in6_addr) : sizeof(struct in_addr)},
    };

    if (query->edns_version > 0)
        dns_query_fail(query, DNS_BADVERS, out);
    else if (query->class != CLASS_IN)
        dns_query_fail(query, DNS_REFUSED, out);
    else if (inet_pton(is_ipv6 ? AF_INET6 : AF_INET, address, data) != 1)
        dns_query_fail(query, DNS_NXDOMAIN, out);
    else if (query->type != record.type && query->type != TYPE_ANY)
        dns_query_fail(query, DNS_NOERROR, out);
    else
        dns_query_answer(query, &record, out);
}

void member_names_answer(struct name_request *request, const char *address)
{
    scope(buffer_fini) struct buffer answer = {0};

    write_answer(&request->query, address, &answer);
    request->answer(request, (struct bytes){answer.base, answer.len});
}
