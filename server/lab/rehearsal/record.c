#include "server/lab/rehearsal/record.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/migrations/lab/lab_directory.h"
#include "server/system/procfs.h"
#include "storage/files/file.h"

enum { VERSION = 1 };

struct record *record_new(const struct layout_options *options)
{
    struct record *record = mem_new(struct record);

    record->options = *options;
    record->node_count = options->managers + options->workers + options->spare_workers;
    record->nodes = mem_new_array(struct proc, record->node_count);
    record->spares = mem_new_array(struct layout_pool, options->spare_workers + 1);
    return record;
}

void record_free(struct record *record)
{
    if (!record)
        return;
    free(record->nodes);
    free(record->spares);
    free(record);
}

/* The file lists spare workers separately from the other nodes. */
static size_t first_spare(const struct record *record)
{
    return record->node_count - record->options.spare_workers;
}

struct layout_pool *record_spare(const struct record *record, size_t node)
{
    must(node >= first_spare(record));
    return &record->spares[node - first_spare(record)];
}

/* ---- saving */

static json_t *proc_json(const struct proc *proc)
{
    return json_pack("{s:I, s:I}", "pid", (json_int_t)proc->pid, "start_time",
                     (json_int_t)proc->start_time);
}

static json_t *spares_json(const struct record *record)
{
    json_t *spares = json_array();

    for (size_t i = first_spare(record); i < record->node_count; i++) {
        const struct layout_pool *pool = record_spare(record, i);

        json_array_append_new(spares,
                              json_pack("{s:o, s:s, s:s}", "process", proc_json(&record->nodes[i]),
                                        "cluster", pool->cluster, "pool", pool->name));
    }
    return spares;
}

/* Only the previous release reads "shares_postgres", and takes it as true if it is missing. */
static json_t *record_json(const struct record *record)
{
    const struct layout_options *o = &record->options;
    json_t *nodes = json_array();
    char boot_id[PROCFS_BOOT_ID_SIZE];

    procfs_read_boot_id(boot_id);
    for (size_t i = 0; i < first_spare(record); i++)
        json_array_append_new(nodes, proc_json(&record->nodes[i]));
    return json_pack(
        "{s:i, s:{s:b, s:b, s:i, s:b, s:b, s:b, s:s, s:b, s:i, s:i, s:i, s:i, s:s, s:s, s:s, s:s, "
        "s:i, s:s, s:s}, s:o, s:o, s:o, s:s}",
        "version", VERSION, "options", "joins_in_order", o->joins_in_order, "moto", o->moto,
        "aws_speed", (int)o->aws_speed, "shares_postgres", false, "disks", o->disks, "relay",
        o->relay, "latencies", o->latencies, "preload_tasks", o->preload_tasks, "managers",
        (int)o->managers, "zones", (int)o->zones, "workers", (int)o->workers, "fargate_workers",
        (int)o->fargate_workers, "runtime", o->runtime, "capacity_providers", o->capacity_providers,
        "insecure_registry", o->insecure_registry, "api_host", o->api_host, "api_port",
        (int)o->api_port, "region", o->region, "account", o->account, "daemon",
        proc_json(&record->daemon), "nodes", nodes, "spares", spares_json(record), "boot_id",
        boot_id);
}

int record_save(const char *dir, const struct record *record)
{
    scope(text_free) char *temp_path = mem_format("%s/.lab.json", dir);
    scope(text_free) char *path = mem_format("%s/lab.json", dir);
    json_t *json = record_json(record);
    scope(text_free) char *text = json_dumps(json, JSON_INDENT(1));
    scope(text_free) char *line = text ? mem_format("%s\n", text) : NULL;

    json_decref(json);
    if (!line)
        return err_new(-EIO);
    return err_up(file_replace_via(path, temp_path, text_bytes(line), 0666, FILE_NO_SYNC));
}

/* ---- loading */

static bool read_text(const json_t *from, const char *key, char *out, size_t size)
{
    const char *text = json_string_value(json_object_get(from, key));

    if (!text || strlen(text) >= size)
        return false;
    snprintf(out, size, "%s", text);
    return true;
}

static bool read_count(const json_t *from, const char *key, unsigned *out)
{
    const json_t *number = json_object_get(from, key);
    json_int_t value = json_integer_value(number);

    if (!json_is_integer(number) || value < 0 || value > UINT16_MAX)
        return false;
    *out = (unsigned)value;
    return true;
}

static bool read_flag(const json_t *from, const char *key, bool *out)
{
    const json_t *flag = json_object_get(from, key);

    *out = json_is_true(flag);
    return json_is_boolean(flag);
}

