#include "server/lab/launch.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/model/task/aws_times.h"
#include "server/model/task/provider.h"
#include "server/worker/volumes/encrypted_disk.h"

enum {
    HEALTHY_AFTER_MS = 500,    /* RUNNING tasks accept connections. */
    SCALE_OUT_AFTER_MS = 3000, /* Rehearsals should not take long. */
    SCALE_IN_AFTER_MS = 10000,
    CAPACITY_IN_AFTER_MS = 15000,
    FARGATE_SIZE = 64, /* In ordinary workers. AWS's Fargate has room for any stack. */
};

#define CLUSTER "default"

static const char *text_of(struct in_addr address, char out[INET_ADDRSTRLEN])
{
    return inet_ntop(AF_INET, &address, out, INET_ADDRSTRLEN);
}

/* Takes ownership of `text`. */
static void add(struct launch *launch, char *text)
{
    launch->argv = mem_resize(launch->argv, launch->count + 2, sizeof(char *));
    launch->argv[launch->count++] = text;
    launch->argv[launch->count] = NULL;
}

/* Takes ownership of `value`. */
static void add_flag(struct launch *launch, const char *flag, char *value)
{
    add(launch, mem_string(flag));
    add(launch, value);
}

/* Return the managers' addresses for workers: PROXY:PORT,... */
static char *rpc_addresses(const struct layout *layout)
{
    scope(buffer_fini) struct buffer list = {0};
    char text[INET_ADDRSTRLEN];

    for (size_t i = 0; i < layout->manager_count; i++)
        buffer_append_format(&list, "%s%s:%u", i ? "," : "", text_of(layout->nodes[i].proxy, text),
                             layout->options.api_port + 1);
    return mem_string(buffer_text(&list));
}

/* The first manager creates the cluster and a join token for the others. Existing managers ignore
 * these flags. */
static void add_bootstrap_or_join(struct launch *launch, const struct layout *layout, size_t node,
                                  const char *dir)
{
    char text[INET_ADDRSTRLEN];

    if (node == 0) {
        add(launch, mem_string("--bootstrap"));
        add_flag(launch, "--region", mem_string(layout->options.region));
        add_flag(launch, "--account", mem_string(layout->options.account));
        return;
    }
    add_flag(
        launch, "--join",
        mem_format("%s:%u", text_of(layout->nodes[0].proxy, text), layout->options.api_port + 2));
    add_flag(launch, "--token-file", mem_format("%s/%s/manager.token", dir, layout->nodes[0].name));
}

/* Append a shell-quoted word and a space. */
static void append_quoted(struct buffer *line, const char *word)
{
    buffer_append_text(line, "'");
    for (; *word; word++) {
        if (*word == '\'')
            buffer_append_text(line, "'\\''");
        else
            buffer_append(line, word, 1);
    }
    buffer_append_text(line, "' ");
}

/* Variables in the lab's environment take precedence over these flags. */
static void add_capacity(struct launch *launch, const char *dir)
{
    scope(buffer_fini) struct buffer line = {0};

    append_quoted(&line, launch->argv[0]);
    buffer_append_text(&line, "lab capacity --dir ");
    append_quoted(&line, dir);
    buffer_append_text(&line, "--");
    if (!getenv("CAIS_CAPACITY_COMMAND"))
        add_flag(launch, "--capacity-command", mem_string(buffer_text(&line)));
    if (!getenv("CAIS_CAPACITY_IN_AFTER_MS"))
        add_flag(launch, "--capacity-in-after-ms", mem_format("%d", CAPACITY_IN_AFTER_MS));
}

/* Clients connect directly or through the lab's endpoint. This is a setting of the cluster, so all
 * managers get the same list. The caller frees the result. */
static char *api_names_of(const struct layout *layout)
{
    scope(buffer_fini) struct buffer names = {0};
    char text[INET_ADDRSTRLEN];

    for (size_t i = 0; i < layout->manager_count; i++)
        buffer_append_format(&names, "%s,", text_of(layout->nodes[i].real, text));
    return mem_format("%s%s", buffer_text(&names), layout->options.api_host);
}

/* A task whose machine is lost stays a target until its health checks fail, or else until the grace
 * time ends. The probes stay on, so that the leader knows which zones are silent. */
