#include "server/worker/spec/spec_environment.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/listen_variables.h"
#include "server/model/task/secret_file.h"
#include "server/model/task/volume.h"
#include "server/worker/firelens/router_config.h"
#include "server/worker/network/network.h"
#include "server/worker/spec/aws_data.h"
#include "server/worker/spec/secrets.h"
#include "server/worker/volumes/pool_volume.h"

static const char default_path[] =
    "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
static const char task_id[] = "CAIS_TASK_ID="; /* Marks the processes of a task. */

/* Set NAME=VALUE, replacing any earlier value. Takes ownership of `text`. */
static void set_in(char ***list, size_t *count, char *text)
{
    size_t name_len = strcspn(text, "=") + 1;

    for (size_t i = 0; i < *count; i++) {
        if (strncmp((*list)[i], text, name_len))
            continue;
        free((*list)[i]);
        (*list)[i] = text;
        return;
    }
    *list = mem_resize(*list, *count + 1, sizeof **list);
    (*list)[(*count)++] = text;
}

static void set_variable(Supervise__Container *out, char *text)
{
    set_in(&out->environment, &out->n_environment, text);
}

/* Set a default that an image may override. */
static void set_default(const struct spec_source *spec_source, Supervise__Container *out,
                        char *text)
{
    if (spec_source->runtime)
        set_in(&out->offered, &out->n_offered, text);
    else
        set_variable(out, text);
}

/* ---- the definition's variables, which override Cais's except for CAIS_TASK_ID */

static bool may_set(const char *name)
{
    return name && *name && !strchr(name, '=') && strcmp(name, "CAIS_TASK_ID");
}

static void set_variables(Supervise__Container *out, Ecs__KeyValuePair *const *pairs, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (may_set(pairs[i]->name))
            set_variable(
                out, mem_format("%s=%s", pairs[i]->name, pairs[i]->value ? pairs[i]->value : ""));
}

static bool has_own_network(const struct spec_source *spec_source)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec_source->definition;

    return spec_source->runtime && !(definition->has_network_mode &&
                                     definition->network_mode == ECS__NETWORK_MODE__VALUE__host);
}

/* Set PORT and HOST, which say where the container should listen. The cluster setting does not
 * disable them for plain processes, which have no other way to learn their ports. */
static void set_listen_defaults(const struct spec_source *spec_source, Supervise__Container *out)
{
    bool off_in_cluster = spec_source->runtime && spec_source->assignment->no_listen_variables;

    if (listen_variables_are_off(listen_variables_label(out->definition), off_in_cluster))
        return;
    set_default(
        spec_source, out,
        mem_format("HOST=%s", has_own_network(spec_source) ? "0.0.0.0" : spec_source->address));
    for (size_t i = 0; i < out->n_bindings; i++) {
        const State__Binding *binding = out->bindings[i];

        if (i == 0)
            set_default(spec_source, out, mem_format("PORT=%u", binding->host_port));
        set_default(spec_source, out,
                    mem_format("PORT_%u=%u", binding->container_port, binding->host_port));
    }
}

/* Set the URIs of the task metadata endpoint (metadata.h). */
static void set_metadata(const struct spec_source *spec_source, Supervise__Container *out)
{
    const char *url = has_own_network(spec_source) ? "http://169.254.170.2" : spec_source->metadata;
    const char *id = spec_source->assignment->task_id;

    if (!spec_source->metadata || !spec_source->secret)
        return;
    set_variable(out, mem_format("ECS_CONTAINER_METADATA_URI=%s/v3/%s-%s-%s", url, id,
                                 spec_source->secret, out->name));
    set_variable(out, mem_format("ECS_CONTAINER_METADATA_URI_V4=%s/v4/%s-%s-%s", url, id,
                                 spec_source->secret, out->name));
    set_variable(
        out, mem_format("ECS_AGENT_URI=%s/api/%s-%s-%s", url, id, spec_source->secret, out->name));
}

