#include "server/worker/session/manager_list.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"

void manager_list_init(struct manager_list *manager_list)
{
    *manager_list = (struct manager_list){0};
}

void manager_list_fini(struct manager_list *manager_list)
{
    for (size_t i = 0; i < manager_list->count; i++)
        free(manager_list->entries[i].text);
    *manager_list = (struct manager_list){0};
}

static bool find(const struct manager_list *manager_list, const char *text, size_t *out)
{
    for (size_t i = 0; i < manager_list->count; i++)
        if (!strcmp(manager_list->entries[i].text, text))
            return *out = i, true;
    return false;
}

void manager_list_add(struct manager_list *manager_list, const char *text)
{
    size_t at;

    if (manager_list->count == MANAGER_LIST_MAX || find(manager_list, text, &at))
        return;
    manager_list->entries[manager_list->count++] =
        (struct manager_list_entry){.text = mem_string(text)};
}

static void remove_entry(struct manager_list *manager_list, size_t at)
{
    free(manager_list->entries[at].text);
    manager_list->count--;
    memmove(&manager_list->entries[at], &manager_list->entries[at + 1],
            (manager_list->count - at) * sizeof manager_list->entries[0]);
    manager_list->current -= manager_list->current > at;
    manager_list->round_index -= manager_list->round_index > 0 && manager_list->round_index >= at;
}

void manager_list_learn(struct manager_list *manager_list, char *const *texts, size_t count)
{
    for (size_t i = manager_list->count; i-- > 0;)
        if (manager_list->entries[i].learnt && i != manager_list->current &&
            !text_in_array(manager_list->entries[i].text, texts, count))
            remove_entry(manager_list, i);
    for (size_t i = 0; i < count; i++) {
        size_t known = manager_list->count;

        manager_list_add(manager_list, texts[i]);
        if (manager_list->count > known)
            manager_list->entries[known].learnt = true;
    }
}

void manager_list_shuffle(struct manager_list *manager_list, struct rng *rng)
{
    must(manager_list->count > 0);
    manager_list->current = (size_t)rng_below(rng, manager_list->count);
    manager_list->round_index = manager_list->current;
    manager_list->tried = 1;
}

static bool is_skipped(const struct manager_list_entry *entry, uint64_t now_ms)
{
    return entry->skip_until_ms > now_ms;
}

static bool all_skipped(const struct manager_list *manager_list, uint64_t now_ms)
{
    for (size_t i = 0; i < manager_list->count; i++)
        if (!is_skipped(&manager_list->entries[i], now_ms))
            return false;
    return true;
}

bool manager_list_next(struct manager_list *manager_list, uint64_t now_ms)
{
    bool accept_any = all_skipped(manager_list, now_ms);

    while (manager_list->tried < manager_list->count) {
        manager_list->tried++;
        manager_list->round_index = (manager_list->round_index + 1) % manager_list->count;
        manager_list->current = manager_list->round_index;
        if (accept_any || !is_skipped(manager_list_current(manager_list), now_ms))
            return true;
    }
    manager_list->tried = 0;
    return false;
}

bool manager_list_follow(struct manager_list *manager_list, const char *text, uint64_t now_ms)
{
    size_t known = manager_list->count;
    size_t at;

    manager_list_add(manager_list, text);
    if (manager_list->count > known)
        manager_list->entries[known].learnt = true;
    if (!find(manager_list, text, &at))
        return false;
    if (at == manager_list->current || is_skipped(&manager_list->entries[at], now_ms))
        return false;
    manager_list->current = at;
    return true;
}

void manager_list_confirm_leader(struct manager_list *manager_list)
{
    manager_list->tried = 0;
    manager_list->round_index = manager_list->current;
    manager_list->entries[manager_list->current].skip_until_ms = 0;
}

void manager_list_skip(struct manager_list *manager_list, uint64_t until_ms)
{
    manager_list->entries[manager_list->current].skip_until_ms = until_ms;
}
