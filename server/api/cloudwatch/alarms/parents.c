#include "server/api/cloudwatch/alarms/parents.h"

#include <errno.h>
#include <openssl/sha.h>

#include "proto/limits/cloudwatch.h"
#include "server/api/cloudwatch/alarms/cascade.h"
#include "server/api/cloudwatch/alarms/rule.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/render.h"
#include "server/api/state/tables_check_internal.h"
#include "server/base/rng.h"
#include "server/migrations/state/levels.h"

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

/* Append the digests of the alarms in a rule. */
static struct bytes children_of(const struct alarm_rule *rule, struct buffer *out)
{
    for (size_t i = 0; i < alarm_rule_count(rule); i++) {
        struct key key;

        entry_key(&key, alarm_rule_name(rule, i), "");
        buffer_append(out, key.at, DIGEST_BYTES);
    }
    return (struct bytes){out->base, out->len};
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
    if (key.len == DIGEST_BYTES)
        return WALK_CONTINUE;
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

/* ---- cycles */

enum { SLOT_BITS = 15, SLOTS = 1 << SLOT_BITS, REACHED_MAX = SLOTS / 2 };
_Static_assert(LIMIT_ALARMS <= REACHED_MAX, "a search may reach every alarm");

/* A hash set of digests that keeps their order, and so is also the queue of the search. */
struct reached {
    uint64_t multiplier; /* It varies, so that names cannot be chosen to collide. */
    uint16_t count;
    uint16_t slots[SLOTS]; /* An index in `digests` plus 1, or 0. */
    uint8_t digests[REACHED_MAX][DIGEST_BYTES];
};

static uint16_t *slot_of(struct reached *set, const uint8_t *digest)
{
    size_t at = (be64_get(digest) * set->multiplier) >> (64 - SLOT_BITS);

    while (set->slots[at] && memcmp(set->digests[set->slots[at] - 1], digest, DIGEST_BYTES) != 0)
        at = (at + 1) % SLOTS;
    return &set->slots[at];
}

static int reach(struct reached *set, struct bytes digests)
{
    for (size_t at = 0; at + DIGEST_BYTES <= digests.len; at += DIGEST_BYTES) {
        const uint8_t *digest = (const uint8_t *)digests.base + at;
        uint16_t *slot = slot_of(set, digest);

        if (*slot)
            continue;
        if (set->count == REACHED_MAX)
            return err_new(-EUCLEAN);
        memcpy(set->digests[set->count], digest, DIGEST_BYTES);
        *slot = ++set->count;
    }
    return 0;
}

static int reach_descendants(struct txn *txn, struct reached *set)
{
    int r = 0;

    for (size_t i = 0; i < set->count && r >= 0; i++) {
        struct bytes children;

        r = txn_peek(txn, TABLE_ALARM_PARENT, (struct bytes){set->digests[i], DIGEST_BYTES},
                     &children);
        if (r == 0)
            r = reach(set, children);
    }
    return r < 0 ? err_up(r) : 0;
}

static int note_parent(void *has_parent, const char *parent)
{
    (void)parent;
    *(bool *)has_parent = true;
    return WALK_STOP;
}

int alarm_rule_leads_to(struct apply *a, const struct alarm_rule *rule, const char *name, bool *out)
{
    scope(buffer_fini) struct buffer children = {0};
    struct reached *set = mem_new(struct reached);
    bool has_parent = false;
    struct rng rng;
    struct key key;
    int r = alarm_parents(a->txn, name, note_parent, &has_parent);

    rng_seed(&rng, a->now_ms);
    set->multiplier = rng_next(&rng) | 1;
    if (r == 0)
        r = reach(set, children_of(rule, &children));
    if (r == 0 && has_parent)
        r = reach_descendants(a->txn, set);
    entry_key(&key, name, "");
    *out = *slot_of(set, key.at) != 0;
    free(set);
    return err_up(r);
}

/* ---- writing */

int alarm_parents_write(struct txn *txn, const State__Alarm *alarm, bool is_present)
{
    scope(alarm_rule_free) struct alarm_rule *rule = rule_of(alarm);
    scope(buffer_fini) struct buffer children = {0};
    struct key key;
    int r;

    if (!rule || alarm_rule_count(rule) == 0)
        return 0;
    entry_key(&key, alarm->name, "");
    r = is_present ? txn_put(txn, TABLE_ALARM_PARENT, key_bytes(&key), children_of(rule, &children))
                   : txn_del(txn, TABLE_ALARM_PARENT, key_bytes(&key));
    for (size_t i = 0; i < alarm_rule_count(rule) && r >= 0; i++) {
        entry_key(&key, alarm_rule_name(rule, i), alarm->name);
        /* A name may occur twice in a rule. */
        r = is_present ? record_mark(txn, TABLE_ALARM_PARENT, &key)
                       : txn_del(txn, TABLE_ALARM_PARENT, key_bytes(&key));
    }
    return r < 0 ? err_up(r) : 0;
}

int alarm_parents_index(struct apply *a, const State__Alarm *alarm, bool is_present)
{
    return apply_is_before(a, LEVEL_ALARM_PARENTS)
               ? 0
               : err_up(alarm_parents_write(a->txn, alarm, is_present));
}

/* ---- consistency check */

static bool is_repeated(const struct alarm_rule *rule, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (strcmp(alarm_rule_name(rule, i), alarm_rule_name(rule, index)) == 0)
            return true;
    return false;
}

static int check_children(struct tables_check *check, const char *name,
                          const struct alarm_rule *rule)
{
    scope(buffer_fini) struct buffer children = {0};
    struct bytes stored, expected = children_of(rule, &children);
    struct key key;
    int r;

    if (expected.len == 0)
        return 0;
    check->keys[TABLE_ALARM_PARENT]++;
    entry_key(&key, name, "");
    r = txn_peek(check->txn, TABLE_ALARM_PARENT, key_bytes(&key), &stored);
    if (r < 0)
        return err_up(r);
    if (r > 0 || stored.len != expected.len || memcmp(stored.base, expected.base, stored.len) != 0)
        return check_differs(check, "alarm_parent: an alarm's children differ from its rule");
    return 0;
}

static int check_entries(struct tables_check *check, const State__Alarm *alarm)
{
    scope(alarm_rule_free) struct alarm_rule *rule = rule_of(alarm);
    int r = rule ? check_children(check, alarm->name, rule) : 0;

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

    while (r == 0 && !settings_are_before(settings, LEVEL_ALARM_PARENTS) &&
           scan_next(&scan, &alarm))
        r = check_entries(check, alarm);
    return err_up(r < 0 ? r : scan.error);
}
