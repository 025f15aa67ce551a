#include "server/api/kit/paging.h"

#include <stdio.h>

#include "server/api/operation.h"

_Static_assert((size_t)PAGE_POSITION_MAX < KEY_BYTES_MAX, "a token's position fits in a key");

const struct page_format page_by_key = {0}, page_by_number = {PAGE_POSITION_LEN(8)};

static const struct operation *operation_of(const struct render *render)
{
    return operation_of_request(((const ProtobufCMessage *)render->request)->descriptor);
}

static const char *listing_of(const struct render *render, const struct page_format *format)
{
    if (format->by_request_type)
        return ((const ProtobufCMessage *)render->request)->descriptor->name;
    return format->listing ? format->listing : operation_action(operation_of(render));
}

int page_refuse(struct render *render)
{
    const struct api_definition *api = operation_of(render)->api;

    return render_refuse(render, api->invalid, "%s", api->bad_token);
}

int page_open(struct page *page, struct render *render, const struct page_format *format,
              const char *token, size_t size)
{
    struct key *after = &page->after;

    *page = (struct page){.render = render,
                          .size = size,
                          .visits_max = format->visits_max ? format->visits_max : SIZE_MAX,
                          .holds_next = format->holds_next};
    snprintf(page->listing, sizeof page->listing, "%s", listing_of(render, format));
    if (!token ||
        (page_position(page->listing, token, after->at, &after->len) == 0 &&
         after->len >= format->min_len && (!format->max_len || after->len <= format->max_len)))
        return 0;
    if (render->problem)
        return RENDER_PROBLEM;
    return format->bad_token ? render_refuse(render, format->invalid, "%s", format->bad_token)
                             : page_refuse(render);
}

const char *page_after_text(const struct page *page)
{
    return (const char *)page->after.at;
}

uint64_t page_after_number(const struct page *page)
{
    return be64_get(page->after.at);
}

bool page_visit(struct page *page, struct key position, size_t listed)
{
    if (page->more)
        return false;
    page->more = listed == page->size || page->visits++ == page->visits_max;
    if (!page->more || page->holds_next)
        page->last = position;
    return !page->more;
}

bool page_accept(struct page *page, struct key position)
{
    return page_visit(page, position, page->visits);
}

bool page_accept_bytes(struct page *page, const void *position, size_t len)
{
    struct key key = {0};

    key_add(&key, position, len < PAGE_POSITION_MAX ? len : PAGE_POSITION_MAX);
    return page_accept(page, key);
}

bool page_accept_text(struct page *page, const char *position)
{
    return page_accept_bytes(page, position, strlen(position));
}

bool page_accept_sorted(struct page *page, const char *position)
{
    return strcmp(position, page_after_text(page)) > 0 && page_accept_text(page, position);
}

struct page page_begin_as(struct render *render, const struct page_format *format, struct scan scan,
                          const char *token, size_t size)
{
    struct page page;

    if (page_open(&page, render, format, token, size) != 0)
        scan.done = true;
    else if (token)
        scan.key = page.after;
    page.scan = scan;
    return page;
}

struct page page_begin(struct render *render, struct scan scan, const char *token, size_t size)
{
    return page_begin_as(render, &page_by_key, scan, token, size);
}

bool page_visit_next(struct page *page, size_t listed, void *out)
{
    while (scan_next(&page->scan, out))
        if (!page->filter || page->filter(page->render->request, page->scan.record))
            return page_visit(page, page->scan.key, listed);
    return false;
}

bool page_next(struct page *page, void *out)
{
    return page_visit_next(page, page->visits, out);
}

int page_end(struct page *page, char **out_token)
{
    if (page->render->problem)
        return RENDER_PROBLEM;
    if (page->more)
        *out_token = page_token(page->listing, key_bytes(&page->last));
    return err_up(page->scan.error);
}
