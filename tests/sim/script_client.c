/*
 * Statements that make client c1 send a request. They wait for the response unless prefixed with
 * `begin`.
 */
#include <stdlib.h>
#include <string.h>

#include "server/base/must.h"
#include "tests/sim/script_internal.h"

enum { RESPONSE_TIMEOUT_US = 20 * SIM_S, COUNT_DEFAULT = 1 };

/* ---- responses */

static const char *outcome_text(int outcome)
{
    static const char *const texts[] = {
        [RETURN_DONE] = "done",
        [RETURN_ABSENT] = "absent",
        [RETURN_PRESENT] = "present",
        [RETURN_REFUSED] = "refused",
        [RETURN_NOTHING] = "nobody leads",
        [RETURN_UNKNOWN] = "unknown",
        [RETURN_STALE] = "stale",
    };

    return texts[outcome];
}

/* Append what was read or created: "4 tasks", "revision 2", "t1 t2". */
static void add_value(struct script *script, int outcome, uint64_t value, struct buffer *out)
{
    enum sim_client_operation operation = script->order.operation;
    bool ok = outcome == RETURN_DONE || outcome == RETURN_STALE;

    if (ok && operation == CLIENT_READ && value > 0)
        buffer_append_format(out, ", %llu tasks wanted", (unsigned long long)value - 1);
    else if (ok && operation == CLIENT_READ)
        buffer_append_text(out, ", no such service");
    else if (ok && operation == CLIENT_REGISTER)
        buffer_append_format(out, ", revision %llu", (unsigned long long)value);
    for (size_t i = 0; ok && i < script->created_count; i++) {
        char id[33];

        snprintf(id, sizeof id, "%016llx%016llx", (unsigned long long)script->created[i].high,
                 (unsigned long long)script->created[i].low);
        buffer_append_format(out, "%s %s", i ? "" : ",", id);
    }
}

void script_poll_response(struct script *script)
{
    scope(buffer_fini) struct buffer value = {0};
    uint64_t number;
    int outcome;

    if (!script->is_waiting)
        return;
    outcome = sim_client_response(script->world->clients[0], &number);
    if (outcome < 0)
        return;
    script->is_waiting = false;
    add_value(script, outcome, number, &value);
    transcript_add_line(&script->transcript, "c1 %s: %s%s", script->order_text,
                        outcome_text(outcome), buffer_text(&value));
}

static void wait_for_response(struct script *script)
{
    uint64_t until_us = script->world->sim.now_us + RESPONSE_TIMEOUT_US;

    while (script->is_waiting && !*script->failure && script->world->sim.now_us < until_us)
        script_advance(script, script->world->sim.now_us + SIM_MS);
    if (script->is_waiting)
        script_fail(script, "no answer came");
}

/* ---- requests */

/* Return the VALUE of `key VALUE` in the statement, or NULL. */
static const char *option(const struct statement *statement, size_t from, const char *key)
{
    for (size_t i = from; i + 1 < statement->count; i++)
        if (!strcmp(statement->words[i], key))
            return statement->words[i + 1];
    return NULL;
}

static bool has(const struct statement *statement, const char *word)
{
    for (const char *const *at = statement->words + 1; *at; at++)
        if (!strcmp(*at, word))
            return true;
    return false;
}

/* Choose the manager to contact: the one named by `at`, else the leader, else the first that is
 * up. */
static size_t manager_for(struct script *script, const struct statement *statement)
{
    const char *at = option(statement, 1, "at");
    struct world *world = script->world;
    struct sim_manager *leader = world_leader(world);

    if (at)
        return script_manager(script, at);
    for (size_t i = 0; i < world->manager_count; i++)
        if (leader ? world->managers[i] == leader : sim_manager_is_up(world->managers[i]))
            return i;
    script_fail(script, "there is no manager to ask");
    return SIZE_MAX;
}

static void send_request(struct script *script, const struct statement *statement, bool waits)
{
    size_t manager = manager_for(script, statement);

    if (manager == SIZE_MAX || *script->failure)
        return;
    script->created_count = 0;
    snprintf(script->order.mark, sizeof script->order.mark, "m%llu",
             (unsigned long long)++script->marks);
    if (!sim_client_request(script->world->clients[0], &script->order,
                            script->world->manager_hosts[manager])) {
        script_fail(script, "the client waits for another answer still");
        return;
    }
    script->is_waiting = true;
    if (waits)
        wait_for_response(script);
}

#define NAME(field, word) snprintf(script->order.field, sizeof script->order.field, "%s", word)

/* Register a service's task definition first, in a separate call. */
static void register_first(struct script *script, const struct statement *statement,
                           const char *family)
{
    const char *cpu = option(statement, 2, "cpu");

    script->order = (struct sim_client_order){.operation = CLIENT_REGISTER};
    NAME(family, family);
    if (cpu)
        script->order.amount = (uint32_t)script_number(script, cpu);
    snprintf(script->order_text, sizeof script->order_text, "register %s", family);
    send_request(script, statement, true);
}

