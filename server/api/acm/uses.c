#include "server/api/acm/uses.h"

#include <string.h>

#include "server/api/acm/names.h"
#include "server/base/mem.h"

/* `first` is the index of the current load balancer's first entry. */
static bool is_recorded(const struct certificate_uses *uses, size_t first, const char *id)
{
    for (size_t i = first; i < uses->count; i++)
        if (strcmp(uses->at[i].id, id) == 0)
            return true;
    return false;
}

static int add_balancer(struct txn *txn, const State__Settings *settings,
                        const State__LoadBalancer *balancer, struct certificate_uses *uses)
{
    scope(scan_fini) struct scan scan = scan_listeners(txn, balancer->seq);
    const State__Listener *listener;
    size_t first = uses->count;

    while (scan_next(&scan, &listener))
        for (size_t i = 0; listener->spec && i < listener->spec->n_certificates; i++) {
            const char *id = certificate_id(listener->spec->certificates[i]->certificate_arn);

            if (!id || is_recorded(uses, first, id))
                continue;
            uses->at = mem_resize(uses->at, uses->count + 1, sizeof *uses->at);
            uses->at[uses->count++] =
                (struct certificate_use){mem_string(id), balancer_arn(settings, balancer)};
        }
    return err_up(scan.error);
}

int certificate_uses_read(struct txn *txn, const State__Settings *settings,
                          struct certificate_uses *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &load_balancer_table);
    const State__LoadBalancer *balancer;

    *out = (struct certificate_uses){0};
    while (scan_next(&scan, &balancer))
        scan.error = add_balancer(txn, settings, balancer, out);
    return err_up(scan.error);
}

void certificate_uses_fini(struct certificate_uses *uses)
{
    for (size_t i = 0; i < uses->count; i++) {
        free(uses->at[i].id);
        free(uses->at[i].balancer_arn);
    }
    free(uses->at);
    *uses = (struct certificate_uses){0};
}

const char *certificate_user(const struct certificate_uses *uses, const char *id, size_t index)
{
    for (size_t i = 0; i < uses->count; i++)
        if (strcmp(uses->at[i].id, id) == 0 && index-- == 0)
            return uses->at[i].balancer_arn;
    return NULL;
}
