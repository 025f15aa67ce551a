/*
 * Measures how long a task waits for its image: `bench_images REFERENCE [INSECURE_REGISTRY]`, as
 * root.
 *
 * Three cases: the image must be fetched and unpacked; it is cached but the registry is still
 * checked; it is cached. tests/e2e/container_images.py builds an image to test with.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "server/worker/images/image_internal.h"
#include "server/worker/runtime/tree.h"
#include "tests/bench/size.h"

enum { PULLS = 9, CHECKS = 51, USES = 10001 };

static char dir[] = "/tmp/bench_images.XXXXXX";

static double now_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static void die(const char *message)
{
    fprintf(stderr, "bench_images: %s\n", message);
    tree_remove(dir);
    exit(1);
}

static void configure(Oci__PullBehavior behavior, char *registry)
{
    Oci__Settings settings = OCI__SETTINGS__INIT;

    settings.pull_behavior = behavior;
    settings.insecure_registries = &registry;
    settings.n_insecure_registries = registry != NULL;
    if (image_configure(dir, &settings) < 0)
        die("the store cannot be made");
}

static double acquire(const char *reference)
{
    struct image_request request = {.reference = reference, .task_id = "1"};
    Oci__Image *image = NULL;
    char *problem = NULL;
    double start_us = now_us();

    if (image_acquire(dir, &request, &image, &problem) != 0)
        die(problem);
    start_us = now_us() - start_us;
    image_free(image);
    return start_us;
}

static void empty_store(void)
{
    struct image_store store;
    size_t count;

    if (image_release(dir, "1") < 0 || image_store_open(dir, &store) < 0 ||
        image_collect(&store, true, &count) < 0 || count != 1)
        die("the image is not removed");
    image_store_fini(&store);
}

static void measure(const char *what, const char *reference, size_t count, bool remove_each_time)
{
    static double times[USES];

    for (size_t i = 0; i < count; i++) {
        times[i] = acquire(reference);
        if (remove_each_time)
            empty_store();
    }
    qsort(times, count, sizeof *times, compare);
    printf("images_%s_p50_us: %.0f\nimages_%s_p99_us: %.0f\n", what, times[count / 2], what,
           times[count * 99 / 100]);
}

int main(int argc, char **argv)
{
    char *registry = argc > 2 ? argv[2] : NULL;

    if (argc < 2 || !mkdtemp(dir)) {
        fprintf(stderr, "Usage: bench_images REFERENCE [INSECURE_REGISTRY]\n");
        return 2;
    }
    configure(OCI__PULL_BEHAVIOR__ALWAYS, registry);
    measure("fetched", argv[1], bench_size(PULLS, 1), true);
    acquire(argv[1]);
    measure("checked", argv[1], bench_size(CHECKS, 1), false);
    configure(OCI__PULL_BEHAVIOR__ONCE, registry);
    measure("cached", argv[1], bench_size(USES, 1), false);
    return tree_remove(dir) < 0;
}
