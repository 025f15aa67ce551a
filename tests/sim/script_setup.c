#include <stddef.h>
#include <string.h>

#include "tests/sim/script_internal.h"

/* ---- nodes */

static uint8_t zone_named(const char *name)
{
    return (uint8_t)(*name - 'a');
}

/* Parse "3 in a b c": the count and each node's zone. The given zones repeat cyclically. */
static size_t parse_count(struct script *script, const struct statement *statement, uint8_t *zones,
                          size_t max_count)
{
    size_t count = (size_t)script_number(script, statement->words[1]);
    size_t given = statement->count > 3 ? statement->count - 3 : 0;
    const char *const *names = statement->words + 3;

    if (count == 0 || count > max_count || (statement->count > 2 && !given)) {
        script_fail(script, "%s: how many, and where", statement->words[0]);
        return 1;
    }
    for (size_t i = 0; i < given; i++)
        if (zone_named(names[i]) >= PLAN_ZONES)
            script_fail(script, "zones are a to %c", 'a' + PLAN_ZONES - 1);
    for (size_t i = 0; i < max_count; i++)
        zones[i] = given ? zone_named(names[i % given]) : (uint8_t)(i % 3);
    return count;
}

static void set_managers(struct script *script, const struct statement *statement)
{
    script->plan.managers =
        parse_count(script, statement, script->plan.manager_zones, PLAN_MANAGERS);
}

static void set_workers(struct script *script, const struct statement *statement)
{
    script->plan.workers = parse_count(script, statement, script->plan.worker_zones, PLAN_WORKERS);
}

/* The count excludes the client that the script controls. */
static void set_clients(struct script *script, const struct statement *statement)
{
    script->plan.clients = 1 + (size_t)script_number(script, statement->words[1]);
    if (script->plan.clients > PLAN_CLIENTS)
        script_fail(script, "there are too many clients");
}

static void set_seed(struct script *script, const struct statement *statement)
{
    script->plan.seed = script_number(script, statement->words[1]);
}

static void show(struct script *script, const struct statement *statement)
{
    for (size_t i = 1; i < statement->count; i++)
        if (!transcript_show(&script->transcript, statement->words[i]))
            script_fail(script, "%s: there are too many topics", statement->words[i]);
}

static void hide(struct script *script, const struct statement *statement)
{
    (void)statement;
    script->transcript.topic_count = 0;
}

/* ---- settings */

enum unit { NUMBER, MS, US, PPM };

/* Settable fields of `plan`. Those with any_time may also be set after the clock starts. */
static const struct {
    const char *name;
    size_t offset, size;
    enum unit unit;
    bool any_time;
} settings[] = {
#define SETTING(name, field, unit, any_time)                                                       \
    {                                                                                              \
        name, offsetof(struct sim_plan, field), sizeof((struct sim_plan *)0)->field, unit,         \
            any_time                                                                               \
    }
    SETTING("election", election_ms, MS, false),
    SETTING("raft-heartbeat", raft_heartbeat_ms, MS, false),
    SETTING("worker-heartbeat", worker_heartbeat_ms, MS, false),
    SETTING("worker-lost", worker_lost_ms, MS, false),
    SETTING("worker-grace", worker_grace_ms, MS, false),
    SETTING("adaptive", is_adaptive, NUMBER, false),
    SETTING("worker-flapping", worker_flapping_ms, MS, false),
    SETTING("manager-lost", manager_lost_ms, MS, false),
    SETTING("voters", voters, NUMBER, false),
    SETTING("keep-entries", keep_entries, NUMBER, false),
    SETTING("starts-older", starts_older, NUMBER, false),
    SETTING("old-level", old_level, NUMBER, false),
    SETTING("reserve", reserve_mb, NUMBER, false),
    SETTING("near", net.near_us, US, false),
    SETTING("far", net.far_us, US, false),
    SETTING("jitter", net.jitter_us, US, false),
    SETTING("packet-loss", net.resent_ppm, PPM, false),
    SETTING("commit", disk_us, US, false),
    SETTING("services", services, NUMBER, false),
    SETTING("families", families, NUMBER, false),
    SETTING("balanced", balanced, NUMBER, false),
    SETTING("controllers", has_controllers, NUMBER, false),
    SETTING("network-map", has_map, NUMBER, false),
    SETTING("capacity", has_capacity, NUMBER, false),
    SETTING("experiments", has_experiments, NUMBER, false),
    SETTING("backups", has_backups, NUMBER, false),
    SETTING("metrics", has_metrics, NUMBER, false),
    SETTING("leases", has_leases, NUMBER, false),
    SETTING("lease-drift", lease_drift_ppm, PPM, false),
    SETTING("standbys", has_standbys, NUMBER, false),
    SETTING("volumes", has_volumes, NUMBER, false),
    SETTING("stateful", has_stateful, NUMBER, false),
    SETTING("certificates", has_certificates, NUMBER, false),
    SETTING("images", has_images, NUMBER, false),
    SETTING("health-checks", has_health_checks, NUMBER, false),
    SETTING("settings", has_settings, NUMBER, false),
    SETTING("definitions", has_definitions, NUMBER, false),
    SETTING("databases", has_databases, NUMBER, false),
    SETTING("think", think_us, US, true),
    SETTING("task-start", task_start_us, US, true),
    SETTING("task-life", task_life_us, US, true),
    SETTING("task-fails", task_fails_ppm, PPM, true),
    SETTING("task-unhealthy", task_unhealthy_ppm, PPM, true),
    SETTING("targets-sick", targets_sick_ppm, PPM, true),
#undef SETTING
};

static uint64_t value_of(struct script *script, const char *word, enum unit unit)
{
    switch (unit) {
    case MS:
        return script_duration_us(script, word) / SIM_MS;
    case US:
        return script_duration_us(script, word);
    case PPM: /* "20%" */
        return script_number(script, word) * 10000;
    case NUMBER:
    default:
        return script_number(script, word);
    }
}

static void set(struct script *script, const struct statement *statement)
{
    struct sim_plan *plan = script->world ? &script->world->plan : &script->plan;

    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
        uint64_t value;

        if (strcmp(settings[i].name, statement->words[1]) != 0)
            continue;
        if (script->world && !settings[i].any_time)
            script_fail(script, "%s is set before time begins", settings[i].name);
        value = value_of(script, statement->words[2], settings[i].unit);
        memcpy((char *)plan + settings[i].offset, &value, settings[i].size); /* Little-endian. */
        return;
    }
    script_fail(script, "there is no such setting: %s", statement->words[1]);
}

/* ---- statement table */

static const struct {
    const char *word;
    size_t min_words, max_words;
    void (*run)(struct script *script, const struct statement *statement);
    bool any_time;
} statements[] = {
    {"managers", 2, WORDS_MAX, set_managers, false},
    {"workers", 2, WORDS_MAX, set_workers, false},
    {"clients", 2, 2, set_clients, false},
    {"seed", 2, 2, set_seed, false},
    {"show", 2, WORDS_MAX, show, true},
    {"hide", 1, 1, hide, true},
    {"set", 3, 3, set, true},
};

bool script_setup(struct script *script, const struct statement *statement)
{
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
        if (strcmp(statements[i].word, statement->words[0]) != 0)
            continue;
        if (statement->count < statements[i].min_words ||
            statement->count > statements[i].max_words)
            script_fail(script, "%s: too few words, or too many", statement->words[0]);
        else if (script->world && !statements[i].any_time)
            script_fail(script, "%s is said before time begins", statement->words[0]);
        else
            statements[i].run(script, statement);
        return true;
    }
    return false;
}
