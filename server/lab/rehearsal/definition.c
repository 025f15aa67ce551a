#include "server/lab/rehearsal/definition.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/bom.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/base/utf8.h"
#include "server/cli/reply.h"
#include "server/lab/load/sample.h"
#include "server/lab/rehearsal/service.h"
#include "server/worker/runtime/plain_task.h"
#include "storage/files/file.h"

#undef basename /* Files that are compiled together with this one need that of string.h. */

enum {
    FILE_BYTES_MAX = 1 << 20,
    CPU = 64,
    BUSYBOX_MIB = 32,
    SAMPLE_MIB = 128,
    SAMPLE_MAPPED_MIB = 768, /* A thread maps 1.25 MiB, and a sample has up to 400. */
    PROGRAM_MIB = 256,
};

/* As in docs/samples/web.json. */
static const char web_command[] =
    "mkdir -p www && echo \"task $CAIS_TASK_ID zone $CAIS_ZONE\" >www/index.html && "
    "exec busybox httpd -f -p \"$HOST:$PORT\" -h www";

/* ---- generated definitions */

static json_t *container_of(const json_t *definition)
{
    return json_array_get(json_object_get(definition, "containerDefinitions"), 0);
}

/* Uses the shortest interval and the fewest retries that ECS allows. */
static json_t *health_check_of(const struct scenario_program *program)
{
    const char *path = *program->health_path ? program->health_path
                       : program->calls > 0  ? SAMPLE_HEALTH_PATH
                                             : "/";

    return json_pack(
        "{s:[s, o], s:i, s:i, s:i, s:i}", "command", "CMD-SHELL",
        json_sprintf("busybox wget -q -Y off -O /dev/null \"http://$HOST:$PORT\"'%s'", path),
        "interval", 5, "timeout", 2, "retries", 1, "startPeriod",
        (int)(program->warm_up_ms + 999) / 1000);
}

/* Takes ownership of `command`. */
static json_t *web_definition(const struct scenario *scenario, const struct scenario_step *step,
                              const char *image, int memory_mib, json_t *command)
{
    json_t *container = json_pack(
        "{s:s, s:s, s:b, s:i, s:i, s:i, s:[{s:i, s:i, s:s}], s:o}", "name", "web", "image", image,
        "essential", 1, "cpu", CPU, "memory", memory_mib, "stopTimeout", 2, "portMappings",
        "containerPort", 80, "hostPort", 0, "protocol", "tcp", "command", command);

    if (step->program.has_health_check)
        json_object_set_new(container, "healthCheck", health_check_of(&step->program));
    return json_pack("{s:s, s:[o]}", "family", service_bare_name(scenario->services[step->service]),
                     "containerDefinitions", container);
}

static json_t *sample_command(const struct scenario *scenario,
                              const struct scenario_program *program, const char *endpoint)
{
    scope(text_free) char *self = realpath("/proc/self/exe", NULL);
    json_t *command = json_pack("[s, s, s]", self, "lab", "sample");

    if (!command)
        return NULL;
    if (program->source == SCENARIO_STORE)
        json_array_append_new(command, json_string(program->in_memory ? "--forget" : "--store"));
    if (program->warm_up_ms > 0)
        json_array_append_new(command, json_sprintf("--warm-up-ms=%u", program->warm_up_ms));
    if (program->calls > 0) {
        json_array_append_new(command,
                              json_sprintf("--call=%s", scenario->services[program->callee]));
        json_array_append_new(command, json_sprintf("--times=%u", program->calls));
        json_array_append_new(command, json_sprintf("--api=%s", endpoint));
    }
    return command;
}

/* Takes ownership of `item`. */
static void append_to(json_t *object, const char *key, json_t *item)
{
    const json_t *list = json_object_get(object, key);

    if (!list || json_is_null(list))
        json_object_set_new(object, key, json_array());
    json_array_append_new(json_object_get(object, key), item);
}