/* ---- the task's role */

/* Return a pointer into `out`, or NULL if the variable is not set. */
static const char *value_of(const Supervise__Container *out, const char *name)
{
    size_t len = strlen(name);

    for (size_t i = 0; i < out->n_environment; i++)
        if (strncmp(out->environment[i], name, len) == 0 && out->environment[i][len] == '=')
            return out->environment[i] + len + 1;
    return NULL;
}

/* A container with its own credentials is meant for another cloud, and is left alone. */
static bool has_own_credentials(const Supervise__Container *out)
{
    static const char *const names[] = {
        "AWS_ACCESS_KEY_ID",
        "AWS_PROFILE",
        "AWS_CONFIG_FILE",
        "AWS_SHARED_CREDENTIALS_FILE",
        "AWS_WEB_IDENTITY_TOKEN_FILE",
        "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (value_of(out, names[i]))
            return true;
    return false;
}

static void set_unless_given(Supervise__Container *out, const char *name, const char *value)
{
    if (!value_of(out, name))
        set_variable(out, mem_format("%s=%s", name, value));
}

/* Return the region in the task's ARN, which the caller frees. */
static char *region_of(const Worker__Assignment *assignment)
{
    const char *arn = assignment->task_arn + strlen("arn:aws:ecs:");

    return mem_format("%.*s", (int)strcspn(arn, ":"), arn);
}

/* Set the task's region, unless the definition has one. SDKs differ in which variable they read. */
static void set_region(const Worker__Assignment *assignment, Supervise__Container *out)
{
    static const char *const names[] = {"AWS_REGION", "AWS_DEFAULT_REGION"};
    const char *given = value_of(out, names[0]) ? value_of(out, names[0]) : value_of(out, names[1]);
    scope(text_free) char *region = given ? mem_string(given) : region_of(assignment);

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        set_unless_given(out, names[i], region);
}

/* Return whether the definition says where AWS's clients are to go. */
static bool chooses_endpoints(const Supervise__Container *out)
{
    const char *ignores = value_of(out, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS");

    return value_of(out, "AWS_ENDPOINT_URL") || (ignores && strcasecmp(ignores, "true") == 0);
}

/* Redirect the clients that ignore AWS_ENDPOINT_URL. All of a worker's tasks with the same `url`
 * share the files. Returns NULL, or a problem that the caller frees. */
static char *set_aws_data(const struct spec_source *spec_source, const char *url,
                          Supervise__Container *out)
{
    scope(text_free) char *region = region_of(spec_source->assignment);
    scope(text_free) char *dir = mem_format("%s/aws-data-%s", spec_source->dir,
                                            has_own_network(spec_source) ? "task" : "host");
    const char *given = value_of(out, "AWS_DATA_PATH");
    int r = aws_data_write_all(dir, url, region);

    if (r < 0)
        return mem_format("write %s: %s", dir, strerror(-r));
    set_variable(out, mem_format("AWS_DATA_PATH=%s%s%s", given ? given : "", given ? ":" : "",
                                 spec_source->runtime ? AWS_DATA_MOUNT : dir));
    set_unless_given(out, AWS_DATA_STS_NAME, AWS_DATA_STS_VALUE);
    if (spec_source->runtime)
        out->aws_data = steal(dir);
    return NULL;
}

/* Set where a program finds the credentials of the task's role, and the API that accepts them. Call
 * this last, because the definition's own variables win. */
static char *set_role(const struct spec_source *spec_source, Supervise__Container *out)
{
    const Worker__Assignment *assignment = spec_source->assignment;
    bool own_network = has_own_network(spec_source);
    const char *url = own_network ? "" : spec_source->credentials;
    const char *api = own_network ? NETWORK_API_URL : spec_source->api;
    bool uses_role = *assignment->role && spec_source->secret && !has_own_credentials(out);
    bool needs_data = spec_source->in_lab && !chooses_endpoints(out);

    if (!spec_source->api || (!uses_role && !spec_source->in_lab))
        return NULL;
    if (uses_role)
        set_variable(out, mem_format("AWS_CONTAINER_CREDENTIALS_%s_URI=%s/v2/credentials/%s-%s-%s",
                                     own_network ? "RELATIVE" : "FULL", url, assignment->task_id,
                                     spec_source->secret, out->name));
    set_unless_given(out, "AWS_ENDPOINT_URL", api);
    set_region(assignment, out);
    return needs_data ? set_aws_data(spec_source, api, out) : NULL;
}

/* ---- environment files and secrets */

static void set_file_variable(void *context, char *text)
{
    if (text_starts_with(text, task_id))
        free(text);
    else
        set_variable(context, text);
}

/* If several files set a variable, the first one wins. The definition's own variables win over all
 * files. */
static char *set_files(const struct spec_source *spec_source, Supervise__Container *out,
                       Ecs__EnvironmentFile *const *files, size_t count)
{
    char *problem = NULL;

    for (size_t i = count; i-- > 0 && !problem;)
        problem =
            environment_file_read(&spec_source->secrets, spec_source->environment_files,
                                  files[i]->value ? files[i]->value : "", set_file_variable, out);
    return problem;
}

static char *set_secret(const struct spec_source *spec_source, Supervise__Container *out,
                        const char *name, const char *value_from)
{
    scope(text_free) char *value = NULL;
    char *problem = secret_read(&spec_source->secrets, value_from ? value_from : "", &value);

    if (value)
        set_variable(out, mem_format("%s=%s", name, value));
    return problem;
}

static char *set_secrets(const struct spec_source *spec_source, Supervise__Container *out,
                         const Ecs__ContainerDefinition *definition)
{
    char *problem = NULL;

    for (size_t i = 0; i < definition->n_secrets && !problem; i++) {
        const Ecs__Secret *secret = definition->secrets[i];

        if (may_set(secret->name) && !secret_is_file(secret))
            problem = set_secret(spec_source, out, secret->name, secret->value_from);
    }
    return problem;
}

/* The log router gets the secretOptions of all containers that send to it. */
static char *set_log_secrets(const struct spec_source *spec_source, Supervise__Container *out)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec_source->definition;
    char *problem = NULL;

    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__LogConfiguration *logging =
            firelens_logging(definition->container_definitions[i]);

        for (size_t j = 0; logging && j < logging->n_secret_options && !problem; j++) {
            const Ecs__Secret *secret = logging->secret_options[j];
            scope(text_free) char *name = router_config_variable(secret->name, i);

            problem = set_secret(spec_source, out, name, secret->value_from);
        }
    }
    return problem;
}

