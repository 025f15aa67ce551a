/*
 * `cais machines reboot`. It only requests each reboot and waits. The machine drains and resumes by
 * itself (server/worker/shutdown.h), so an interrupted command leaves nothing to undo.
 *
 * Functions that return a string return NULL on success, or a message that the caller frees.
 */
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/machines/machines.h"
#include "server/cli/reply.h"
#include "server/net/address.h"
#include "server/system/clock.h"
#include "server/system/duration.h"
#include "server/system/procfs.h"

enum {
    NAMES_MAX = 1000,
    POLL_MS = 500,
    /* The cluster must stay ready for this long, which outlasts the managers' stale reports. */
    SETTLE_MS = 3000,
};

struct machine {
    Ask__Machine *described;
    json_t *nodes; /* Workers and managers. The first names the machine, and gets the request. */
    const char *outcome;
};

struct rollout {
    struct operate operate;
    struct readiness readiness;
    const char *names[NAMES_MAX];
    size_t name_count;
    bool is_dry_run;
    uint64_t timeout_ms;
    char own_boot_id[PROCFS_BOOT_ID_SIZE];

    struct machine *machines;
    size_t machine_count;
};

static bool is_manager(const json_t *node)
{
    return reply_text(node, "role") != NULL;
}

static const char *kind_of(const json_t *node)
{
    return is_manager(node) ? "manager" : "worker";
}

static char *node_problem(const json_t *node, const char *problem)
{
    return mem_format("%s %s: %s", kind_of(node), reply_text(node, "name"), problem);
}

static const json_t *first_node(const struct machine *machine)
{
    return json_array_get(machine->nodes, 0);
}

static const char *name_of(const struct machine *machine)
{
    return reply_text(first_node(machine), "name");
}

static bool is_own(const struct rollout *rollout, const struct machine *machine)
{
    return strcmp(machine->described->boot_id, rollout->own_boot_id) == 0;
}

static void print_progress(const struct rollout *rollout, const char *subject, const char *text)
{
    FILE *to = rollout->operate.json ? stderr : stdout;

    fprintf(to, "%s: %s\n", subject, text);
    fflush(to);
}

/* ---- finding the machines */

static char *add_node(struct rollout *rollout, json_t *node)
{
    scope(machine_reply_fini) struct machine_reply reply =
        machine_describe(&rollout->operate, node);
    struct machine *machine, *end;

    if (reply.problem)
        return mem_format("%s %s: %s. Fix that, or use --ignore", kind_of(node),
                          reply_text(node, "name"), reply.problem);
    machine = rollout->machines =
        mem_resize(rollout->machines, rollout->machine_count + 1, sizeof *machine);
    end = machine + rollout->machine_count;
    while (machine < end && strcmp(machine->described->boot_id, reply.machine->boot_id) != 0)
        machine++;
    if (machine == end) {
        *machine = (struct machine){steal(reply.machine), json_pack("[O]", node), "pending"};
        rollout->machine_count++;
    } else if (reply.machine->can_reboot && !machine->described->can_reboot) {
        machine->described->can_reboot = true;
        json_array_insert(machine->nodes, 0, node);
    } else {
        json_array_append(machine->nodes, node);
    }
    return NULL;
}

static bool is_at_address_of(const json_t *manager, const struct machine *machine)
{
    const char *text = reply_text(manager, "address");
    struct sockaddr_storage address;
    char host[ADDRESS_TEXT];

    return text && address_parse(text, &address, NULL) == 0 &&
           (address_is_loopback((const struct sockaddr *)&address) ||
            text_in_array(address_host(&address, host), machine->described->addresses,
                          machine->described->n_addresses));
}

/* Return the manager's machine, or NULL if it is not known to be among those to reboot. */
static const struct machine *machine_of(const struct rollout *rollout, const json_t *manager)
{
    for (size_t i = 0; i < rollout->machine_count; i++) {
        const struct machine *machine = &rollout->machines[i];

        if (is_at_address_of(manager, machine) || machines_list_has(machine->nodes, manager))
            return machine;
    }
    return NULL;
}