void definition_add_volume(json_t *definition, json_t *volume, const char *path)
{
    json_t *container;
    size_t i;

    json_array_foreach(json_object_get(definition, "containerDefinitions"), i, container)
    {
        append_to(container, "mountPoints",
                  json_pack("{s:s, s:s}", "sourceVolume", reply_text(volume, "name"),
                            "containerPath", path));
    }
    append_to(definition, "volumes", volume);
}

static void add_volume(json_t *definition, const char *name, bool is_local)
{
    json_t *volume =
        is_local
            ? json_pack("{s:s, s:{s:s, s:b}}", "name", name, "dockerVolumeConfiguration", "scope",
                        "shared", "autoprovision", 1)
            : json_pack("{s:s, s:{s:s, s:o}}", "name", name, "efsVolumeConfiguration",
                        "fileSystemId", "fs-stores", "rootDirectory", json_sprintf("/%s", name));

    definition_add_volume(definition, volume, "/" SAMPLE_VOLUME);
}

/* Without cgroups, a memory limit counts all mapped memory, used or not. By default the allocator
 * maps 32 MiB at once for some threads. */
static void allow_threads(json_t *container)
{
    json_object_set_new(container, "memory", json_integer(SAMPLE_MAPPED_MIB));
    json_object_set_new(container, "memoryReservation", json_integer(SAMPLE_MIB));
    json_object_set_new(container, "environment",
                        json_pack("[{s:s, s:s}]", "name", "MIMALLOC_EAGER_COMMIT", "value", "0"));
}

/* Busybox is the smallest server, and is also available as an image. But it forks for each request
 * and has a short listen backlog, which would distort the measurements of a service. */
static bool is_busybox_enough(const struct scenario *scenario, const struct scenario_step *step)
{
    const struct scenario_use *use = &scenario->uses[step->service];

    return strcmp(scenario->layout->options.runtime, "runc") == 0 ||
           (!use->is_loaded && !use->is_called && !step->program.calls &&
            !step->program.warm_up_ms);
}

json_t *definition_of_sample(const struct scenario *scenario, const struct scenario_step *step,
                             const char *endpoint)
{
    json_t *command, *definition;

    must(!step->program.text); /* Those were built by definition_read_all(). */
    if (is_busybox_enough(scenario, step))
        return web_definition(scenario, step, "busybox", BUSYBOX_MIB,
                              json_pack("[s, s, s]", "/bin/sh", "-c", web_command));
    command = sample_command(scenario, &step->program, endpoint);
    if (!command)
        return NULL;
    definition = web_definition(scenario, step, "none", SAMPLE_MIB, command);
    if (step->program.source == SCENARIO_STORE || step->program.calls > 0)
        allow_threads(container_of(definition));
    if (step->program.source == SCENARIO_STORE)
        add_volume(definition, scenario->services[step->service], step->program.is_local);
    return definition;
}

/* `exec` lets a single program receive the stop signal, and `env` handles variable assignments
 * before it. */
static json_t *command_definition(const struct scenario *scenario, const struct scenario_step *step,
                                  const char *dir)
{
    json_t *definition =
        web_definition(scenario, step, "none", PROGRAM_MIB,
                       json_pack("[s, s, o]", "/bin/sh", "-c",
                                 json_sprintf("%s%s", step->program.is_compound ? "" : "exec env ",
                                              step->program.text)));

    json_object_set_new(container_of(definition), "workingDirectory", json_string(dir));
    definition_set_variable(definition, "PATH", getenv("PATH"));
    return definition;
}

static void set_variable(json_t *container, const char *name, const char *value)
{
    json_t *variables = json_object_get(container, "environment");

    for (size_t i = json_array_size(variables); i-- > 0;) {
        const char *other = reply_text(json_array_get(variables, i), "name");

        if (other && strcmp(other, name) == 0)
            json_array_remove(variables, i);
    }
    append_to(container, "environment", json_pack("{s:s, s:s}", "name", name, "value", value));
}

