#include "server/api/elbv2/listener/actions.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"

enum {
    ORDER_MAX = 50000,
    WEIGHT_MAX = 999,
    STICKY_MAX_S = 604800,
    BODY_CHARS = 1024,
    PART_CHARS = 128,
};

/* ---- forward */

static bool is_enabled(const void *stickiness)
{
    return message_has_value(stickiness, "enabled");
}

static void check_groups_differ(struct check *check, const void *earlier, const void *element)
{
    const Elbv2__TargetGroupTuple *a = earlier, *b = element;

    if (text_equals(a->target_group_arn, b->target_group_arn))
        check_invalid(check, "A target group can appear only once in an action.");
}

static void check_forward(struct check *check, const void *message)
{
    const Elbv2__Action *action = message;
    const Elbv2__ForwardActionConfig *config = action->forward_config;
    size_t count = config ? config->n_target_groups : 0;

    if (text_equals(action->type, "forward") && !action->target_group_arn && count == 0)
        check_invalid(
            check,
            "A forward action must have a TargetGroupArn, or a ForwardConfig with TargetGroups.");
    if (count > 0 && action->target_group_arn &&
        (count > 1 ||
         !text_equals(action->target_group_arn, config->target_groups[0]->target_group_arn)))
        check_invalid(check, "TargetGroupArn and ForwardConfig name different target groups.");
}

static const struct field_rule forward_rules[] = {
    {"target_groups", .max = ACTION_TARGET_GROUPS_MAX,
     .error = "A forward action can have at most {max} target groups."},
    {"target_groups", .pair = check_groups_differ,
     .rules = RULES({"target_group_arn", PRESENT, .text = check_target_group_arn},
                    {"weight", NUMBER(0, WEIGHT_MAX)})},
    {0},
};

static const struct field_rule sticky_rules[] = {
    {"duration_seconds", .when = is_enabled,
     .missing = "TargetGroupStickinessConfig: DurationSeconds is missing."},
    {"duration_seconds", NUMBER(1, STICKY_MAX_S)},
    {0},
};

static void set_forward_defaults(Elbv2__Action *action)
{
    Elbv2__ForwardActionConfig *config = action->forward_config;
    Elbv2__TargetGroupStickinessConfig *sticky;

    if (!config) {
        config = action->forward_config = mem_new(Elbv2__ForwardActionConfig);
        elbv2__forward_action_config__init(config);
    }
    if (config->n_target_groups == 0) {
        config->target_groups = mem_resize(config->target_groups, 1, sizeof *config->target_groups);
        config->target_groups[0] = mem_new(Elbv2__TargetGroupTuple);
        elbv2__target_group_tuple__init(config->target_groups[0]);
        config->target_groups[0]->target_group_arn =
            mem_string(action->target_group_arn ? action->target_group_arn : "");
        config->n_target_groups = 1;
    }
    for (size_t i = 0; i < config->n_target_groups; i++)
        if (!config->target_groups[i]->has_weight) {
            config->target_groups[i]->has_weight = true;
            config->target_groups[i]->weight = 1;
        }
    if (!config->target_group_stickiness_config) {
        sticky = config->target_group_stickiness_config =
            mem_new(Elbv2__TargetGroupStickinessConfig);
        elbv2__target_group_stickiness_config__init(sticky);
    }
    config->target_group_stickiness_config->has_enabled = true;
}

int action_groups(const Elbv2__Action *action,
                  int (*each)(void *context, Elbv2__TargetGroupTuple *tuple), void *context)
{
    const Elbv2__ForwardActionConfig *config = action->forward_config;
    int r = 0;

    for (size_t i = 0; config && i < config->n_target_groups && r == 0; i++)
        r = each(context, config->target_groups[i]);
    return r;
}

/* ---- redirect */

/* Check one part of the redirect URL: it must be printable, and use only the #{} keywords that ELB
 * supports. */
static void check_part(struct check *check, const char *member, const char *text)
{
    if (!text)
        return;
    if (!text_is_plain(text, PART_CHARS))
        check_invalid(check, "RedirectConfig: %s must have at most %d printable characters.",
                      member, PART_CHARS);
    for (const char *at = text; (at = strstr(at, "#{")); at++) {
        static const char *const known[] = {"#{protocol}", "#{host}", "#{port}", "#{path}",
                                            "#{query}"};
        bool is_known = false;

        for (size_t i = 0; i < sizeof known / sizeof *known; i++)
            is_known = is_known || strncmp(at, known[i], strlen(known[i])) == 0;
        if (!is_known)
            check_invalid(check, "RedirectConfig: %s has an unknown keyword: " QUOTED, member, at);
    }
}

static bool is_port(const char *text)
{
    size_t len = strspn(text, "0123456789");
    unsigned port = 0;

    for (size_t i = 0; i < len && port <= BALANCING_PORT_MAX; i++)
        port = port * 10 + (unsigned)(text[i] - '0');
    return text_equals(text, "#{port}") || (!text[len] && port >= 1 && port <= BALANCING_PORT_MAX);
}