static char *add_all(struct rollout *rollout, const json_t *nodes)
{
    char *problem = NULL;

    for (size_t i = 0; i < json_array_size(nodes) && !problem; i++) {
        json_t *node = json_array_get(nodes, i);

        if (!readiness_ignores(&rollout->readiness, reply_text(node, "name")) &&
            (is_manager(node) ? !machine_of(rollout, node) : listed_worker_is_member(node)))
            problem = add_node(rollout, node);
    }
    return problem || rollout->machine_count > 0 ? problem : mem_string("all machines are ignored");
}

/* Add the workers with this name or, if there is none, the manager. */
static char *add_named(struct rollout *rollout, const json_t *nodes, const char *name)
{
    bool is_found = false;
    char *problem = NULL;

    for (size_t i = 0; i < json_array_size(nodes) && !problem; i++) {
        json_t *node = json_array_get(nodes, i);

        if (listed_node_is_named(node, name) &&
            (is_manager(node) ? !is_found : listed_worker_is_member(node))) {
            is_found = true;
            problem = add_node(rollout, node);
        }
    }
    return is_found ? problem : mem_format("there is no worker or manager %s", name);
}

static void put_own_machine_last(struct rollout *rollout)
{
    for (size_t i = 0; i + 1 < rollout->machine_count; i++) {
        const struct machine machine = rollout->machines[i];

        if (is_own(rollout, &machine)) {
            rollout->machines[i] = rollout->machines[i + 1];
            rollout->machines[i + 1] = machine;
        }
    }
}

static char *find_machines(struct rollout *rollout, json_t *managers)
{
    json_auto_t *nodes = machines_list(NULL, &rollout->operate, "ListWorkers", "workers");
    char *problem = NULL;

    if (!nodes)
        return mem_string(contact_problem(rollout->operate.contact));
    json_array_extend(nodes, managers);
    if (rollout->name_count == 0)
        problem = add_all(rollout, nodes);
    for (size_t i = 0; i < rollout->name_count && !problem; i++)
        problem = add_named(rollout, nodes, rollout->names[i]);
    put_own_machine_last(rollout);
    return problem;
}

/* ---- checking the plan */

/* A manager that is known only by a host name may be on any machine. */
static bool may_host(const struct rollout *rollout, const struct machine *machine,
                     const json_t *manager)
{
    const struct machine *known = machine_of(rollout, manager);
    const char *text = reply_text(manager, "address");
    struct sockaddr_storage address;

    if (known)
        return known == machine || is_at_address_of(manager, machine);
    return !text || address_parse(text, &address, NULL) < 0;
}

static bool leaves_majority(const struct rollout *rollout, const struct machine *machine,
                            const json_t *managers)
{
    size_t voter_count = 0, left_count = 0, i;
    const json_t *manager;

    json_array_foreach(managers, i, manager)
    {
        const bool votes = text_equals(reply_text(manager, "role"), "voter");

        voter_count += votes;
        left_count +=
            votes && listed_manager_responds(manager) && !may_host(rollout, machine, manager);
    }
    return 2 * left_count > voter_count;
}

static char *check_plan(const struct rollout *rollout, const json_t *managers)
{
    for (size_t i = 0; i < rollout->machine_count; i++) {
        const struct machine *machine = &rollout->machines[i];
        const char *kind = kind_of(first_node(machine));

        if (!machine->described->can_reboot)
            return mem_format("%s %s has no --reboot-command: on its machine, run `cais setup %s "
                              "--reboot-command 'systemctl reboot'`",
                              kind, name_of(machine), kind);
        if (!rollout->operate.force && !leaves_majority(rollout, machine, managers))
            return mem_format("the managers would have no majority while %s is down: add managers "
                              "on other machines, or use --force",
                              name_of(machine));
    }
    return NULL;
}

