#include "server/worker/balancer/health/target_checks.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/model/task/cluster_policies.h"
#include "server/system/clock.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/haproxy/proxy_settings.h"
#include "server/worker/balancer/health/probe.h"

enum { SECOND_MS = 1000, INTERVAL_S = 30, TIMEOUT_S = 5, HEALTHY = 5, UNHEALTHY = 2 };

struct target_checks {
    uv_loop_t *loop;
    uv_timer_t timer;
    struct probe *probe; /* The check in progress, or NULL. */
    struct verdict_rules rules;
    struct verdict verdict;
    bool is_disabled; /* Health checks are disabled for the group. */
    char *address, *path, *matcher, *dir, *source;
    const char *backend;
    uint32_t port, check_port;
    bool is_grpc, sends_proxy;
    uint64_t timeout_ms;
    struct cluster_policies policies;
    uint64_t started_ms; /* Of the last check. */
    char *text;
    void (*changed)(void *context);
    void *context;
};

/* ---- settings */

static void set_text(char **to, const char *text)
{
    free(*to);
    *to = mem_string(text);
}

static const char *probe_backend_of(const Balancer__TargetGroup *group, bool is_tls)
{
    bool is_http_2 = strcmp(group->protocol_version, "HTTP2") == 0 ||
                     strcmp(group->protocol_version, "GRPC") == 0;

    if (is_tls)
        return is_http_2 ? "tls2" : "tls";
    return is_http_2 ? "h2" : NULL;
}

static void use_matcher(struct target_checks *checks, const Elbv2__Matcher *matcher, bool is_opaque)
{
    const char *default_codes = checks->is_grpc ? "12" : is_opaque ? "200-399" : "200";
    const char *given = !matcher ? NULL : checks->is_grpc ? matcher->grpc_code : matcher->http_code;

    set_text(&checks->matcher, given && *given ? given : default_codes);
}

static void use_target(struct target_checks *checks, const Balancer__TargetGroup *group,
                       const Elbv2__ModifyTargetGroupRequest *check)
{
    const char *protocol = check->health_check_protocol ? check->health_check_protocol : "HTTP";
    const char *port = check->health_check_port ? check->health_check_port : "";
    const char *path = check->health_check_path ? check->health_check_path : "/";

    checks->check_port = strspn(port, "0123456789") == strlen(port) && *port
                             ? (uint32_t)number_prefix(port)
                             : checks->port;
    checks->is_grpc = strcmp(group->protocol_version, "GRPC") == 0;
    checks->sends_proxy = SETTING_IS(group, "proxy_protocol_v2.enabled", "true");
    set_text(&checks->path, strcmp(protocol, "TCP") == 0 ? NULL : path);
    checks->backend = checks->path ? probe_backend_of(group, strcmp(protocol, "HTTPS") == 0) : NULL;
    use_matcher(checks, check->matcher, protocol_is_opaque(group->protocol));
}

static uint32_t or_else(bool has, int32_t value, uint32_t otherwise)
{
    return has && value > 0 ? (uint32_t)value : otherwise;
}

#define COUNT(check, member, otherwise) or_else((check)->has_##member, (check)->member, otherwise)

void target_checks_use(struct target_checks *checks, const Balancer__TargetGroup *group)
{
    static const Elbv2__ModifyTargetGroupRequest defaults =
        ELBV2__MODIFY_TARGET_GROUP_REQUEST__INIT;
    const Elbv2__ModifyTargetGroupRequest *check =
        group->health_check ? group->health_check : &defaults;

    checks->is_disabled = check->has_health_check_enabled && !check->health_check_enabled;
    checks->policies = cluster_policies_of(group);
    checks->timeout_ms = COUNT(check, health_check_timeout_seconds, TIMEOUT_S) * SECOND_MS;
    checks->rules = (struct verdict_rules){
        .interval_ms = COUNT(check, health_check_interval_seconds, INTERVAL_S) * SECOND_MS,
        .healthy_count = COUNT(check, healthy_threshold_count, HEALTHY),
        .unhealthy_count = COUNT(check, unhealthy_threshold_count, UNHEALTHY),
    };
    use_target(checks, group, check);
}