static bool read_options(const json_t *from, struct layout_options *out)
{
    char *problem;

    if (!read_count(from, "managers", &out->managers) || !read_count(from, "zones", &out->zones) ||
        !read_count(from, "workers", &out->workers) ||
        !read_count(from, "fargate_workers", &out->fargate_workers) ||
        !read_count(from, "api_port", &out->api_port) ||
        !read_count(from, "aws_speed", &out->aws_speed))
        return false;
    if (!read_text(from, "runtime", out->runtime, sizeof out->runtime) ||
        !read_text(from, "api_host", out->api_host, sizeof out->api_host) ||
        !read_text(from, "region", out->region, sizeof out->region) ||
        !read_text(from, "account", out->account, sizeof out->account) ||
        !read_text(from, "capacity_providers", out->capacity_providers,
                   sizeof out->capacity_providers) ||
        !read_text(from, "insecure_registry", out->insecure_registry,
                   sizeof out->insecure_registry) ||
        !read_text(from, "latencies", out->latencies, sizeof out->latencies))
        return false;
    if (!read_flag(from, "joins_in_order", &out->joins_in_order) ||
        !read_flag(from, "relay", &out->relay) || !read_flag(from, "moto", &out->moto) ||
        !read_flag(from, "disks", &out->disks) ||
        !read_flag(from, "preload_tasks", &out->preload_tasks))
        return false;
    problem = layout_problem(out);
    free(problem);
    return !problem;
}

static bool read_proc(const json_t *from, struct proc *out)
{
    const json_t *pid = json_object_get(from, "pid");
    const json_t *start_time = json_object_get(from, "start_time");

    if (!json_is_integer(pid) || !json_is_integer(start_time) || json_integer_value(pid) < 0 ||
        json_integer_value(pid) > INT32_MAX)
        return false;
    *out = (struct proc){(pid_t)json_integer_value(pid), (uint64_t)json_integer_value(start_time)};
    return true;
}

static bool read_spares(const json_t *spares, struct record *record)
{
    for (size_t i = 0; i < record->options.spare_workers; i++) {
        const json_t *spare = json_array_get(spares, i);
        struct layout_pool *pool = &record->spares[i];

        if (!read_proc(json_object_get(spare, "process"),
                       &record->nodes[first_spare(record) + i]) ||
            !read_text(spare, "cluster", pool->cluster, sizeof pool->cluster) ||
            !read_text(spare, "pool", pool->name, sizeof pool->name))
            return false;
    }
    return true;
}

/* Clear the processes if the machine has rebooted: an unrelated process may now have the same pid
 * and start time. */
static void forget_other_boot(const char *recorded, struct record *record)
{
    char boot_id[PROCFS_BOOT_ID_SIZE];

    procfs_read_boot_id(boot_id);
    if (!recorded || !*recorded || !*boot_id || strcmp(recorded, boot_id) == 0)
        return;
    record->daemon = (struct proc){0};
    memset(record->nodes, 0, record->node_count * sizeof *record->nodes);
}

/* Return NULL if the JSON is invalid. The caller frees the result. */
static struct record *read_record(const json_t *json)
{
    scope(record_free) struct record *record = NULL;
    const json_t *nodes = json_object_get(json, "nodes");
    const json_t *spares = json_object_get(json, "spares");
    struct layout_options options = {.spare_workers = (unsigned)json_array_size(spares)};

    if (json_integer_value(json_object_get(json, "version")) != VERSION ||
        !read_options(json_object_get(json, "options"), &options))
        return NULL;
    record = record_new(&options);
    if (!read_proc(json_object_get(json, "daemon"), &record->daemon) ||
        json_array_size(nodes) != first_spare(record) || !read_spares(spares, record))
        return NULL;
    for (size_t i = 0; i < first_spare(record); i++) {
        if (!read_proc(json_array_get(nodes, i), &record->nodes[i]))
            return NULL;
    }
    forget_other_boot(json_string_value(json_object_get(json, "boot_id")), record);
    return steal(record);
}

int record_load(const char *dir, struct record **out)
{
    char *path = mem_format("%s/lab.json", dir);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int r = -errno;
    struct record *record;
    json_t *json;

    free(path);
    if (fd < 0)
        return r == -ENOENT || r == -ENOTDIR ? RECORD_ABSENT : err_new(r);
    json = json_loadfd(fd, JSON_REJECT_DUPLICATES, NULL);
    close(fd);
    lab_directory_upgrade(json);
    record = read_record(json);
    json_decref(json);
    if (!record)
        return RECORD_DAMAGED;
    *out = record;
    return 0;
}
