/*
 * `facts_check [NAME=MILLISECONDS...] FILE` checks the invariants on a recorded cluster history.
 * FILE has one fact per line, as fact_print writes them (fact.h); lines that start with # are
 * skipped. NAME is a bound from check.h: leader, desired, vanish, hindered, kept. Prints a
 * violation such as `S4 at 12.345 s: ...`, or prints `holds` and exits 0.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/check.h"

static int set_bound(struct check_config *config, const char *argument)
{
    struct {
        const char *name;
        uint64_t *bound;
    } bounds[] = {
        {"leader=", &config->leader_ms}, {"desired=", &config->desired_ms},
        {"vanish=", &config->vanish_ms}, {"hindered=", &config->hindered_ms},
        {"kept=", &config->kept_ms},
    };

    for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++) {
        size_t len = strlen(bounds[i].name);
        char *end;

        if (strncmp(argument, bounds[i].name, len) != 0)
            continue;
        errno = 0;
        *bounds[i].bound = strtoull(argument + len, &end, 10);
        return argument[len] >= '0' && argument[len] <= '9' && *end == '\0' && errno == 0 ? 0 : -1;
    }
    return -1;
}

static int feed_lines(struct check *check, FILE *file, size_t *out_count)
{
    char *line = NULL;
    size_t capacity = 0, number = 0;
    int r = 0;

    while (r == 0 && !check_found(check) && getline(&line, &capacity, file) >= 0) {
        struct fact fact;

        number++;
        line[strcspn(line, "\n")] = '\0';
        if (line[0] == '#' || line[0] == '\0')
            continue;
        if (fact_parse(line, &fact)) {
            check_feed(check, &fact);
            ++*out_count;
        } else {
            fprintf(stderr, "facts_check: line %zu makes no sense\n", number);
            r = 2;
        }
    }
    free(line);
    return r;
}

static int check_file(const struct check_config *config, FILE *file)
{
    scope(check_free) struct check *check = check_new(config);
    const struct check_finding *found;
    size_t count = 0;
    int r = feed_lines(check, file, &count);

    if (r != 0)
        return r;
    check_finish(check);
    found = check_found(check);
    printf("facts: %zu\n", count);
    if (found)
        printf("%s at %" PRIu64 ".%06" PRIu64 " s: %s\n", found->name, found->at_us / 1000000,
               found->at_us % 1000000, found->text);
    else if (check_undecided(check) > 0)
        printf("holds, but for %u histories whose search was given up\n", check_undecided(check));
    else
        printf("holds\n");
    return found != NULL;
}

int main(int argc, char **argv)
{
    struct check_config config = {0};
    FILE *file;
    int r;

    for (int i = 1; i < argc - 1; i++)
        if (set_bound(&config, argv[i]) < 0)
            argc = 0;
    file = argc > 1 ? fopen(argv[argc - 1], "re") : NULL;
    if (!file) {
        fprintf(stderr, "usage: facts_check [NAME=MILLISECONDS...] FILE\n");
        return 2;
    }
    r = check_file(&config, file);
    fclose(file);
    return r;
}
