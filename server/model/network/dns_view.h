/*
 * A DNS client's view decides which private hosted zones it sees. It is the id of a task's VPC, or
 * DNS_VIEW_ALL for a task that is in none. Other clients have no view, and see only public zones.
 *
 * A worker sends the view as the only EDNS option of a query, and the manager repeats it in the
 * answer. Managers ignore the option from anybody else.
 */
#pragma once

#include <stdbool.h>
#include <string.h>

#include "server/base/bytes.h"

#define DNS_VIEW_ALL "*"

enum {
    DNS_VIEW_OPTION = 65053, /* From the range for local use (RFC 6891, section 9). */
    DNS_VIEW_CHARS = 31,
    DNS_OPTION_HEADER_BYTES = 4, /* An option's code and length. */
};

/* Read the view from the data of an EDNS record. Returns false if there is none. */
static inline bool dns_view_read(struct bytes options, char out[DNS_VIEW_CHARS + 1])
{
    const uint8_t *at = options.base;
    size_t len = options.len > DNS_OPTION_HEADER_BYTES ? options.len - DNS_OPTION_HEADER_BYTES : 0;

    if (len == 0 || len > DNS_VIEW_CHARS || (at[0] << 8 | at[1]) != DNS_VIEW_OPTION)
        return false;
    memcpy(out, at + DNS_OPTION_HEADER_BYTES, len);
    out[len] = '\0';
    return true;
}
