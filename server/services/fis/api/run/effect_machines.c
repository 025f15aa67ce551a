/* The actions that workers and managers carry out. Each is an injection (impair/injections.h). */
#include <string.h>

#include "server/api/ecs/task/apply.h"
#include "server/api/impair/inject.h"
#include "server/api/impair/injections.h"
#include "server/model/task/attributes.h"
#include "server/model/task/fault_injection.h"
#include "server/services/fis/api/machines/sources.h"
#include "server/services/fis/api/run/effect.h"

enum { PROTOCOL_TCP = 6, PROTOCOL_UDP = 17 };

#define NEW(Type, type) ((Impair__##Type *)message_new(&impair__##type##__descriptor))

/* ---- the fault; a parameter that the action does not have reads as NULL or 0 */

static uint32_t number(const Fis__ExperimentAction *action, const char *name)
{
    return parameter_number(action_parameter(action, name));
}

static bool parameter_is(const Fis__ExperimentAction *action, const char *name, const char *value)
{
    return text_same(action_parameter(action, name), value);
}

static Impair__Packets *packets_of(const Fis__ExperimentAction *action)
{
    Impair__Packets *packets = NEW(Packets, packets);

    packets->delay_ms = number(action, "delayMilliseconds");
    packets->jitter_ms = number(action, "jitterMilliseconds");
    packets->port = number(action, "port");
    packets->loss_percent = packets->port ? 100 : number(action, "lossPercent");
    packets->is_ingress = parameter_is(action, "trafficType", "ingress");
    if (packets->port)
        packets->protocol = parameter_is(action, "protocol", "udp") ? PROTOCOL_UDP : PROTOCOL_TCP;
    return packets;
}

/* The caller frees the result. */
static Impair__Fault *fault_of(const Fis__ExperimentAction *action)
{
    Impair__Fault *fault = NEW(Fault, fault);

    if (action_type_named(action->action_id)->effect == EFFECT_POWER_LOSS) {
        fault->kind_case = IMPAIR__FAULT__KIND_POWER_LOSS;
        fault->power_loss = NEW(PowerLoss, power_loss);
    } else if (text_same(action->action_id, "aws:ecs:task-cpu-stress")) {
        fault->kind_case = IMPAIR__FAULT__KIND_CPU_STRESS;
        fault->cpu_stress = NEW(CpuStress, cpu_stress);
        fault->cpu_stress->percent = number(action, "percent");
        fault->cpu_stress->workers = number(action, "workers");
    } else if (text_same(action->action_id, "aws:ecs:task-io-stress")) {
        fault->kind_case = IMPAIR__FAULT__KIND_IO_STRESS;
        fault->io_stress = NEW(IoStress, io_stress);
        fault->io_stress->percent = number(action, "percent");
        fault->io_stress->workers = number(action, "workers");
    } else if (text_same(action->action_id, "aws:ecs:task-kill-process")) {
        fault->kind_case = IMPAIR__FAULT__KIND_KILL_PROCESS;
        fault->kill_process = NEW(KillProcess, kill_process);
        text_set(&fault->kill_process->name, action_parameter(action, "processName"));
        fault->kill_process->is_forced = parameter_is(action, "signal", "SIGKILL");
    } else {
        fault->kind_case = IMPAIR__FAULT__KIND_PACKETS;
        fault->packets = packets_of(action);
    }
    return fault;
}

static uint64_t duration_ms_of(const Fis__ExperimentAction *action)
{
    return parameter_duration_ms(text_or(action_parameter(action, "duration"),
                                         action_parameter(action, "startInstancesAfterDuration")));
}

/* ---- the injection's parts; anything that is already down gets none */

static Impair__Part *add_part(Impair__Injection *injection, const char *name)
{
    Impair__Part *part = NEW(Part, part);

    text_set(&part->name, name);
    ADD(injection, parts, part);
    return part;
}

static void add_managers(const struct run *run, const Experiment__Step *step,
                         Impair__Injection *injection)
{
    for (size_t i = 0; i < run->command->n_managers; i++) {
        const Experiment__Manager *manager = run->command->managers[i];

        for (size_t j = 0; j < step->n_managers; j++)
            if (step->managers[j] == manager->id && manager->id && manager->answers)
                add_part(injection, manager->name)->manager = manager->id;
    }
}

