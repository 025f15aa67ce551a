#include "server/api/events/page.h"

#include <string.h>

#include "server/api/page.h"

/* A page may end before it is full, so that a filter with few matches does not cause a long
 * transaction. */
enum { SCANNED_MAX = 5000 };

static const char *listing_of(const struct render *render)
{
    return ((const ProtobufCMessage *)render->request)->descriptor->name;
}

int named_page_position(struct render *render, const char *token, char out[NAMED_KEY_CHARS + 1])
{
    uint8_t position[PAGE_POSITION_MAX];
    size_t len = 0;

    if (text_or(token, NULL) &&
        (page_position(listing_of(render), token, position, &len) != 0 || len > NAMED_KEY_CHARS))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "NextToken is not valid for this listing.");
    memcpy(out, position, len);
    out[len] = '\0';
    return 0;
}

char *named_page_token(const struct render *render, const char *name)
{
    return page_token(listing_of(render), (struct bytes){name, strlen(name)});
}

struct page_state {
    struct render *render;
    const struct named_page *page;
    int remaining;
    unsigned scanned;
    char last[NAMED_KEY_CHARS + 1];
    bool has_more;
};

static int fill(void *context, const char *key, const void *record)
{
    struct page_state *page_state = context;
    int r;

    page_state->has_more = page_state->remaining <= 0 || page_state->scanned++ == SCANNED_MAX;
    if (page_state->has_more)
        return WALK_STOP;
    r = page_state->page->add(page_state->render, record);
    if (r < 0)
        return err_up(r);
    page_state->remaining -= r;
    memcpy(page_state->last, key, strlen(key) + 1);
    return WALK_CONTINUE;
}

int named_page_render(struct render *render, const struct named_page *page, char **out_token)
{
    struct page_state page_state = {render, page,
                                    .remaining = page->limit ? page->limit : EVENTS_LIST_PAGE};
    char after[NAMED_KEY_CHARS + 1];
    int r = named_page_position(render, page->token, after);

    if (r == 0)
        r = table_named(render->txn, page->table, text_or(page->prefix, ""), after, fill,
                        &page_state);
    if (r == 0 && page_state.has_more)
        *out_token = named_page_token(render, page_state.last);
    return render_up(r);
}
