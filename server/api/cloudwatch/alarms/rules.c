/* Checks and evaluates the rules of composite alarms. Below LEVEL_ALARM_PARENTS the command that
 * changes an alarm reads all rules, and evaluates them from the bottom up. From that level on,
 * cascade.c does it in steps. */
#include <string.h>
#include <sys/param.h>

#include "proto/limits/cloudwatch.h"
#include "server/api/cloudwatch/alarms/cascade.h"
#include "server/api/cloudwatch/alarms/names.h"
#include "server/api/cloudwatch/alarms/parents.h"
#include "server/api/cloudwatch/alarms/rule.h"
#include "server/api/cloudwatch/alarms/write.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/base/text.h"

/* A composite alarm and the result of evaluating it. */
struct composite {
    State__Alarm *alarm;
    struct alarm_rule *rule;
    bool is_visited, has_changed;
};

/* The composite alarms that a command may affect. */
struct composites {
    struct apply *a;
    struct composite **items; /* Sorted by name. */
    size_t count, max;
    bool has_index;
    const State__Alarm *changed; /* The alarm whose change started the evaluation. */
};

/* Return the index at which `name` is, or would be inserted. */
static size_t position_of(const struct composites *all, const char *name)
{
    size_t low = 0, high = all->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (strcmp(all->items[middle]->alarm->name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct composite *composite_named(const struct composites *all, const char *name)
{
    size_t at = position_of(all, name);

    return at < all->count && strcmp(all->items[at]->alarm->name, name) == 0 ? all->items[at]
                                                                             : NULL;
}

/* Takes ownership of `alarm`. */
static void add_composite(struct composites *all, State__Alarm *alarm)
{
    size_t at = position_of(all, alarm->name);
    struct composite *item;
    struct alarm_rule *rule;
    const char *error;

    /* A stored rule always parses, because it was validated. */
    if (!alarm->composite || alarm_rule_parse(alarm->composite->alarm_rule, &rule, &error) != 0) {
        alarm_record_free(alarm);
        return;
    }
    item = mem_new(struct composite);
    item->alarm = alarm;
    item->rule = rule;
    all->items = mem_grow(all->items, all->count, sizeof(struct composite *));
    memmove(all->items + at + 1, all->items + at, (all->count++ - at) * sizeof(struct composite *));
    all->items[at] = item;
}

static int add_all(struct composites *all)
{
    scope(scan_fini) struct scan scan = scan_alarms(all->a->txn, true, "");
    const State__Alarm *alarm;

    while (scan_next(&scan, &alarm))
        add_composite(all, scan_take(&scan));
    return err_up(scan.error);
}

static int add_named(void *context, const char *name)
{
    struct composites *all = context;
    State__Alarm *alarm;
    int r;

    if (all->count >= all->max)
        return WALK_STOP;
    if (composite_named(all, name))
        return WALK_CONTINUE;
    r = table_alarm(all->a->txn, name, &alarm);
    if (r == 0)
        add_composite(all, alarm);
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

/* Read the composite alarms among `names`, and their parents, until `max` have been read. If there
 * is no parent index, read all composite alarms instead. */
static int composites_read(struct apply *a, const char *const *names, size_t count, size_t max,
                           struct composites *out)
{
    int r = 0;

    *out = (struct composites){
        .a = a, .max = max, .has_index = !apply_is_before(a, LEVEL_ALARM_PARENTS)};
    if (!out->has_index)
        return err_up(add_all(out));
    for (size_t i = 0; i < count && r >= 0; i++)
        r = add_named(out, names[i]);
    for (size_t i = 0; i < count && r >= 0; i++)
        r = alarm_parents(a->txn, names[i], add_named, out);
    return r < 0 ? err_up(r) : 0;
}

static int composites_read_unless_indexed(struct apply *a, struct composites *out)
{
    return err_up(composites_read(a, NULL, 0, 0, out));
}

static void composites_fini_scoped(struct composites *all)
{
    for (size_t i = 0; i < all->count; i++) {
        alarm_record_free(all->items[i]->alarm);
        alarm_rule_free(all->items[i]->rule);
        free(all->items[i]);
    }
    free(all->items);
}

/* ---- states */

/* Return the last alarm in the rule that has changed, or NULL. */
static const State__Alarm *changed_child(const struct composites *all,
                                         const struct alarm_rule *rule)
{
    for (size_t i = alarm_rule_count(rule); i-- > 0;) {
        const char *name = alarm_rule_name(rule, i);
        const struct composite *child = composite_named(all, name);

        if (child && child->has_changed)
            return child->alarm;
        if (all->changed && strcmp(all->changed->name, name) == 0)
            return all->changed;
    }
    return NULL;
}

int alarm_rule_result(struct txn *txn, const struct alarm_rule *rule, State__AlarmState *out_state,
                      uint32_t *out_height)
{
    State__AlarmState states[LIMIT_ALARM_RULE_ALARMS] = {0};
    uint32_t highest = 0;

    for (size_t i = 0; i < alarm_rule_count(rule); i++) {
        uint32_t height = 0;
        int r = table_alarm_summary(txn, alarm_rule_name(rule, i), &states[i], &height);

        if (r < 0)
            return err_up(r);
        highest = MAX(highest, height);
    }
    *out_state = alarm_rule_holds(rule, states) ? STATE__ALARM_STATE__ALARM_ALARM
                                                : STATE__ALARM_STATE__ALARM_OK;
    *out_height = highest + 1;
    return 0;
}

int alarm_set_state_by_rule(struct apply *a, State__Alarm *alarm, State__AlarmState state,
                            enum alarm_cause cause, const State__Alarm *child)
{
    scope(buffer_fini) struct buffer reason = {0}, data = {0};
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    alarm_rule_reason(settings, alarm, cause, state, child, &reason);
    if (child)
        alarm_rule_reason_data(settings, child, &data);
    return err_up(alarm_set_state_only(a, alarm, state, buffer_text(&reason), buffer_text(&data)));
}

static int evaluate_rule(struct composites *all, struct composite *item, enum alarm_cause cause)
{
    const State__Alarm *child = changed_child(all, item->rule);
    State__AlarmState state = item->alarm->state;
    int r;

    if (cause == ALARM_CHILD_CHANGED && !child)
        return 0;
    r = alarm_rule_result(all->a->txn, item->rule, &state, &(uint32_t){0});
    if (r < 0 || state == item->alarm->state)
        return err_up(r);
    item->has_changed = true;
    return err_up(alarm_set_state_by_rule(all->a, item->alarm, state, cause, child));
}

/* Evaluate a composite alarm, after the composite alarms in its rule. */
static int evaluate_recursively(struct composites *all, struct composite *item)
{
    int r = 0;

    if (item->is_visited)
        return 0;
    item->is_visited = true;
    for (size_t i = 0; i < alarm_rule_count(item->rule) && r == 0; i++) {
        struct composite *child = composite_named(all, alarm_rule_name(item->rule, i));

        if (child)
            r = evaluate_recursively(all, child);
    }
    return r < 0 ? err_up(r) : err_up(evaluate_rule(all, item, ALARM_CHILD_CHANGED));
}

static int evaluate_all(struct composites *all)
{
    int r = 0;

    for (size_t i = 0; i < all->count && r == 0; i++)
        r = evaluate_recursively(all, all->items[i]);
    return err_up(r);
}

int alarm_evaluate_parents(struct apply *a, const State__Alarm *child)
{
    scope(composites_fini) struct composites all;
    struct composite *own;
    int r = composites_read_unless_indexed(a, &all);

    if (r == 0 && all.has_index)
        return err_up(cascade_from_state(a, child));
    all.changed = child;
    own = composite_named(&all, child->name);
    if (own)
        own->is_visited = true; /* Its state was set explicitly. */
    return r < 0 ? err_up(r) : err_up(evaluate_all(&all));
}

int alarm_evaluate_rule(struct apply *a, const char *name, enum alarm_cause cause)
{
    scope(composites_fini) struct composites all;
    int r = composites_read_unless_indexed(a, &all);
    struct composite *item = composite_named(&all, name);

    if (r == 0 && all.has_index)
        return err_up(cascade_from_rule(a, name, cause));
    if (r < 0 || !item)
        return err_up(r);
    r = evaluate_rule(&all, item, cause);
    item->is_visited = true;
    return r < 0 || !item->has_changed ? err_up(r) : err_up(evaluate_all(&all));
}

/* ---- checks */

/* Return whether the rule refers to `name`, directly or indirectly. Each composite alarm is visited
 * once. */
static bool refers_to(struct composites *all, const struct alarm_rule *rule, const char *name)
{
    for (size_t i = 0; i < alarm_rule_count(rule); i++) {
        struct composite *child = composite_named(all, alarm_rule_name(rule, i));

        if (strcmp(alarm_rule_name(rule, i), name) == 0)
            return true;
        if (!child || child->is_visited)
            continue;
        child->is_visited = true;
        if (refers_to(all, child->rule, name))
            return true;
    }
    return false;
}

static int check_alarms_exist(struct apply *a, const struct alarm_rule *rule)
{
    for (size_t i = 0; i < alarm_rule_count(rule); i++) {
        scope(alarm_record_free) State__Alarm *alarm = NULL;
        scope(text_free) char *arn = NULL;
        const State__Settings *settings;
        int r = table_alarm(a->txn, alarm_rule_name(rule, i), &alarm);

        if (r == 0)
            continue;
        if (r > 0)
            r = apply_settings(a, &settings);
        if (r < 0)
            return err_up(r);
        arn = alarm_arn(settings, alarm_rule_name(rule, i));
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "Could not save the composite alarm as alarms [%.400s] in the alarm "
                            "rule do not exist",
                            arn);
    }
    return 0;
}

int alarm_check_rule(struct apply *a, const Cloudwatch__PutCompositeAlarmRequest *request)
{
    scope(composites_fini) struct composites all = {0};
    scope(alarm_rule_free) struct alarm_rule *rule = NULL;
    const char *error = "it is missing";
    bool has_cycle = false;
    int r;

    if (!request->alarm_rule || alarm_rule_parse(request->alarm_rule, &rule, &error) != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, "AlarmRule is not valid: %s.",
                            error);
    r = check_alarms_exist(a, rule);
    if (r == 0)
        r = composites_read_unless_indexed(a, &all);
    if (r == 0 && all.has_index)
        r = alarm_rule_leads_to(a, rule, request->alarm_name, &has_cycle);
    if (r != 0)
        return out_up(r);
    if (has_cycle || refers_to(&all, rule, request->alarm_name))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "The alarm rule creates a cycle through the alarm %.255s.",
                            request->alarm_name);
    return 0;
}

int alarm_check_deletion(struct apply *a, char *const *names, size_t count)
{
    scope(composites_fini) struct composites all;
    size_t composites = 0;
    /* Reading one more than `count` is enough: any extra alarm depends on the named ones. */
    int r = composites_read(a, (const char *const *)names, count, count + 1, &all);

    for (size_t i = 0; i < all.count && r == 0; i++) {
        const struct composite *item = all.items[i];

        if (text_in_array(item->alarm->name, names, count)) {
            composites++;
            continue;
        }
        for (size_t j = 0; j < alarm_rule_count(item->rule); j++)
            if (text_in_array(alarm_rule_name(item->rule, j), names, count))
                return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                                    "Cannot delete %.255s as there are composite alarm(s) "
                                    "depending on it.",
                                    alarm_rule_name(item->rule, j));
    }
    if (composites > 1)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "Cannot delete [%zu] Composite Alarms as only one composite alarm "
                            "delete is allowed in single request",
                            composites);
    return err_up(r);
}
