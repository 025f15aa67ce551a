#include "server/services/codedeploy/api/app_spec.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "proto/codec/yaml_json.h"
#include "server/api/render.h"
#include "server/base/bom.h"

enum { PROBLEM_CHARS = 300 };

struct parser {
    Command__AppSpec *spec;
    char problem[PROBLEM_CHARS]; /* First error message; "" if there is none. */
};

static void refuse(struct parser *parser, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void refuse(struct parser *parser, const char *format, ...)
{
    va_list args;

    if (parser->problem[0])
        return;
    va_start(args, format);
    vsnprintf(parser->problem, sizeof parser->problem, format, args);
    va_end(args);
}

/* ---- values */

/* Return a string or number as a string that the caller frees, or NULL if the value is missing or
 * empty. */
static char *text_of(struct parser *parser, const char *name, const json_t *value)
{
    if (!value || json_is_null(value))
        return NULL;
    if (json_is_integer(value))
        return mem_format("%lld", (long long)json_integer_value(value));
    if (json_is_real(value))
        return mem_format("%.1f", json_real_value(value));
    if (json_is_string(value))
        return json_string_length(value) > 0 ? mem_string(json_string_value(value)) : NULL;
    refuse(parser, "%s must be a string", name);
    return NULL;
}

static int64_t number_of(struct parser *parser, const char *name, const json_t *value)
{
    scope(text_free) char *text = text_of(parser, name, value);
    char *end;
    long long number = text ? strtoll(text, &end, 10) : 0;

    if (text && (*end || number < 0 || number > INT32_MAX))
        refuse(parser, "%s is not a valid number: %.64s", name, text);
    return number;
}

/* ---- objects and their allowed members */

struct member {
    const char *name;
    void (*parse_value)(struct parser *parser, const char *name, const json_t *value);
};

/* Pass each member to its handler, matching names case-insensitively, and refuse unknown ones.
 * `members` ends with a row without a name. */
static void parse_members(struct parser *parser, const char *what, const json_t *object,
                          const struct member *members)
{
    if (!json_is_object(object)) {
        refuse(parser, "%s must be an object", what);
        return;
    }
    for (void *at = json_object_iter((json_t *)object); at;
         at = json_object_iter_next((json_t *)object, at)) {
        const char *name = json_object_iter_key(at);
        const struct member *member = members;

        while (member->name && strcasecmp(member->name, name) != 0)
            member++;
        if (!member->name)
            refuse(parser, "%s has an unknown member %.64s", what, name);
        else if (!json_is_null(json_object_iter_value(at)))
            member->parse_value(parser, member->name, json_object_iter_value(at));
    }
}

/* ---- LoadBalancerInfo */

static void text_member(struct parser *parser, const char *name, const json_t *value, char **out)
{
    char *text = text_of(parser, name, value);

    if (!text)
        return;
    message_set_text(out, NULL);
    *out = text;
}

static void parse_container(struct parser *parser, const char *name, const json_t *value)
{
    text_member(parser, name, value, &parser->spec->container_name);
}

static void parse_port(struct parser *parser, const char *name, const json_t *value)
{
    parser->spec->container_port = (uint32_t)number_of(parser, name, value);
}

static void parse_balancer(struct parser *parser, const char *name, const json_t *value)
{
    static const struct member members[] = {
        {"ContainerName", parse_container}, {"ContainerPort", parse_port}, {NULL, NULL}};

    parse_members(parser, name, value, members);
}

/* ---- NetworkConfiguration */

static Ecs__AwsVpcConfiguration *network(struct parser *parser)
{
    Ecs__NetworkConfiguration **out = &parser->spec->network_configuration;

    if (!*out) {
        *out = mem_new(Ecs__NetworkConfiguration);
        ecs__network_configuration__init(*out);
        (*out)->awsvpc_configuration = mem_new(Ecs__AwsVpcConfiguration);
        ecs__aws_vpc_configuration__init((*out)->awsvpc_configuration);
    }
    return (*out)->awsvpc_configuration;
}

static void parse_subnets(struct parser *parser, const char *name, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        char *subnet = text_of(parser, name, json_array_get(value, i));

        if (subnet)
            ADD(network(parser), subnets, subnet);
    }
    if (!json_is_array(value))
        refuse(parser, "%s must be a list", name);
}

static void parse_security_groups(struct parser *parser, const char *name, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        char *group = text_of(parser, name, json_array_get(value, i));

        if (group)
            ADD(network(parser), security_groups, group);
    }
    if (!json_is_array(value))
        refuse(parser, "%s must be a list", name);
}

static void parse_public_ip(struct parser *parser, const char *name, const json_t *value)
{
    scope(text_free) char *text = text_of(parser, name, value);
    const ProtobufCEnumValue *known = text ? protobuf_c_enum_descriptor_get_value_by_name(
                                                 &ecs__assign_public_ip__value__descriptor, text)
                                           : NULL;

    if (known)
        SET(network(parser), assign_public_ip, (Ecs__AssignPublicIp__Value)known->value);
    else if (text)
        refuse(parser, "%s must be ENABLED or DISABLED", name);
}

static void parse_vpc(struct parser *parser, const char *name, const json_t *value)
{
    static const struct member members[] = {{"Subnets", parse_subnets},
                                            {"SecurityGroups", parse_security_groups},
                                            {"AssignPublicIp", parse_public_ip},
                                            {NULL, NULL}};

    parse_members(parser, name, value, members);
}

