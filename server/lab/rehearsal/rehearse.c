#include "server/lab/rehearsal/rehearse.h"

#include "server/base/mem.h"
#include "server/lab/load/history.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/play/play.h"

bool play_sleep(struct rehearsal *rehearsal, unsigned ms)
{
    int64_t until = timeline_now_ms() + ms;

    while (!rehearsal->interrupted && timeline_now_ms() < until)
        rehearsal->interrupted = ready_pause();
    return !rehearsal->interrupted;
}

static void run_check(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    switch (step->condition) {
    case SCENARIO_SUCCEEDS:
        play_check_command(rehearsal, step);
        return;
    case SCENARIO_PRINTS:
    case SCENARIO_PRINTED:
        play_check_output(rehearsal, step);
        return;
    case SCENARIO_OPS_COMPLETE:
    case SCENARIO_OPS_KEPT:
    case SCENARIO_OPS_ONCE:
    case SCENARIO_OPS_LINEARIZABLE:
        play_check_operations(rehearsal, step);
        return;
    default:
        play_expect(rehearsal, step);
    }
}

static void run_step(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    timeline_log(rehearsal->timeline, TIMELINE_STEP, rehearsal->step_index, "%s", step->text);
    switch (step->kind) {
    case SCENARIO_SERVICE:
        play_service(rehearsal, step);
        return;
    case SCENARIO_DEPLOY:
        play_deploy(rehearsal, step);
        return;
    case SCENARIO_LOAD:
        play_load(rehearsal, step);
        return;
    case SCENARIO_RESET_STATS:
        play_reset_stats(rehearsal, step);
        return;
    case SCENARIO_LOAD_COMMAND:
        play_load_command(rehearsal, step);
        return;
    case SCENARIO_EXEC:
        play_exec(rehearsal, step);
        return;
    case SCENARIO_COMPOSE:
        play_compose(rehearsal, step);
        return;
    case SCENARIO_WATCH:
        return;
    case SCENARIO_CHAOS:
        play_chaos(rehearsal, step);
        return;
    case SCENARIO_ORDER:
    case SCENARIO_FAULT:
    case SCENARIO_HEAL:
        play_order(rehearsal, step);
        return;
    case SCENARIO_PAUSE:
        play_sleep(rehearsal, step->ms);
        return;
    case SCENARIO_WAIT:
    case SCENARIO_EXPECT:
        run_check(rehearsal, step);
        return;
    }
}

struct rehearsal *rehearsal_open(const struct scenario *scenario,
                                 const struct rehearsal_options *options, struct timeline *timeline)
{
    struct rehearsal *rehearsal = mem_new(struct rehearsal);
    json_t *status;

    *rehearsal = (struct rehearsal){.scenario = scenario,
                                    .options = *options,
                                    .api = {options->endpoint, PLAY_API_TIMEOUT_MS, false},
                                    .timeline = timeline};
    status = play_status(rehearsal);
    play_note_term(rehearsal, status);
    json_decref(status);
    rng_seed(&rehearsal->rng, options->seed);
    if (scenario->has_history)
        rehearsal->history = history_new(scenario->layout, timeline->start_ms, options->seed);
    return rehearsal;
}

void rehearsal_run(struct rehearsal *rehearsal, size_t first)
{
    const struct scenario *scenario = rehearsal->scenario;

    for (size_t i = first; i < scenario->step_count && !rehearsal->interrupted; i++) {
        size_t failures = timeline_count(rehearsal->timeline, TIMELINE_FAILED);

        rehearsal->step_index = i;
        run_step(rehearsal, &scenario->steps[i]);
        if (rehearsal->options.stops_early && scenario_is_check(&scenario->steps[i]) &&
            timeline_count(rehearsal->timeline, TIMELINE_FAILED) > failures)
            break;
    }
}

bool rehearsal_close(struct rehearsal *rehearsal)
{
    bool is_complete;

    play_end_loads(rehearsal);
    play_end_deployments(rehearsal);
    json_decref(rehearsal->variables);
    history_free(rehearsal->history);
    for (size_t i = 0; i < SCENARIO_SERVICES_MAX; i++) {
        service_tasks_fini(&rehearsal->services[i].seen);
        free(rehearsal->services[i].deployed_arn);
    }
    is_complete = !rehearsal->interrupted;
    free(rehearsal);
    return is_complete;
}

bool rehearse(const struct scenario *scenario, struct rehearsal_options options,
              struct timeline *timeline, struct watched *out)
{
    const struct layout_options *lab = &scenario->layout->options;
    scope(text_free) char *endpoint = mem_format("http://%s:%u", lab->api_host, lab->api_port);
    struct rehearsal *rehearsal;
    struct watch *watch;
    bool is_complete;

    options.endpoint = endpoint;
    timeline->start_ms = timeline_now_ms();
    watch = watch_new(options.dir, endpoint, scenario, timeline->start_ms);
    rehearsal = rehearsal_open(scenario, &options, timeline);
    rehearsal_run(rehearsal, 0);
    is_complete = rehearsal_close(rehearsal);
    watch_end(watch, out);
    return is_complete;
}
