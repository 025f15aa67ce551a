#include "server/api/events/page.h"

#include <string.h>

#include "server/api/page.h"

enum { SCANNED_MAX = 5000 };

static const char *listing_of(const struct render *render)
{
    return ((const ProtobufCMessage *)render->request)->descriptor->name;
}

struct named_page named_page_begin(struct render *render, const struct record_table *table,
                                   struct key prefix, const char *token, int32_t limit)
{
    struct scan scan =
        prefix.len > 0 ? scan_prefix(render->txn, table, prefix) : scan_all(render->txn, table);

    return (struct named_page){
        page_begin_named(render, listing_of(render), scan, text_or(token, NULL), SCANNED_MAX),
        limit ? (size_t)limit : EVENTS_LIST_PAGE};
}

bool named_page_next(struct named_page *page, size_t listed, void *out)
{
    if (listed == page->size)
        page->base.remaining = 0;
    return page_next(&page->base, out);
}

int named_page_position(struct render *render, const char *token, char out[NAMED_KEY_CHARS + 1])
{
    uint8_t position[PAGE_POSITION_MAX];
    size_t len = 0;

    if (text_or(token, NULL) &&
        (page_position(listing_of(render), token, position, &len) != 0 || len > NAMED_KEY_CHARS))
        return page_refuse(render);
    memcpy(out, position, len);
    out[len] = '\0';
    return 0;
}

char *named_page_token(const struct render *render, const char *name)
{
    return page_token(listing_of(render), (struct bytes){name, strlen(name)});
}
