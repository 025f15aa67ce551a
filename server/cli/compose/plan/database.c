/*
 * A service with DATABASE_KEY, which becomes a replicated DB instance. Its task definition is
 * planned as usual, and RDS takes the image and the first data from it.
 */
#include <ctype.h>

#include "proto/limits/rds.h"
#include "proto/rds.pb-c.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"

#define LOWER_CHARS "abcdefghijklmnopqrstuvwxyz"
#define DIGITS      "0123456789"
#define REMOVE      "a replicated database does not support %s: remove it, or " DATABASE_KEY

enum { VERSION_MIN = 13, DEFAULT_MEMORY_MIB = 8192 };

const char *plan_database_name(struct project *project, const char *service)
{
    const char *name = plan_ecs_name(project, service);

    if (islower((unsigned char)*name) && !name[strspn(name, LOWER_CHARS DIGITS "-")] &&
        !strstr(name, "--") && !text_ends_with(name, "-") &&
        strlen(name) <= LIMIT_DB_IDENTIFIER_CHARS / 2)
        return name;
    return pool_format(project, "compose-%s",
                       pool_digest(project, pool_pack(project, "s", name), 12));
}

/* ---- the command */

/* `text` is NAME=VALUE. The instance's own address and port are those of the official image. */
static void add_parameter(struct compose_plan *plan, struct plan_service *service, const char *text)
{
    const size_t len = strcspn(text, "=");
    scope(text_free) char *name = mem_format("%.*s", (int)len, text);
    const char *value = text[len] ? text + len + 1 : NULL, *problem;

    for (char *at = name; *at; at++)
        *at = *at == '-' ? '_' : (char)tolower((unsigned char)*at);
    if (text_equals(name, "listen_addresses")
            ? text_equals(value, "*") || text_equals(value, "0.0.0.0")
            : text_equals(name, "port") && text_equals(value, "5432"))
        return;
    problem =
        plan_problem_of(plan->project, &rds__modify_dbparameter_group_request__descriptor,
                        pool_pack(plan->project, "{s:s, s:[{s:s, s:s*, s:s}]}",
                                  "DBParameterGroupName", "any", "Parameters", "ParameterName",
                                  name, "ParameterValue", value, "ApplyMethod", "immediate"));
    if (problem)
        refuse(plan, service->model, "command", REMOVE ". %s", text, problem);
    else
        set_text(value_at(service->database, "parameters"), name, value);
}

static void take_command(struct compose_plan *plan, struct plan_service *service)
{
    json_t *words = value_at(service->model, "command");
    bool is_value = false;

    ensure_object(service->database, "parameters");
    foreach_item (item, words) {
        const char *word = json_string_value(item);

        if (is_value || text_starts_with(word, "--") || (text_starts_with(word, "-c") && word[2]))
            add_parameter(plan, service, is_value ? word : word + 2);
        else if (text_equals(word, "-c") ? item_index + 1 == json_array_size(words)
                                         : item_index > 0 || !text_equals(word, "postgres"))
            refuse(plan, service->model, "command",
                   "must be `postgres -c NAME=VALUE ...` for a replicated database: replace %s",
                   word);
        is_value = !is_value && text_equals(word, "-c");
    }
}

/* ---- the other keys */

/* A class limits the memory. */
static void take_memory(struct compose_plan *plan, struct plan_service *service)
{
    static const char *const classes[] = {"db.t3.micro",   "db.t3.small",   "db.t3.medium",
                                          "db.t3.large",   "db.t3.xlarge",  "db.t3.2xlarge",
                                          "db.m5.4xlarge", "db.m5.8xlarge", NULL};
    const char *key =
        value_at(service->model, "mem_limit") ? "mem_limit" : "deploy.resources.limits.memory";
    const json_t *limit = take_mib(plan, service->model, key);
    const json_int_t wanted = limit ? json_integer_value(limit) : DEFAULT_MEMORY_MIB;
    const char *const *chosen = classes;
    json_int_t mib = 1024;

    for (; mib < wanted && chosen[1]; mib *= 2)
        chosen++;
    if (mib != wanted)
        note(plan, service->model, key, "the limit is that of the class %s, %lld MiB", *chosen,
             mib);
    set_text(service->database, "class", *chosen);
}

static void check_environment(struct compose_plan *plan, struct plan_service *service)
{
    foreach_member (variable, value_at(service->model, "environment")) {
        const char *name = variable.key, *value = json_string_value(variable.value);

        if (text_equals(name, "POSTGRES_INITDB_WALDIR") || text_starts_with(name, "RDS_") ||
            (text_equals(name, "PGPORT") && !text_equals(value, "5432")))
            refuse(plan, variable.object, name, REMOVE, name);
        else if (!text_starts_with(name, "POSTGRES_") && !text_equals(name, "PGDATA"))
            warn(plan, variable.object, name, "is set only while the database is created");
    }
}