void definition_set_variable(json_t *definition, const char *name, const char *value)
{
    json_t *container;
    size_t i;

    if (!value || value[utf8_length(value)])
        return;
    json_array_foreach(json_object_get(definition, "containerDefinitions"), i, container)
        set_variable(container, name, value);
}

static bool runs_image(const json_t *container, const char *runtime)
{
    const char *image = reply_text(container, "image");

    return strcmp(runtime, "process") != 0 &&
           (strcmp(runtime, "runc") == 0 || task_names_image(image ? image : ""));
}

bool definition_runs_image(const json_t *definition, const char *runtime)
{
    const json_t *container;
    size_t i;

    json_array_foreach(json_object_get(definition, "containerDefinitions"), i, container)
    {
        if (runs_image(container, runtime))
            return true;
    }
    return false;
}

bool definition_has_own_loopback(const json_t *definition, const char *runtime)
{
    return definition_runs_image(definition, runtime) &&
           !text_equals(reply_text(definition, "networkMode"), "host");
}

void definition_match_balancer(json_t *definition, const json_t *service)
{
    const json_t *balancer = json_array_get(json_object_get(service, "loadBalancers"), 0);
    json_t *container = container_of(definition);

    if (!balancer)
        return;
    json_object_set(container, "name", json_object_get(balancer, "containerName"));
    json_object_set(json_array_get(json_object_get(container, "portMappings"), 0), "containerPort",
                    json_object_get(balancer, "containerPort"));
}

/* ---- the user's definitions */

json_t *definition_request(const json_t *document)
{
    static const char *const read_only_members[] = {
        "taskDefinitionArn",  "revision",        "status",
        "requiresAttributes", "compatibilities", "registeredAt",
        "deregisteredAt",     "registeredBy",    "deleteRequestedAt",
    };
    const json_t *inner = json_object_get(document, "taskDefinition");
    json_t *request = json_deep_copy(inner ? inner : document);
    json_t *tags = json_object_get(document, "tags");

    for (size_t i = 0; i < sizeof read_only_members / sizeof *read_only_members; i++)
        json_object_del(request, read_only_members[i]);
    if (json_array_size(tags) > 0)
        json_object_set(request, "tags", tags);
    else
        json_object_del(request, "tags");
    return request;
}

static char *parse(const char *path, json_t **out)
{
    scope(buffer_fini) struct buffer content = {0};
    int r = file_read(path, FILE_BYTES_MAX, &content);
    const char *problem = r < 0 ? strerror(-r) : bom_remove(&content);
    json_error_t error;

    if (problem)
        return mem_string(problem);
    *out = json_loadb(buffer_text(&content), content.len, 0, &error);
    return *out ? NULL : mem_format("line %d is not JSON: %s", error.line, error.text);
}

static bool is_file(const char *dir, const char *name, size_t len, const char *suffix)
{
    scope(text_free) char *path = mem_format("%s/%.*s%s", dir, (int)len, name, suffix);
    struct stat status;

    return *name != '/' && stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

/* Return whether an argument in the list, or a word of a shell command in it, names a file or a
 * Python module in `dir`. */
static bool names_file(const json_t *list, const char *dir)
{
    const json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        for (const char *at = json_is_string(item) ? json_string_value(item) : ""; *at;) {
            size_t len = strcspn(at, " \t\n;&|()'\"=:");

            if (len > 0 && (is_file(dir, at, len, "") || is_file(dir, at, len, ".py")))
                return true;
            at += len + (at[len] != '\0');
        }
    }
    return false;
}

/* Set a plain process's working directory so that its relative paths resolve. */
static void set_working_dir(json_t *container, const char *dir)
{
    const char *requested = reply_text(container, "workingDirectory");

    if (requested && *requested && *requested != '/')
        json_object_set_new(container, "workingDirectory", json_sprintf("%s/%s", dir, requested));
    else if ((!requested || !*requested) &&
             (names_file(json_object_get(container, "entryPoint"), dir) ||
              names_file(json_object_get(container, "command"), dir)))
        json_object_set_new(container, "workingDirectory", json_string(dir));
}