/* Fill in script->order. Return false if this is not a client statement. */
static bool read_order(struct script *script, const struct statement *statement)
{
    static const struct {
        const char *word;
        enum sim_client_operation operation;
        size_t min_words;
    } commands[] = {
        {"register", CLIENT_REGISTER, 2}, {"service", CLIENT_CREATE, 2},
        {"scale", CLIENT_SCALE, 3},       {"deploy", CLIENT_DEPLOY, 2},
        {"delete", CLIENT_DELETE, 2},     {"run-task", CLIENT_RUN, 2},
        {"stop-task", CLIENT_STOP, 2},    {"read", CLIENT_READ, 2},
        {"drain", CLIENT_DRAIN, 2},       {"activate", CLIENT_ACTIVATE, 2},
        {"move", CLIENT_MOVE, 3},         {"restore", CLIENT_RESTORE, 2},
    };
    const char *name = statement->words[1];
    char family[24];
    bool needs_definition;

    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        if (strcmp(commands[i].word, statement->words[0]) != 0)
            continue;
        if (statement->count < commands[i].min_words) {
            script_fail(script, "%s: too few words", commands[i].word);
            return true;
        }
        needs_definition =
            commands[i].operation == CLIENT_CREATE || commands[i].operation == CLIENT_DEPLOY;
        snprintf(family, sizeof family, needs_definition ? "%.16s-family" : "%.23s", name);
        if (needs_definition)
            register_first(script, statement, family);
        script->order = (struct sim_client_order){.operation = commands[i].operation};
        NAME(name, name);
        NAME(family, family);
        return true;
    }
    return false;
}

static void read_details(struct script *script, const struct statement *statement)
{
    const char *count = option(statement, 2, "count");
    const char *token = option(statement, 2, "token");
    const char *within = option(statement, 2, "deadline");
    const char *cpu = option(statement, 2, "cpu");
    struct sim_client_order *order = &script->order;

    if (order->operation == CLIENT_SCALE)
        count = statement->words[2];
    if (order->operation == CLIENT_REGISTER && cpu)
        order->amount = (uint32_t)script_number(script, cpu);
    if (order->operation == CLIENT_SCALE || order->operation == CLIENT_CREATE ||
        order->operation == CLIENT_RUN)
        order->amount = count ? (uint32_t)script_number(script, count) : COUNT_DEFAULT;
    if (token)
        NAME(token, token);
    if (order->operation == CLIENT_DRAIN && within)
        order->amount = (uint32_t)script_number(script, within);
    if (option(statement, 2, "grace"))
        order->grace_s = (uint32_t)script_number(script, option(statement, 2, "grace"));
    if (option(statement, 2, "lease"))
        order->lease_s = (uint32_t)script_number(script, option(statement, 2, "lease"));
    if (option(statement, 2, "failover"))
        order->failover_s = (uint32_t)script_number(script, option(statement, 2, "failover"));
    order->stale = has(statement, "stale");
    order->no_rebalancing = has(statement, "unmoved");
    order->has_members = has(statement, "members");
    order->is_gone = has(statement, "gone");
    order->is_held = has(statement, "held");
    if (order->operation == CLIENT_MOVE && statement->count > 2)
        NAME(worker, statement->words[2]);
    if (order->operation == CLIENT_STOP) {
        const char *id = transcript_task(&script->transcript, statement->words[1]);

        if (id)
            NAME(task, id);
        else
            script_fail(script, "%s: no such task was shown", statement->words[1]);
    }
}

/* Return the statement without its first word. */
static struct statement without_first_word(const struct statement *statement)
{
    struct statement rest = *statement;

    for (size_t i = 0; i < statement->count; i++)
        rest.words[i] = statement->words[i + 1];
    rest.count--;
    snprintf(rest.shown, sizeof rest.shown, "%s",
             statement->shown + strlen(statement->words[0]) + 1);
    return rest;
}

static bool run_request(struct script *script, const struct statement *statement, bool waits)
{
    bool is_again = !strcmp(statement->words[0], "again");

    if (!is_again) {
        if (!read_order(script, statement))
            return false;
        read_details(script, statement);
    }
    snprintf(script->order_text, sizeof script->order_text, "%s", statement->shown);
    if (!*script->failure)
        send_request(script, statement, waits);
    return true;
}

bool script_client(struct script *script, const struct statement *statement)
{
    struct statement rest;

    if (strcmp(statement->words[0], "begin") != 0 || statement->count < 2)
        return run_request(script, statement, true);
    rest = without_first_word(statement);
    transcript_add_line(&script->transcript, "c1 %s: begun", rest.shown);
    return run_request(script, &rest, false);
}