/* Take the major version from a tag of the official image. */
static void take_version(struct compose_plan *plan, struct plan_service *service)
{
    const char *image = text_at(service->model, "image"),
               *slash = image ? strrchr(image, '/') : NULL;
    const char *name = slash ? slash + 1 : image;
    const uint64_t major =
        name && text_starts_with(name, "postgres:") ? number_prefix(name + strlen("postgres:")) : 0;

    if (major >= VERSION_MIN)
        set_text(service->database, "version", pool_format(plan->project, "%d", (int)major));
    else if (major > 0)
        refuse(plan, service->model, "image",
               "a replicated database needs PostgreSQL %d or later: upgrade it first", VERSION_MIN);
}

/* The later steps get only the keys that mean the same for a DB instance. */
void plan_database_keys(struct compose_plan *plan, struct plan_service *service)
{
    static const char *const kept[] = {DATABASE_KEY, "build",    "configs",     "container_name",
                                       "depends_on", "env_file", "environment", "expose",
                                       "hostname",   "image",    "mem_limit",   "networks",
                                       "profiles",   "secrets",  "volumes",     NULL};
    json_t *model = service->model, *instead;

    if (!service->database)
        return;
    instead =
        pool_pack(plan->project, "{s:s, s:s, s:s, s:s, s:s, s:s}", "healthcheck",
                  "a replicated database is healthy when it can acknowledge commits", "shm_size",
                  "a replicated database may use half of its memory limit", "stop_grace_period",
                  "a replicated database gets 60 seconds", "labels", "these labels are not stored",
                  "logging", "the output goes to rotating files on the workers", "pull_policy",
                  "a replicated database keeps its image until the image's name changes");
    if (!text_equals(text_at(model, "restart"), "always") &&
        !text_equals(text_at(model, "restart"), "unless-stopped"))
        set_text(instead, "restart", "a replicated database is always restarted");
    take_command(plan, service);
    take_memory(plan, service);
    take_version(plan, service);
    check_environment(plan, service);
    if (json_integer_value(value_at(model, "deploy.replicas")) == 1)
        take(plan, model, "deploy.replicas");
    refuse_untaken(plan, value_at(model, "deploy"));
    foreach_member (key, model) {
        if (json_is_null(key.value) || text_in_list(key.key, kept))
            continue;
        if (json_object_get(instead, key.key))
            note(plan, model, key.key, "%s", text_at(instead, key.key));
        else if (!text_in_list(key.key, (const char *[]){"command", "deploy", "restart", NULL}))
            refuse(plan, model, key.key, REMOVE, key.key);
        pool_keep(plan->project, json_incref(key.value));
        json_object_del(model, key.key);
    }
}

/* ---- the data */

static void take_data_volume(struct compose_plan *plan, struct plan_service *service, json_t *mount,
                             const char *name)
{
    if (!json_object_get(service->shared_volumes, name)) /* A path on the worker. */
        return;
    set_text(service->database, "volume", name);
    json_object_set(service->database, "isExternal",
                    json_boolean(json_object_get(plan->external_volumes, name)));
    if (value_at(json_object_get(plan->named_volumes, name), "size"))
        refuse(plan, mount, NULL, REMOVE, SIZE_KEY);
    foreach_service (other, plan)
        if (other != service && json_object_get(other->shared_volumes, name))
            refuse(plan, other->model, "volumes",
                   "%s leaves the volume %s as it is, so its files become old: connect to the "
                   "database instead",
                   service->name, name);
}

static void check_mount(struct compose_plan *plan, struct plan_service *service, json_t *mount)
{
    const char *target = text_at(mount, "target"),
               *data = text_at(service->model, "environment.PGDATA");
    const char *volume =
        text_at(array_find(value_at(service->container, "mountPoints"), "containerPath", target),
                "sourceVolume");
    const bool is_data =
        text_starts_with(target, POSTGRES_HOME) || (data && text_starts_with(data, target));

    if (text_starts_with(target, POSTGRES_SCRIPTS))
        return;
    if (is_data && volume && text_at(mount, "source"))
        take_data_volume(plan, service, mount, volume);
    else if (!is_data && !volume && text_equals(text_at(mount, "type"), "bind"))
        warn(plan, mount, NULL, "%s is mounted only while the database is created", target);
    else
        refuse(plan, mount, NULL,
               "a replicated database can mount only the project's files, and a named volume for "
               "its data: remove %s, or set PGDATA if the data is there",
               target);
}

void plan_database(struct compose_plan *plan, struct plan_service *service)
{
    struct project *project = plan->project;
    const char *user = text_at(service->model, "environment.POSTGRES_USER");

    if (!service->database)
        return;
    if (service->is_job)
        refuse(plan, service->model, DATABASE_KEY,
               "a database does not complete: depend on it with service_healthy");
    foreach_item (mount, value_at(service->model, "volumes"))
        check_mount(plan, service, mount);
    /* RDS needs the master user only for a password that is set through its own API. */
    if (user && islower((unsigned char)*user) && !user[strspn(user, LOWER_CHARS DIGITS "_")] &&
        !text_starts_with(user, "pg_"))
        set_text(service->database, "user", user);
    /* Until the instance is available, the name may still be that of a single PostgreSQL. */
    json_object_set_new(plan->resources[KIND_NAME], text_at(service->database, "name"),
                        json_pack("{s:s, s:s+, s:b}", "type", "CNAME", "target",
                                  plan_database_name(project, service->name), ".rds.internal",
                                  "isDeferred", true));
}
