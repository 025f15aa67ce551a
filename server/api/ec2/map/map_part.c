/* Selects a worker's part from the leader's copy of the network map (map_index.h). */
#include "server/api/ec2/map/map_index.h"
#include "server/base/sorted.h"
#include "server/model/network/map_scope.h"

void map_pack(const Network__Map *map, struct buffer *out)
{
    size_t len = network__map__get_packed_size(map);

    if (len > 0)
        network__map__pack(map, buffer_extend(out, len));
}

bool map_part_is_known(const struct map_index *index, const struct map_part *part)
{
    const Network__Version *known = part->known;

    return known && known->scope && known->number <= index->number &&
           index->number - known->number < index->time_count &&
           index->times_ms[index->time_count - 1 - (index->number - known->number)] ==
               known->time_ms;
}

static size_t member_count(struct map_index *index, uint64_t key)
{
    const struct cohort_list list = cohorts_of_key(&index->cohorts, key);
    size_t count = 0;

    for (size_t i = 0; i < list.count; i++) {
        cohort_sweep(list.items[i]);
        count += list.items[i]->count;
    }
    return count;
}

/* ---- news */

static bool key_has_changed(const struct map_index *index, uint64_t key, uint64_t since)
{
    const struct cohort_list list = cohorts_of_key(&index->cohorts, key);

    for (size_t i = 0; i < list.count; i++)
        if (list.items[i]->changed_number > since)
            return true;
    return false;
}

static enum map_news news_of_members(struct map_index *index, const struct map_part *part)
{
    const Network__Version *known = part->known;
    bool has_changed =
        part->wanted->n_keys > 0 && key_has_changed(index, COHORT_UNKNOWN_KEY, known->number);

    for (size_t i = 0; i < part->wanted->n_keys; i++) {
        uint64_t key = part->wanted->keys[i];

        if (map_scope_has(known->scope, key))
            has_changed = has_changed || key_has_changed(index, key, known->number);
        else if (member_count(index, key) <= MAP_PART_MEMBERS_MAX)
            return MAP_NEWS_URGENT;
    }
    /* A key that stayed in the scope without updates would mislead the next task that needs it. */
    has_changed |= !map_scope_covers(part->wanted, known->scope);
    return has_changed ? MAP_NEWS_MEMBERS : MAP_NEWS_NONE;
}

static bool own_peer_has_changed(const struct map_index *index, const struct map_part *part)
{
    size_t at = numbers_lower_bound(index->peer_seqs, index->peer_count, part->worker_seq);

    return at < index->peer_count && index->peer_seqs[at] == part->worker_seq &&
           index->peers[at].number > part->known->number;
}

enum map_news map_part_news(struct map_index *index, const struct map_part *part)
{
    enum map_news news;

    if (!map_part_is_known(index, part) || index->layout.number > part->known->number ||
        own_peer_has_changed(index, part))
        return MAP_NEWS_URGENT;
    news = news_of_members(index, part);
    return news == MAP_NEWS_NONE && index->peers_number > part->known->number ? MAP_NEWS_PEERS
                                                                              : news;
}

/* ---- responses */

struct response {
    struct map_index *index;
    const Network__Version *since; /* NULL if the response is complete. */
    Network__Scope *scope;
    struct buffer *out;
};

/* The worker calls again for the keys that do not fit. Returns false if one never will. */
static bool choose_scope(struct response *response, const Network__Scope *wanted)
{
    size_t left_count = MAP_PART_MEMBERS_MAX;
    bool all_can_fit = true;

    for (size_t i = 0; i < wanted->n_keys; i++) {
        uint64_t key = wanted->keys[i];
        bool is_held = response->since && map_scope_has(response->since->scope, key);
        size_t count = is_held ? 0 : member_count(response->index, key);

        all_can_fit &= count <= MAP_PART_MEMBERS_MAX;
        if (count > left_count)
            continue;
        left_count -= count;
        map_scope_add(response->scope, key);
    }
    return all_can_fit;
}

/* Return the first of the cohort's keys that the scope has, or NULL. */
static const uint64_t *selecting_key(const struct cohort *cohort, const Network__Scope *scope)
{
    for (size_t i = 0; i < cohort->key_count; i++)
        if (map_scope_has(scope, cohort->keys[i]))
            return &cohort->keys[i];
    return NULL;
}

/* Pack the changes from `number` on, or all members if it is 0. */
static void pack_cohort(struct cohort *cohort, uint64_t number, struct buffer *out)
{
    Network__Cohort joined = NETWORK__COHORT__INIT, *list[] = {&joined};
    Network__Map map = NETWORK__MAP__INIT;
    size_t at;

    if (cohort->changed_number < number)
        return;
    cohort_sweep(cohort);
    at = numbers_lower_bound(cohort->numbers, cohort->count, number);
    if (at < cohort->count) {
        joined.attachment = cohort->attachment;
        joined.task_seqs = cohort->seqs + at;
        joined.addresses = cohort->addresses + at;
        joined.n_task_seqs = joined.n_addresses = cohort->count - at;
        map.cohorts = list;
        map.n_cohorts = 1;
    }
    at = numbers_lower_bound(cohort->gone_numbers, cohort->gone_count, number);
    if (number > 0 && at < cohort->gone_count) {
        map.tasks_gone = cohort->gone_seqs + at;
        map.n_tasks_gone = cohort->gone_count - at;
    }
    map_pack(&map, out);
}

static void pack_cohorts(const struct response *response, uint64_t key)
{
    const struct cohort_list list = cohorts_of_key(&response->index->cohorts, key);
    const Network__Version *since = response->since;

    if (since && map_scope_has(since->scope, key) &&
        !key_has_changed(response->index, key, since->number))
        return;
    for (size_t i = 0; i < list.count; i++) {
        struct cohort *cohort = list.items[i];
        const uint64_t *first = selecting_key(cohort, response->scope);
        bool is_held = since && (!cohort->attachment || selecting_key(cohort, since->scope));

        if (!first || *first == key)
            pack_cohort(cohort, is_held ? since->number + 1 : 0, response->out);
    }
}

static void pack_piece(const struct response *response, const struct map_piece *piece)
{
    if (response->since ? piece->number > response->since->number : !piece->is_gone)
        buffer_append(response->out, piece->packed.base, piece->packed.len);
}

bool map_part_pack(struct map_index *index, const struct map_part *part, struct buffer *out)
{
    scope(map_scope_free) Network__Scope *granted = map_scope_new();
    struct response response = {index, map_part_is_known(index, part) ? part->known : NULL, granted,
                                out};
    Network__Version version = NETWORK__VERSION__INIT;
    Network__Map head = NETWORK__MAP__INIT;
    bool all_can_fit = choose_scope(&response, part->wanted);

    version.number = index->number;
    version.time_ms = index->times_ms[index->time_count - 1];
    version.scope = granted;
    head.version = &version;
    head.complete = !response.since;
    map_pack(&head, out);
    pack_piece(&response, &index->layout);
    if (!response.since || index->peers_number > response.since->number)
        for (size_t i = 0; i < index->peer_count; i++)
            pack_piece(&response, &index->peers[i]);
    for (size_t i = 0; i < granted->n_keys; i++)
        pack_cohorts(&response, granted->keys[i]);
    if (granted->n_keys > 0)
        pack_cohorts(&response, COHORT_UNKNOWN_KEY);
    return all_can_fit;
}
