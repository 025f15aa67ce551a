/*
 * `cais machines replace`: removes what is dead of a machine, and prints how to set up the next.
 *
 * Functions that return a bool return false after printing an error.
 */
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/machines/machines.h"
#include "server/cli/reply.h"
#include "server/cli/volumes/left_behind.h"
#include "server/cli/volumes/volume_calls.h"
#include "server/system/shell_word.h"

#define DEFAULT_PEER_PORT ":4512"

enum { ENOUGH_MANAGERS = 3 };

struct replacement {
    const char *program;
    struct operate operate;
    const char *manager_name; /* NULL: the same as the worker's. */
    bool is_gone, abandons_volumes, ignores_pool;

    const char *leader_address;
    const json_t *manager; /* NULL if there is no dead one. */
    json_t *workers;       /* The dead ones. */
    bool has_live_worker;
    json_t *commands;
};

/* ---- what is dead */

static bool find_manager_to_remove(struct replacement *replacement, const json_t *managers)
{
    const char *named = replacement->manager_name;
    const char *name = named ? named : replacement->operate.names[0];
    const json_t *manager;
    size_t i;

    json_array_foreach(managers, i, manager)
    {
        if (json_is_true(json_object_get(manager, "leader")))
            replacement->leader_address = reply_text(manager, "address");
        if (!text_equals(reply_text(manager, "name"), name))
            continue;
        if (listed_manager_responds(manager))
            fprintf(stderr, "The manager %s responds, so it stays.\n", name);
        else
            replacement->manager = manager;
    }
    if (named && !replacement->manager)
        return !cli_failed(replacement->program, "there is no dead manager %s", name);
    if (!replacement->leader_address)
        return !cli_failed(replacement->program, "there is no leader at the moment: try again");
    return true;
}

static bool responds(const struct replacement *replacement, const json_t *worker)
{
    scope(machine_reply_fini) struct machine_reply reply =
        machine_describe(&replacement->operate, worker);

    return reply.machine != NULL;
}

static bool add_if_dead(struct replacement *replacement, json_t *worker)
{
    const bool is_connected = json_is_true(json_object_get(worker, "connected"));

    if (is_connected && responds(replacement, worker)) {
        fprintf(stderr, "The worker %s (%s) responds, so it stays.\n", reply_text(worker, "name"),
                reply_text(worker, "id"));
        replacement->has_live_worker = true;
        return true;
    }
    if (is_connected && !replacement->is_gone)
        return !cli_failed(replacement->program,
                           "worker %s still counts as connected: if its machine is gone, as after "
                           "a restore, use --gone",
                           reply_text(worker, "name"));
    json_array_append(replacement->workers, worker);
    return true;
}

static bool find_workers_to_remove(struct replacement *replacement)
{
    json_auto_t *workers =
        machines_list(replacement->program, &replacement->operate, "ListWorkers", "workers");
    json_t *worker;
    size_t i;

    json_array_foreach(workers, i, worker)
    {
        if (listed_worker_is_member(worker) &&
            listed_node_is_named(worker, replacement->operate.names[0]) &&
            !add_if_dead(replacement, worker))
            return false;
    }
    return workers != NULL;
}

/* ---- the new machine's commands */

/* Append the flags that put a node into the old one's place. The caller adds the token. */
static void append_setup(const struct replacement *replacement, bool is_manager, const json_t *node,
                         struct buffer *command)
{
    const char *cluster = reply_text(node, "cluster"), *pool = reply_text(node, "capacityProvider");
    const char *zone = reply_text(node, "zone");
    scope(text_free) char *join = mem_string(replacement->leader_address);
    char *port = strrchr(join, ':');

    if (port && (!is_manager || strcmp(port, DEFAULT_PEER_PORT) == 0))
        *port = '\0';
    shell_append_flag(command, "zone", zone ? zone : "");
    if (!is_manager && cluster && strcmp(cluster, "default") != 0)
        shell_append_flag(command, "cluster", cluster);
    if (!is_manager && pool && *pool)
        shell_append_flag(command, "capacity-provider", pool);
    shell_append_flag(command, "join", join);
}

static bool add_command(struct replacement *replacement, const char *role, const json_t *node)
{
    json_auto_t *created = operate_request(replacement->program, &replacement->operate,
                                           "CreateToken", json_pack("{s:s}", "role", role));
    scope(buffer_fini) struct buffer command = {0};

    if (!reply_text(created, "token"))
        return false;
    buffer_append_format(&command, "cais setup %s", role);
    append_setup(replacement, node == replacement->manager, node, &command);
    shell_append_flag(&command, "token", reply_text(created, "token"));
    json_array_append_new(replacement->commands, reply_string(buffer_text(&command)));
    return true;
}

static bool add_commands(struct replacement *replacement)
{
    const size_t count = json_array_size(replacement->workers);

    if (replacement->manager && !add_command(replacement, "manager", replacement->manager))
        return false;
    return count == 0 || replacement->has_live_worker ||
           add_command(replacement, "worker", json_array_get(replacement->workers, count - 1));
}

/* ---- the command */

/* A removal cannot be undone, so the volumes leave first. If some would have to be abandoned
 * unasked, none leaves, and the managers refuse the removal with their names. */
