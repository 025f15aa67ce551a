#include "server/services/sns/manager/component.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/machine_checks/inspect.h"
#include "server/services/sns/api/names.h"
#include "server/services/sns/api/tables.h"
#include "server/services/sns/manager/notifications.h"

struct sns_state {
    struct notification_counts counts; /* Of all its controllers so far. */
    const struct allowed *allowed;     /* Of the newest one. */
};

static struct notifications_config notifications_config(const struct manager_options *options)
{
    return (struct notifications_config){.allowed = options->notify,
                                         .smtp = options->smtp,
                                         .smtp_login = options->smtp_login,
                                         .smtp_authority = options->smtp_authority,
                                         .smtp_insecure = options->smtp_insecure,
                                         .smtp_from = options->smtp_from};
}

static char *probe_notifications(const struct manager_options *options)
{
    const struct notifications_config config = notifications_config(options);
    struct controller *controller;
    char *error = notifications_new(&config, &controller);

    if (!error)
        controller->type->free(controller);
    return error;
}

/* Returns 0 if DNS is disabled. */
static uint16_t dns_port(const struct manager_options *options, const struct member *self)
{
    if (options->dns_port == MANAGER_DNS_NONE)
        return 0;
    return (uint16_t)(options->dns_port ? options->dns_port
                                        : (uint32_t)self->api_port + MANAGER_DNS_OFFSET);
}

/* Return the URL at which receivers reach the API. The caller frees it. */
static char *api_url(const struct manager_options *options, const struct member *self)
{
    bool is_v6 = strchr(self->host, ':') != NULL;

    if (options->notify_url)
        return mem_string(options->notify_url);
    return mem_format("%s://%s%s%s:%u", options->https_only ? "https" : "http", is_v6 ? "[" : "",
                      self->host, is_v6 ? "]" : "", self->api_port);
}

static char *start_notifications(struct component_start *start)
{
    const struct member *self = start->self;
    const uint16_t ports[NOTIFICATIONS_PORTS] = {self->api_port, self->rpc_port, self->peer_port,
                                                 dns_port(start->options, self)};
    struct notifications_config config = notifications_config(start->options);
    struct sns_state *state = start->state ? start->state : mem_new(struct sns_state);
    scope(text_free) char *url = api_url(start->options, self);
    struct controller *controller;
    char *error;

    start->state = state;
    config.url = url;
    config.counts = &state->counts;
    memcpy(config.ports, ports, sizeof ports);
    error = notifications_new(&config, &controller);
    if (error)
        return error;
    state->allowed = notifications_allowed(controller);
    runner_replace(start->runner, controller);
    return NULL;
}

const struct allowed *sns_allowlist(const struct component_start *start)
{
    const struct sns_state *state = start->api->states[component_index(&sns_component)];

    return state->allowed;
}

static int print_counts(const struct api_config *config, const void *state, struct buffer *out)
{
    (void)config;
    if (state)
        notifications_print(&((const struct sns_state *)state)->counts, out);
    return 0;
}

/* Endpoints are not shown, because a webhook's URL is often its secret. */
static int inspect_subscriptions(const struct manager_options *options, struct txn *txn,
                                 Operator__Inspection *inspection)
{
    static const struct finding_kind pending = {
        SEVERITY_RISK, "notification",
        "Subscribe again for a new link, or unsubscribe. The receiver must reach notify-url and "
        "trust its certificate (docs/reference/notifications.md)."};
    static const struct finding_kind untrusted = {
        SEVERITY_RISK, "notification",
        "Have the receiver trust that authority, or set --api-certificate and notify-url. Then "
        "subscribe again (docs/reference/notifications.md)."};
    const bool is_private = options->https_only && !options->notify_url && !options->certificate;
    scope(scan_fini) struct scan scan = scan_all(txn, &subscription_table);
    scope(settings_record_free) State__Settings *settings = NULL;
    const State__Subscription *record;
    int r = table_settings(txn, &settings);

    while (r == 0 && scan_next(&scan, &record)) {
        if (record->confirmed_ms != 0)
            continue;
        scope(text_free) char *arn = subscription_arn(settings, record);

        inspection_add(inspection, is_private ? &untrusted : &pending, arn,
                       "it is not confirmed, and gets no messages%s",
                       is_private ? ": with https-only, links need the cluster's own authority"
                                  : "");
    }
    return err_up(r < 0 ? r : scan.error);
}

static int inspect_notifications(const struct manager_options *options, struct txn *txn,
                                 Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_PROBLEM, "exposure",
        "Run `cais settings unset smtp-insecure`. If the mail server has a private CA, then name "
        "that in smtp-authority (docs/reference/notifications.md)."};

    if (options->smtp_insecure)
        inspection_add(inspection, &kind, NULL,
                       "it sends email without verifying the server, because smtp-insecure is on");
    return err_up(inspect_subscriptions(options, txn, inspection));
}

const struct component sns_component = {
    .start = start_notifications,
    .settings = {"notify", "smtp", "https-only"},
    .probe = probe_notifications,
    .free = free,
    .path = "/SimpleNotificationService-",
    .answer = serve_signing_certificate,
    .print_metrics = print_counts,
    .inspect = inspect_notifications,
};
