#include "server/api/kit/merged_page.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/kit/page_token.h"
#include "server/base/mem.h"
#include "server/base/must.h"

struct merged_item {
    char position[MERGED_POSITION_MAX];
    ProtobufCMessage *message;
};

static bool precedes(const struct merged_page *page, const void *one, const void *other)
{
    int order = memcmp(one, other, page->format->position_len);

    return page->format->is_descending ? order > 0 : order < 0;
}

bool merged_page_open(struct merged_page *page, const struct merged_page_format *format,
                      const char *token, size_t size)
{
    uint8_t position[PAGE_POSITION_MAX];
    size_t len = 0;

    must(format->position_len < MERGED_POSITION_MAX);
    *page = (struct merged_page){.format = format, .size = size};
    page->has_after = token && page_position(format->listing, token, position, &len) == 0 &&
                      len == format->position_len;
    if (page->has_after)
        memcpy(page->after, position, len);
    return page->has_after || !token;
}

void merged_page_truncate(struct merged_page *page, const void *position)
{
    if (!page->has_end || precedes(page, position, page->end))
        memcpy(page->end, position, page->format->position_len);
    page->has_end = true;
}

/* Return the index at which an item with this position is, or would be inserted. */
static size_t index_of(const struct merged_page *page, const void *position)
{
    size_t low = 0, high = page->count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (precedes(page, page->items[middle].position, position))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool merged_page_wants(const struct merged_page *page, const void *position)
{
    size_t at;

    if ((page->has_after && !precedes(page, page->after, position)) ||
        (page->has_end && precedes(page, page->end, position)))
        return false;
    at = index_of(page, position);
    return at == page->count ? at <= page->size
                             : precedes(page, position, page->items[at].position);
}

const char *merged_page_bound(const struct merged_page *page)
{
    return page->count > page->size ? page->items[page->size].position : NULL;
}

void merged_page_add(struct merged_page *page, const void *position, void *message)
{
    size_t at = index_of(page, position);

    must(at <= page->size);
    if (!page->items)
        page->items = mem_new_array(struct merged_item, page->size + 1);
    if (page->count > page->size)
        message_free(page->items[--page->count].message);
    memmove(page->items + at + 1, page->items + at, (page->count++ - at) * sizeof *page->items);
    memcpy(page->items[at].position, position, page->format->position_len);
    page->items[at].message = message;
}

void *merged_page_next(struct merged_page *page)
{
    if (page->listed == page->count || page->listed == page->size)
        return NULL;
    return page->items[page->listed++].message;
}

char *merged_page_end(struct merged_page *page)
{
    bool has_more = page->listed > 0 && page->listed < page->count;
    const struct bytes last = {has_more ? page->items[page->listed - 1].position : page->end,
                               page->format->position_len};
    char *token = has_more || page->has_end ? page_token(page->format->listing, last) : NULL;

    while (page->count > page->listed)
        message_free(page->items[--page->count].message);
    free(page->items);
    return token;
}
