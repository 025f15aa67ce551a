#include "server/worker/volumes/gluster_check.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/program.h"

enum {
    REPLICAS_MIN = 3, /* With two, either one of them is needed for a quorum, or they diverge. */
    BRICKS_MAX = 1024,
    GLUSTER_TIMEOUT_MS = 20000,
};

/* Return what follows the first line in `text` that starts with `label`, or NULL. */
static const char *after_label(const char *text, const char *label)
{
    for (const char *line = text; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (text_starts_with(line, label))
            return line + strlen(label);
    }
    return NULL;
}

/* Return the "HOST" of the line "Brick1: HOST:/PATH", for the index 0. It is empty without one. */
static struct bytes brick_host(const char *info, uint64_t index)
{
    scope(text_free) char *label = mem_format("Brick%" PRIu64 ": ", index + 1);
    const char *brick = after_label(info, label), *end = brick ? strstr(brick, ":/") : NULL;

    return end ? (struct bytes){brick, (size_t)(end - brick)} : text_bytes("");
}

/* Return the number of different hosts of `count` consecutive bricks, up to REPLICAS_MIN, or 0 if a
 * brick is not listed. */
static size_t count_hosts(const char *info, uint64_t first, uint64_t count)
{
    struct bytes hosts[REPLICAS_MIN];
    size_t found = 0;

    for (uint64_t i = first; i < first + count && found < REPLICAS_MIN; i++) {
        struct bytes host = brick_host(info, i);
        bool is_new = true;

        if (host.len == 0)
            return 0;
        for (size_t j = 0; j < found; j++)
            is_new &= hosts[j].len != host.len || memcmp(hosts[j].base, host.base, host.len) != 0;
        if (is_new)
            hosts[found++] = host;
    }
    return found;
}

/* Return the lowest number of hosts that have a file, or 0 if that is unknown. A file is on one set
 * of bricks: "2 x 3 = 6" and, with arbiters, "2 x (2 + 1) = 6" are two sets of three. */
static size_t count_replicas(const char *info)
{
    const char *type = after_label(info, "Type: "), *size = after_label(info, "Number of Bricks: ");
    const char *sum = size ? strstr(size, " = ") : NULL;
    size_t min = REPLICAS_MIN;
    uint64_t sets, bricks;

    if (type && text_starts_with(type, "Distribute\n"))
        return 1;
    if (!type || !sum ||
        !(text_starts_with(type, "Replicate\n") ||
          text_starts_with(type, "Distributed-Replicate\n")) ||
        !number_scan(size, 1, BRICKS_MAX, &sets) ||
        !number_scan(sum + strlen(" = "), sets, BRICKS_MAX, &bricks))
        return 0;
    for (uint64_t set = 0; set < sets; set++) {
        size_t hosts = count_hosts(info, set * (bricks / sets), bricks / sets);

        min = hosts < min ? hosts : min;
    }
    return min;
}

bool gluster_judge_layout(const char *volume, const char *info, Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, POOL_CHECK, "Give it three replicas on three machines (" POOL_GUIDE ")."};
    size_t replicas = count_replicas(info);

    if (replicas > 0 && replicas < REPLICAS_MIN)
        inspection_add(inspection, &kind, POOL_SUBJECT,
                       "the GlusterFS volume %s has files on only %s, and so %s", volume,
                       replicas == 1 ? "one machine" : "two machines",
                       replicas == 1 ? "depends on it" : "cannot safely lose either of them");
    return replicas > 0;
}

/* ---- the query */

/* Returns NULL, or an error message that the caller frees. */
static char *check_layout(const char *host, const char *volume, Operator__Inspection *inspection)
{
    scope(text_free) char *server = mem_format("--remote-host=%s", host);
    const char *const argv[] = {"/usr/sbin/gluster", server, "volume", "info", volume, NULL};
    const char *const environment[] = {"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C", NULL};
    const struct program program = {.argv = argv,
                                    .environment = environment,
                                    .timeout_ms = GLUSTER_TIMEOUT_MS,
                                    .is_foreign = true};
    scope(buffer_fini) struct buffer output = {0};
    char *problem = NULL;

    if (program_run(&program, &output, &problem) != 0)
        return problem ? problem : mem_string("gluster cannot be started");
    return gluster_judge_layout(volume, buffer_text(&output), inspection)
               ? NULL
               : mem_string("it is of a kind that Cais does not know");
}

void gluster_check(const char *source, bool is_redundant, Operator__Inspection *inspection)
{
    static const struct finding_kind unchecked = {
        SEVERITY_UNCHECKED, POOL_CHECK,
        "Check its replicas with `gluster volume info` and `gluster volume heal`."};
    const char *colon = strrchr(source, ':'), *path = colon ? colon + 1 + (colon[1] == '/') : "";
    scope(text_free) char *host = mem_format("%.*s", colon ? (int)(colon - source) : 0, source);
    scope(text_free) char *volume = mem_format("%.*s", (int)strcspn(path, "/"), path);
    scope(text_free) char *problem = NULL;

    problem = *volume ? check_layout(host, volume, inspection) : mem_string("it names no volume");
    if (problem && !is_redundant)
        inspection_add(inspection, &unchecked, NULL,
                       "its file system pool on GlusterFS (%s) was not checked: %s", source,
                       problem);
}
