#include "server/lab/relay/pairs.h"

#include <search.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"

static int compare(const void *left, const void *right)
{
    const struct pair *a = left, *b = right;
    int order = traffic_peer_compare(&a->from, &b->from);

    return order ? order : traffic_peer_compare(&a->to, &b->to);
}

struct pair *pairs_acquire(struct pairs *pairs, const struct traffic_peer *from,
                           const struct traffic_peer *to)
{
    struct pair *pair = mem_new(struct pair), **found;

    *pair = (struct pair){.from = *from, .to = *to};
    found = tsearch(pair, &pairs->tree, compare);
    must(found);
    if (*found != pair)
        free(pair);
    (*found)->user_count++;
    return *found;
}

void pairs_release(struct pairs *pairs, struct pair *pair)
{
    if (--pair->user_count > 0)
        return;
    tdelete(pair, &pairs->tree, compare);
    free(pair);
}
