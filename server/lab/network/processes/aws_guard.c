#include "server/lab/network/processes/aws_guard.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/model/network/aws_hosts.h"

enum {
    START_BYTES = 32 << 10,
    TLS_HANDSHAKE = 22,
    TLS_SESSION_AT = 43, /* After the headers of record and message, the version and the random. */
    TLS_SERVER_NAME = 0,
    TLS_NAME_AT = 3, /* In that extension: after the list's length and the name's type. */
};

/* ---- TLS (RFC 8446, section 4.1.2, and RFC 6066, section 3) */

/* Take up to `len` bytes from the front. */
static struct bytes take(struct bytes *from, size_t len)
{
    const struct bytes front = {from->base, len < from->len ? len : from->len};

    *from = (struct bytes){(const uint8_t *)from->base + front.len, from->len - front.len};
    return front;
}

static size_t take_number(struct bytes *from, size_t len)
{
    const struct bytes digits = take(from, len);
    size_t number = 0;

    for (size_t i = 0; i < digits.len; i++)
        number = number << 8 | ((const uint8_t *)digits.base)[i];
    return number;
}

/* Take a vector whose length has `len` bytes. */
static struct bytes take_vector(struct bytes *from, size_t len)
{
    return take(from, take_number(from, len));
}

/* Return the name, or NULL if the bytes do not contain all of it. */
static char *server_name_of(struct bytes hello)
{
    struct bytes extensions;

    take(&hello, TLS_SESSION_AT);
    take_vector(&hello, 1); /* The session id, the cipher suites and the compression methods. */
    take_vector(&hello, 2);
    take_vector(&hello, 1);
    for (extensions = take_vector(&hello, 2); extensions.len > 0;) {
        const size_t type = take_number(&extensions, 2);
        struct bytes extension = take_vector(&extensions, 2);
        size_t len;

        take(&extension, TLS_NAME_AT);
        len = take_number(&extension, 2);
        if (type == TLS_SERVER_NAME && len > 0 && len <= extension.len)
            return mem_format("%.*s", (int)len, (const char *)extension.base);
    }
    return NULL;
}

/* ---- HTTP */

/* Return the host without its port, or NULL if the text does not contain all of it. A CONNECT
 * request may lack the header. */
static char *host_of(const char *head)
{
    static const char method[] = "CONNECT ", header[] = "\nHost:";
    const char *host = strcasestr(head, header);
    size_t len;

    if (strncmp(head, method, strlen(method)) == 0)
        host = head + strlen(method);
    else if (host && memmem(head, strcspn(head, "\n"), " HTTP/1.", strlen(" HTTP/1.")))
        host += strlen(header);
    else
        return NULL;
    host += strspn(host, " \t");
    len = strcspn(host, ": \t\r\n");
    return host[len] ? mem_format("%.*s", (int)len, host) : NULL;
}

/* ---- connections */

bool aws_guard_inspect(struct aws_guard *guard, struct bytes bytes)
{
    scope(text_free) char *host = NULL;

    if (guard->is_decided || bytes.len == 0)
        return false;
    buffer_append(&guard->start, bytes.base, bytes.len);
    host = guard->start.base[0] == TLS_HANDSHAKE ? server_name_of(buffer_bytes(&guard->start))
                                                 : host_of(buffer_text(&guard->start));
    guard->is_decided = host || guard->start.len >= START_BYTES;
    if (guard->is_decided)
        buffer_fini(&guard->start);
    return host && aws_host_is_api(host);
}

void aws_guard_fini(struct aws_guard *guard)
{
    buffer_fini(&guard->start);
}