static char *plan(struct rollout *rollout)
{
    json_auto_t *managers = machines_list(NULL, &rollout->operate, "ListManagers", "managers");
    char *problem = managers ? find_machines(rollout, managers)
                             : mem_string(contact_problem(rollout->operate.contact));

    return problem ? problem : check_plan(rollout, managers);
}

/* ---- rebooting */

static char *check_back(const struct rollout *rollout, const struct machine *machine)
{
    const json_t *node;
    size_t i;

    json_array_foreach(machine->nodes, i, node)
    {
        scope(machine_reply_fini) struct machine_reply reply =
            machine_describe(&rollout->operate, node);
        const char *name = reply_text(node, "name");

        if (reply.problem)
            return node_problem(node, reply.problem);
        if (reply.machine->is_shutting_down)
            return mem_format("%s %s is shutting down", kind_of(node), name);
        if (strcmp(reply.machine->boot_id, machine->described->boot_id) == 0)
            return mem_format("the machine of %s %s has not rebooted", kind_of(node), name);
    }
    return NULL;
}

/* Wait until the machine, which may be NULL, is back, and the cluster is ready. */
static char *wait_until_ready(struct rollout *rollout, const struct machine *machine)
{
    uint64_t deadline_ms = clock_steady_ms() + rollout->timeout_ms;
    scope(text_free) char *printed = NULL;

    for (unsigned ready_ms = 0; ready_ms <= SETTLE_MS; uv_sleep(POLL_MS)) {
        scope(text_free) char *reason = machine ? check_back(rollout, machine) : NULL;

        if (!reason) {
            reason = readiness_check(&rollout->readiness);
            if (rollout->readiness.has_pool_progressed)
                deadline_ms = clock_steady_ms() + rollout->timeout_ms;
        }
        ready_ms = reason ? 0 : ready_ms + POLL_MS;
        if (reason && clock_steady_ms() >= deadline_ms)
            return mem_format("timed out: %s", reason);
        if (reason && !text_equals(printed, reason)) {
            print_progress(rollout, "  waiting", reason);
            free(printed);
            printed = steal(reason);
        }
    }
    return NULL;
}

/* The leader passes on one reboot at a time (reboot_lock.h). After a refusal another machine may be
 * down, so the cluster is checked again. */
static char *request_reboot(struct rollout *rollout, const struct machine *machine)
{
    const uint64_t deadline_ms = clock_steady_ms() + rollout->timeout_ms;
    char *problem = NULL;

    for (bool is_first = true; !problem; is_first = false) {
        scope(machine_reply_fini) struct machine_reply reply =
            machine_reboot(&rollout->operate, first_node(machine), machine->described->boot_id);

        if (!reply.problem || (reply.is_lost && !is_own(rollout, machine)))
            return NULL;
        if (!reply.can_retry || clock_steady_ms() >= deadline_ms)
            return node_problem(first_node(machine), reply.problem);
        if (is_first)
            print_progress(rollout, "  waiting", reply.problem);
        problem = wait_until_ready(rollout, NULL);
    }
    return problem;
}

static char *reboot_machine(struct rollout *rollout, struct machine *machine)
{
    const bool can_wait = !is_own(rollout, machine);
    char *problem;

    print_progress(rollout, name_of(machine),
                   can_wait ? "rebooting"
                            : "rebooting; this command runs there, so it cannot check the result");
    problem = request_reboot(rollout, machine);
    if (problem)
        return problem;
    machine->outcome = "requested";
    problem = can_wait ? wait_until_ready(rollout, machine) : NULL;
    if (can_wait && !problem) {
        machine->outcome = "rebooted";
        print_progress(rollout, name_of(machine), "is back, and the cluster is healthy");
    }
    return problem;
}

