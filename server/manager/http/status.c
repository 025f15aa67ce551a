#include <inttypes.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/level/level.h"
#include "server/base/must.h"
#include "server/manager/components/component.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/backups/backups.h"
#include "server/manager/features/balancing/group_metrics.h"
#include "server/manager/features/capacity/capacity_scaler.h"
#include "server/manager/features/prometheus/exposition.h"
#include "server/manager/features/prometheus/manager_health.h"
#include "server/manager/features/prometheus/remote_write.h"
#include "server/manager/features/prometheus/workload_counts.h"
#include "server/manager/http/http_internal.h"
#include "server/manager/http/proxy/gateway.h"
#include "server/manager/remote/usage.h"
#include "server/system/clock.h"
#include "server/system/log.h"

static void read_status(const struct http_exchange *exchange, struct core_status *out)
{
    const struct core_handle *handle = &exchange->api->config.handle;

    handle->status(handle->core, out);
}

static bool is_leader(const struct core_status *status)
{
    return status->leader != 0 && status->leader == status->id;
}

/* Return whether this manager serves requests. A follower forwards them to the leader that it
 * knows. */
static bool serves(const struct core_status *status)
{
    if (status->upgrading)
        return false;
    return is_leader(status) ? status->ready : status->leader != 0 && status->role != MEMBER_SPARE;
}

/* Return the name of this manager's role, regardless of who leads. */
static const char *role_name(enum member_role role)
{
    static const char *const names[] = {
        [MEMBER_STANDBY] = "standby", [MEMBER_VOTER] = "voter", [MEMBER_SPARE] = "none"};

    return names[role];
}

static void add_text(struct buffer *out, const char *member, const char *text)
{
    buffer_append_format(out, "\"%s\":", member);
    json_print_text(text, out);
    buffer_append_text(out, ",");
}

static void add_number(struct buffer *out, const char *member, uint64_t number)
{
    buffer_append_format(out, "\"%s\":%" PRIu64 ",", member, number);
}

/* Anyone gets what a health check needs. */
static enum MHD_Result answer_health(struct http_exchange *exchange)
{
    struct core_status status;
    struct buffer body = {0};

    read_status(exchange, &status);
    buffer_append_format(&body, "{\"ready\":%s,\"serves\":%s}\n", status.ready ? "true" : "false",
                         serves(&status) ? "true" : "false");
    return answer_text(exchange, MHD_HTTP_OK, "application/json", &body);
}

static enum MHD_Result answer_full_status(struct http_exchange *exchange)
{
    const struct api_config *config = &exchange->api->config;
    scope(text_free) char *other_region = region_last_mismatch(exchange->api);
    struct core_status status;
    struct buffer body = {0};

    read_status(exchange, &status);
    buffer_append_text(&body, "{");
    add_number(&body, "id", status.id);
    add_text(&body, "name", config->name);
    add_text(&body, "zone", config->zone);
    add_number(&body, "leader", status.leader);
    add_text(&body, "leader_name", status.leader_name);
    add_number(&body, "term", status.term);
    add_text(&body, "role", is_leader(&status) ? "leader" : "follower");
    add_text(&body, "member", role_name(status.role));
    buffer_append_format(&body, "\"ready\":%s,", status.ready ? "true" : "false");
    buffer_append_format(&body, "\"serves\":%s,", serves(&status) ? "true" : "false");
    buffer_append_format(&body, "\"disk_full\":%s,", status.disk_full ? "true" : "false");
    buffer_append_format(&body, "\"enciphered\":%s,", env_keys(config->env) ? "true" : "false");
    add_text(&body, "version", levels_known.release);
    add_number(&body, "level", status.level);
    add_number(&body, "last_index", status.last_index);
    add_number(&body, "commit_index", status.commit_index);
    add_number(&body, "workers_awaited", status.workers_awaited);
    if (status.failed_over)
        buffer_append_text(&body, "\"failed_over\":true,");
    if (*other_region)
        add_text(&body, "other_region", other_region);
    add_number(&body, "certificate_ends", (uint64_t)status.certificate_ends_s);
    buffer_append_format(&body, "\"applied_index\":%" PRIu64 "}\n", status.applied_index);
    return answer_text(exchange, MHD_HTTP_OK, "application/json", &body);
}

enum MHD_Result answer_status(struct http_exchange *exchange)
{
    scope(problem_free) Command__Problem *problem = NULL;

    if (may_read_status(exchange, &problem))
        return answer_full_status(exchange);
    return problem ? answer_problem(exchange, problem) : answer_health(exchange);
}

static void add_row(struct api *api, const struct operation *operation)
{
    must(api->counted_count <= OPERATIONS_MAX);
    api->counted[api->counted_count++] = operation;
}

