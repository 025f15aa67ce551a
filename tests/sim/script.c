#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/system/log.h"
#include "tests/sim/script_internal.h"

enum {
    WITHIN_US = 30 * SIM_S, /* Timeout of `run until` without `within`. */
    STEP_US = 10 * SIM_MS,  /* Interval between checks of a condition. */
};

void script_fail(struct script *script, const char *format, ...)
{
    va_list args;
    int head;

    if (*script->failure)
        return;
    head = snprintf(script->failure, sizeof script->failure, "line %u: ", script->line);
    va_start(args, format);
    vsnprintf(script->failure + head, sizeof script->failure - (size_t)head, format, args);
    va_end(args);
}

/* ---- parsing arguments */

uint64_t script_number(struct script *script, const char *word)
{
    char *end;
    uint64_t number = strtoull(word, &end, 10);

    if (end == word || (*end && strcmp(end, "%") != 0))
        script_fail(script, "%s is no number", word);
    return number;
}

uint64_t script_duration_us(struct script *script, const char *word)
{
    static const struct {
        const char *unit;
        uint64_t us;
    } units[] = {{"us", 1}, {"ms", SIM_MS}, {"s", SIM_S}, {"min", 60 * (uint64_t)SIM_S}};
    char *end;
    uint64_t number = strtoull(word, &end, 10);

    for (size_t i = 0; end != word && i < sizeof units / sizeof *units; i++)
        if (!strcmp(units[i].unit, end))
            return number * units[i].us;
    script_fail(script, "%s is no time: say 300ms, or 20s", word);
    return 0;
}

bool script_is_manager(const char *word)
{
    return (*word == 'm' && isdigit((unsigned char)word[1])) || !strcmp(word, "leader") ||
           !strcmp(word, "old") || !strcmp(word, "follower");
}

static size_t index_of(const struct world *world, const struct sim_manager *manager)
{
    for (size_t i = 0; i < world->manager_count; i++)
        if (world->managers[i] == manager)
            return i;
    return SIZE_MAX;
}

/* Return the first running voter that is not the leader. */
static size_t find_follower(const struct world *world)
{
    for (size_t i = 0; i < world->manager_count; i++) {
        struct core_status status;

        if (sim_manager_status(world->managers[i], &status) && status.role == MEMBER_VOTER &&
            world->managers[i] != world_leader(world))
            return i;
    }
    return SIZE_MAX;
}

size_t script_manager(struct script *script, const char *word)
{
    struct world *world = script->world;
    size_t index = SIZE_MAX;

    if (!strcmp(word, "leader"))
        index = script->old = index_of(world, world_leader(world));
    else if (!strcmp(word, "old"))
        index = script->old;
    else if (!strcmp(word, "follower"))
        index = find_follower(world);
    else if (script_is_manager(word))
        index = strtoul(word + 1, NULL, 10) - 1;
    if (index >= world->manager_count) {
        script_fail(script, "there is no manager %s", word);
        return SIZE_MAX;
    }
    return index;
}

struct sim_worker *script_worker(struct script *script, const char *word)
{
    size_t index = *word == 'w' && isdigit((unsigned char)word[1]) ? strtoul(word + 1, NULL, 10) - 1
                                                                   : SIZE_MAX;

    return index < script->world->plan.workers ? script->world->workers[index] : NULL;
}

/* ---- time */

/* Trace the facts that get their own line. Time does not advance within a line of facts. */
static void trace_fact(struct sim *sim, const struct fact *fact)
{
    static const char *const ends[] = {[END_ORDERED] = "asked",
                                       [END_SELF] = "by itself",
                                       [END_POWER] = "without power",
                                       [END_LEASE] = "with its lease"};

    switch (fact->kind) {
    case FACT_UP:
        sim_trace(sim, "m%u up applied=%llu", fact->node, (unsigned long long)fact->at.index);
        break;
    case FACT_DOWN:
        sim_trace(sim, "m%u down", fact->node);
        break;
    case FACT_LEADS:
        sim_trace(sim, "m%u %s term=%llu", fact->node, fact->leads.ready ? "leads" : "elected",
                  (unsigned long long)fact->leads.term);
        break;
    case FACT_FOLLOWS:
        sim_trace(sim, "m%u follows", fact->node);
        break;
    case FACT_ORDER:
        sim_trace(sim, "w%u obeys term=%llu", fact->node, (unsigned long long)fact->order.term);
        break;
    case FACT_START:
        sim_trace(sim, "w%u runs %016llx%016llx%s%s", fact->node,
                  (unsigned long long)fact->run.id.high, (unsigned long long)fact->run.id.low,
                  *fact->run.member ? " as " : "", fact->run.member);
        break;
    case FACT_END:
        sim_trace(sim, "w%u ends %016llx%016llx %s", fact->node,
                  (unsigned long long)fact->run.id.high, (unsigned long long)fact->run.id.low,
                  ends[fact->run.how]);
        break;
    case FACT_DIRECTORY:
        sim_trace(sim, "w%u has %s version=%llu", fact->node, fact->volume.name,
                  (unsigned long long)fact->volume.version);
        break;
    default:
        break;
    }
}