static void parse_network(struct parser *parser, const char *name, const json_t *value)
{
    static const struct member members[] = {{"AwsvpcConfiguration", parse_vpc}, {NULL, NULL}};

    parse_members(parser, name, value, members);
}

/* ---- CapacityProviderStrategy: handlers fill the most recently added item */

static Ecs__CapacityProviderStrategyItem *last_item(const struct parser *parser)
{
    return parser->spec->capacity_provider_strategy[parser->spec->n_capacity_provider_strategy - 1];
}

static void parse_provider(struct parser *parser, const char *name, const json_t *value)
{
    text_member(parser, name, value, &last_item(parser)->capacity_provider);
}

static void parse_base(struct parser *parser, const char *name, const json_t *value)
{
    SET(last_item(parser), base_count, (int32_t)number_of(parser, name, value));
}

static void parse_weight(struct parser *parser, const char *name, const json_t *value)
{
    SET(last_item(parser), weight, (int32_t)number_of(parser, name, value));
}

static void parse_strategy(struct parser *parser, const char *name, const json_t *value)
{
    static const struct member members[] = {{"CapacityProvider", parse_provider},
                                            {"Base", parse_base},
                                            {"Weight", parse_weight},
                                            {NULL, NULL}};

    if (!json_is_array(value))
        refuse(parser, "%s must be a list", name);
    for (size_t i = 0; i < json_array_size(value); i++) {
        Ecs__CapacityProviderStrategyItem *item = mem_new(Ecs__CapacityProviderStrategyItem);

        ecs__capacity_provider_strategy_item__init(item);
        ADD(parser->spec, capacity_provider_strategy, item);
        parse_members(parser, name, json_array_get(value, i), members);
    }
}

/* ---- the service */

static void parse_definition(struct parser *parser, const char *name, const json_t *value)
{
    text_member(parser, name, value, &parser->spec->task_definition);
}

static void parse_platform(struct parser *parser, const char *name, const json_t *value)
{
    text_member(parser, name, value, &parser->spec->platform_version);
}

static void parse_properties(struct parser *parser, const char *name, const json_t *value)
{
    static const struct member members[] = {
        {"TaskDefinition", parse_definition},         {"LoadBalancerInfo", parse_balancer},
        {"PlatformVersion", parse_platform},          {"NetworkConfiguration", parse_network},
        {"CapacityProviderStrategy", parse_strategy}, {NULL, NULL}};

    parse_members(parser, name, value, members);
}

static void parse_type(struct parser *parser, const char *name, const json_t *value)
{
    if (!json_is_string(value) || strcasecmp(json_string_value(value), "AWS::ECS::Service") != 0)
        refuse(parser, "%s of a resource must be AWS::ECS::Service", name);
}

/* ---- the file */

static void parse_version(struct parser *parser, const char *name, const json_t *value)
{
    scope(text_free) char *text = text_of(parser, name, value);

    if (text && strcmp(text, "0.0") != 0 && strcmp(text, "0") != 0)
        refuse(parser, "%s must be 0.0", name);
}

static void parse_resources(struct parser *parser, const char *name, const json_t *value)
{
    static const struct member members[] = {
        {"Type", parse_type}, {"Properties", parse_properties}, {NULL, NULL}};
    json_t *resource = json_array_get(value, 0);
    void *named = json_is_object(resource) ? json_object_iter(resource) : NULL;

    if (json_array_size(value) != 1 || !named || json_object_size(resource) != 1)
        refuse(parser, "%s must be a list of exactly one service", name);
    else
        parse_members(parser, json_object_iter_key(named), json_object_iter_value(named), members);
}

static void parse_hooks(struct parser *parser, const char *name, const json_t *value)
{
    if (json_array_size(value) > 0 || json_object_size(value) > 0)
        refuse(parser, "%s are not supported by Cais: they are Lambda functions", name);
}

static void parse_file(struct parser *parser, const json_t *file)
{
    static const struct member members[] = {{"version", parse_version},
                                            {"Resources", parse_resources},
                                            {"Hooks", parse_hooks},
                                            {NULL, NULL}};
    const Command__AppSpec *spec = parser->spec;

    parse_members(parser, "the AppSpec", file, members);
    if (!*spec->task_definition)
        refuse(parser, "Properties.TaskDefinition is missing");
    if (!*spec->container_name)
        refuse(parser, "Properties.LoadBalancerInfo.ContainerName is missing");
    if (spec->container_port == 0 || spec->container_port > UINT16_MAX)
        refuse(parser, "Properties.LoadBalancerInfo.ContainerPort is missing or invalid");
}

/* Try JSON first, since its tabs and escapes are not always valid YAML. */
static json_t *parse_document(struct bytes text, char **out_problem)
{
    json_t *json;

    text = bom_skip(text);
    json = json_loadb(text.base, text.len, 0, NULL);
    return json ? json : yaml_read(text, out_problem);
}

Command__AppSpec *app_spec_read(struct bytes text, char **out_problem)
{
    struct parser parser = {.problem = ""};
    json_t *file = parse_document(text, out_problem);

    if (!file)
        return NULL;
    parser.spec = mem_new(Command__AppSpec);
    command__app_spec__init(parser.spec);
    parse_file(&parser, file);
    json_decref(file);
    if (!parser.problem[0])
        return parser.spec;
    command__app_spec__free_unpacked(parser.spec, NULL);
    *out_problem = mem_string(parser.problem);
    return NULL;
}
