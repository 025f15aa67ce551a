/* Opens the data that each manager stores locally, outside Raft: metrics, logs and the audit
 * trail. */
#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudtrail/api.h"
#include "server/api/cloudtrail/lookup.h"
#include "server/api/operation.h"
#include "server/base/err.h"
#include "server/base/text.h"
#include "server/consensus/members/peer_query.h"
#include "server/manager/certificates/credentials.h"
#include "server/manager/components/component.h"
#include "server/manager/features/audit/audit_copier.h"
#include "server/manager/features/audit/audit_trail.h"
#include "server/manager/features/balancing/address_reports.h"
#include "server/manager/features/balancing/request_errors.h"
#include "server/manager/features/cost/cost_answers.h"
#include "server/manager/features/logs/log_copies.h"
#include "server/manager/features/logs/log_service.h"
#include "server/manager/features/metrics/metric_answers.h"
#include "server/manager/features/metrics/metrics.h"
#include "server/manager/features/scaling/forecast.h"
#include "server/manager/manager_internal.h"
#include "server/manager/startup.h"
#include "server/manager/transport.h"
#include "server/system/log.h"

static bool wants_span(void *context, uint64_t oldest_ms, uint64_t newest_ms)
{
    return lookup_wants(context, oldest_ms, newest_ms);
}

static void on_audit_line(void *context, struct bytes line)
{
    lookup_add_line(context, line);
}

static void lookup_events(const struct manager *manager,
                          const Cloudtrail__LookupEventsRequest *request, struct buffer *out)
{
    Cloudtrail__LookupEventsResponse *response = (Cloudtrail__LookupEventsResponse *)message_new(
        &cloudtrail__lookup_events_response__descriptor);
    struct lookup lookup;
    const struct audit_reader reader = {
        .wants_span = wants_span, .on_line = on_audit_line, .context = &lookup};

    lookup_begin(&lookup, request);
    audit_trail_read(manager->audit, &reader);
    if (manager->audit_copies)
        audit_trail_read(manager->audit_copies, &reader);
    lookup_end(&lookup, response);
    peer_query_pack(&response->base, out);
    message_free(&response->base);
}

/* Answer CloudTrail's LookupEvents from the records that this manager stores. The context is the
 * manager. */
static int audit_lookup(void *context, const struct peer_query *query, struct buffer *out)
{
    const struct manager *manager = context;
    const struct operation *operation = &trail_api.operations[0];
    scope(message_free) ProtobufCMessage *request = NULL;
    int r;

    if (strcmp(query->action, operation->name) != 0)
        return -ENOSYS;
    if (!manager->audit)
        return err_new(-ENOENT);
    r = peer_query_unpack(query, operation, &request);
    if (r == 0)
        lookup_events(manager, (const void *)request, out);
    return err_up(r);
}

/* Offer the query to each handler until one supports it. */
static int handle_query(void *context, const struct peer_query *query, struct buffer *out)
{
    const struct manager *manager = context;
    struct forecast_context forecast = {manager->metrics, manager->store.env};
    struct cost_context cost = {manager->metrics, manager->store.env};
    const struct {
        peer_query_handler *answer;
        void *context;
    } handlers[] = {
        {audit_lookup, context},
        {audit_copies_store, manager->audit_copies},
        {metric_query_handler, manager->metrics},
        {cost_answers, &cost},
        {forecast_query_handler, &forecast},
        {log_service_answer, manager->logs},
        {log_copies_answer, manager->logs},
        {tallies_answer, manager->counters},
        {address_reports_answer, manager->address_reports},
        {request_errors_receive, manager->request_errors},
        {unreachable_receive, manager->unreachable},
        {manager_inspect, context},
    };
    int r = -ENOSYS;

    for (size_t i = 0; i < sizeof handlers / sizeof *handlers && r == -ENOSYS; i++)
        r = handlers[i].answer(handlers[i].context, query, out);
    for (size_t i = 0; i < component_count && r == -ENOSYS; i++)
        if (component_catalog[i]->handle_query)
            r = component_catalog[i]->handle_query(manager->options.dir, &manager->file_keys,
                                                   manager->startup.self.member.id, query, out);
    return err_up(r);
}

/* A write may take only a fraction of its store's free memory. So as a flood fills it, the largest
 * requests are throttled first, and what remains is enough for those in flight. Small ones always
 * pass: if other managers have filled this store, theirs still have space. */