static void trace_voters(struct sim *sim, const struct fact *fact)
{
    struct buffer text = {0};

    if (fact->kind != FACT_VOTERS)
        return;
    for (unsigned number = 1; number <= FACT_MANAGERS_MAX; number++)
        if (fact->voters.bits >> (number - 1) & 1)
            buffer_append_format(&text, " m%u", number);
    sim_trace(sim, "m%u voters%s", fact->node, buffer_text(&text));
    buffer_fini(&text);
}

static void on_fact(void *context, const struct fact *fact)
{
    struct script *script = context;

    if (script->world) {
        trace_fact(&script->world->sim, fact);
        trace_voters(&script->world->sim, fact);
    }
    transcript_learn(&script->transcript, fact);
    script->has_seen[fact->kind] = true;
    if (fact->kind == FACT_START)
        script->starts++;
    if (fact->kind == FACT_RETURN &&
        (fact->returned.outcome == RETURN_NOTHING || fact->returned.outcome == RETURN_UNKNOWN))
        script->lost++;
    if (fact->kind == FACT_MADE && fact->node == 1 && script->created_count < CREATED_MAX)
        script->created[script->created_count++] = fact->made.id;
}

void script_begin(struct script *script)
{
    struct world_config config = {.plan = &script->plan,
                                  .dir = script->dir,
                                  .trace = script->transcript.trace,
                                  .on_fact = on_fact,
                                  .context = script};

    if (script->world)
        return;
    script->world = world_new(&config);
    script->transcript.sim = &script->world->sim;
    sim_client_idle(script->world->clients[0]);
}

void script_advance(struct script *script, uint64_t until_us)
{
    struct world *world = script->world;

    while (!*script->failure && sim_step(&world->sim, until_us)) {
        script_poll_response(script);
        if (world_found(world))
            script_fail(script, "%s: %s", world_found(world)->name, world_found(world)->text);
    }
}

/* ---- run, expect */

static void record_condition(struct script *script, const struct statement *statement,
                             const char *word)
{
    const char *what = strstr(statement->shown, word);

    transcript_add_line(&script->transcript, "-- %s", what ? what + strlen(word) + 1 : "");
}

/* "run until CONDITION [within DURATION]" */
static void run_until(struct script *script, const struct statement *statement)
{
    struct sim *sim = &script->world->sim;
    uint64_t within_us = WITHIN_US, end_us;
    size_t end = 2;
    bool holds;

    memset(script->has_seen, 0, sizeof script->has_seen);
    holds = script_holds(script, statement, 2, &end);
    if (!*script->failure && statement->count == end + 2)
        within_us = script_duration_us(script, statement->words[end + 1]);
    end_us = sim->now_us + within_us;
    while (!holds && !*script->failure && sim->now_us < end_us) {
        script_advance(script, sim->now_us + STEP_US);
        holds = script_holds(script, statement, 2, &end);
    }
    if (holds)
        record_condition(script, statement, "until");
    else
        script_fail(script, "it did not come: %s", statement->shown);
}

static void run(struct script *script, const struct statement *statement)
{
    if (statement->count > 2 && !strcmp(statement->words[1], "until"))
        run_until(script, statement);
    else if (statement->count == 2)
        script_advance(script,
                       script->world->sim.now_us + script_duration_us(script, statement->words[1]));
    else
        script_fail(script, "run for how long, or until what?");
}

static void expect(struct script *script, const struct statement *statement)
{
    size_t end;

    if (statement->count < 2 || !script_holds(script, statement, 1, &end))
        script_fail(script, "it is not so: %s", statement->shown);
    else
        transcript_add_line(&script->transcript, "-- %s", statement->shown);
}

