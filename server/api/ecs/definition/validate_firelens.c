/*
 * Validates a task's log router, and the options of the containers that send logs to it.
 *
 * Workers write these options into the router's configuration, one per line. Fluent Bit has no
 * quoting, so anything that could end a line or start a section is refused here.
 */
#include <ctype.h>
#include <string.h>

#include "server/api/ecs/checks.h"
#include "server/model/arn/arn.h"
#include "server/model/logs/firelens.h"

enum {
    KEY_BYTES = 255,
    /* Together with its key, a value must fit into Fluent Bit's 4096-byte lines. */
    VALUE_BYTES = 3800,
};

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

static bool is_one_line(const char *text)
{
    for (; *text; text++)
        if (iscntrl((unsigned char)*text) && *text != '\t')
            return false;
    return true;
}

/* Return whether the router would read `key` as a setting name. Published task definitions have
 * names with a space, after which Fluent Bit's value begins. */
static bool is_key(const char *key, bool fluentd, bool may_have_spaces)
{
    const char *at = key + (fluentd && *key == '@');

    if (strlen(key) > KEY_BYTES || strcmp(key, "@include") == 0 ||
        !(isalnum((unsigned char)*at) || *at == '_'))
        return false;
    while (isalnum((unsigned char)*at) || (*at && strchr("_.-", *at)))
        at++;
    return !*at || (may_have_spaces && *at == ' ' && is_one_line(at));
}

static void check_value(struct check *check, const char *key, const char *value, bool may_be_empty)
{
    if (!is_one_line(value) || strlen(value) > VALUE_BYTES)
        check_client(
            check,
            "Invalid FireLens option " QUOTED
            ". Its value must be one line of at most %d bytes, without control characters.",
            key, VALUE_BYTES);
    if (!may_be_empty && !value[strspn(value, " \t")])
        check_client(check, "Invalid FireLens option " QUOTED ". Its value is empty.", key);
}

/* ---- the router */

static void check_file(struct check *check, const void *router)
{
    const char *type = firelens_router_option(router, FIRELENS_FILE_TYPE);
    const char *value = firelens_router_option(router, FIRELENS_FILE_VALUE);
    const char *arn = firelens_object(router);

    if (!type != !value)
        check_client(check, "FireLens options " FIRELENS_FILE_TYPE " and " FIRELENS_FILE_VALUE
                            " must be used together.");
    if (type && strcmp(type, "file") != 0 && strcmp(type, "s3") != 0)
        check_client(check,
                     "Invalid FireLens option " FIRELENS_FILE_TYPE ". It must be file or s3.");
    if (value)
        check_value(check, FIRELENS_FILE_VALUE, value, false);
    if (arn && !strchr(or_empty(arn_resource_part(arn, "s3")), '/'))
        check_client(check, "Invalid FireLens option " FIRELENS_FILE_VALUE
                            ". With s3 it must be arn:aws:s3:::BUCKET/KEY.");
}

static void check_metadata(struct check *check, const void *router)
{
    const char *metadata = firelens_router_option(router, FIRELENS_METADATA);

    if (metadata && strcmp(metadata, "true") != 0 && strcmp(metadata, "false") != 0)
        check_client(check,
                     "Invalid FireLens option " FIRELENS_METADATA ". It must be true or false.");
}

static const struct field_rule configuration_rules[] = {
    {"type", .required = true,
     CLIENT_ERROR("firelensConfiguration has no type. It must be fluentbit or fluentd.")},
    {"options",
     .rules = RULES({"key", .required = true,
                     .choices = CHOICES(FIRELENS_METADATA, FIRELENS_FILE_TYPE, FIRELENS_FILE_VALUE),
                     CLIENT_ERROR("firelensConfiguration disallows option: {value}")})},
    {0},
};

static const struct field_rule router_rules[] = {
    {"firelens_configuration", .rules = configuration_rules},
    {.check = check_metadata},
    {.check = check_file},
    {0},
};

/* ---- containers that send logs to the router */

static void check_key(struct check *check, const Ecs__ContainerDefinition *router,
                      const Ecs__LogConfiguration *logging, const char *key, bool is_secret)
{
    const char *plugin = firelens_plugin_key(router);
    bool fluentd = firelens_is_fluentd(router);

    if (!is_key(key, fluentd, !fluentd && !is_secret))
        check_client(check,
                     "Invalid name of a FireLens option: '" QUOTED
                     "'. It must contain only letters, digits, '_', '.' and '-'. Sections belong "
                     "in a file (" FIRELENS_FILE_TYPE ").",
                     key);
    else if (firelens_is_for_plugin(router, key) && !firelens_option(logging, plugin) &&
             !firelens_has_secret(logging, plugin))
        check_client(check,
                     "Log driver awsfirelens requires option %s: it names the output that " QUOTED
                     " is for.",
                     plugin, key);
}

static void check_secrets(struct check *check, const Ecs__ContainerDefinition *router,
                          const Ecs__LogConfiguration *logging)
{
    for (size_t i = 0; i < logging->n_secret_options && !check->problem; i++) {
        const Ecs__Secret *secret = logging->secret_options[i];

        check_key(check, router, logging, or_empty(secret->name), true);
        if (!*or_empty(secret->value_from))
            check_client(check, "Invalid secretOptions. Each needs a name and a valueFrom.");
        for (size_t other = 0; other < i && !check->problem; other++)
            if (strcmp(secret->name, logging->secret_options[other]->name) == 0)
                check_client(check, "Invalid secretOptions. Two have the name %s.", secret->name);
    }
}

static void check_logging(struct check *check, const Ecs__ContainerDefinition *router,
                          const Ecs__LogConfiguration *logging)
{
    for (size_t i = 0; i < logging->n_options && !check->problem; i++) {
        const char *key = or_empty(logging->options[i]->key);

        check_key(check, router, logging, key, false);
        check_value(check, key, or_empty(logging->options[i]->value), firelens_is_fluentd(router));
    }
    check_secrets(check, router, logging);
    if (!firelens_buffer_limit(logging) || firelens_has_secret(logging, FIRELENS_BUFFER_LIMIT))
        check_client(check,
                     "Invalid log option " FIRELENS_BUFFER_LIMIT
                     ". It must be a number from 0 to %d.",
                     FIRELENS_BUFFER_LINES_MAX);
}

void check_firelens(struct check *check, const void *message)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = message;
    const Ecs__ContainerDefinition *router = firelens_router(spec);

    if (router)
        check_rules(check, NULL, router_rules, &router->base);
    for (size_t i = 0; i < spec->n_container_definitions && !check->problem; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];
        const Ecs__LogConfiguration *logging = firelens_logging(container);

        if (container->firelens_configuration && container != router)
            check_client(check, "Only one container of a task can have a firelensConfiguration.");
        if (logging && !router)
            check_client(check, "Log driver awsfirelens requires a container with a "
                                "firelensConfiguration.");
        else if (logging)
            check_logging(check, router, logging);
    }
}