void counted_rows_init(struct api *api)
{
    for (size_t i = 0; i <= operation_count(); i++)
        add_row(api, operation_at(i));
    for (size_t i = 0; i < component_count; i++) {
        const struct gateway_service *gateway = component_catalog[i]->gateway;

        for (size_t j = 0; gateway && gateway->operation_at && gateway->operation_at(j); j++)
            add_row(api, gateway->operation_at(j));
    }
}

size_t counted_row(const struct api *api, const struct operation *operation)
{
    for (size_t row = operation_count(); row < api->counted_count; row++)
        if (operation == api->counted[row])
            return row;
    return operation_index(operation);
}

static void add_answers(struct buffer *out, struct api *api)
{
    static const char *const codes[COUNTED_STATUSES] = {"200", "400", "500", "other"};

    buffer_append_text(out, "# HELP cais_api_requests_total Requests answered, by ECS operation "
                            "and HTTP status.\n# TYPE cais_api_requests_total counter\n");
    for (size_t row = 0; row < api->counted_count; row++) {
        for (size_t column = 0; column < COUNTED_STATUSES; column++) {
            uint64_t count = atomic_load(&api->answers[row][column]);

            if (count > 0)
                buffer_append_format(
                    out, "cais_api_requests_total{action=\"%s\",code=\"%s\"} %" PRIu64 "\n",
                    api->counted[row] ? api->counted[row]->name : "", codes[column], count);
        }
    }
}

static void add_durations(struct buffer *out, const struct api *api)
{
    static const char name[] = "cais_api_request_duration_seconds";
    scope(buffer_fini) struct buffer labels = {0};

    exposition_family(out, "histogram", name,
                      "Time from the request line to the start of the response, by operation.");
    for (size_t row = 0; row < api->counted_count; row++) {
        if (!api->counted[row])
            continue;
        buffer_clear(&labels);
        exposition_label(&labels, "action", api->counted[row]->name);
        histogram_print(&api->durations[row], name, buffer_text(&labels), out);
    }
}

/* Only the leader has reservations. */
static void add_reservations(struct buffer *out, const struct api *api,
                             const struct core_status *status)
{
    const struct core_handle *handle = &api->config.handle;

    if (!is_leader(status) || !handle->reservations)
        return;
    buffer_append_text(out,
                       "# HELP cais_capacity_provider_reservation ECS's "
                       "CapacityProviderReservation: machines needed, as a percentage of existing "
                       "machines.\n# TYPE cais_capacity_provider_reservation gauge\n");
    handle->reservations(handle->core, out);
}

/* Only the leader has these, because nodes report their counters to it. */
static void add_target_groups(struct buffer *out, const struct api *api,
                              const struct core_status *status)
{
    int r = is_leader(status) && api->config.traffic
                ? group_metrics(api->config.traffic, api->config.env, out)
                : 0;

    if (r < 0)
        log_error("metrics.failed error=\"%s\"", strerror(-r));
}

static void add_workload_counts(struct buffer *out, const struct api *api,
                                const struct core_status *status)
{
    int r =
        workload_counts_print(api->workload_counts, status->applied_index, clock_wall_ms(), out);

    if (r < 0)
        log_error("metrics.failed error=\"%s\"", strerror(-r));
}

static void add_components(struct buffer *out, const struct http_exchange *exchange)
{
    const struct api_config *config = &exchange->api->config;

    for (size_t i = 0; i < component_count; i++) {
        const struct component *component = component_catalog[i];
        const void *state = config->listen ? exchange->settings->states[i] : NULL;
        int r = component->print_metrics ? component->print_metrics(config, state, out) : 0;

        if (r < 0)
            log_error("metrics.failed error=\"%s\"", strerror(-r));
    }
}

enum MHD_Result answer_metrics(struct http_exchange *exchange)
{
    struct core_status status;
    struct buffer body = {0};

    if (!may_read_metrics(exchange))
        return answer_http(exchange, MHD_HTTP_FORBIDDEN, "AccessDeniedException",
                           "From another machine, /metrics needs HTTPS, with an operator key's id "
                           "and secret as user name and password (docs/guides/monitoring.md).",
                           NULL);
    if (exchange->api->config.scraped_ms)
        *exchange->api->config.scraped_ms = clock_steady_ms();
    read_status(exchange, &status);
    manager_health_print(&status, exchange->api->config.env,
                         exchange->api->config.state_limit_bytes, &body);
    add_workload_counts(&body, exchange->api, &status);
    add_reservations(&body, exchange->api, &status);
    capacity_scaler_print(exchange->api->config.capacity, &body);
    if (exchange->api->config.usages)
        usages_metrics(exchange->api->config.usages, core_loop_now_ms(), &body);
    add_target_groups(&body, exchange->api, &status);
    add_components(&body, exchange);
    remote_write_print(exchange->settings->remote_write, &body);
    backups_print(exchange->settings->backups, &body);
    add_answers(&body, exchange->api);
    add_durations(&body, exchange->api);
    return answer_text(exchange, MHD_HTTP_OK, "text/plain; version=0.0.4; charset=utf-8", &body);
}
