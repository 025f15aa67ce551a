/*
 * Traefik's labels: rules of the application load balancer that all projects share.
 *
 * A rule's resource has `port`, `host`, `prefix`, `actions`, `isClosed` and, for HTTPS,
 * `certificate`.
 */
#include <fnmatch.h>

#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"

#define HOST_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-"
#define ROUTERS    "traefik.http.routers."

enum { VALUE_CHARS = 120 };

static bool matches(const char *label, const char *pattern)
{
    return fnmatch(pattern, label, FNM_CASEFOLD) == 0;
}

static const char *find_label(json_t *labels, const char *pattern)
{
    foreach_member (label, labels)
        if (matches(label.key, pattern))
            return json_string_value(label.value);
    return NULL;
}

/* ---- rules */

static bool skip(const char **at, const char *token)
{
    *at += strspn(*at, " \t\n");
    if (!text_starts_with(*at, token))
        return false;
    *at += strlen(token);
    return true;
}

/* Parse NAME(`VALUE`, ...) and append the values. */
static bool parse_matcher(const char **at, const char *name, const char *chars, json_t *out)
{
    if (!skip(at, name) || !skip(at, "("))
        return false;
    do {
        const char *quote = skip(at, "`") ? "`" : skip(at, "\"") ? "\"" : NULL;
        const size_t len = strspn(*at, chars);

        json_array_append_new(out, json_stringn(*at, len));
        *at += len;
        if (!quote || len == 0 || len > VALUE_CHARS || !skip(at, quote))
            return false;
    } while (skip(at, ","));
    return skip(at, ")");
}

static bool parse_rule(const char *at, json_t *hosts, json_t *prefixes)
{
    const bool is_grouped = skip(&at, "(");
    size_t count = 0;

    do {
        if (!parse_matcher(&at, "Host", HOST_CHARS, hosts))
            return false;
        count++;
    } while (skip(&at, "||"));
    if (is_grouped && !skip(&at, ")"))
        return false;
    /* Without parentheses, && would apply only to the last host. */
    if ((is_grouped || count == 1) && skip(&at, "&&") &&
        !parse_matcher(&at, "PathPrefix", HOST_CHARS "/_~", prefixes))
        return false;
    return skip(&at, "") && !*at && json_array_size(prefixes) <= 1;
}

/* ---- routers */

static const char *router_label(struct project *project, json_t *labels, const char *router,
                                const char *key)
{
    return find_label(labels, pool_format(project, "%s.%s", router, key));
}

static json_t *router_actions(struct compose_plan *plan, struct plan_service *service,
                              json_t *labels, const char *router)
{
    struct project *project = plan->project;
    const char *named = router_label(project, labels, router, "service");
    const char *server = pool_format(project, "traefik.http.services.%s.loadbalancer.server",
                                     named ? text_at(pool_split(project, named, '@'), "0") : "*");
    const char *text = router_label(project, labels, server, "port");
    const bool is_https = text_equals(router_label(project, labels, server, "scheme"), "https");
    uint32_t port = (uint32_t)plan_main_port(service);

    if (text ? !number_parse_u32(text, 1, UINT16_MAX, &port) : named || port == 0)
        return refuse(plan, labels, pool_format(project, "%s.rule", router),
                      "needs a port number in the label %s.port", server);
    return plan_target_group(plan, service, server, is_https ? "HTTPS" : "HTTP", (int)port);
}

/* The names of routers may have any characters, so this uses no pattern. */
static bool has_middlewares(struct project *project, const struct plan_service *service,
                            const char *router)
{
    const char *key = pool_format(project, "%s.middlewares", router);

    for (const char *const *path = (const char *[]){"labels", "deploy.labels", NULL}; *path; path++)
        foreach_member (label, value_at(service->model, *path))
            if (strncasecmp(label.key, key, strlen(key)) == 0)
                return true;
    return false;
}

/* Forward to a group without targets. Omitting the rule would leave its requests to one with a
 * shorter prefix, and so let them avoid a middleware that authenticates. */
static json_t *closed_actions(struct compose_plan *plan)
{
    struct project *project = plan->project;
    const char *name = pool_format(project, "%s-closed", plan_balancer_name(project));

    return pool_pack(
        project, "[{s:s, s:O}]", "Type", "forward", "TargetGroupArn",
        plan_resource(plan, KIND_TARGET_GROUP, name,
                      pool_pack(project, "{s:s, s:i, s:s}", "Protocol", "HTTP", "Port",
                                INGRESS_HTTP_PORT, "HealthCheckPort", "traffic-port")));
}

static void add_rule(struct compose_plan *plan, struct plan_service *service, const char *origin,
                     json_t *route, int port)
{
    struct project *project = plan->project;
    const char *host = text_at(route, "host");
    const char *name = pool_format(project, "%s:%d%s*", host, port, text_at(route, "prefix"));
    json_t *rule = pool_pack(project, "{s:s, s:i}", "scheme",
                             port == INGRESS_HTTP_PORT ? "http" : "https", "port", port);
    const json_t *other = json_object_get(plan->resources[KIND_RULE], name);

    json_object_update(rule, route);
    if (port == INGRESS_HTTPS_PORT)
        json_object_set(rule, "certificate",
                        plan_resource(plan, KIND_CERTIFICATE, host, pool_pack(project, "{}")));
    if (other && !json_equal(other, rule))
        project_error(project, origin, "%s is routed twice", name);
    else if (!other && !json_is_true(value_at(route, "isClosed")))
        json_array_append(service->addresses, rule);
    project_set_origin(project, rule, NULL, origin);
    plan_resource(plan, KIND_BALANCER, INGRESS_NAME,
                  pool_pack(project, "{s:s, s:b}", "Type", "application", "shared", true));
    plan_resource(plan, KIND_RULE, name, rule);
}