/* `task_id` is "" for the whole machine. */
static int add_worker(struct apply *a, uint64_t worker_seq, const char *task_id,
                      Impair__Injection *injection, char **out_problem)
{
    const State__Worker *worker;
    Impair__Part *part;
    int r = read_worker(a, worker_seq, &worker);

    if (r != 0 || worker->silent_ms)
        return r < 0 ? err_up(r) : 0;
    if (!attribute_find(worker, FAULT_INJECTION_ATTRIBUTE)) {
        *out_problem = mem_format("Worker %s takes no faults: start it with --fault-injection, "
                                  "which version 0.1.0 does not have.",
                                  worker->name);
        return 0;
    }
    part = add_part(injection, worker->name);
    text_set(&part->worker_id, worker->id);
    text_set(&part->task_id, task_id);
    return 0;
}

static int add_task(struct apply *a, uint64_t task_seq, Impair__Injection *injection,
                    char **out_problem)
{
    struct task_pair pair;
    int r = task_load(a, task_seq, &pair);

    if (r != 0 || pair.status->state != STATE__TASK_STATE__TASK_RUNNING)
        return r < 0 ? err_up(r) : 0;
    return err_up(add_worker(a, pair.task->worker_seq, pair.task->id, injection, out_problem));
}

static int add_parts(struct run *run, Fis__ExperimentAction *action, const Experiment__Step *step,
                     Impair__Injection *injection, char **out_problem)
{
    size_t managers;
    int r = 0;

    add_managers(run, step, injection);
    managers = injection->n_parts;
    for (size_t i = 0; r == 0 && !*out_problem && i < step->n_worker_seqs; i++)
        r = add_worker(run->a, step->worker_seqs[i], "", injection, out_problem);
    for (size_t i = 0; r == 0 && !*out_problem && i < step->n_task_seqs; i++)
        r = add_task(run->a, step->task_seqs[i], injection, out_problem);
    if (r == 0 && !*out_problem && injection->n_parts == 0)
        *out_problem = mem_string("All of its target has stopped since the experiment began.");
    if (step->n_task_seqs > 0)
        effect_set_reason(run, action, "Tasks hit: %zu of %zu.", injection->n_parts,
                          step->n_task_seqs);
    else
        effect_set_reason(
            run, action, "Without power: %zu of %zu workers, and %zu of %zu managers.",
            injection->n_parts - managers, step->n_worker_seqs, managers, step->n_managers);
    return err_up(r);
}

/* ---- the effect */

static int begin(struct run *run, Fis__ExperimentAction *action, Experiment__Step *step,
                 char **out_problem)
{
    scope(injection_free) Impair__Injection *injection = NEW(Injection, injection);
    const char *sources = action_parameter(action, "sources");
    int r = 0;

    text_set(&injection->experiment_id, run->shown->id);
    injection->fault = fault_of(action);
    injection->duration_ms = duration_ms_of(action);
    if (sources)
        r = sources_add(run->a->txn, sources, injection->fault->packets, out_problem);
    if (r == 0)
        r = add_parts(run, action, step, injection, out_problem);
    if (r == 0 && !*out_problem)
        r = injection_add(run->a, injection);
    step->injection_seq = injection->seq;
    step->until_ms = run->a->now_ms + injection->duration_ms;
    return err_up(r);
}

static int check_injection(struct txn *txn, const Experiment__Step *step, uint64_t now_ms,
                           struct progress *out)
{
    scope(injection_free) Impair__Injection *injection = NULL;
    int r = table_get(txn, &injection_table, key_number(step->injection_seq), &injection);

    if (r == 0)
        out->is_done = injection_is_done(injection, now_ms, &out->problem);
    if (r > 0)
        out->problem = mem_string("The record of its fault is gone.");
    return r < 0 ? err_up(r) : 0;
}

static int end(struct run *run, const Fis__ExperimentAction *action, Experiment__Step *step)
{
    (void)action;
    return err_up(injection_end(run->a, step->injection_seq));
}

const struct effect effect_on_machines = {begin, check_injection, end};
