#include "server/api/elbv2/listener/conditions.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/api/elbv2/quotas.h"
#include "server/base/mem.h"

enum {
    VALUE_CHARS = 128,
    NAME_CHARS = 40,
    MASK_MAX = 32,
    MASK_MAX_IPV6 = 128,
};

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS  "0123456789"

/* Totals over a rule's conditions. */
struct seen {
    size_t values;
    size_t wildcards;
    bool host, path, method, source;
};

typedef void check_value(struct check *check, const char *value);

/* ---- single values */

static void check_host(struct check *check, const char *value)
{
    if (strspn(value, LETTERS DIGITS "-.*?") < strlen(value) || !strchr(value, '.'))
        check_invalid(check,
                      "'" QUOTED "' is not a valid host name: use only letters, digits, hyphens, "
                      "dots, * and ?, with at least one dot.",
                      value);
}

static void check_path(struct check *check, const char *value)
{
    if (strspn(value, LETTERS DIGITS "_-.$/~\"'@:+&*?") < strlen(value))
        check_invalid(
            check,
            "'" QUOTED
            "' is not a valid path pattern: use only letters, digits, _-.$/~\"'@:+&, * and ?.",
            value);
}

static void check_any(struct check *check, const char *value)
{
    (void)check, (void)value;
}

static void check_method(struct check *check, const char *value)
{
    if (strlen(value) > NAME_CHARS || strspn(value, "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_") < strlen(value))
        check_invalid(check,
                      "'" QUOTED
                      "' is not a valid request method: use only uppercase letters, - and _.",
                      value);
}

static void check_source(struct check *check, const char *value)
{
    const char *slash = strchr(value, '/');
    char address[INET6_ADDRSTRLEN];
    uint8_t bytes[16];
    size_t digits = slash ? strspn(slash + 1, DIGITS) : 0;
    long max_mask = strchr(value, ':') ? MASK_MAX_IPV6 : MASK_MAX;

    snprintf(address, sizeof address, "%.*s", slash ? (int)(slash - value) : 0, value);
    if (digits == 0 || digits > 3 || slash[1 + digits] || strtol(slash + 1, NULL, 10) > max_mask ||
        inet_pton(strchr(value, ':') ? AF_INET6 : AF_INET, address, bytes) != 1)
        check_invalid(check, "'" QUOTED "' is not a valid CIDR block, such as 10.0.0.0/8.", value);
}

static void check_header(struct check *check, const char *name)
{
    size_t len = name ? strlen(name) : 0;

    if (len == 0 || len > NAME_CHARS || strspn(name, LETTERS DIGITS "!#$%&'*+-.^_`|~") < len)
        check_invalid(check, "HttpHeaderName must be a valid header name of 1 to %d characters.",
                      NAME_CHARS);
    else if (strcasecmp(name, "Host") == 0)
        check_invalid(check, "HttpHeaderName cannot be Host: use a host-header condition.");
}

/* ---- lists */

static void check_plain(struct check *check, struct seen *seen, const char *value)
{
    if (!value || !*value || !text_is_plain(value, VALUE_CHARS)) {
        check_invalid(check, "A condition value must have 1 to %d printable characters.",
                      VALUE_CHARS);
        return;
    }
    for (const char *at = value; *at; at++)
        seen->wildcards += *at == '*' || *at == '?';
}

static void check_values(struct check *check, struct seen *seen, size_t count, char *const *values,
                         check_value *check_one)
{
    if (count == 0)
        check_invalid(check, "A condition must have Values.");
    for (size_t i = 0; i < count && !check->problem; i++) {
        check_plain(check, seen, values[i]);
        if (!check->problem)
            check_one(check, values[i]);
    }
    seen->values += count;
}

static void check_query(struct check *check, struct seen *seen,
                        const Elbv2__QueryStringConditionConfig *config)
{
    size_t count = config ? config->n_values : 0;

    if (count == 0)
        check_invalid(check, "QueryStringConfig must have Values.");
    for (size_t i = 0; i < count && !check->problem; i++) {
        if (config->values[i]->key)
            check_plain(check, seen, config->values[i]->key);
        check_plain(check, seen, config->values[i]->value);
    }
    seen->values += count;
}

/* Check a condition type that a rule may have only once. */
static void check_once(struct check *check, const char *field, bool *seen)
{
    if (*seen)
        check_invalid(check, "A rule can have only one %s condition.", field);
    *seen = true;
}

/* Check values that may be in either the newer or the older form. */
static void check_either(struct check *check, struct seen *seen,
                         const Elbv2__RuleCondition *condition, bool has_config, size_t count,
                         char *const *values, check_value *check_one)
{
    if (has_config && condition->n_values > 0)
        check_invalid(check,
                      "%s: specify Values in the condition or in its config structure, not both.",
                      condition->field);
    if (has_config)
        check_values(check, seen, count, values, check_one);
    else
        check_values(check, seen, condition->n_values, condition->values, check_one);
}

