#include "server/manager/outbound.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"

/* Returns 0 if DNS is disabled. */
static uint16_t dns_port(const struct outbound_config *config)
{
    uint32_t configured = config->options->dns_port;

    if (configured == MANAGER_DNS_NONE)
        return 0;
    return (uint16_t)(configured ? configured
                                 : (uint32_t)config->self->api_port + MANAGER_DNS_OFFSET);
}

/* The caller frees the result. */
static char *url_of(const struct outbound_config *config)
{
    const struct manager_options *options = config->options;
    const struct member *self = config->self;
    bool is_v6 = strchr(self->host, ':') != NULL;

    if (options->notify_url)
        return mem_string(options->notify_url);
    return mem_format("%s://%s%s%s:%u", options->https_only ? "https" : "http", is_v6 ? "[" : "",
                      self->host, is_v6 ? "]" : "", self->api_port);
}

static char *new_notifications(struct outbound *outbound, const struct outbound_config *config,
                               struct controller **out)
{
    const struct manager_options *options = config->options;
    const struct member *self = config->self;
    const struct notifications_config own = {
        .counts = &outbound->notification_counts,
        .allowed = options->notify,
        .url = outbound->url,
        .smtp = options->smtp,
        .smtp_login = options->smtp_login,
        .smtp_from = options->smtp_from,
        .ports = {self->api_port, self->rpc_port, self->peer_port, dns_port(config)}};

    return notifications_new(&own, out);
}

static char *new_remote_write(struct outbound *outbound, const struct outbound_config *config,
                              struct controller **out)
{
    const struct manager_options *options = config->options;
    const struct remote_write_config own = {
        .receiver = {options->prometheus, options->prometheus_token, options->prometheus_login,
                     options->prometheus_authority},
        .job = options->prometheus_job,
        .metrics = config->metrics,
        .counts = &outbound->remote_write_counts};

    return remote_write_new(&own, out);
}

char *outbound_open(struct outbound *outbound, const struct outbound_config *config)
{
    struct controller *notifications, *remote_write = NULL;
    char *error;

    outbound->url = url_of(config);
    error = new_notifications(outbound, config, &notifications);
    if (error)
        return error;
    runner_add(config->runner, notifications);
    runner_add(config->runner,
               events_new(notifications_allowed(notifications), &outbound->event_counts));
    if (config->options->prometheus && config->metrics)
        error = new_remote_write(outbound, config, &remote_write);
    runner_add(config->runner, remote_write);
    return error;
}

void outbound_close(struct outbound *outbound)
{
    free(steal(outbound->url));
}