/* Set NVIDIA_VISIBLE_DEVICES as the ECS agent does. */
static void set_gpus(Supervise__Container *out)
{
    scope(buffer_fini) struct buffer text = {0};

    for (size_t i = 0; i < out->n_gpus; i++)
        buffer_append_format(&text, "%s%u", i ? "," : "", out->gpus[i]);
    if (out->n_gpus)
        set_variable(out, mem_format("NVIDIA_VISIBLE_DEVICES=%s", buffer_text(&text)));
}

/* ---- volumes */

static bool is_shared(const Ecs__Volume *volume)
{
    return volume->docker_volume_configuration &&
           volume->docker_volume_configuration->scope == ECS__SCOPE__VALUE__shared;
}

/* Set the variable that the volume's label `cais.variable` names. */
static void set_volume_alias(Supervise__Container *out, const Ecs__Volume *volume, const char *path)
{
    const Ecs__DockerVolumeConfiguration *docker = volume->docker_volume_configuration;

    for (size_t i = 0; docker && i < docker->n_labels; i++) {
        const char *name = docker->labels[i]->value;

        if (text_equals(docker->labels[i]->key, "cais.variable") && name && *name &&
            !strchr(name, '='))
            set_variable(out, mem_format("%s=%s", name, path));
    }
}