/* Entry points are defined outside the file, so only their usual names have a meaning. */
static void plan_router(struct compose_plan *plan, struct plan_service *service, json_t *labels,
                        const char *key)
{
    static const char *const plain[] = {"web", "http", NULL};
    static const char *const secure[] = {"websecure", "web-secure", "https", NULL};
    struct project *project = plan->project;
    const char *router = pool_format(project, "%.*s", (int)(strlen(key) - strlen(".rule")), key);
    const char *entries = router_label(project, labels, router, "entrypoints");
    const char *tls = router_label(project, labels, router, "tls*"),
               *origin = origin_at(plan, labels, key);
    json_t *hosts = pool_pack(project, "[]"), *prefixes = pool_pack(project, "[]");
    const bool is_closed = has_middlewares(project, service, router);
    json_t *actions =
        is_closed ? closed_actions(plan) : router_actions(plan, service, labels, router);

    if (!parse_rule(json_string_value(json_object_get(labels, key)), hosts, prefixes)) {
        project_error(
            project, origin,
            "must be Host(`NAME`), several joined by ||, and at most one && PathPrefix(`/PATH`)");
        return;
    }
    foreach_item (item, actions ? pool_split(project, entries ? entries : "web", ',') : NULL) {
        const char *entry = json_string_value(item) + strspn(json_string_value(item), " ");
        const bool is_secure = text_in_list(entry, secure) || (tls && strcmp(tls, "false") != 0);

        if (!text_in_list(entry, plain) && !text_in_list(entry, secure))
            project_error(project, origin, "the entry point %s must be web or websecure", entry);
        else if (is_secure)
            project_note(project, origin,
                         "is served by HTTPS, with a certificate from the cluster's ACME server or "
                         "its own authority");
        foreach_item (host, hosts)
            add_rule(plan, service, origin,
                     pool_pack(project, "{s:O, s:s, s:O, s:b}", "host", host, "prefix",
                               text_at(prefixes, "0") ? text_at(prefixes, "0") : "/", "actions",
                               actions, "isClosed", is_closed),
                     is_secure ? INGRESS_HTTPS_PORT : INGRESS_HTTP_PORT);
    }
}

static bool is_understood(const char *label)
{
    static const char *const patterns[] = {
        "traefik.enable",
        "traefik.docker.network",
        "traefik.swarm.network",
        ROUTERS "*.entrypoints",
        ROUTERS "*.service",
        ROUTERS "*.tls",
        ROUTERS "*.tls.certresolver",
        "traefik.http.services.*.loadbalancer.server.port",
        "traefik.http.services.*.loadbalancer.server.scheme",
    };

    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (matches(label, patterns[i]))
            return true;
    return !matches(label, "traefik.*");
}

static void plan_middleware(struct compose_plan *plan, json_t *labels, const char *key)
{
    if (!plan->closes_routes)
        refuse(
            plan, labels, key,
            "the load balancer that replaces Traefik has no middlewares: remove their labels, "
            "or repeat this command with --close-middleware-routes, which responds with 503 at the "
            "routers that use one");
    else if (matches(key, ROUTERS "*"))
        warn(plan, labels, key,
             "this router responds with 503 to all requests, because its middlewares cannot be "
             "applied. Let the application or a proxy do their work, and then remove this label");
    else
        warn(plan, labels, key, "this middleware is applied to no request");
}

static void plan_labels(struct compose_plan *plan, struct plan_service *service, json_t *labels)
{
    if (text_equals(find_label(labels, "traefik.enable"), "false"))
        return;
    if (find_label(labels, "traefik.*") && json_object_size(labels) > ITEMS_MAX) {
        refuse(plan, labels, NULL, "a service with Traefik's labels may have %d labels", ITEMS_MAX);
        return;
    }
    if (find_label(labels, "traefik.*") && !find_label(labels, ROUTERS "*.rule"))
        warn(plan, labels, NULL,
             "no requests are routed here, because no label has a router's rule");
    foreach_member (label, labels) {
        const bool is_rule = matches(label.key, ROUTERS "*.rule");

        if (is_rule && (service->is_job || !value_at(service->request, "networkConfiguration")))
            refuse(plan, labels, label.key,
                   "only a service that keeps running in a network can get requests");
        else if (is_rule)
            plan_router(plan, service, labels, label.key);
        else if (matches(label.key, ROUTERS "*.middlewares") ||
                 matches(label.key, "traefik.http.middlewares.*"))
            plan_middleware(plan, labels, label.key);
        else if (!is_understood(label.key))
            refuse(plan, labels, label.key,
                   "the load balancer that replaces Traefik has only rules by host and path: "
                   "remove the label, or set traefik.enable=false to route nothing "
                   "here");
    }
}

void plan_routes(struct compose_plan *plan, struct plan_service *service)
{
    plan_labels(plan, service, value_at(service->model, "labels"));
    plan_labels(plan, service, value_at(service->model, "deploy.labels"));
}
