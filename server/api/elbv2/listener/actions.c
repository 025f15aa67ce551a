#include "server/api/elbv2/listener/actions.h"

#include <string.h>

#include "proto/base/mem.h"

enum {
    ORDER_MAX = 50000,
    WEIGHT_MAX = 999,
    STICKY_MAX_S = 604800,
    BODY_CHARS = 1024,
    PART_CHARS = 128,
};

#define check_action(check, ...)                                                                   \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_INVALID_ACTION, __VA_ARGS__)

/* ---- forward */

static void check_sticky(struct check *check, const Elbv2__TargetGroupStickinessConfig *sticky)
{
    if (!sticky)
        return;
    if (sticky->enabled && !sticky->has_duration_seconds)
        check_invalid(check, "TargetGroupStickinessConfig: DurationSeconds is missing.");
    if (sticky->has_duration_seconds &&
        (sticky->duration_seconds < 1 || sticky->duration_seconds > STICKY_MAX_S))
        check_invalid(check, "DurationSeconds must be a number from 1 to %d.", STICKY_MAX_S);
}

static void check_forward(struct check *check, const Elbv2__Action *action)
{
    const Elbv2__ForwardActionConfig *config = action->forward_config;
    size_t count = config ? config->n_target_groups : 0;

    if (!action->target_group_arn && count == 0)
        check_invalid(
            check,
            "A forward action must have a TargetGroupArn, or a ForwardConfig with TargetGroups.");
    if (action->target_group_arn)
        check_arn(check, "TargetGroupArn", action->target_group_arn, BALANCING_GROUP);
    if (count > ACTION_TARGET_GROUPS_MAX)
        check_invalid(check, "A forward action can have at most %d target groups.",
                      ACTION_TARGET_GROUPS_MAX);
    for (size_t i = 0; i < count && !check->problem; i++) {
        const Elbv2__TargetGroupTuple *tuple = config->target_groups[i];

        check_arn(check, "TargetGroupArn", tuple->target_group_arn, BALANCING_GROUP);
        if (tuple->has_weight && (tuple->weight < 0 || tuple->weight > WEIGHT_MAX))
            check_invalid(check, "Weight must be a number from 0 to %d.", WEIGHT_MAX);
        for (size_t j = 0; j < i; j++)
            if (text_equals(tuple->target_group_arn, config->target_groups[j]->target_group_arn))
                check_invalid(check, "A target group can appear only once in an action.");
    }
    if (!check->problem && count > 0 && action->target_group_arn &&
        (count > 1 ||
         !text_equals(action->target_group_arn, config->target_groups[0]->target_group_arn)))
        check_invalid(check, "TargetGroupArn and ForwardConfig name different target groups.");
    check_sticky(check, config ? config->target_group_stickiness_config : NULL);
}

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
    return len > 0 && text[len] == '\0' && port >= 1 && port <= BALANCING_PORT_MAX;
}

static bool differs_from(const char *text, const char *same)
{
    return text && strcmp(text, same) != 0;
}

static void check_redirect(struct check *check, const Elbv2__RedirectActionConfig *config)
{
    if (!config) {
        check_invalid(check, "A redirect action must have a RedirectConfig.");
        return;
    }
    check_given(check, "RedirectConfig.StatusCode", config->status_code != NULL);
    check_word(check, "StatusCode", config->status_code, "HTTP_301 HTTP_302", "");
    check_word(check, "Protocol", config->protocol, "HTTP HTTPS #{protocol}", "");
    if (config->port && !text_equals(config->port, "#{port}") && !is_port(config->port))
        check_invalid(check, "RedirectConfig: Port must be #{port}, or a number from 1 to %d.",
                      BALANCING_PORT_MAX);
    check_part(check, "Host", config->host);
    check_part(check, "Path", config->path);
    check_part(check, "Query", config->query);
    if (config->path && config->path[0] != '/')
        check_invalid(check, "RedirectConfig: Path must start with a slash.");
    if (!differs_from(config->protocol, "#{protocol}") && !differs_from(config->port, "#{port}") &&
        !differs_from(config->host, "#{host}") && !differs_from(config->path, "/#{path}"))
        check_action(check,
                     "The redirect would loop: it must change Protocol, Port, Host or Path.");
}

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
    return text && strlen(text) == 3 && strspn(text, "0123456789") == 3 &&
           strchr("245", text[0]) != NULL;
}

static void check_fixed(struct check *check, const Elbv2__FixedResponseActionConfig *config)
{
    if (!config) {
        check_invalid(check, "A fixed-response action must have a FixedResponseConfig.");
        return;
    }
    if (!is_status(config->status_code))
        check_action(check, "FixedResponseConfig: StatusCode must be 2XX, 4XX or 5XX.");
    if (config->message_body && strlen(config->message_body) > BODY_CHARS)
        check_action(check, "FixedResponseConfig: MessageBody must have at most %d bytes.",
                     BODY_CHARS);
    if (config->content_type &&
        !word_is_among(config->content_type, "text/plain text/css text/html application/javascript "
                                             "application/json"))
        check_action(check,
                     "FixedResponseConfig: ContentType '" QUOTED
                     "' must be text/plain, text/css, text/html, application/javascript or "
                     "application/json.",
                     config->content_type);
}

/* ---- all action types */

/* Refuse members that belong to a different action type. */
static void check_foreign_members(struct check *check, const Elbv2__Action *action,
                                  const char *type)
{
    if (strcmp(type, "forward") != 0 && (action->target_group_arn || action->forward_config))
        check_invalid(check,
                      "TargetGroupArn and ForwardConfig are only valid for forward actions.");
    if (strcmp(type, "redirect") != 0 && action->redirect_config)
        check_invalid(check, "RedirectConfig is only valid for redirect actions.");
    if (strcmp(type, "fixed-response") != 0 && action->fixed_response_config)
        check_invalid(check, "FixedResponseConfig is only valid for fixed-response actions.");
}

void check_actions(struct check *check, const char *member, size_t count,
                   Elbv2__Action *const *actions, bool is_network)
{
    for (size_t i = 0; i < count && !check->problem; i++) {
        const Elbv2__Action *action = actions[i];
        const char *type = action->type ? action->type : "";

        check_given(check, "Type", action->type != NULL);
        check_word(check, "Type", type, is_network ? "forward" : "forward redirect fixed-response",
                   "authenticate-oidc authenticate-cognito jwt-validation");
        if (action->has_order && (action->order < 1 || action->order > ORDER_MAX))
            check_invalid(check, "Order must be a number from 1 to %d.", ORDER_MAX);
        check_foreign_members(check, action, type);
        if (check->problem)
            return;
        if (strcmp(type, "forward") == 0)
            check_forward(check, action);
        else if (strcmp(type, "redirect") == 0)
            check_redirect(check, action->redirect_config);
        else
            check_fixed(check, action->fixed_response_config);
    }
    if (count != 1)
        check_invalid(
            check, "%s must have exactly one action: forward, redirect or fixed-response.", member);
}

void action_set_defaults(Elbv2__Action *action)
{
    if (text_equals(action->type, "forward"))
        set_forward_defaults(action);
    else if (action->redirect_config)
        set_redirect_defaults(action->redirect_config);
}