static bool admits_write(void *context, const struct peer_query *query)
{
    enum { FRACTION = 24, SMALL_BYTES = 4096 };
    const struct manager *manager = context;
    size_t free_bytes = text_starts_with(query->action, "cloudwatch.")
                            ? metrics_free_bytes(manager->metrics)
                            : log_service_free_bytes(manager->logs);

    return query->request.len <= SMALL_BYTES + free_bytes / FRACTION;
}

/* Even with an operator's key, the files stay plain while the previous release may have to read
 * them. */
void manager_open_file_keys(struct manager *manager, bool is_encryption_due)
{
    struct keyring *directory_keys = env_keys(manager->store.env);
    uint8_t key[SEAL_KEY_BYTES];

    manager->file_keys.encrypts = directory_keys && is_encryption_due;
    if (credentials_log_key(manager->options.dir, directory_keys, key) < 0)
        return; /* Whatever needs the key reports that it is missing. */
    manager->file_keys.keyring = keyring_new();
    keyring_add(manager->file_keys.keyring, 0, key);
    explicit_bzero(key, sizeof key);
}

void manager_open_metrics(struct manager *manager)
{
    struct metrics_config config = {.manager_dir = manager->options.dir,
                                    .max_bytes = (uint64_t)manager->options.metrics_mb << 20,
                                    .encrypts = env_keys(manager->store.env) != NULL};
    uint8_t key[SEAL_KEY_BYTES];
    int r = credentials_log_key(manager->options.dir, env_keys(manager->store.env), key);

    if (r == 0)
        config.key = key;
    if (r == -ENOENT)
        r = 0;
    if (r == 0 && config.max_bytes > 0)
        r = metrics_open(&config, &manager->metrics);
    explicit_bzero(key, sizeof key);
    if (r < 0)
        log_error("metrics.unavailable dir=\"%s/metrics\" error=\"%s\" help=\"this manager stores "
                  "no metrics until it is restarted\"",
                  manager->options.dir, strerror(-r));
}

void manager_open_logs(struct manager *manager)
{
    struct log_service_config config = {.manager_dir = manager->options.dir,
                                        .zone = manager->startup.self.member.zone,
                                        .max_bytes = (uint64_t)manager->options.logs_mb << 20,
                                        .core = manager->core,
                                        .env = manager->store.env,
                                        .encrypts = env_keys(manager->store.env) != NULL};
    uint8_t key[SEAL_KEY_BYTES];
    int r = credentials_log_key(manager->options.dir, env_keys(manager->store.env), key);

    if (r == 0)
        config.key = key;
    if (r == -ENOENT)
        r = 0;
    config.tallies = manager->counters = tallies_open(
        &manager->loop, manager->inquiries, manager->metrics, manager->options.metrics_every_ms);
    if (r == 0 && config.max_bytes > 0)
        r = log_service_open(&config, &manager->logs);
    explicit_bzero(key, sizeof key);
    if (r < 0)
        log_error("logs.unavailable dir=\"%s/logs\" error=\"%s\" help=\"this manager stores no "
                  "logs until it is restarted\"",
                  manager->options.dir, strerror(-r));
}

/* Return NULL if the trail is switched off or cannot be opened. */
static struct audit_trail *open_trail(const struct manager *manager, const char *name)
{
    const struct manager_options *options = &manager->options;
    scope(text_free) char *dir = mem_format("%s/%s", options->dir, name);
    const uint64_t max_bytes = (uint64_t)options->audit_mb << 20;
    struct audit_trail *trail = NULL;
    int r = max_bytes ? audit_trail_open(dir, max_bytes, manager->file_keys, &trail) : 0;

    if (r < 0)
        log_error("audit.unavailable dir=\"%s\" error=\"%s\" help=\"no records are stored there "
                  "until this manager is restarted\"",
                  dir, strerror(-r));
    return trail;
}

static void open_copier(struct manager *manager)
{
    scope(text_free) char *position_file = mem_format("%s/audit/copied", manager->options.dir);
    const struct audit_copier_config config = {
        .trail = manager->audit, .inquiries = manager->inquiries, .position_file = position_file};

    manager->audit_copier = audit_copier_open(&manager->loop, &config);
}

void manager_open_audit(struct manager *manager)
{
    const struct inquiries_config config = {.self = manager->startup.self.member.id,
                                            .answer = handle_query,
                                            .admits = admits_write,
                                            .send = manager_send,
                                            .context = manager};

    manager->audit = open_trail(manager, "audit");
    manager->audit_copies = open_trail(manager, "audit-copies");
    manager->inquiries = inquiries_open(&manager->loop, &config);
    manager->transport.inquiries = manager->inquiries;
    if (manager->audit)
        open_copier(manager);
}