static bool rescue_volumes(const struct replacement *replacement, const json_t *worker)
{
    const struct copy_place place = {"workerId", reply_text(worker, "id")};
    json_auto_t *volumes = volumes_fetch(NULL, &replacement->operate, NULL, place.value);

    if (!replacement->abandons_volumes && !left_behind_can_fail_over(volumes, place))
        return true;
    return left_behind_fail_over(replacement->program, &replacement->operate, volumes, place,
                                 replacement->is_gone || replacement->abandons_volumes) ||
           !cli_failed(replacement->program,
                       "worker %s is not removed, because a volume has not left it",
                       reply_text(worker, "name"));
}

static bool remove_node(const struct replacement *replacement, const json_t *node)
{
    const bool is_manager = node == replacement->manager;
    json_auto_t *response =
        is_manager ? operate_request(replacement->program, &replacement->operate, "RemoveManager",
                                     json_pack("{s:s}", "name", reply_text(node, "name")))
                   : worker_remove(replacement->program, &replacement->operate,
                                   reply_text(node, "id"), replacement->abandons_volumes);

    if (response && !replacement->operate.json)
        printf("The %s %s is removed.\n", is_manager ? "manager" : "worker",
               reply_text(node, "name"));
    return response != NULL;
}

static void print_result(const struct replacement *replacement)
{
    if (replacement->operate.json) {
        reply_print_and_free(json_pack("{s:O*, s:O, s:O}", "removedManager", replacement->manager,
                                       "removedWorkers", replacement->workers, "commands",
                                       replacement->commands));
        return;
    }
    if (json_array_size(replacement->commands) > 0)
        printf("On the new machine, whatever its name, run this with the old one's other "
               "settings:\n");
    for (size_t i = 0; i < json_array_size(replacement->commands); i++)
        printf("    %s\n", json_string_value(json_array_get(replacement->commands, i)));
}

/* After a recovery or a restore, the cluster no longer knows that the machine had a manager. One
 * that never had any must not get a manager from pasted commands, so this is only a note. */
static void note_missing_managers(const struct replacement *replacement, const json_t *managers)
{
    const size_t count = json_array_size(managers);
    scope(buffer_fini) struct buffer flags = {0};

    if (replacement->manager || replacement->has_live_worker || count >= ENOUGH_MANAGERS)
        return;
    append_setup(replacement, true, json_array_get(replacement->workers, 0), &flags);
    fflush(stdout);
    advice_print(stderr,
                 "The cluster has only %zu of the %d managers that it needs to survive the loss of "
                 "one.\nTo add one, get a TOKEN with `cais token create manager`, and run this "
                 "first on the new machine:\n    cais setup manager%s --token TOKEN\n",
                 count, ENOUGH_MANAGERS, buffer_text(&flags));
}

/* The dead machine may have the only good copy of a file, as long as the others differ. */
static bool await_pool(const struct replacement *replacement)
{
    for (size_t i = 0; i < json_array_size(replacement->workers) && !replacement->ignores_pool; i++)
        if (listed_worker_has_pool(json_array_get(replacement->workers, i)))
            return pool_guard_await(replacement->program, &replacement->operate,
                                    replacement->workers);
    return true;
}

/* Tokens are created first, so that a caller who may not create them removes nothing. The
 * manager goes last, so that it stays if a worker is refused for its volumes. */
static bool replace(struct replacement *replacement, const json_t *managers)
{
    if (!find_manager_to_remove(replacement, managers) || !find_workers_to_remove(replacement))
        return false;
    if (!replacement->manager && json_array_size(replacement->workers) == 0)
        return !cli_failed(replacement->program,
                           "there is no dead worker or manager %s: a machine must be switched off "
                           "before it is replaced",
                           replacement->operate.names[0]);
    if (!await_pool(replacement) || !add_commands(replacement))
        return false;
    for (size_t i = 0; i < json_array_size(replacement->workers); i++)
        if (!rescue_volumes(replacement, json_array_get(replacement->workers, i)))
            return false;
    for (size_t i = 0; i < json_array_size(replacement->workers); i++)
        if (!remove_node(replacement, json_array_get(replacement->workers, i)))
            return false;
    if (replacement->manager && !remove_node(replacement, replacement->manager))
        return false;
    print_result(replacement);
    note_missing_managers(replacement, managers);
    return true;
}

int machines_replace_main(int argc, char **argv)
{
    struct replacement replacement = {.program = argv[0]};
    const struct flag flags[] = {
        {"manager", "NAME", "The machine's manager, if it is not named like its worker",
         FLAG_AT(&replacement.manager_name), .letter = 'm'},
        {"gone", NULL, "Confirm that the machine is off, even if it counts as connected",
         FLAG_AT(&replacement.is_gone)},
        {"abandon-volumes", NULL, "Proceed even if it has a volume without a standby copy",
         FLAG_AT(&replacement.abandons_volumes)},
        pool_guard_flag(&replacement.ignores_pool),
    };
    json_auto_t *managers = NULL;
    bool is_done;

    replacement.operate = (struct operate){.own = flags, .own_count = sizeof flags / sizeof *flags};
    operate_parse(argc, argv, OPERATE_JSON, "NAME",
                  "Permanently remove the dead worker and the dead manager of this name, and print "
                  "the commands that set up a new machine in their zone. Nodes that respond stay. "
                  "The worker's volumes first continue from their standby copies.",
                  &replacement.operate);
    replacement.workers = json_array();
    replacement.commands = json_array();
    managers = machines_list(argv[0], &replacement.operate, "ListManagers", "managers");
    is_done = managers && replace(&replacement, managers);
    json_decref(replacement.workers);
    json_decref(replacement.commands);
    operate_fini(&replacement.operate);
    return is_done ? EXIT_DONE : EXIT_FAILED;
}
