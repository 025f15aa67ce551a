/* The keys that become members of the container's definition. */
#include <ctype.h>
#include <math.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"
#include "server/cli/compose/read/scalars.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/image_volumes.h"
#include "server/model/task/listen_variables.h"

enum { CPU_UNITS = 1024, CPU_UNITS_MIN = 128, DOCKER_STOP_S = 10 };

static json_t *linux_of(struct plan_service *service)
{
    return ensure_object(service->container, "linuxParameters");
}

/* ---- the program */

static void plan_command(struct compose_plan *plan, struct plan_service *service)
{
    json_t *entrypoint = take(plan, service->model, "entrypoint");
    json_t *command = take(plan, service->model, "command");
    const bool clears_entrypoint =
        json_is_array(entrypoint) && (!text_at(entrypoint, "0") || !*text_at(entrypoint, "0"));

    if (json_is_array(entrypoint) && !clears_entrypoint)
        json_object_set(service->container, "entryPoint", entrypoint);
    if (json_array_size(command) > 0)
        json_object_set(service->container, clears_entrypoint ? "entryPoint" : "command", command);
    else if (clears_entrypoint)
        refuse(plan, service->model, "entrypoint", "can be empty only if there is a command");
    else if (json_is_array(command) && !json_is_array(entrypoint))
        warn(plan, service->model, "command", "is empty, so the image's command is used");
}

/* Replace those of Swarm's templates that are the same for all tasks, and refuse the others. */
static const char *expand_templates(struct compose_plan *plan, struct plan_service *service,
                                    json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key)), *open, *close;
    scope(buffer_fini) struct buffer out = {0};

    for (; (open = strstr(text, "{{")) && (close = strstr(open, "}}")); text = close + 2) {
        scope(text_free) char *template = mem_format("%.*s", (int)(close + 2 - open), open);

        buffer_append(&out, text, (size_t)(open - text));
        if (strstr(template, ".Service.Labels \"com.docker.stack.namespace\""))
            buffer_append_text(&out, plan->project->name);
        else if (strstr(template, ".Service.Name"))
            buffer_append_format(&out, "%s_%s", plan->project->name, service->name);
        else if (strstr(template, ".Service.") || strstr(template, ".Task.") ||
                 strstr(template, ".Node."))
            refuse(plan, object, key, "all tasks get the same value, so Swarm's %s cannot be used",
                   template);
        else
            buffer_append_text(&out, template);
    }
    return pool_format(plan->project, "%s%s", buffer_text(&out), text);
}

/* Anyone may read a definition, so the values from env_file are stored in a secret. */
static void plan_environment(struct compose_plan *plan, struct plan_service *service)
{
    struct project *project = plan->project;
    json_t *environment = take_map(plan, service->model, "environment"),
           *hidden = pool_pack(project, "{}");
    const json_t *from_files = json_object_get(project->secret_variables, service->name);
    scope(text_free) char *text = NULL;

    foreach_item (key, sorted_keys(project, environment)) {
        const char *name = json_string_value(key);
        const char *value = json_string_value(json_object_get(environment, name));

        if (value && *value && json_object_get(from_files, name))
            set_text(hidden, name, value);
        else if (value)
            append_packed(service->container, "environment", "{s:s, s:s}", "name", name, "value",
                          expand_templates(plan, service, environment, name));
    }
    text = json_dumps(hidden, JSON_COMPACT);
    if (strlen(text) > SECRET_BYTES_MAX)
        refuse(plan, service->model, "env_file", "a service's files may have 64 KiB of variables");
    else if (json_object_size(hidden) > 0)
        plan_resource(plan, KIND_SECRET, service->name,
                      pool_pack(project, "{s:s}", "SecretString", text));
    foreach_member (variable, hidden) {
        json_t *reference = plan_resource(plan, KIND_SECRET, service->name, NULL);

        set_text(reference, "suffix", pool_format(project, ":%s::", variable.key));
        append_packed(service->container, "secrets", "{s:s, s:O}", "name", variable.key,
                      "valueFrom", reference);
    }
}

static void plan_hostname(struct compose_plan *plan, struct plan_service *service)
{
    if (take(plan, service->model, "hostname"))
        set_text(service->container, "hostname",
                 expand_templates(plan, service, service->model, "hostname"));
}