static void add_like_aws(struct launch *launch, unsigned speed)
{
    static const struct {
        const char *flag;
        unsigned ms;
    } times[] = {
        {"--worker-lost-min-ms", AWS_DETECTION_MS},
        {"--worker-grace-ms", 60 * AWS_DETECTION_MS},
        {"--worker-flapping-ms", 0},
        {"--healthy-after-ms", AWS_HEALTHY_AFTER_MS},
    };

    add_flag(launch, "--lab-aws-speed", mem_format("%u", speed));
    for (size_t i = 0; i < sizeof times / sizeof *times; i++)
        add_flag(launch, times[i].flag, mem_format("%u", aws_scaled_ms(speed, times[i].ms)));
}

static void add_manager(struct launch *launch, const struct layout *layout, size_t node,
                        const char *dir)
{
    const struct layout_options *options = &layout->options;
    char text[INET_ADDRSTRLEN];

    add_flag(launch, "--bind", mem_string(text_of(layout->nodes[node].real, text)));
    add_flag(launch, "--api-port", mem_format("%u", options->api_port));
    add_flag(launch, "--rpc-port", mem_format("%u", options->api_port + 1));
    add_flag(launch, "--peer-port", mem_format("%u", options->api_port + 2));
    if (!getenv("CAIS_PROBE_PORT"))
        add_flag(launch, "--probe-port",
                 mem_format("%u", options->api_port + LAYOUT_PROBE_PORT_OFFSET));
    add_flag(launch, "--advertise", mem_string(text_of(layout->nodes[node].proxy, text)));
    add_flag(launch, "--api-names", api_names_of(layout));
    add(launch, mem_string("--any-key"));
    add_flag(launch, "--lab-panel",
             mem_format("http://%s:%u", options->api_host,
                        options->api_port + LAYOUT_PANEL_PORT_OFFSET));
    if (!getenv("CAIS_BACKUP_SCHEDULE"))
        add_flag(launch, "--backup-schedule", mem_string("off"));
    add_flag(launch, "--registry-name", mem_format("%s:%u", options->api_host, options->api_port));
    /* Anyone who uses the lab's API is on this machine, and could call these addresses directly. */
    if (!getenv("CAIS_NOTIFY"))
        add_flag(launch, "--notify", mem_string("127.0.0.0/8,[::1]"));
    add_flag(launch, "--notify-url",
             mem_format("http://%s:%u", options->api_host, options->api_port));
    if (options->aws_speed)
        add_like_aws(launch, options->aws_speed);
    else
        add_flag(launch, "--healthy-after-ms", mem_format("%d", HEALTHY_AFTER_MS));
    add_flag(launch, "--scale-out-after-ms", mem_format("%d", SCALE_OUT_AFTER_MS));
    add_flag(launch, "--scale-in-after-ms", mem_format("%d", SCALE_IN_AFTER_MS));
    if (!getenv("CAIS_EXPERIMENT_LIMIT"))
        add_flag(launch, "--experiment-limit", mem_string("100"));
    if (!getenv("CAIS_RDS_FALLBACK_FILE_SYSTEM"))
        add_flag(launch, "--rds-fallback-file-system", mem_string("fs-rds"));
    if (!getenv("CAIS_RDS_ENCRYPTION") && encrypted_disk_is_offered(dir))
        add_flag(launch, "--rds-encryption", mem_string("lab"));
    if (!getenv("CAIS_RDS_BACKUPS"))
        add_flag(launch, "--rds-backups", mem_format("%s/rds-backups", dir));
    if (options->spare_workers > 0)
        add_capacity(launch, dir);
    add_bootstrap_or_join(launch, layout, node, dir);
}

/* Return the item of a comma-separated list at `turn`, round-robin, or "" if the list is empty. The
 * caller frees the result. */
static char *provider_of(const char *list, size_t turn)
{
    size_t count = 1, at = 0;

    for (const char *comma = list; (comma = strchr(comma, ',')); comma++)
        count++;
    for (size_t i = turn % count; i > 0; i--)
        at += strcspn(list + at, ",") + 1;
    return mem_format("%.*s", (int)strcspn(list + at, ","), list + at);
}

/* Return a worker's capacity provider, or NULL if none was requested. The caller frees the
 * result. */
