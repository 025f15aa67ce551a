/* Any request line must yield a canonical request with the expected number of lines, and
 * canonicalizing the canonical query again must not change it. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/must.h"
#include "server/sigv4/canonical.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *no_header(const void *context, const char *name, size_t index)
{
    (void)context, (void)name, (void)index;
    return NULL;
}

static void canonical_of(const char *uri, struct buffer *out)
{
    const struct http_request request = {.method = "GET", .uri = uri, .header = no_header};
    const struct sigv4 parts = {.signed_headers = {"host", 4}};

    canonical_request(&parts, &request, out);
}

/* Return a URI of "/" with the canonical query. The caller frees the result. */
static char *uri_from_canonical(const char *canonical)
{
    const char *query = strchr(strchr(canonical, '\n') + 1, '\n') + 1;
    size_t len = strcspn(query, "\n");
    char *uri = malloc(len + 3);

    memcpy(uri, "/?", 2);
    memcpy(uri + 2, query, len);
    uri[len + 2] = '\0';
    return uri;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    scope(buffer_fini) struct buffer first = {0}, second = {0};
    char *uri = malloc(size + 1), *sorted, *same;
    size_t lines = 0;

    memcpy(uri, data, size);
    uri[size] = '\0';
    canonical_of(uri, &first);
    for (size_t i = 0; i < first.len; i++)
        lines += first.base[i] == '\n';
    must(lines == 6);
    sorted = uri_from_canonical(buffer_text(&first));
    canonical_of(sorted, &second);
    same = uri_from_canonical(buffer_text(&second));
    must(strcmp(sorted, same) == 0);
    free(uri);
    free(sorted);
    free(same);
    return 0;
}
