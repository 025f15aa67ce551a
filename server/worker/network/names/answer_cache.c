#include "server/worker/network/names/answer_cache.h"

#include <ldns/ldns.h>
#include <search.h>

#include "server/base/list.h"
#include "server/base/mem.h"

struct cache_entry {
    /* Must be first, so that the tree can be searched with a question. */
    struct dns_query question;
    struct list link;
    struct list *queue; /* The queue that the entry is in. */
    uint64_t received_ms;
    void *answer;
    size_t len;
};

struct answer_cache {
    void *tree;
    /* Both are in order of last use, oldest first. `minor` is evicted first. */
    struct list minor, major;
    size_t count, bytes;
};

static int compare(const void *a, const void *b)
{
    return dns_query_compare(a, b);
}

static struct cache_entry *find(const struct answer_cache *cache, const struct dns_query *question)
{
    struct cache_entry **found = tfind(question, &cache->tree, compare);

    return found ? *found : NULL;
}

static void drop(struct answer_cache *cache, struct cache_entry *cache_entry)
{
    tdelete(cache_entry, &cache->tree, compare);
    list_remove(&cache_entry->link);
    cache->count--;
    cache->bytes -= cache_entry->len;
    free(cache_entry->answer);
    free(cache_entry);
}

static void evict_one(struct answer_cache *cache)
{
    struct list *queue = list_is_empty(&cache->minor) ? &cache->major : &cache->minor;

    drop(cache, list_entry(queue->next, struct cache_entry, link));
}

static bool is_major(const struct dns_query *question, struct bytes answer)
{
    return dns_code_of(answer) == DNS_NOERROR &&
           (question->type == LDNS_RR_TYPE_A || question->type == LDNS_RR_TYPE_AAAA ||
            question->type == LDNS_RR_TYPE_SRV);
}

void answer_cache_put(struct answer_cache *cache, const struct dns_query *question,
                      struct bytes answer, uint64_t now_ms)
{
    struct cache_entry *cache_entry = find(cache, question);

    if (cache_entry)
        drop(cache, cache_entry);
    cache_entry = mem_new(struct cache_entry);
    cache_entry->question = *question;
    cache_entry->queue = is_major(question, answer) ? &cache->major : &cache->minor;
    cache_entry->received_ms = now_ms;
    cache_entry->answer = mem_copy(answer.base, answer.len);
    cache_entry->len = answer.len;
    mem_must_have(tsearch(cache_entry, &cache->tree, compare));
    list_append(cache_entry->queue, &cache_entry->link);
    cache->count++;
    cache->bytes += cache_entry->len;
    while (cache->count > CACHE_ANSWERS || cache->bytes > CACHE_BYTES)
        evict_one(cache);
}

bool answer_cache_get(struct answer_cache *cache, const struct dns_query *question, uint64_t now_ms,
                      struct bytes *out, uint64_t *out_age_ms)
{
    struct cache_entry *cache_entry = find(cache, question);

    if (!cache_entry || now_ms - cache_entry->received_ms > CACHE_KEEP_MS)
        return false;
    list_remove(&cache_entry->link);
    list_append(cache_entry->queue, &cache_entry->link);
    *out = (struct bytes){cache_entry->answer, cache_entry->len};
    *out_age_ms = now_ms - cache_entry->received_ms;
    return true;
}

struct answer_cache *answer_cache_new(void)
{
    struct answer_cache *cache = mem_new(struct answer_cache);

    list_init(&cache->minor);
    list_init(&cache->major);
    return cache;
}

void answer_cache_free(struct answer_cache *cache)
{
    while (cache && cache->count > 0)
        evict_one(cache);
    free(cache);
}
