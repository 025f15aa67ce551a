#include "server/worker/volumes/locations.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/text.h"

void locations_add(struct locations *locations, char *location)
{
    locations->items = mem_resize(locations->items, locations->count + 1, sizeof *locations->items);
    locations->items[locations->count++] = location;
}

bool locations_overlap(const struct locations *a, const struct locations *b)
{
    for (size_t i = 0; i < a->count; i++)
        for (size_t j = 0; j < b->count; j++)
            if (text_starts_with(a->items[i], b->items[j]) ||
                text_starts_with(b->items[j], a->items[i]))
                return true;
    return false;
}

void locations_fini(struct locations *locations)
{
    for (size_t i = 0; i < locations->count; i++)
        free(locations->items[i]);
    free(locations->items);
    *locations = (struct locations){0};
}