/* ---- checks */

static void check(uv_timer_t *timer);

/* In a lab that imitates AWS, checks start at a fixed rate, which has the lab's speed. A new target
 * has as long to start as before, because its program is no faster. */
static uint64_t pause_ms(struct target_checks *checks)
{
    const uint64_t usual_ms = verdict_pause_ms(&checks->verdict, &checks->rules);
    uint64_t interval_ms;

    if (!checks->policies.checks_at_fixed_rate ||
        checks->verdict.health == STATE__HEALTH_STATE__HEALTH_UNKNOWN)
        return usual_ms;
    interval_ms = cluster_check_ms(&checks->policies, (uint32_t)usual_ms);
    return interval_ms - MIN(interval_ms, clock_steady_ms() - checks->started_ms);
}

static void on_check_done(void *context, enum check_result result, const char *text)
{
    struct target_checks *checks = context;
    bool has_changed = verdict_record(&checks->verdict, &checks->rules, clock_steady_ms(), result);

    checks->probe = NULL;
    set_text(&checks->text, result == CHECK_GOOD ? "" : text);
    uv_timer_start(&checks->timer, check, pause_ms(checks), 0);
    if (has_changed)
        checks->changed(checks->context);
}

static void check(uv_timer_t *timer)
{
    struct target_checks *checks = timer->data;
    const struct probe_config config = {
        .address = checks->address,
        .port = checks->check_port,
        .path = checks->path,
        .matcher = checks->matcher,
        .backend = checks->backend,
        .is_grpc = checks->is_grpc,
        .sends_proxy = checks->sends_proxy,
        .dir = checks->dir,
        .source = checks->source,
        .timeout_ms = checks->timeout_ms,
        .connect_timeout_ms =
            checks->policies.check_speedup > 1
                ? cluster_check_ms(&checks->policies, (uint32_t)checks->timeout_ms)
                : 0,
        .done = on_check_done,
        .context = checks,
    };

    checks->started_ms = clock_steady_ms();
    if (checks->is_disabled)
        uv_timer_start(timer, check, checks->rules.interval_ms, 0);
    else
        checks->probe = probe_start(checks->loop, &config);
}

/* ---- results */

State__HealthState target_health(const struct target_checks *checks)
{
    return checks->is_disabled ? STATE__HEALTH_STATE__HEALTH_HEALTHY : checks->verdict.health;
}

const char *target_reason(const struct target_checks *checks)
{
    return target_health(checks) == STATE__HEALTH_STATE__HEALTH_UNHEALTHY
               ? check_reason(checks->verdict.last)
               : "";
}

const char *target_health_description(const struct target_checks *checks)
{
    return checks->text && target_health(checks) != STATE__HEALTH_STATE__HEALTH_HEALTHY
               ? checks->text
               : "";
}

/* ---- lifecycle */

struct target_checks *target_checks_new(uv_loop_t *loop, const struct target_checks_config *config)
{
    struct target_checks *checks = mem_new(struct target_checks);
    bool is_known = config->health > STATE__HEALTH_STATE__HEALTH_UNKNOWN;

    checks->loop = loop;
    checks->address = mem_string(config->address);
    checks->port = config->port;
    checks->dir = mem_string(config->dir);
    checks->source = mem_string(config->source);
    checks->changed = config->changed;
    checks->context = config->context;
    checks->verdict.health = is_known ? config->health : STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    target_checks_use(checks, config->group);
    must_succeed(uv_timer_init(loop, &checks->timer));
    checks->timer.data = checks;
    uv_timer_start(&checks->timer, check, 0, 0);
    return checks;
}

static void on_closed(uv_handle_t *handle)
{
    struct target_checks *checks = handle->data;

    free(checks->address);
    free(checks->path);
    free(checks->matcher);
    free(checks->dir);
    free(checks->source);
    free(checks->text);
    free(checks);
}

void target_checks_close(struct target_checks *checks)
{
    if (!checks)
        return;
    if (checks->probe)
        probe_cancel(checks->probe);
    uv_close((uv_handle_t *)&checks->timer, on_closed);
}
