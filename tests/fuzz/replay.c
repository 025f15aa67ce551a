/*
 * Runs a fuzz target without libFuzzer, on its corpus and on a few thousand deterministic mutations
 * of it. So every test run exercises each target, built like the other tests; tests/run --fuzz does
 * the longer fuzzing.
 *
 * Usage: TARGET RUNS CORPUS
 */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/rng.h"

enum {
    SEED_BYTES = 1 << 16,
    MUTATIONS_MAX = 8,
    GROWTH_MAX = 64,
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct seeds {
    struct buffer *items;
    size_t count;
};

static void add_seed(struct seeds *seeds, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct buffer seed = {0};
    ssize_t got = fd < 0 ? -1 : read(fd, buffer_extend(&seed, SEED_BYTES), SEED_BYTES);

    if (fd >= 0)
        close(fd);
    if (got < 0) {
        buffer_fini(&seed);
        return;
    }
    seed.len = (size_t)got;
    seeds->items = mem_resize(seeds->items, seeds->count + 1, sizeof *seeds->items);
    seeds->items[seeds->count++] = seed;
}

/* Read the files in name order, so that runs are reproducible. */
static void read_corpus(const char *path, struct seeds *out)
{
    struct dirent **entries = NULL;
    int count = scandir(path, &entries, NULL, alphasort);

    for (int i = 0; i < count; i++) {
        scope(text_free) char *file = mem_format("%s/%s", path, entries[i]->d_name);

        if (*entries[i]->d_name != '.')
            add_seed(out, file);
        free(entries[i]);
    }
    free(entries);
}

static void mutate(struct buffer *input, struct rng *rng)
{
    size_t at = input->len > 0 ? rng_below(rng, input->len) : 0;
    uint8_t *bytes = input->base;

    switch (input->len > 0 ? rng_below(rng, 4) : 3) {
    case 0:
        bytes[at] ^= (uint8_t)(1 << rng_below(rng, 8));
        break;
    case 1:
        bytes[at] = (uint8_t)rng_below(rng, 256);
        break;
    case 2: /* Delete a range. */
        memmove(bytes + at, bytes + at + (input->len - at) / 2,
                input->len - at - (input->len - at) / 2);
        input->len -= (input->len - at) / 2;
        break;
    default:
        for (uint64_t more = 1 + rng_below(rng, GROWTH_MAX); more > 0; more--)
            buffer_append(input, &(uint8_t){(uint8_t)rng_below(rng, 256)}, 1);
    }
}

/* Run the target on an exact-size heap copy, so that reads past the end are detected. */
static void run(const struct buffer *input)
{
    uint8_t *copy = malloc(input->len > 0 ? input->len : 1);

    if (input->len > 0)
        memcpy(copy, input->base, input->len);
    LLVMFuzzerTestOneInput(copy, input->len);
    free(copy);
}

int main(int argc, char **argv)
{
    unsigned long runs = argc > 1 ? strtoul(argv[1], NULL, 10) : 0;
    struct seeds seeds = {0};
    struct rng rng;

    rng_seed(&rng, 1);
    if (argc > 2)
        read_corpus(argv[2], &seeds);
    for (size_t i = 0; i < seeds.count; i++)
        run(&seeds.items[i]);
    for (unsigned long i = 0; i < runs; i++) {
        scope(buffer_fini) struct buffer input = {0};

        if (seeds.count > 0) {
            const struct buffer *seed = &seeds.items[rng_below(&rng, seeds.count)];

            if (seed->len > 0)
                buffer_append(&input, seed->base, seed->len);
        }
        for (uint64_t left = 1 + rng_below(&rng, MUTATIONS_MAX); left > 0; left--)
            mutate(&input, &rng);
        run(&input);
    }
    for (size_t i = 0; i < seeds.count; i++)
        buffer_fini(&seeds.items[i]);
    free(seeds.items);
    printf("%zu seeds, %lu changed ones\n", seeds.count, runs);
    return 0;
}
