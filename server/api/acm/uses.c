#include "server/api/acm/uses.h"

#include <string.h>

#include "proto/base/mem.h"
#include "server/api/acm/names.h"

struct walk {
    struct txn *txn;
    const State__Settings *settings;
    struct certificate_uses *uses;
    size_t first; /* Index of the current load balancer's first entry in `uses`. */
    const char *balancer_arn;
};

static bool is_recorded(const struct walk *walk, const char *id)
{
    for (size_t i = walk->first; i < walk->uses->count; i++)
        if (strcmp(walk->uses->at[i].id, id) == 0)
            return true;
    return false;
}

static int each_listener(void *context, const State__Listener *listener)
{
    struct walk *walk = context;
    struct certificate_uses *uses = walk->uses;

    for (size_t i = 0; listener->spec && i < listener->spec->n_certificates; i++) {
        const char *id = certificate_id(listener->spec->certificates[i]->certificate_arn);

        if (!id || is_recorded(walk, id))
            continue;
        uses->at = mem_resize(uses->at, uses->count + 1, sizeof *uses->at);
        uses->at[uses->count++] =
            (struct certificate_use){mem_string(id), mem_string(walk->balancer_arn)};
    }
    return WALK_CONTINUE;
}

static int each_balancer(void *context, const State__LoadBalancer *balancer)
{
    struct walk *walk = context;
    scope(text_free) char *arn = balancer_arn(walk->settings, balancer);

    walk->first = walk->uses->count;
    walk->balancer_arn = arn;
    return err_up(table_listeners(walk->txn, balancer->seq, each_listener, walk));
}

int certificate_uses_read(struct txn *txn, const State__Settings *settings,
                          struct certificate_uses *out)
{
    struct walk walk = {.txn = txn, .settings = settings, .uses = out};

    *out = (struct certificate_uses){0};
    return err_up(table_load_balancers(txn, 0, each_balancer, &walk));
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
