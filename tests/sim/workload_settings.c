/* The work is that all voters and standbys report a new value as the one that they use. Each takes
 * one step for that: it configures its components, once in the life of its process. */
#include "tests/sim/workload_settings.h"

#include <inttypes.h>

#include "server/api/operator/settings/catalog.h"
#include "server/api/operator/settings/stored.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/manager/components/lifecycle.h"
#include "server/manager/manager_internal.h"
#include "server/manager/settings/sync.h"
#include "tests/sim/api_client.h"
#include "tests/sim/sim_manager_internal.h"
#include "tests/sim/world.h"

#define NAME  "scale-in-after-ms"
#define VALUE "setting %s"

enum {
    TICK_US = SIM_S,
    CHANGE_PPM = 20000, /* Per tick. */
    FIRST_VALUE = 400000,
};

/* What the controller uses of a manager's process. */
struct settings_process {
    struct manager manager;
    uint64_t number;   /* Counts the processes of all managers. */
    bool awaits_level; /* As in the options that it uses. */
    char used[16];     /* Their value of NAME. */
};

struct settings_workload {
    struct workload workload;
    struct api_client client;
    struct settings_process *processes[PLAN_MANAGERS]; /* The last of each manager, or NULL. */
    uint64_t process_count;
    unsigned sent; /* Each request has a new value. */
    char *due;     /* The stored value, until all have reported it; otherwise NULL. */
};

/* ---- a manager's components */

static void report_use(struct settings_workload *settings, const struct sim_manager *manager,
                       const struct manager_options *options)
{
    const char *value = options->values[setting_named(NAME) - setting_catalog];
    struct settings_process *process = settings->processes[manager->config.number - 1];
    /* When the level rises, a manager applies the same settings again. */
    const bool is_for_level =
        process->awaits_level != options->awaits_level && text_equals(value, process->used);

    if (value && !is_for_level)
        workload_report(&settings->workload, FACT_WORK_STEP, process->number, VALUE, value);
    process->awaits_level = options->awaits_level;
    snprintf(process->used, sizeof process->used, "%s", value ?: "");
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
__typeof__(components_configure) __wrap_components_configure;
__typeof__(components_api_settings) __wrap_components_api_settings;
__typeof__(api_set_settings) __wrap_api_set_settings;
__typeof__(runner_start) __wrap_runner_start;
__typeof__(core_loop_wake) __wrap_core_loop_wake;

char *__wrap_components_configure(struct components *components,
                                  const struct manager_options *options)
{
    (void)components;
    report_use((struct settings_workload *)sim_controller_workload(), sim_controller_manager(),
               options);
    return NULL;
}

const struct api_settings *__wrap_components_api_settings(const struct components *components)
{
    (void)components;
    return NULL;
}

void __wrap_api_set_settings(struct api *api, const struct api_settings *settings)
{
    (void)api, (void)settings;
}

int __wrap_runner_start(struct runner *runner)
{
    (void)runner;
    return 0;
}

void __wrap_core_loop_wake(struct core_loop *loop)
{
    (void)loop;
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void process_free(struct settings_process *process)
{
    if (process)
        settings_sync_free(process->manager.settings);
    free(process);
}

static void add_controllers(struct workload *workload, struct sim_manager *simulated)
{
    struct settings_workload *settings = (struct settings_workload *)workload;
    struct settings_process **process = &settings->processes[simulated->config.number - 1];
    struct manager *manager;

    process_free(*process);
    *process = mem_new(struct settings_process);
    (*process)->number = ++settings->process_count;
    manager = &(*process)->manager;
    manager->store.env = simulated->env;
    manager->startup.self = simulated->self;
    for (size_t i = 0; i < setting_count; i++)
        must_do(!manager_options_set(&manager->options, &setting_catalog[i], NULL));
    must_succeed(settings_sync_open(manager, &manager->settings));
    manager->core = simulated->core;
    report_use(settings, simulated, &manager->options);
    sim_controllers_add(simulated, workload, settings_sync_controller(manager->settings));
}

/* ---- reports */

struct report_count {
    const Operator__StoredSettings *stored;
    const char *value;
    uint64_t members, reports;
};

static void count_report(void *context, const struct member *member, bool answers)
{
    struct report_count *count = context;
    scope(text_free) char *id = mem_format("%016" PRIx64, member->id);

    (void)answers;
    if (member->role == MEMBER_SPARE)
        return;
    count->members++;
    for (size_t i = 0; i < count->stored->n_managers; i++) {
        const Operator__ManagerSettings *report = count->stored->managers[i];

        count->reports +=
            text_equals(report->id, id) &&
            text_equals(setting_value_in(report->active, report->n_active, NAME), count->value);
    }
}

static void end_work(struct settings_workload *settings, uint64_t steps)
{
    workload_report(&settings->workload, FACT_WORK_DONE, steps, VALUE, settings->due);
    free(steal(settings->due));
}

static void check_reports(struct settings_workload *settings, struct sim_manager *leader)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    struct report_count count = {.value = settings->due};

    must_succeed(sim_manager_read(leader, &txn));
    must_succeed(stored_settings_get(txn, &stored));
    count.stored = stored;
    core_each_member(leader->core, count_report, &count);
    if (count.reports == count.members)
        end_work(settings, count.members);
}

/* ---- the workload */

/* A value that is replaced need not reach the other managers any more. */
static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    struct settings_workload *settings = (struct settings_workload *)workload;

    (void)txn;
    if (command->body_case != COMMAND__COMMAND__BODY_CHANGE_SETTINGS ||
        command->change_settings->request_case != COMMAND__CHANGE_SETTINGS__REQUEST_UPDATE_SETTINGS)
        return;
    if (settings->due)
        end_work(settings, 0);
    settings->due = mem_string(command->change_settings->update_settings->set[0]->value);
    workload_report(workload, FACT_WORK_DUE, 0, VALUE, settings->due);
}

static uint64_t tick(struct workload *workload)
{
    static const struct api_step update = {.action = "UpdateSettings",
                                           "'set':[{'name':'" NAME "','value':'$'}]"};
    struct settings_workload *settings = (struct settings_workload *)workload;
    struct sim_manager *leader = world_leader(workload->world);

    if (leader && settings->due)
        check_reports(settings, leader);
    if (api_client_poll(&settings->client) && workload_injects(workload, CHANGE_PPM)) {
        scope(text_free) char *value = mem_format("%u", FIRST_VALUE + settings->sent++);

        api_client_send(&settings->client, &update, value);
    }
    return TICK_US;
}

static void settings_workload_free(struct workload *workload)
{
    struct settings_workload *settings = (struct settings_workload *)workload;

    for (size_t i = 0; i < PLAN_MANAGERS; i++)
        process_free(settings->processes[i]);
    free(settings->due);
    free(settings);
}

struct workload *workload_settings_new(struct world *world)
{
    static const struct workload_type type = {.tick = tick,
                                              .applied = applied,
                                              .add_controllers = add_controllers,
                                              .free = settings_workload_free};
    struct settings_workload *settings = mem_new(struct settings_workload);

    settings->workload.type = &type;
    api_client_init(&settings->client, world, "settings", NULL, 0);
    return &settings->workload;
}
