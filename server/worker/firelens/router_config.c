#include "server/worker/firelens/router_config.h"

#include <stdbool.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/logs/firelens.h"

enum { BUFFER_MB = 25 }; /* The ECS agent's Mem_Buf_Limit for a router without a memory limit. */

#define SOCKET_PATH ROUTER_SOCKET_DIR "/" ROUTER_SOCKET_NAME

/* In Fluentd, an environment variable is read by putting its name between these. */
#define VARIABLE_BEGIN "\"#{ENV['"
#define VARIABLE_END   "']}\""

struct writer {
    const Ecs__RegisterTaskDefinitionRequest *definition;
    const Ecs__ContainerDefinition *router;
    bool fluentd;
    struct buffer text;
};

const char *router_config_path(const Ecs__ContainerDefinition *router)
{
    return firelens_is_fluentd(router) ? "/fluentd/etc/fluent.conf"
                                       : "/fluent-bit/etc/fluent-bit.conf";
}

const char *router_config_included_path(const Ecs__ContainerDefinition *router)
{
    return firelens_is_fluentd(router) ? "/fluentd/etc/external.conf"
                                       : "/fluent-bit/etc/external.conf";
}

char *router_config_variable(const char *option, size_t container_index)
{
    return mem_format("%s_%zu", option, container_index);
}

/* ---- values */

static bool is_variable(const char *value)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";

    if (!text_starts_with(value, VARIABLE_BEGIN))
        return false;
    value += strlen(VARIABLE_BEGIN);
    return strcmp(value + strspn(value, letters), VARIABLE_END) == 0;
}

/* Return a user's value, quoted as the router needs it. The caller frees the result. Fluentd would
 * continue on the following lines after an open quote or bracket, so its values get single quotes,
 * within which nothing is evaluated. */
static char *literal(const struct writer *writer, const char *value)
{
    scope(buffer_fini) struct buffer text = {0};

    if (!writer->fluentd || is_variable(value))
        return mem_string(value);
    for (; *value; value++) {
        if (*value == '\'' || *value == '\\')
            buffer_append_text(&text, "\\");
        buffer_append(&text, value, 1);
    }
    return mem_format("'%s'", buffer_text(&text));
}

/* Return the value of a container's log option, or NULL if it is not set. A secret takes
 * precedence. The caller frees the result. */
static char *option_of(const struct writer *writer, size_t index, const char *key)
{
    const Ecs__LogConfiguration *logging =
        firelens_logging(writer->definition->container_definitions[index]);
    scope(text_free) char *variable = router_config_variable(key, index);
    const char *value = logging ? firelens_option(logging, key) : NULL;

    if (logging && firelens_has_secret(logging, key))
        return writer->fluentd ? mem_format(VARIABLE_BEGIN "%s" VARIABLE_END, variable)
                               : mem_format("${%s}", variable);
    return value ? literal(writer, value) : NULL;
}

/* ---- sections */

static void put(struct writer *writer, const char *key, const char *value)
{
    buffer_append_format(&writer->text, "    %s %s\n", key, value);
}

enum section { INPUT, FILTER, OUTPUT };

static const char *const fluentbit_sections[] = {"INPUT", "FILTER", "OUTPUT"};
static const char *const fluentd_sections[] = {"source", "filter", "match"};

/* `tags` selects the records that the section applies to; NULL for an input. */
static void begin_section(struct writer *writer, enum section section, const char *plugin,
                          const char *tags)
{
    if (writer->fluentd)
        buffer_append_format(&writer->text, "<%s%s%s>\n", fluentd_sections[section],
                             tags ? " " : "", tags ? tags : "");
    else
        buffer_append_format(&writer->text, "[%s]\n", fluentbit_sections[section]);
    put(writer, firelens_plugin_key(writer->router), plugin);
    if (tags && !writer->fluentd)
        put(writer, "Match", tags);
}

static void end_section(struct writer *writer, enum section section)
{
    if (writer->fluentd)
        buffer_append_format(&writer->text, "</%s>\n", fluentd_sections[section]);
    buffer_append_text(&writer->text, "\n");
}

static const char *wildcard(const struct writer *writer)
{
    return writer->fluentd ? "**" : "*";
}

/* Return the pattern for the tags of a container's records. The caller frees the result. */
static char *tags_of(const struct writer *writer, size_t index)
{
    return mem_format("%s-firelens%s", writer->definition->container_definitions[index]->name,
                      wildcard(writer));
}

/* ---- inputs */

static void put_socket(struct writer *writer)
{
    const Ecs__ContainerDefinition *router = writer->router;
    int32_t memory = router->memory_reservation > 0 ? router->memory_reservation : router->memory;
    scope(text_free) char *limit = mem_format("%dMB", memory / 2 > 0 ? memory / 2 : BUFFER_MB);

    begin_section(writer, INPUT, writer->fluentd ? "unix" : "forward", NULL);
    put(writer, writer->fluentd ? "path" : "unix_path", SOCKET_PATH);
    if (!writer->fluentd)
        put(writer, "Mem_Buf_Limit", limit);
    end_section(writer, INPUT);
}

/* Return the address at which the router listens for TCP, or NULL if the task has no network of its
 * own. */
