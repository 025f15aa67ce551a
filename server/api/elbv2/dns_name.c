#include "server/api/elbv2/dns_name.h"

#include <string.h>

#include "server/api/elbv2/names.h"

/* Return the load balancer's own name: the part of the first label before its last hyphen. */
static char *balancer_name_of(const char *name)
{
    static const char internal[] = "internal-";
    size_t label = strcspn(name, "."), len = label;

    if (strncasecmp(name, internal, strlen(internal)) == 0) {
        name += strlen(internal);
        label -= strlen(internal);
    }
    for (len = label; len > 0 && name[len - 1] != '-'; len--)
        ;
    return mem_format("%.*s", len > 0 ? (int)len - 1 : 0, name);
}

int balancer_by_dns_name(struct txn *txn, const char *name, State__LoadBalancer **out)
{
    scope(text_free) char *balancer_name = balancer_name_of(name);
    scope(text_free) char *dns_name = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(load_balancer_record_free) State__LoadBalancer *found = NULL;
    int r = table_load_balancer_by_name(txn, balancer_name, &found);

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    dns_name = balancer_dns_name(settings, found);
    if (strcasecmp(dns_name, name) != 0)
        return TABLE_ABSENT;
    *out = steal(found);
    return 0;
}
