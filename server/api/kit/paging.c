#include "server/api/kit/paging.h"

#include "server/api/operation.h"
#include "server/api/page.h"

_Static_assert((size_t)PAGE_POSITION_MAX < KEY_BYTES_MAX, "a token's position fits in a key");

static const struct operation *operation_of(const struct render *render)
{
    return operation_of_request(((const ProtobufCMessage *)render->request)->descriptor);
}

/* A token is valid only for the operation that issued it. */
static const char *listing_of(const struct render *render)
{
    return operation_action(operation_of(render));
}

int page_refuse(struct render *render)
{
    const struct api_definition *api = operation_of(render)->api;

    return render_refuse(render, api->invalid, "%s", api->bad_token);
}

struct page page_begin_named(struct render *render, const char *listing, struct scan scan,
                             const char *token, size_t size)
{
    if (token && page_position(listing, token, scan.key.at, &scan.key.len) != 0) {
        if (!render->problem)
            page_refuse(render);
        scan.done = true;
    }
    return (struct page){.render = render, .listing = listing, .scan = scan, .remaining = size};
}

struct page page_begin(struct render *render, struct scan scan, const char *token, size_t size)
{
    return page_begin_named(render, listing_of(render), scan, token, size);
}

bool page_next(struct page *page, void *out)
{
    while (scan_next(&page->scan, out)) {
        if (page->filter && !page->filter(page->render->request, page->scan.record))
            continue;
        page->more = page->remaining == 0;
        if (page->more)
            return false;
        page->remaining--;
        page->last = page->scan.key;
        return true;
    }
    return false;
}

int page_end(struct page *page, char **out_token)
{
    if (page->render->problem)
        return RENDER_PROBLEM;
    if (page->more)
        *out_token = page_token(page->listing, key_bytes(&page->last));
    return err_up(page->scan.error);
}

int page_number(struct render *render, const char *token, uint64_t *out)
{
    return page_seq(listing_of(render), token, out) != 0 ? page_refuse(render) : 0;
}

char *page_number_token(const struct render *render, uint64_t last)
{
    return page_token_seq(listing_of(render), last);
}