/* ---- statements */

static void run_statement(struct script *script, const struct statement *statement)
{
    if (statement->count == 0 || script_setup(script, statement))
        return;
    script_begin(script);
    if (!strcmp(statement->words[0], "run"))
        run(script, statement);
    else if (!strcmp(statement->words[0], "expect"))
        expect(script, statement);
    else if (!script_order(script, statement) && !script_client(script, statement))
        script_fail(script, "there is no such word: %s", statement->words[0]);
}

/* Split the text between `from` and `end` into words. Fails the script if the text is too long. */
static void split(struct script *script, const char *from, const char *end, struct statement *out)
{
    char *rest = NULL;

    *out = (struct statement){.count = 0};
    if ((size_t)(end - from) >= STATEMENT_CHARS) {
        script_fail(script, "a statement may have %d characters", STATEMENT_CHARS - 1);
        return;
    }
    snprintf(out->text, sizeof out->text, "%.*s", (int)(end - from), from);
    for (char *word = strtok_r(out->text, " \t", &rest); word && out->count < WORDS_MAX;
         word = strtok_r(NULL, " \t", &rest)) {
        size_t shown = strlen(out->shown);

        snprintf(out->shown + shown, sizeof out->shown - shown, "%s%s", shown ? " " : "", word);
        out->words[out->count++] = word;
    }
}

static void run_statements(struct script *script, const char *text)
{
    script->line = 1;
    for (const char *at = text; *at && !*script->failure;) {
        const char *end = at + strcspn(at, *at == '#' ? "\n" : ";\n");
        struct statement statement;

        if (*at != '#') {
            split(script, at, end, &statement);
            run_statement(script, &statement);
        }
        script->line += *end == '\n';
        at = *end ? end + 1 : end;
    }
}

/* ---- lifecycle */

static void set_defaults(struct sim_plan *plan)
{
    plan->seed = 1;
    plan->managers = 3;
    plan->workers = 3;
    plan->clients = 1;
    plan->zones = PLAN_ZONES;
    plan->placed = true;
    for (size_t i = 0; i < PLAN_MANAGERS; i++)
        plan->manager_zones[i] = (uint8_t)(i % 3);
    for (size_t i = 0; i < PLAN_WORKERS; i++)
        plan->worker_zones[i] = (uint8_t)(i % 3);
    plan->election_ms = 300;
    plan->raft_heartbeat_ms = 50;
    plan->worker_heartbeat_ms = 1000;
    plan->worker_lost_ms = 3000;
    plan->manager_lost_ms = 10000;
    plan->voters = 3;
    plan->worker_flapping_ms = 30000;
    plan->net = (struct net_quality){
        .near_us = 100, .far_us = 500, .jitter_us = 50, .resend_us = 200 * SIM_MS};
    plan->disk_us = 300;
    plan->task_start_us = 200 * SIM_MS;
    plan->think_us = 100 * SIM_MS;
    plan->services = plan->families = 1;
    plan->quiet_us = 60 * SIM_S;
}

static void finish(struct script *script)
{
    if (!script->world)
        return;
    if (!*script->failure)
        world_finish(script->world);
    if (world_found(script->world))
        script_fail(script, "%s: %s", world_found(script->world)->name,
                    world_found(script->world)->text);
    if (check_undecided(script->world->check) > 0)
        script_fail(script, "nobody can say whether the calls are linearizable");
    script->transcript.topic_count = 0; /* Keep the shutdown out of the transcript. */
    world_free(script->world);
}

bool script_run(const char *text, const char *dir, struct buffer *out,
                char out_failure[SCRIPT_FAILURE_CHARS])
{
    struct script *script = mem_new(struct script);
    bool ok;

    set_defaults(&script->plan);
    script->dir = dir;
    script->old = SIZE_MAX;
    transcript_init(&script->transcript);
    log_setup("sim", LOG_INFO);
    run_statements(script, text);
    finish(script);
    buffer_append(out, script->transcript.lines.base, script->transcript.lines.len);
    ok = !*script->failure;
    snprintf(out_failure, SCRIPT_FAILURE_CHARS, "%s", script->failure);
    transcript_fini(&script->transcript);
    free(script);
    return ok;
}
