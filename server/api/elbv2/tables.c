#include "server/api/elbv2/tables.h"

#include <string.h>

#include "server/api/elbv2/tables_write.h"
#include "server/migrations/state/levels.h"
#include "server/model/balancing/ssl_policies.h"
#include "storage/record.h"

const struct record_table load_balancer_table = {TABLE_LOAD_BALANCER,
                                                 &state__load_balancer__descriptor, .key = {"seq"}};
const struct record_table listener_table = {TABLE_LISTENER, &state__listener__descriptor,
                                            .key = {"load_balancer_seq", "seq"}};
const struct record_table target_group_table = {TABLE_TARGET_GROUP,
                                                &state__target_group__descriptor, .key = {"seq"}};

/* The first byte of a name's key. */
enum { NAME_OF_BALANCER = 1, NAME_OF_GROUP = 2 };

/* ---- load balancers */

/* These names appear in DNS, which ignores case. */
static struct key balancer_name_key(const char *name)
{
    return key_with_lowercase(key_byte(NAME_OF_BALANCER), name);
}

int table_load_balancer_by_name(struct txn *txn, const char *name, State__LoadBalancer **out)
{
    return table_get_indexed(txn, &load_balancer_table, TABLE_BALANCING_NAME,
                             balancer_name_key(name), out);
}

int table_load_balancer_by_arn(struct txn *txn, const struct balancing_arn *arn,
                               State__LoadBalancer **out)
{
    scope(load_balancer_record_free) State__LoadBalancer *found = NULL;
    int r = arn->kind == BALANCING_NONE || arn->kind == BALANCING_GROUP
                ? TABLE_ABSENT
                : table_load_balancer_by_name(txn, arn->name, &found);

    if (r != 0 || strcmp(found->id, arn->id) != 0)
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out = steal(found);
    return 0;
}

/* ---- target groups */

static struct key group_name_key(const char *name)
{
    return key_with_text(key_byte(NAME_OF_GROUP), name);
}

int table_target_group_by_name(struct txn *txn, const char *name, State__TargetGroup **out)
{
    return table_get_indexed(txn, &target_group_table, TABLE_BALANCING_NAME, group_name_key(name),
                             out);
}

int table_target_group_by_arn(struct txn *txn, const char *text, State__TargetGroup **out)
{
    struct balancing_arn arn = balancing_arn_parse(text);

    return table_target_group_by_parsed_arn(txn, &arn, out);
}

int table_target_group_by_parsed_arn(struct txn *txn, const struct balancing_arn *arn,
                                     State__TargetGroup **out)
{
    scope(target_group_record_free) State__TargetGroup *found = NULL;
    int r = arn->kind != BALANCING_GROUP ? TABLE_ABSENT
                                         : table_target_group_by_name(txn, arn->name, &found);

    if (r != 0 || strcmp(found->id, arn->id) != 0)
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out = steal(found);
    return 0;
}

/* ---- listeners */

const char *listener_default_policy(const State__Settings *settings)
{
    return settings_are_before(settings, LEVEL_VERIFIED_TLS) ? SSL_POLICY_AWS_DEFAULT
                                                             : SSL_POLICY_DEFAULT;
}

struct scan scan_listeners(struct txn *txn, uint64_t balancer_seq)
{
    return scan_prefix(txn, &listener_table, key_number(balancer_seq));
}

static int listener_by_id(struct txn *txn, uint64_t balancer_seq, const char *id,
                          State__Listener **out)
{
    scope(scan_fini) struct scan scan = scan_listeners(txn, balancer_seq);
    const State__Listener *record;

    while (scan_next(&scan, &record))
        if (strcmp(record->id, id) == 0) {
            *out = scan_take(&scan);
            return 0;
        }
    return scan.error < 0 ? err_up(scan.error) : TABLE_ABSENT;
}

int table_listener_by_arn(struct txn *txn, const struct balancing_arn *arn,
                          State__LoadBalancer **out_balancer, State__Listener **out)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    int r = *arn->listener_id ? table_load_balancer_by_arn(txn, arn, &balancer) : TABLE_ABSENT;

    if (r == 0)
        r = listener_by_id(txn, balancer->seq, arn->listener_id, out);
    if (r == 0)
        *out_balancer = steal(balancer);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

bool rule_arn_is_under(const char *arn, const State__LoadBalancer *balancer,
                       const State__Listener *listener)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);

    return parsed.kind == BALANCING_RULE && strcasecmp(parsed.name, balancer->spec->name) == 0 &&
           strcmp(parsed.id, balancer->id) == 0 && strcmp(parsed.listener_id, listener->id) == 0;
}

/* ---- writes */

int table_put_load_balancer(struct txn *txn, const State__LoadBalancer *record)
{
    const struct key name = balancer_name_key(record->spec->name);
    int r = record_put_seq(txn, TABLE_BALANCING_NAME, &name, record->seq);

    return err_up(r < 0 ? r : table_put(txn, &load_balancer_table, record));
}

int table_del_load_balancer(struct txn *txn, const State__LoadBalancer *record)
{
    const struct key name = balancer_name_key(record->spec->name);
    int r = record_drop(txn, TABLE_BALANCING_NAME, &name);

    return err_up(r < 0 ? r : table_del(txn, &load_balancer_table, record));
}

int table_put_target_group(struct txn *txn, const State__TargetGroup *record)
{
    const struct key name = group_name_key(record->spec->name);
    int r = record_put_seq(txn, TABLE_BALANCING_NAME, &name, record->seq);

    return err_up(r < 0 ? r : table_put(txn, &target_group_table, record));
}

int table_del_target_group(struct txn *txn, const State__TargetGroup *record)
{
    const struct key name = group_name_key(record->spec->name);
    int r = record_drop(txn, TABLE_BALANCING_NAME, &name);

    return err_up(r < 0 ? r : table_del(txn, &target_group_table, record));
}