static char *adapt_containers(json_t *request, const char *runtime, const char *dir)
{
    bool has_no_containers = strcmp(runtime, "process") == 0;
    json_t *container;
    size_t i;

    if (!json_is_object(container_of(request)))
        return mem_string("expected a task definition, with containerDefinitions");
    json_array_foreach(json_object_get(request, "containerDefinitions"), i, container)
    {
        if (has_no_containers && !json_array_size(json_object_get(container, "command")) &&
            !json_array_size(json_object_get(container, "entryPoint")))
            return mem_string("a container without a command needs its image, and this lab runs "
                              "plain processes; a lab with `runtime mixed` runs images");
        if (!runs_image(container, runtime))
            set_working_dir(container, dir);
    }
    return NULL;
}

/* Return the absolute path of the directory that contains `path`, or NULL with an error message in
 * *out_problem. The caller frees either. */
static char *directory_of(const char *path, char **out_problem)
{
    scope(text_free) char *copy = mem_string(path);
    scope(text_free) char *dir = realpath(dirname(copy), NULL);

    if (dir && !dir[utf8_length(dir)])
        return steal(dir);
    *out_problem = mem_string(dir ? "the name of its directory is not UTF-8" : strerror(errno));
    return NULL;
}

static char *load_definition(const struct scenario *scenario, struct scenario_step *step,
                             const char *path)
{
    json_t *document = NULL, *request;
    char *problem = parse(path, &document);
    scope(text_free) char *dir = problem ? NULL : directory_of(path, &problem);

    if (dir) {
        request = step->program.definition = definition_request(document);
        if (!reply_text(request, "family"))
            json_object_set_new(request, "family",
                                json_string(service_bare_name(scenario->services[step->service])));
        problem = adapt_containers(request, scenario->layout->options.runtime, dir);
    }
    json_decref(document);
    return problem;
}

static char *read_one(const struct scenario *scenario, struct scenario_step *step,
                      const char *scenario_path)
{
    const char *name = step->program.text;
    char *unusable = NULL;
    scope(text_free) char *dir = directory_of(scenario_path, &unusable);
    scope(text_free) char *problem = unusable;
    scope(text_free) char *path = NULL;

    if (!dir)
        return mem_format("line %u: %s: %s", step->line, scenario_path, problem);
    if (step->program.source == SCENARIO_COMMAND) {
        step->program.definition = command_definition(scenario, step, dir);
        return NULL;
    }
    if (text_starts_with(name, "file://"))
        name += strlen("file://");
    path = *name == '/' ? mem_string(name) : mem_format("%s/%s", dir, name);
    problem = load_definition(scenario, step, path);
    return problem ? mem_format("line %u: %s: %s", step->line, path, problem) : NULL;
}

static bool may_have_shared_volume(const struct scenario *scenario,
                                   const struct scenario_step *step)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(json_object_get(step->program.definition, "volumes"), i, volume)
    {
        if (text_equals(reply_text(json_object_get(volume, "dockerVolumeConfiguration"), "scope"),
                        "shared"))
            return true;
    }
    return step->kind == SCENARIO_COMPOSE || step->program.is_local ||
           (step->kind == SCENARIO_SERVICE && scenario->uses[step->service].has_volume);
}

char *definition_read_all(struct scenario *scenario, const char *scenario_path)
{
    char *problem = NULL;

    for (size_t i = 0; i < scenario->step_count && !problem; i++) {
        if (scenario->steps[i].program.text)
            problem = read_one(scenario, &scenario->steps[i], scenario_path);
        else if (scenario->steps[i].tool.command && !scenario->dir)
            scenario->dir = directory_of(scenario_path, &problem);
        scenario->layout->options.disks |= may_have_shared_volume(scenario, &scenario->steps[i]);
    }
    return problem;
}
