#include "server/manager/features/doctor/survival.h"

#include "scheduler/service/what_if.h"
#include "server/api/hooks.h"
#include "server/api/operator/doctor/api.h"
#include "server/manager/planning/view_feed.h"
#include "server/system/clock.h"

struct survival {
    struct txn *txn;
    Operator__Inspection *inspection;
    const char *zone; /* The one that is lost. */
    int error;
};

/* Return why the tasks fit nowhere. ECS's codes are used only where they need no explanation. The
 * caller frees the result. */
static char *shortage_reason(const struct harm *harm, bool is_zone_lost)
{
    const char *unmet = harm->reason == PLACE_ATTRIBUTE ? harm->missing : harm->constraint;

    if (harm->lacks_subnet)
        return mem_string(is_zone_lost ? "it has no subnet in another zone with an available worker"
                                       : "it has no subnet in a zone with an available worker");
    if (unmet)
        return mem_format("no worker meets %s", unmet);
    if (harm->reason == PLACE_AGENT)
        return mem_format("no worker that it may use %s connected",
                          is_zone_lost ? "would be" : "is");
    return place_reason_text(harm->reason, harm->missing);
}

static void report_shortage(const struct survival *survival, const struct harm *harm,
                            const char *service, const char *zone)
{
    scope(text_free) char *reason = shortage_reason(harm, zone != NULL);
    scope(text_free) char *hint =
        harm->empty_zone ? mem_format("It may run in zone %s, which has lost a worker. Set up its "
                                      "replacement with `--zone %s`.",
                                      harm->empty_zone, harm->empty_zone)
                         : place_hint_text(harm->reason, harm->missing);
    const struct finding_kind now = {
        SEVERITY_PROBLEM, "placement",
        hint ? hint : "Add a worker that fits, or lower what the service requires."};
    static const struct finding_kind later = {
        SEVERITY_RISK, "zone-loss",
        "Add capacity in another zone that the service's subnets and constraints allow."};

    if (zone)
        inspection_add(survival->inspection, &later, zone,
                       "without it, %zu of the %u tasks of %s would fit nowhere: %s", harm->count,
                       harm->desired_count, service, reason);
    else
        inspection_add(survival->inspection, &now, service, "%zu of its %u tasks fit nowhere: %s",
                       harm->count, harm->desired_count, reason);
    if (!zone && harm->follows_loss)
        inspection_blame_loss(survival->inspection);
}

/* ---- causes: each is NULL if there is no weakness, and the caller frees it */

/* Fargate on AWS has no fixed capacity, so a lack of it is not the service's weakness. */
static char *shortage_cause(const struct harm *harm, const char *zone)
{
    scope(text_free) char *reason = shortage_reason(harm, true);

    if (harm->reason == PLACE_AGENT && harm->pool)
        return mem_format("its Auto Scaling group or capacity provider %s has machines only in %s",
                          harm->pool, zone);
    if (harm->reason == PLACE_AGENT)
        return mem_format("its cluster has machines only in %s", zone);
    if (harm->lacks_subnet)
        return mem_format("it has subnets only in %s", zone);
    if (harm->reason == PLACE_CAPACITY)
        return NULL;
    return mem_format("%s: %zu of its %u tasks would fit in no other zone (%s)",
                      harm->reason >= PLACE_DISTINCT ? "too little spare capacity"
                                                     : "its constraints are too narrow",
                      harm->count, harm->desired_count, reason);
}

static char *cause_of(const struct harm *harm, const char *zone, bool is_database)
{
    if (harm->kind == HARM_SHORTAGE)
        return shortage_cause(harm, zone);
    if (harm->kind == HARM_NO_MAJORITY)
        return mem_format("at least half of its members are in %s", zone);
    if (is_database)
        return mem_format("it is a single-AZ database in %s", zone);
    if (harm->volume)
        return mem_format("its volume %s is only in %s", harm->volume, zone);
    if (harm->desired_count == 1)
        return mem_format("its only task is in %s", zone);
    return mem_format("all its tasks are in %s", zone);
}

static int add_cause(const struct survival *survival, const struct harm *harm, const char *service)
{
    scope(text_free) char *database = NULL;
    int r = HOOKS_CALL(name_database, survival->txn, harm->service_seq, &database);
    scope(text_free) char *cause = cause_of(harm, survival->zone, database != NULL);

    if (r == 0 && cause)
        inspection_set_cause(survival->inspection, database ? database : service, "%s", cause);
    return err_up(r);
}

/* ---- the simulation */

static void report_harm(void *context, const struct harm *harm)
{
    static const struct {
        const char *text, *fix;
    } texts[] = {
        [HARM_INTERRUPTED] = {"would be down until it is replaced, since it runs nowhere else",
                              "Run at least two tasks, in different zones."},
        [HARM_HELD] = {"would be down until the zone returns, since it is held by the volume ",
                       "You could then continue from its standby copy. To have that done by "
                       "itself, tag the service cais:failover-after=30."},
        [HARM_EMPTY_VOLUME] = {"would start elsewhere without the data of the volume ",
                               "If the data matters, tag the service cais:volumes=hold."},
        [HARM_NEVER_REPLACED] = {"would be down until the zone returns: cais:lost-after is never",
                                 "Run another task in another zone, or remove the tag."},
        [HARM_NO_MAJORITY] = {"would lose at least half of its members",
                              "If they need a majority, spread them over three zones."},
    };
    struct survival *survival = context;
    scope(text_free) char *service = NULL;
    scope(text_free) char *zone = survival->zone ? mem_format("zone %s", survival->zone) : NULL;

    /* An exclusive service must have one task, and the wait for its lease is its failover. */
    if (harm->kind == HARM_AWAITS_LEASE)
        return;
    if (survival->error == 0)
        survival->error = service_subject(survival->txn, harm->service_seq, &service);
    if (survival->error < 0)
        return;
    if (harm->kind == HARM_SHORTAGE)
        report_shortage(survival, harm, service, zone);
    else
        inspection_add(survival->inspection,
                       &(struct finding_kind){SEVERITY_RISK, "zone-loss", texts[harm->kind].fix},
                       zone, "without it, %s %s%s", service, texts[harm->kind].text,
                       harm->volume ? harm->volume : "");
    if (zone)
        survival->error = add_cause(survival, harm, service);
}

static int simulate(struct survival *survival, struct view *view)
{
    const struct feed_time time = {.now_ms = clock_wall_ms()};
    int r = view_feed_all(view, survival->txn, &time);

    if (r < 0)
        return err_up(r);
    what_if(view, survival->zone, time.now_ms, report_harm, survival);
    return err_up(survival->error);
}

int survival_inspect(struct txn *txn, uint64_t deadline_ms, Operator__Inspection *inspection)
{
    static const struct finding_kind late = {SEVERITY_UNCHECKED, "zone-loss",
                                             "Check again when the leader is less busy."};
    struct survival survival = {.txn = txn, .inspection = inspection};
    scope(view_free) struct view *present = view_new();
    int r = simulate(&survival, present);

    for (size_t i = 0; r == 0 && (survival.zone = what_if_zone(present, i)); i++) {
        scope(view_free) struct view *view = view_new();

        if (clock_steady_ms() < deadline_ms)
            r = simulate(&survival, view);
        else
            inspection_add(inspection, &late, NULL,
                           "there was no time to simulate the loss of zone %s", survival.zone);
    }
    return err_up(r);
}