void plan_label(struct plan_service *service, const char *key, const char *value)
{
    set_text(ensure_object(service->container, "dockerLabels"), key, value);
}

static void plan_labels(struct compose_plan *plan, struct plan_service *service)
{
    json_t *labels = ensure_object(service->container, "dockerLabels");

    set_text(labels, LISTEN_VARIABLES_LABEL, "off");
    set_text(labels, IMAGE_VOLUMES_LABEL, "report");
    json_object_update(labels, take_map(plan, service->model, "deploy.labels"));
    json_object_update(labels, take_map(plan, service->model, "labels"));
}

static void plan_groups(struct compose_plan *plan, struct plan_service *service)
{
    scope(buffer_fini) struct buffer list = {0};

    foreach_item (group, take(plan, service->model, "group_add")) {
        const char *name = json_string_value(group);

        if (!*name || strchr(name, ','))
            refuse(plan, group, NULL, "must be the name or number of one group");
        buffer_append_format(&list, "%s%s", list.len ? "," : "", name);
    }
    if (list.len > 0)
        plan_label(service, GROUP_ADD_LABEL, buffer_text(&list));
}

static void plan_stop_signal(struct compose_plan *plan, struct plan_service *service)
{
    const char *name = take_text(plan, service->model, "stop_signal");

    if (!name || !*name)
        return;
    if (signal_parse(name))
        plan_label(service, STOP_SIGNAL_LABEL, name);
    else
        refuse(plan, service->model, "stop_signal", "must be a signal, such as SIGINT or 2");
}

static void plan_stop(struct compose_plan *plan, struct plan_service *service)
{
    const char *period = take_text(plan, service->model, "stop_grace_period");

    json_object_set_new(
        service->container, "stopTimeout",
        json_integer(period ? lround(fmax(1, ceil(scalar_seconds(period)))) : DOCKER_STOP_S));
}

/* ---- resources */

static int clamp(double value, int min, int max)
{
    return (int)fmin(fmax(ceil(value), min), max);
}

static void plan_memory(struct compose_plan *plan, struct plan_service *service)
{
    json_t *model = service->model, *container = service->container;
    const json_t *with_swap = take_mib(plan, model, "memswap_limit");
    const char *swappiness = take_text(plan, model, "mem_swappiness");
    json_int_t limit;

    json_object_set(container, "memory", take_mib(plan, model, "mem_limit"));
    json_object_set(container, "memory", take_mib(plan, model, "deploy.resources.limits.memory"));
    json_object_set(container, "memoryReservation", take_mib(plan, model, "mem_reservation"));
    json_object_set(container, "memoryReservation",
                    take_mib(plan, model, "deploy.resources.reservations.memory"));
    limit = json_integer_value(value_at(container, "memory"));
    if (limit > 0 && limit <= json_integer_value(value_at(container, "memoryReservation")))
        json_object_del(container, "memoryReservation");
    json_object_set(linux_of(service), "sharedMemorySize", take_mib(plan, model, "shm_size"));
    if (with_swap && limit > 0)
        json_object_set_new(linux_of(service), "maxSwap",
                            json_integer(json_integer_value(with_swap) - limit));
    else
        take_with_note(plan, model, "memswap_limit",
                       "the container may swap as much as its memory limit");
    if (swappiness && with_swap && limit > 0)
        json_object_set(linux_of(service), "swappiness",
                        parse_integer(plan->project, NULL, swappiness));
    else
        take_with_note(plan, model, "mem_swappiness",
                       "without memswap_limit the worker's swappiness applies");
}

static int take_cpu_units(struct compose_plan *plan, json_t *model, const char *path)
{
    return clamp(json_number_value(take(plan, model, path)) * CPU_UNITS, 0, INT32_MAX);
}