static char *run(struct rollout *rollout)
{
    char *problem = plan(rollout);

    if (!problem)
        problem = rollout->is_dry_run ? readiness_check(&rollout->readiness)
                                      : wait_until_ready(rollout, NULL);
    for (size_t i = 0; i < rollout->machine_count && !problem; i++)
        if (rollout->is_dry_run)
            print_progress(rollout, name_of(&rollout->machines[i]), "would be rebooted");
        else
            problem = reboot_machine(rollout, &rollout->machines[i]);
    return problem;
}

/* ---- the command */

static void print_json(const struct rollout *rollout)
{
    json_t *machines = json_array();

    for (size_t i = 0; i < rollout->machine_count; i++)
        json_array_append_new(machines,
                              json_pack("{s:s, s:s}", "name", name_of(&rollout->machines[i]),
                                        "outcome", rollout->machines[i].outcome));
    reply_print_and_free(json_pack("{s:o}", "machines", machines));
}

static void print_failure(const char *program, const struct rollout *rollout, const char *problem)
{
    scope(buffer_fini) struct buffer names = {0};
    bool has_begun = false;

    for (size_t i = 0; i < rollout->machine_count; i++)
        if (strcmp(rollout->machines[i].outcome, "pending") == 0)
            buffer_append_format(&names, " %s", name_of(&rollout->machines[i]));
        else
            has_begun = true;
    cli_failed(program, "%s", problem);
    if (has_begun && names.len > 0)
        fprintf(stderr, "To continue: %s%s%s\n", program, buffer_text(&names),
                contact_flags_text(rollout->operate.contact));
}

static void parse(int argc, char **argv, struct rollout *out)
{
    struct contact_options contact = {0};
    const char *timeout = "20m";
    const struct flag flags[] = {
        CONTACT_FLAGS(&contact),
        reply_json_flag(&out->operate.json),
        {"dry-run", NULL, "Check the cluster and list the machines, but reboot none",
         FLAG_AT(&out->is_dry_run), .letter = 'n'},
        {"ignore", "NAME",
         "Do not wait for this service, manager, worker or floating address; may be repeated",
         FLAG_LIST(out->readiness.ignored, &out->readiness.ignored_count, READINESS_IGNORED_MAX),
         .letter = 'i'},
        pool_guard_flag(&out->readiness.ignores_pool),
        {"timeout", "TIME", "How long to wait for each machine [20m]", FLAG_AT(&timeout),
         .letter = 't'},
        {"force", NULL, "Proceed even if the managers lose their majority meanwhile",
         FLAG_AT(&out->operate.force), .letter = 'f'},
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .usage = "[NAME...]",
        .doc = "Reboot the machines of these workers or managers, or of all, one at a time. Before "
               "and after each, wait until all managers, workers, services and floating addresses "
               "are healthy, and a replicated pool is healed. The machine on which this command "
               "runs goes last.",
        .positional = out->names,
        .max = NAMES_MAX,
    };

    out->name_count = arguments_parse(argc, argv, &arguments);
    out->timeout_ms = (uint64_t)duration_seconds(timeout) * 1000;
    if (out->timeout_ms == 0) {
        cli_failed(argv[0], "--timeout: \"%s\" is not a duration such as 90s, 10m or 2h", timeout);
        exit(EXIT_USAGE);
    }
    out->operate.contact = contact_find(argv[0], &contact);
}

int machines_reboot_main(int argc, char **argv)
{
    struct rollout rollout = {.readiness.operate = &rollout.operate};
    scope(text_free) char *problem = NULL;

    parse(argc, argv, &rollout);
    procfs_read_boot_id(rollout.own_boot_id);
    problem = run(&rollout);
    if (problem)
        print_failure(argv[0], &rollout, problem);
    if (rollout.operate.json)
        print_json(&rollout);
    for (size_t i = 0; i < rollout.machine_count; i++) {
        message_free(&rollout.machines[i].described->base);
        json_decref(rollout.machines[i].nodes);
    }
    free(rollout.machines);
    operate_fini(&rollout.operate);
    return problem ? EXIT_FAILED : EXIT_DONE;
}