/* Set VOLUME_NAME, through which a plain process finds the volume (directories.h). */
static void set_volume(const struct spec_source *spec_source, Supervise__Container *out,
                       const Ecs__Volume *volume)
{
    const char *given = volume_directory(volume);
    char *text = mem_format("VOLUME_%s=", volume->name);
    scope(text_free) char *name = volume_is_shared(volume)
                                      ? volume_stored_name(spec_source->definition, volume,
                                                           spec_source->assignment->member_name)
                                      : mem_string(volume->name);
    bool is_on_worker = is_shared(volume) && !pool_volume_find(spec_source->assignment, name);
    char *path = given ? mem_string(given)
                       : mem_format("%s/volumes/%s",
                                    is_on_worker ? spec_source->dir : spec_source->task_path, name);

    for (char *at = text; *at != '='; at++)
        if (*at == '-' || *at == '.')
            *at = '_';
    set_variable(out, mem_format("%s%s", text, path));
    set_volume_alias(out, volume, path);
    free(text);
    free(path);
}

/* ---- entry point */

/* A plain process cannot have a host name of its own, so it only gets the variable. */
static void set_member(const struct spec_source *spec_source, Supervise__Container *out)
{
    const Worker__Assignment *assignment = spec_source->assignment;

    set_variable(out, mem_format("CAIS_MEMBER=%u", assignment->member_number));
    if (!spec_source->runtime)
        set_variable(out, mem_format("HOSTNAME=%s", assignment->member_name));
}

static void set_cais_variables(const struct spec_source *spec_source, Supervise__Container *out)
{
    const Worker__Assignment *assignment = spec_source->assignment;

    if (!spec_source->runtime) /* An image may set its own. */
        set_variable(out, mem_string(default_path));
    set_listen_defaults(spec_source, out);
    set_variable(out, mem_format("%s%s", task_id, assignment->task_id));
    set_variable(out, mem_format("CAIS_TASK_ARN=%s", assignment->task_arn));
    set_variable(out, mem_format("CAIS_CLUSTER=%s", assignment->cluster));
    set_variable(out, mem_format("CAIS_SERVICE=%s", assignment->service));
    set_variable(out, mem_format("CAIS_CONTAINER=%s", out->name));
    set_variable(out, mem_format("CAIS_ZONE=%s", spec_source->zone));
    set_variable(
        out, mem_format("AWS_EXECUTION_ENV=AWS_ECS_%s", spec_source->fargate ? "FARGATE" : "EC2"));
    if (*assignment->member_name)
        set_member(spec_source, out);
    set_metadata(spec_source, out);
    set_gpus(out);
    if (out->definition->firelens_configuration && firelens_is_fluentd(out->definition))
        set_variable(out, mem_string("FLUENT_UID=0")); /* Otherwise Fluentd's images drop root. */
    for (size_t i = 0; !spec_source->runtime && i < spec_source->definition->n_volumes; i++)
        set_volume(spec_source, out, spec_source->definition->volumes[i]);
}

char *spec_environment(const struct spec_source *spec_source, Supervise__Container *out,
                       const Ecs__ContainerDefinition *definition,
                       const Ecs__ContainerOverride *override)
{
    bool other_files = override && override->n_environment_files > 0;
    char *problem;

    set_cais_variables(spec_source, out);
    problem = other_files ? set_files(spec_source, out, override->environment_files,
                                      override->n_environment_files)
                          : set_files(spec_source, out, definition->environment_files,
                                      definition->n_environment_files);
    set_variables(out, definition->environment, definition->n_environment);
    if (!problem)
        problem = set_secrets(spec_source, out, definition);
    if (override)
        set_variables(out, override->environment, override->n_environment);
    if (!problem && definition->firelens_configuration)
        problem = set_log_secrets(spec_source, out);
    return problem ? problem : set_role(spec_source, out);
}