static void plan_cpu(struct compose_plan *plan, struct plan_service *service)
{
    json_t *model = service->model;
    const char *key = take(plan, model, "cpus") ? "cpus" : "deploy.resources.limits.cpus";
    const int reserved = take_cpu_units(plan, model, "deploy.resources.reservations.cpus");
    const int requested = take_cpu_units(plan, model, key),
              limit = clamp(requested, CPU_UNITS_MIN, INT32_MAX);

    take(plan, model, "deploy.resources.limits.cpus");
    if (requested > 0) {
        set_text(service->definition, "cpu", pool_format(plan->project, "%d", limit));
        note(plan, model, key, "a task is limited to %.3g CPUs, and also reserves them",
             (double)limit / CPU_UNITS);
        take_with_note(plan, model, "cpu_shares", "the shares follow from the CPU limit");
    } else if (reserved > 0) {
        json_object_set_new(service->container, "cpu", json_integer(reserved));
    } else {
        json_object_set(service->container, "cpu", value_at(model, "cpu_shares"));
        take_with_note(plan, model, "cpu_shares", "a task also reserves them, at 1024 for a CPU");
    }
}

static void plan_gpus(struct compose_plan *plan, struct plan_service *service)
{
    json_t *gpus = take(plan, service->model, "gpus");

    foreach_item (
        device, gpus ? gpus : take(plan, service->model, "deploy.resources.reservations.devices")) {
        const json_int_t count = json_integer_value(take(plan, device, "count"));

        if (json_array_size(value_at(device, "capabilities")) > (gpus ? 0 : 1))
            note(plan, device, "capabilities", "a task gets whole GPUs, whatever is listed here");
        if (!array_contains(take(plan, device, "capabilities"),
                            pool_pack(plan->project, "s", "gpu")) &&
            !gpus)
            refuse(plan, device, "capabilities", "only gpu can be reserved");
        take_with_note(plan, device, "driver", "the worker's GPUs are used, whatever their driver");
        if (count < 1)
            warn(plan, device, "count", "each task gets one GPU");
        append_packed(service->container, "resourceRequirements", "{s:s, s:s}", "type", "GPU",
                      "value", pool_format(plan->project, "%lld", count < 1 ? 1 : count));
    }
}

static void plan_ulimits(struct compose_plan *plan, struct plan_service *service)
{
    json_t *limits = take_map(plan, service->model, "ulimits");

    foreach_item (name, sorted_keys(plan->project, limits)) {
        json_t *limit = json_object_get(limits, json_string_value(name));
        const bool is_pair = json_is_object(limit);

        append_packed(service->container, "ulimits", "{s:O, s:I, s:I}", "name", name, "softLimit",
                      json_integer_value(is_pair ? take(plan, limit, "soft") : limit), "hardLimit",
                      json_integer_value(is_pair ? take(plan, limit, "hard") : limit));
    }
}

/* ---- the kernel */

static void plan_sysctls(struct compose_plan *plan, struct plan_service *service)
{
    json_t *values = take_map(plan, service->model, "sysctls");

    foreach_item (name, sorted_keys(plan->project, values))
        append_packed(service->container, "systemControls", "{s:O, s:O}", "namespace", name,
                      "value", json_object_get(values, json_string_value(name)));
}

static void plan_capabilities(struct compose_plan *plan, struct plan_service *service)
{
    for (const char *const *key = (const char *[]){"cap_add", "cap_drop", NULL}; *key; key++) {
        foreach_item (item, take(plan, service->model, *key)) {
            scope(text_free) char *name = mem_string(json_string_value(item));

            for (char *at = name; *at; at++)
                *at = (char)toupper((unsigned char)*at);
            append_packed(ensure_object(linux_of(service), "capabilities"), *key + strlen("cap_"),
                          "s", name + (text_starts_with(name, "CAP_") ? strlen("CAP_") : 0));
        }
        plan_validate(plan, service, *key);
    }
}

static void plan_devices(struct compose_plan *plan, struct plan_service *service)
{
    foreach_item (device, take(plan, service->model, "devices")) {
        const char *letters = take_text(plan, device, "permissions");
        json_t *entry =
            pool_pack(plan->project, "{s:s, s:s*}", "hostPath", take_text(plan, device, "source"),
                      "containerPath", take_text(plan, device, "target"));

        if (letters && letters[strspn(letters, "rwm")])
            refuse(plan, device, "permissions", "may have only the letters r, w and m");
        for (const char *const *name = (const char *[]){"read", "write", "mknod", NULL}; *name;
             name++)
            if (!letters || strchr(letters, **name))
                append_packed(entry, "permissions", "s", *name);
        append_packed(linux_of(service), "devices", "O", entry);
    }
}