static bool differs_from(const char *text, const char *same)
{
    return text && strcmp(text, same) != 0;
}

static void check_redirect_url(struct check *check, const void *message)
{
    const Elbv2__RedirectActionConfig *config = message;

    check_part(check, "Host", config->host);
    check_part(check, "Path", config->path);
    check_part(check, "Query", config->query);
    if (config->path && config->path[0] != '/')
        check_invalid(check, "RedirectConfig: Path must start with a slash.");
    if (!differs_from(config->protocol, "#{protocol}") && !differs_from(config->port, "#{port}") &&
        !differs_from(config->host, "#{host}") && !differs_from(config->path, "/#{path}"))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_ACTION,
                     "The redirect would loop: it must change Protocol, Port, Host or Path.");
}

static const struct field_rule redirect_rules[] = {
    {"status_code", .name = "RedirectConfig.StatusCode", PRESENT},
    {"status_code", ONE_OF("HTTP_301", "HTTP_302")},
    {"protocol", ONE_OF("HTTP", "HTTPS", "#{protocol}")},
    {"port", .valid = is_port,
     .error = "RedirectConfig: Port must be #{port}, or a number from 1 to 65535."},
    {.check = check_redirect_url},
    {0},
};

static void set_default(char **text, const char *value)
{
    if (!*text)
        *text = mem_string(value);
}

static void set_redirect_defaults(Elbv2__RedirectActionConfig *config)
{
    set_default(&config->protocol, "#{protocol}");
    set_default(&config->port, "#{port}");
    set_default(&config->host, "#{host}");
    set_default(&config->path, "/#{path}");
    set_default(&config->query, "#{query}");
}

/* ---- fixed-response */

static bool is_status(const char *text)
{
    return strlen(text) == 3 && strspn(text, "0123456789") == 3 && strchr("245", text[0]) != NULL;
}

#define FIXED(text)                                                                                \
    .code = COMMAND__ERROR_CODE__ERROR_INVALID_ACTION, .error = "FixedResponseConfig: "            \
                                                                "{name} " text

static const struct field_rule fixed_rules[] = {
    {"status_code", .required = true, .valid = is_status, FIXED("must be 2XX, 4XX or 5XX.")},
    {"message_body", .max = BODY_CHARS, FIXED("must have at most {max} bytes.")},
    {"content_type",
     .choices = CHOICES("text/plain", "text/css", "text/html", "application/javascript",
                        "application/json"),
     FIXED("'{value}' must be text/plain, text/css, text/html, application/javascript or "
           "application/json.")},
    {0},
};

/* ---- all action types */

static void check_members_fit_type(struct check *check, const void *message)
{
    const Elbv2__Action *action = message;
    const char *type = action->type;

    if (strcmp(type, "forward") != 0 && (action->target_group_arn || action->forward_config))
        check_invalid(check,
                      "TargetGroupArn and ForwardConfig are only valid for forward actions.");
    if (strcmp(type, "redirect") != 0 && action->redirect_config)
        check_invalid(check, "RedirectConfig is only valid for redirect actions.");
    if (strcmp(type, "fixed-response") != 0 && action->fixed_response_config)
        check_invalid(check, "FixedResponseConfig is only valid for fixed-response actions.");
    if (strcmp(type, "redirect") == 0 && !action->redirect_config)
        check_invalid(check, "A redirect action must have a RedirectConfig.");
    if (strcmp(type, "fixed-response") == 0 && !action->fixed_response_config)
        check_invalid(check, "A fixed-response action must have a FixedResponseConfig.");
}

#define NO_AUTHENTICATION BUT_NOT("authenticate-oidc", "authenticate-cognito", "jwt-validation")

const struct field_rule application_action_rules[] = {
    {"type", PRESENT, ONE_OF("forward", "redirect", "fixed-response"), NO_AUTHENTICATION},
    {"order", NUMBER(1, ORDER_MAX)},
    {.check = check_members_fit_type},
    {"target_group_arn", .optional = true, .text = check_target_group_arn},
    {"forward_config", .rules = forward_rules},
    {.check = check_forward},
    {"forward_config", .rules = RULES({"target_group_stickiness_config", .rules = sticky_rules})},
    {"redirect_config", .rules = redirect_rules},
    {"fixed_response_config", .rules = fixed_rules},
    {0},
};

const struct field_rule network_action_rules[] = {
    {"type", ONE_OF("forward"), NO_AUTHENTICATION},
    {.rules = application_action_rules},
    {0},
};

void action_set_defaults(Elbv2__Action *action)
{
    if (text_equals(action->type, "forward"))
        set_forward_defaults(action);
    else if (action->redirect_config)
        set_redirect_defaults(action->redirect_config);
}
