#include "storage/metrics/word_index.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/mem.h"

/* With 200,000 keys that each have a unique word, a bucket holds about a dozen. */
enum { BUCKET_COUNT = 1 << 14 };

void word_index_fini(struct word_index *index)
{
    for (size_t i = 0; index->buckets && i < BUCKET_COUNT; i++)
        free(index->buckets[i].numbers);
    free(index->buckets);
    index->buckets = NULL;
}

static struct word_bucket *bucket_of(const struct word_index *index, const char *word)
{
    return &index->buckets[crc32c(0, word, strlen(word)) % BUCKET_COUNT];
}

static void bucket_add(struct word_bucket *bucket, uint32_t number)
{
    if (bucket->count > 0 && bucket->numbers[bucket->count - 1] == number)
        return;
    if (bucket->count == bucket->capacity) {
        bucket->capacity += bucket->capacity / 2 + 4;
        bucket->numbers = mem_resize(bucket->numbers, bucket->capacity, sizeof *bucket->numbers);
    }
    bucket->numbers[bucket->count++] = number;
}

void word_index_add(struct word_index *index, struct bytes key, uint32_t number)
{
    const char *word = key.base, *end = word + key.len, *nul;

    if (!index->buckets)
        index->buckets = mem_new_array(struct word_bucket, BUCKET_COUNT);
    for (; (nul = memchr(word, '\0', (size_t)(end - word))); word = nul + 1)
        bucket_add(bucket_of(index, word), number);
}

static void bucket_renumber(struct word_bucket *bucket, const uint32_t *renumbered)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < bucket->count; i++)
        if (renumbered[bucket->numbers[i]] != WORD_INDEX_REMOVED)
            bucket->numbers[count++] = renumbered[bucket->numbers[i]];
    bucket->count = count;
    if (count < bucket->capacity / 2) { /* Shrink, because words such as task ids come and go. */
        bucket->capacity = count + 1;
        bucket->numbers = mem_resize(bucket->numbers, bucket->capacity, sizeof *bucket->numbers);
    }
}

void word_index_renumber(struct word_index *index, const uint32_t *renumbered)
{
    for (size_t i = 0; index->buckets && i < BUCKET_COUNT; i++)
        bucket_renumber(&index->buckets[i], renumbered);
}

struct word_bucket word_index_find(const struct word_index *index, const char *const *words,
                                   size_t count)
{
    struct word_bucket smallest = {0};

    for (size_t i = 0; index->buckets && i < count; i++) {
        const struct word_bucket *bucket = bucket_of(index, words[i]);

        if (i == 0 || bucket->count < smallest.count)
            smallest = *bucket;
    }
    return smallest;
}