static const char *address_of(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    if (!definition->has_network_mode ||
        definition->network_mode == ECS__NETWORK_MODE__VALUE__bridge)
        return "0.0.0.0";
    return definition->network_mode == ECS__NETWORK_MODE__VALUE__awsvpc ? "127.0.0.1" : NULL;
}

static void put_port(struct writer *writer, const char *address)
{
    begin_section(writer, INPUT, "forward", NULL);
    put(writer, writer->fluentd ? "bind" : "Listen", address);
    put(writer, writer->fluentd ? "port" : "Port", ROUTER_PORT);
    end_section(writer, INPUT);
}

/* Fluent Bit's health checks write to this port, and their data is discarded. */
static void put_health_port(struct writer *writer)
{
    static const char tag[] = "firelens-healthcheck";

    begin_section(writer, INPUT, "tcp", NULL);
    put(writer, "Tag", tag);
    put(writer, "Listen", "127.0.0.1");
    put(writer, "Port", "8877");
    end_section(writer, INPUT);
    begin_section(writer, OUTPUT, "null", tag);
    end_section(writer, OUTPUT);
}

/* ---- filters */

static void put_pattern(struct writer *writer, size_t index, bool includes)
{
    scope(text_free) char *pattern =
        option_of(writer, index, includes ? FIRELENS_INCLUDE : FIRELENS_EXCLUDE);
    scope(text_free) char *tags = tags_of(writer, index);
    const char *rule = includes ? "regexp" : "exclude";

    if (!pattern)
        return;
    begin_section(writer, FILTER, "grep", tags);
    if (writer->fluentd)
        buffer_append_format(&writer->text,
                             "    <%s>\n        key log\n        pattern %s\n    </%s>\n", rule,
                             pattern, rule);
    else
        put(writer, includes ? "Regex log" : "Exclude log", pattern);
    end_section(writer, FILTER);
}

static void put_metadata(struct writer *writer, const Worker__Assignment *assignment)
{
    scope(text_free) char *revision = mem_format("%s:%u", assignment->family, assignment->revision);
    const char *const fields[][2] = {{"ecs_cluster", assignment->cluster},
                                     {"ecs_task_arn", assignment->task_arn},
                                     {"ecs_task_definition", revision}};
    const char *enabled = firelens_router_option(writer->router, FIRELENS_METADATA);

    if (enabled && strcmp(enabled, "false") == 0)
        return;
    begin_section(writer, FILTER, writer->fluentd ? "record_transformer" : "record_modifier",
                  wildcard(writer));
    if (writer->fluentd)
        buffer_append_text(&writer->text, "    <record>\n");
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        buffer_append_format(&writer->text, "    %s%s %s\n", writer->fluentd ? "    " : "Record ",
                             fields[i][0], fields[i][1]);
    if (writer->fluentd)
        buffer_append_text(&writer->text, "    </record>\n");
    end_section(writer, FILTER);
}

static void put_include(struct writer *writer)
{
    const char *path = firelens_object(writer->router)
                           ? router_config_included_path(writer->router)
                           : firelens_router_option(writer->router, FIRELENS_FILE_VALUE);
    scope(text_free) char *value = path ? literal(writer, path) : NULL;

    if (value)
        buffer_append_format(&writer->text, "%s %s\n\n", writer->fluentd ? "@include" : "@INCLUDE",
                             value);
}

/* ---- outputs */

static void put_option(struct writer *writer, size_t index, const char *key)
{
    scope(text_free) char *value = option_of(writer, index, key);

    if (firelens_is_for_plugin(writer->router, key))
        put(writer, key, value);
}

static void put_output(struct writer *writer, size_t index)
{
    const Ecs__LogConfiguration *logging =
        writer->definition->container_definitions[index]->log_configuration;
    scope(text_free) char *plugin = option_of(writer, index, firelens_plugin_key(writer->router));
    scope(text_free) char *tags = tags_of(writer, index);

    if (!plugin)
        return;
    begin_section(writer, OUTPUT, plugin, tags);
    for (size_t i = 0; i < logging->n_options; i++)
        if (!firelens_has_secret(logging, logging->options[i]->key))
            put_option(writer, index, logging->options[i]->key);
    for (size_t i = 0; i < logging->n_secret_options; i++)
        put_option(writer, index, logging->secret_options[i]->name);
    end_section(writer, OUTPUT);
}

char *router_config_new(const Ecs__RegisterTaskDefinitionRequest *definition,
                        const Worker__Assignment *assignment)
{
    const Ecs__ContainerDefinition *router = firelens_router(definition);
    struct writer writer = {definition, router, firelens_is_fluentd(router), {0}};
    const char *address = address_of(definition);
    char *text;

    put_socket(&writer);
    if (address)
        put_port(&writer, address);
    if (address && !writer.fluentd)
        put_health_port(&writer);
    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        put_pattern(&writer, i, true);
        put_pattern(&writer, i, false);
    }
    put_metadata(&writer, assignment);
    put_include(&writer);
    for (size_t i = 0; i < definition->n_container_definitions; i++)
        put_output(&writer, i);
    text = mem_string(buffer_text(&writer.text));
    buffer_fini(&writer.text);
    return text;
}