static char *pool_of(const struct layout *layout, size_t node)
{
    const struct layout_options *options = &layout->options;
    size_t index = node - layout->manager_count;
    size_t plain = options->workers - options->fargate_workers;

    if (layout->nodes[node].spare)
        return NULL;
    if (index >= plain)
        return mem_string(index - plain < options->fargate_workers / 2 ? PROVIDER_FARGATE
                                                                       : PROVIDER_SPOT);
    if (!*options->capacity_providers)
        return NULL;
    return provider_of(options->capacity_providers,
                       index / options->zones + layout->nodes[node].zone);
}

static void add_worker(struct launch *launch, const struct layout *layout, size_t node,
                       const char *dir)
{
    char text[INET_ADDRSTRLEN];
    char *pool = pool_of(layout, node), *balancer = layout_balancer(layout, node);
    int size = layout->options.aws_speed && pool && provider_is_fargate(pool) ? FARGATE_SIZE : 1;

    add_flag(launch, "--address", mem_string(text_of(layout->nodes[node].real, text)));
    add_flag(launch, "--managers", rpc_addresses(layout));
    add_flag(launch, "--token-file", launch_worker_token(dir));
    if (!layout->nodes[node].spare)
        add_flag(launch, "--cluster", mem_string(CLUSTER));
    add_flag(launch, "--cpu", mem_format("%d", size * LAUNCH_CPU));
    add_flag(launch, "--memory", mem_format("%d", size * LAUNCH_MEMORY_MIB));
    add_flag(launch, "--runtime", mem_string(layout->options.runtime));
    if (!getenv("CAIS_LAB_FILE_SYSTEMS"))
        add_flag(launch, "--lab-file-systems", mem_format("%s/file-systems", dir));
    add_flag(launch, "--lab-power", mem_string(dir));
    if (balancer)
        add_flag(launch, "--balancer", balancer);
    if (pool)
        add_flag(launch, "--capacity-provider", pool);
    if (*layout->options.insecure_registry)
        add_flag(launch, "--insecure-registry", mem_string(layout->options.insecure_registry));
}

void launch_join(struct launch *launch, const struct layout_pool *pool)
{
    add_flag(launch, "--cluster", mem_string(pool->cluster));
    add_flag(launch, "--capacity-provider", mem_string(pool->name));
}

struct layout_pool launch_pool(const struct layout *layout, size_t node)
{
    scope(text_free) char *name = pool_of(layout, node);
    struct layout_pool pool = {.cluster = CLUSTER};

    snprintf(pool.name, sizeof pool.name, "%s", name ? name : "");
    return pool;
}

char *launch_worker_token(const char *dir)
{
    return mem_format("%s/m1/worker.token", dir);
}

char *launch_dir(const struct layout *layout, size_t node, const char *dir)
{
    return mem_format("%s/%s", dir, layout->nodes[node].name);
}

/* `cais lab tap` runs the rest of the command line. */
static void add_tap(struct launch *launch, const char *binary, const char *dir, size_t node)
{
    add(launch, mem_string(binary));
    add_flag(launch, "lab", mem_string("tap"));
    add_flag(launch, dir, mem_format("%zu", node));
}

struct launch *launch_new(const struct layout *layout, size_t node, const char *binary,
                          const char *dir)
{
    struct launch *launch = mem_new(struct launch);
    bool manager = layout->nodes[node].manager;

    if (!manager && layout_has_relay(&layout->options))
        add_tap(launch, binary, dir, node);
    add(launch, mem_string(binary));
    add(launch, mem_string(manager ? "manager" : "worker"));
    add_flag(launch, "--dir", launch_dir(layout, node, dir));
    add_flag(launch, "--name", mem_string(layout->nodes[node].name));
    add_flag(launch, "--zone", mem_string(layout_zone_of(layout, node)));
    add(launch, mem_string("--fault-injection"));
    if (manager)
        add_manager(launch, layout, node, dir);
    else
        add_worker(launch, layout, node, dir);
    return launch;
}

void launch_free(struct launch *launch)
{
    if (!launch)
        return;
    for (size_t i = 0; i < launch->count; i++)
        free(launch->argv[i]);
    free(launch->argv);
    free(launch);
}
