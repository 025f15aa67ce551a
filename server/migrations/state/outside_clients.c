/*
 * LEVEL_CLOSED_TO_OUTSIDERS refuses plain HTTP and private DNS names to other machines. Apply does
 * not know the managers' clients. So where records show that a running service may depend on
 * either, a setting keeps it, unless the operator has made a choice.
 */
#include <string.h>

#include "server/api/cloudmap/tables.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/settings/stored.h"
#include "server/base/text.h"
#include "server/migrations/state/steps.h"
#include "server/services/sns/api/tables.h"

int set_unless_chosen(struct apply *a, const char *name, const char *value,
                      const char *const *others)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    int r = stored_settings_get(a->txn, &stored);

    if (r < 0 || stored_settings_mention(stored, name))
        return err_up(r);
    for (; *others; others++)
        if (stored_settings_mention(stored, *others))
            return 0;
    stored_settings_set(stored, name, value);
    return err_up(
        table_put_at(a->txn, &stored_settings_table, key_text(STORED_SETTINGS_KEY), stored));
}

/* ---- DNS */

static int open_dns(struct apply *a)
{
    static const char *const others[] = {"any-key", NULL};

    return err_up(set_unless_chosen(a, "dns-clients", "0.0.0.0/0,::/0", others));
}

int keep_dns_for_namespaces(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &namespace_table);
    const State__Namespace *record;

    while (scan_next(&scan, &record))
        if (record->dns && record->service_count > 0)
            return err_up(open_dns(a));
    return err_up(scan.error);
}

int keep_dns_for_balancers(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &load_balancer_table);
    const State__LoadBalancer *balancer;

    while (scan_next(&scan, &balancer))
        if (balancer_is_internal(balancer))
            return err_up(open_dns(a));
    return err_up(scan.error);
}

/* ---- plain HTTP */

/* Receivers fetch the signing certificate from a link, and may not trust the cluster's CA. */
int keep_http_for_receivers(struct apply *a)
{
    static const char *const others[] = {"any-key", "http-clients", "notify-url", NULL};
    scope(scan_fini) struct scan scan = scan_all(a->txn, &subscription_table);
    const State__Subscription *record;

    while (scan_next(&scan, &record))
        if (record->confirmed_ms != 0 && text_starts_with(record->protocol, "http"))
            return err_up(set_unless_chosen(a, "https-only", "off", others));
    return err_up(scan.error);
}

/* Return whether the text has a URL of the API's default port, other than the tasks' own. */
static bool names_plain_api(const char *text)
{
    const char *url = text ? strstr(text, "http://") : NULL;

    return url && strstr(url, ":4510") && !text_starts_with(url, "http://169.254.");
}

static bool calls_plain_api(const Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < container->n_environment; i++)
        if (names_plain_api(container->environment[i]->value))
            return true;
    for (size_t i = 0; i < container->n_command; i++)
        if (names_plain_api(container->command[i]))
            return true;
    return false;
}

static int keep_http_for_deployment(void *context, const State__Deployment *deployment)
{
    static const char *const others[] = {"any-key", "http-clients", NULL};
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct apply *a = context;
    int r = table_task_definition(a->txn, deployment->family, deployment->revision, &definition);

    for (size_t i = 0; r == 0 && definition->spec && i < definition->spec->n_container_definitions;
         i++)
        if (calls_plain_api(definition->spec->container_definitions[i]))
            r = set_unless_chosen(a, "https-only", "off", others);
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

int keep_http_for_service(struct apply *a, const void *record)
{
    const State__Service *service = record;

    return service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE
               ? err_up(table_deployments(a->txn, service->seq, keep_http_for_deployment, a))
               : 0;
}