static void plan_security(struct compose_plan *plan, struct plan_service *service)
{
    foreach_item (item, take(plan, service->model, "security_opt")) {
        const char *option = json_string_value(item);

        if (text_starts_with(option, "no-new-privileges")) {
            if (!text_ends_with(option, "false"))
                append_packed(service->container, "dockerSecurityOptions", "s",
                              "no-new-privileges");
        } else if (text_ends_with(option, "unconfined") || text_ends_with(option, "disable")) {
            warn(plan, item, NULL,
                 "the default seccomp profile and masked paths apply, and no AppArmor or SELinux");
        } else {
            refuse(plan, item, NULL, "%s cannot be enforced: only no-new-privileges can", option);
        }
    }
}

static void plan_namespaces(struct compose_plan *plan, struct plan_service *service)
{
    for (const char *const *key = (const char *[]){"pid", "ipc", NULL}; *key; key++) {
        const char *mode = take_text(plan, service->model, *key);

        if (text_equals(mode, "host"))
            set_text(service->definition, pool_format(plan->project, "%sMode", *key), mode);
        else if (mode && strcmp(mode, "private") != 0)
            refuse(plan, service->model, *key,
                   "must be host or private: services run on different machines");
    }
    json_object_set(linux_of(service), "initProcessEnabled", take(plan, service->model, "init"));
}

static void plan_logging(struct compose_plan *plan, struct plan_service *service)
{
    json_t *logging = take(plan, service->model, "logging");
    const char *driver = take(plan, logging, "driver") ? text_at(logging, "driver") : "json-file";

    if (strcmp(driver, "none") == 0 || strcmp(driver, "local") == 0) {
        note(plan, logging, "driver", "the output goes to rotating files on the worker");
        driver = "json-file";
    }
    foreach_member (option, take_map(plan, logging, "options"))
        if (!text_in_list(option.key, (const char *[]){"max-size", "max-file", NULL}) &&
            strcmp(driver, "awslogs") != 0)
            note(plan, option.object, option.key, "has no effect: only max-size and max-file do");
    if (logging)
        json_object_set_new(
            service->container, "logConfiguration",
            json_pack("{s:s, s:O*}", "logDriver", driver, "options", value_at(logging, "options")));
}

void plan_container(struct compose_plan *plan, struct plan_service *service)
{
    static const char pids[] = "a container may have 2,048 processes and threads";
    static const struct {
        const char *key;
        const char *member; /* Gets the value as it is. */
        const char *instead, *warning;
        plan_step *run;
    } rows[] = {
        {"privileged", .member = "privileged"},
        {"read_only", .member = "readonlyRootFilesystem"},
        {"stdin_open", .member = "interactive"},
        {"tty", .member = "pseudoTerminal"},
        {"user", .member = "user"},
        {"working_dir", .member = "workingDirectory"},
        {"attach", .instead = "`up` never shows output; `cais compose logs` does"},
        {"develop", .instead = "files are not watched; `up --build` deploys changes"},
        {"pids_limit", .warning = pids},
        {"deploy.resources.limits.pids", .warning = pids},
        {"stop_signal", .run = plan_stop_signal},
        {"group_add", .run = plan_groups},
        {"command", .run = plan_command},
        {"environment", .run = plan_environment},
        {"hostname", .run = plan_hostname},
        {"labels", .run = plan_labels},
        {"stop_grace_period", .run = plan_stop},
        {"healthcheck", .run = plan_health},
        {"ulimits", .run = plan_ulimits},
        {"sysctls", .run = plan_sysctls},
        {"devices", .run = plan_devices},
        {"security_opt", .run = plan_security},
        {"logging", .run = plan_logging},
        {.run = plan_capabilities},
        {.run = plan_namespaces},
        {.run = plan_memory},
        {.run = plan_cpu},
        {.run = plan_gpus},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (rows[i].member)
            json_object_set(service->container, rows[i].member,
                            take(plan, service->model, rows[i].key));
        else if (rows[i].instead)
            take_with_note(plan, service->model, rows[i].key, rows[i].instead);
        else if (rows[i].warning)
            take_with_warning(plan, service->model, rows[i].key, rows[i].warning);
        else
            rows[i].run(plan, service);
        plan_validate(plan, service, rows[i].key);
    }
}