/* Check values that must be in the newer form. */
static void check_config_form(struct check *check, struct seen *seen,
                              const Elbv2__RuleCondition *condition, bool has_config, size_t count,
                              char *const *values, check_value *check_one)
{
    if (!has_config || condition->n_values > 0)
        check_invalid(check, "%s: Values must be in the condition's config structure.",
                      condition->field);
    else
        check_values(check, seen, count, values, check_one);
}

#define VALUES_OF(config)                                                                          \
    (config) != NULL, (config) ? (config)->n_values : 0, (config) ? (config)->values : NULL

static void check_condition(struct check *check, struct seen *seen,
                            const Elbv2__RuleCondition *condition)
{
    const char *field = condition->field ? condition->field : "";

    if (strcmp(field, "host-header") == 0) {
        check_once(check, field, &seen->host);
        check_either(check, seen, condition, VALUES_OF(condition->host_header_config), check_host);
    } else if (strcmp(field, "path-pattern") == 0) {
        check_once(check, field, &seen->path);
        check_either(check, seen, condition, VALUES_OF(condition->path_pattern_config), check_path);
    } else if (strcmp(field, "http-header") == 0) {
        const Elbv2__HttpHeaderConditionConfig *config = condition->http_header_config;

        check_header(check, config ? config->http_header_name : NULL);
        check_config_form(check, seen, condition, VALUES_OF(config), check_any);
    } else if (strcmp(field, "query-string") == 0) {
        check_query(check, seen, condition->query_string_config);
    } else if (strcmp(field, "http-request-method") == 0) {
        check_once(check, field, &seen->method);
        check_config_form(check, seen, condition, VALUES_OF(condition->http_request_method_config),
                          check_method);
    } else if (strcmp(field, "source-ip") == 0) {
        check_once(check, field, &seen->source);
        check_config_form(check, seen, condition, VALUES_OF(condition->source_ip_config),
                          check_source);
    } else {
        check_invalid(check,
                      "Condition field '" QUOTED
                      "' must be host-header, path-pattern, http-header, query-string, "
                      "http-request-method or source-ip",
                      field);
    }
}

/* Each config structure is valid for only one field. */
static void check_structures(struct check *check, const Elbv2__RuleCondition *condition)
{
    const struct {
        const void *config;
        const char *field;
    } configs[] = {
        {condition->host_header_config, "host-header"},
        {condition->path_pattern_config, "path-pattern"},
        {condition->http_header_config, "http-header"},
        {condition->query_string_config, "query-string"},
        {condition->http_request_method_config, "http-request-method"},
        {condition->source_ip_config, "source-ip"},
    };

    for (size_t i = 0; i < sizeof configs / sizeof *configs; i++)
        if (configs[i].config && !text_equals(condition->field, configs[i].field))
            check_invalid(check, "A condition on " QUOTED " cannot have values for %s.",
                          condition->field ? condition->field : "nothing", configs[i].field);
}

void check_conditions(struct check *check, size_t count, const void *elements)
{
    Elbv2__RuleCondition *const *conditions = elements;
    struct seen seen = {0};

    for (size_t i = 0; i < count && !check->problem; i++) {
        check_structures(check, conditions[i]);
        if (!check->problem)
            check_condition(check, &seen, conditions[i]);
    }
    if (seen.values > CONDITION_VALUES_MAX)
        check_invalid(check, "A rule can have at most %d condition values.", CONDITION_VALUES_MAX);
    if (seen.wildcards > CONDITION_WILDCARDS_MAX)
        check_invalid(check, "A rule can have at most %d wildcards.", CONDITION_WILDCARDS_MAX);
}

/* ---- both forms */

static char **copy_of(char *const *values, size_t count)
{
    char **out = mem_new_array(char *, count ? count : 1);

    for (size_t i = 0; i < count; i++)
        out[i] = mem_string(values[i]);
    return out;
}

#define BOTH_FORMS(condition, config, Type, type)                                                  \
    do {                                                                                           \
        if (!(condition)->config) {                                                                \
            (condition)->config = mem_new(Type);                                                   \
            type##__init((condition)->config);                                                     \
            (condition)->config->values = copy_of((condition)->values, (condition)->n_values);     \
            (condition)->config->n_values = (condition)->n_values;                                 \
        } else if ((condition)->n_values == 0) {                                                   \
            (condition)->values =                                                                  \
                copy_of((condition)->config->values, (condition)->config->n_values);               \
            (condition)->n_values = (condition)->config->n_values;                                 \
        }                                                                                          \
    } while (0)

void condition_normalize(Elbv2__RuleCondition *condition)
{
    if (text_equals(condition->field, "host-header"))
        BOTH_FORMS(condition, host_header_config, Elbv2__HostHeaderConditionConfig,
                   elbv2__host_header_condition_config);
    else if (text_equals(condition->field, "path-pattern"))
        BOTH_FORMS(condition, path_pattern_config, Elbv2__PathPatternConditionConfig,
                   elbv2__path_pattern_condition_config);
}
