#include "server/api/cloudwatch/alarms/parents.h"

#include <errno.h>
#include <openssl/sha.h>

#include "server/api/cloudwatch/alarms/cascade.h"
#include "server/api/cloudwatch/alarms/rule.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/render.h"
#include "server/api/state/tables_check_internal.h"

enum { DIGEST_BYTES = 16 }; /* Two names do not fit into a key, so the child's name is hashed. */

static void entry_key(struct key *key, const char *child, const char *parent)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256((const uint8_t *)child, strlen(child), digest);
    key->len = 0;
    key_add(key, digest, DIGEST_BYTES);
    key_add_text(key, parent);
}

/* Return NULL for a metric alarm. The caller frees the result. */
static struct alarm_rule *rule_of(const State__Alarm *alarm)
{
    struct alarm_rule *rule = NULL;
    const char *error;

    if (alarm->composite)
        alarm_rule_parse(alarm->composite->alarm_rule, &rule, &error);
    return rule;
}

/* ---- reading */

struct parent_walk {
    int (*each)(void *context, const char *parent);
    void *context;
};

static int each_entry(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct parent_walk *walk = context;
    char parent[LIMIT_NAME_CHARS + 1] = "";

    (void)txn, (void)value;
    if (key.len - DIGEST_BYTES >= sizeof parent)
        return err_new(-EUCLEAN);
    memcpy(parent, (const char *)key.base + DIGEST_BYTES, key.len - DIGEST_BYTES);
    return walk->each(walk->context, parent);
}

int alarm_parents(struct txn *txn, const char *child,
                  int (*each)(void *context, const char *parent), void *context)
{
    struct key prefix;

    entry_key(&prefix, child, "");
    return err_up(record_walk(txn, TABLE_ALARM_PARENT, &prefix, prefix.len, each_entry,
                              &(struct parent_walk){each, context}));
}

/* ---- writing */

static int set_entries(struct txn *txn, const State__Alarm *alarm, bool is_present)
{
    scope(alarm_rule_free) struct alarm_rule *rule = rule_of(alarm);
    int r = 0;

    for (size_t i = 0; rule && i < alarm_rule_count(rule) && r >= 0; i++) {
        struct key key;

        entry_key(&key, alarm_rule_name(rule, i), alarm->name);
        /* A name may occur twice in a rule. */
        r = is_present ? record_mark(txn, TABLE_ALARM_PARENT, &key)
                       : txn_del(txn, TABLE_ALARM_PARENT, key_bytes(&key));
    }
    return r < 0 ? err_up(r) : 0;
}

int alarm_parents_index(struct apply *a, const State__Alarm *alarm, bool is_present)
{
    uint32_t level;
    int r = apply_level(a, &level);

    if (r < 0 || level < LEVEL_ALARM_PARENTS)
        return err_up(r);
    return err_up(set_entries(a->txn, alarm, is_present));
}

int alarm_parents_build_index(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_alarms(a->txn, true, "");
    const State__Alarm *alarm;

    while (scan_next(&scan, &alarm))
        scan.error = set_entries(a->txn, alarm, true);
    return err_up(scan.error < 0 ? scan.error : cascade_init_heights(a));
}

/* ---- consistency check */

static bool is_repeated(const struct alarm_rule *rule, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (strcmp(alarm_rule_name(rule, i), alarm_rule_name(rule, index)) == 0)
            return true;
    return false;
}

static int check_entries(struct tables_check *check, const State__Alarm *alarm)
{
    scope(alarm_rule_free) struct alarm_rule *rule = rule_of(alarm);
    int r = 0;

    for (size_t i = 0; rule && i < alarm_rule_count(rule) && r == 0; i++) {
        struct key key;

        entry_key(&key, alarm_rule_name(rule, i), alarm->name);
        if (!is_repeated(rule, i))
            r = check_key(check, TABLE_ALARM_PARENT, &key, 0);
    }
    return out_up(r);
}

int check_alarm_parents(struct tables_check *check)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(scan_fini) struct scan scan = scan_alarms(check->txn, true, "");
    const State__Alarm *alarm;
    int r = table_settings(check->txn, &settings);

    while (r == 0 && settings->level >= LEVEL_ALARM_PARENTS && scan_next(&scan, &alarm))
        r = check_entries(check, alarm);
    return err_up(r < 0 ? r : scan.error);
}
