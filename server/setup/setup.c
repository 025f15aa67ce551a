#include "server/setup/setup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/encryption/key_folder.h"
#include "server/encryption/own_key.h"
#include "server/model/task/task_network.h"
#include "server/setup/defaults.h"
#include "server/setup/files.h"
#include "server/setup/invitation.h"
#include "server/setup/join_wait.h"
#include "server/setup/plan.h"
#include "server/setup/preflight.h"
#include "server/setup/restore_site.h"
#include "server/setup/service.h"
#include "server/system/settings.h"
#include "server/worker/runtime/tree.h"
#include "storage/env/disk_key.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "storage/files/node_directory.h"

enum { REQUEST_TIMEOUT_MS = 10000 };

/* Functions that return a string return NULL on success, or an error message that the caller
 * frees. */

struct setup {
    struct setup_request request;
    struct node_service service;
    struct setup_plan plan;
    bool was_active;
    bool had_dir;
    bool had_content; /* The directory was not empty. */
    bool had_operators_key;
};

static char *write_file(const char *path, const char *text)
{
    int r = setup_file_write(path, text);

    return r < 0 ? mem_format("%s: %s", path, strerror(-r)) : NULL;
}

/* Print `problem`, if any, and free it. Return the exit code. */
static int report(const struct setup_request *request, char *problem)
{
    int code = problem ? cli_failed(request->program, "%s", problem) : EXIT_DONE;

    free(problem);
    return code;
}

/* ---- starting */

/* A directory that cannot be listed counts as used, so that undo() does not clear it. */
static bool has_content(const char *dir)
{
    scope(directory_close) DIR *stream = NULL;
    int r = directory_open(dir, &stream);

    return directory_read(stream, &r) || r < 0;
}

static char *write_files(const struct setup *setup)
{
    const struct setup_request *request = &setup->request;
    const struct setup_plan *plan = &setup->plan;
    scope(text_free) char *text = config_file_text(plan->file);
    int r = node_directory_make(plan->dir, request->role == TOKEN_MANAGER ? 0700 : 0755);
    char *problem;

    if (r < 0)
        return mem_format("%s: %s", plan->dir, strerror(-r));
    problem = *plan->token ? write_file(request->token_file, plan->token) : NULL;
    return problem || !plan->is_changed ? problem : write_file(request->file, text);
}

static char *start(struct setup *setup)
{
    char *problem = setup->was_active ? node_service_stop(&setup->service) : NULL;

    if (!problem)
        problem = write_files(setup);
    if (!problem)
        problem = node_service_start(&setup->service, setup->plan.dir);
    return problem ? problem : join_wait_run(&setup->service, setup->plan.dir, true);
}

/* ---- after a successful join */

static char *save_authority(const struct setup_plan *plan)
{
    scope(text_free) char *path = mem_format("%s/" SETUP_AUTHORITY_FILE, plan->dir);
    char digits[2 * TOKEN_CA_BYTES + 1];
    struct token token;

    if (token_parse(plan->token, &token) != 0)
        return NULL;
    return write_file(path, hex_put(token.authority, sizeof token.authority, digits));
}

/* Write the final settings file and enable the unit. Without `bootstrap` in its file, a manager
 * that loses its disk cannot start a second cluster. */
static char *finalize(const struct setup *setup)
{
    const struct setup_request *request = &setup->request;
    const struct setup_plan *plan = &setup->plan;
    char *problem = request->role == TOKEN_WORKER ? save_authority(plan) : NULL;

    if (!problem && plan->is_changed)
        problem = write_file(request->file, plan->final_text);
    unlink(request->token_file);
    return problem ? problem : node_service_enable(&setup->service, true);
}

static const char *setting(const struct setup *setup, const char *name, const char *absent)
{
    const char *value = config_file_get(setup->plan.file, name);

    return value ? value : absent;
}

/* Return a new reference to the token, or to JSON null if there is none. */
static json_t *token_of(const struct setup *setup, const char *role)
{
    char token[TOKEN_TEXT];
    scope(text_free) char *problem = invitation_token(setup->plan.dir, role, token);

    return reply_string(problem ? NULL : token);
}

static void print_summary_json(const struct setup *setup)
{
    const struct setup_request *request = &setup->request;
    bool is_manager = request->role == TOKEN_MANAGER;
    json_t *all =
        json_pack("{s:s, s:o, s:o, s:o, s:o, s:o}", "role", request->role_name, "name",
                  reply_string(setting(setup, "name", NULL)), "zone",
                  reply_string(setting(setup, "zone", NULL)), "address",
                  reply_string(setting(setup, is_manager ? "bind" : "address", NULL)), "config",
                  reply_string(request->file), "dir", reply_string(setup->plan.dir));

    if (is_manager) {
        json_object_set_new(all, "managerToken", token_of(setup, "manager"));
        json_object_set_new(all, "workerToken", token_of(setup, "worker"));
    }
    reply_print_and_free(all);
}

static void print_summary(const struct setup *setup, const char *state)
{
    const struct setup_request *request = &setup->request;
    scope(text_free) char *how = node_service_describe(&setup->service, setup->plan.dir);
    bool is_manager = request->role == TOKEN_MANAGER;

    if (is_manager)
        invitation_withdraw_files(setup->plan.dir,
                                  setup->plan.is_new && setting(setup, "bootstrap", NULL));
    if (request->json) {
        print_summary_json(setup);
        return;
    }
    printf("The %s %s %s: zone %s, address %s", request->role_name, setting(setup, "name", "here"),
           state, setting(setup, "zone", "as before"),
           setting(setup, is_manager ? "bind" : "address", "as before"));
    if (!is_manager)
        printf(", runtime %s", setting(setup, "runtime", "as before"));
    printf(".\nIts settings are in %s, and its state is in %s.\n%s\n", request->file,
           setup->plan.dir, how);
    if (access(SETTINGS_FILE, F_OK) == 0)
        printf("It does not read " SETTINGS_FILE ".\n");
    if (is_manager)
        invitation_print(setup->plan.file);
    else
        printf("\n`cais workers list` shows it%s.\n",
               setting(setup, "balancer", NULL) ? ", and `cais run IMAGE` runs a web service" : "");
}

/* ---- after a failed join */

/* The directory itself may be a mount point. */
static char *clear_dir(const struct setup *setup)
{
    const char *dir = setup->plan.dir;
    scope(directory_close) DIR *stream = NULL;
    scope(text_free) char *keys = key_folder_path(dir, KEY_FOLDER_MACHINE);
    int r = own_key_erase(dir);

    (void)rmdir(keys); /* Unless another node has a key there. */
    if (r == 0)
        r = directory_open(dir, &stream);
    for (const char *entry; r == 0 && (entry = directory_read(stream, &r));) {
        scope(text_free) char *path = mem_format("%s/%s", dir, entry);

        r = tree_remove(path);
    }
    if (r == 0 && stream && !setup->had_dir && rmdir(dir) < 0)
        r = -errno;
    return r < 0 ? mem_format("%s: %s", dir, strerror(-r)) : NULL;
}

static bool has_operators_key(const char *dir)
{
    return disk_key_exists(dir) && !own_key_exists(dir);
}

/* Return whether the node has encrypted its directory with the operator's key, without which it
 * cannot be opened from then on. */
static bool needs_new_key(const struct setup *setup)
{
    return !setup->had_operators_key && has_operators_key(setup->plan.dir);
}

static char *restore_file(const struct setup *setup)
{
    static const char *const key_settings[] = {"disk-key", "disk-key-command"};
    scope(config_file_free) struct config_file *file = NULL;
    scope(text_free) char *text = NULL;

    if (!needs_new_key(setup))
        return write_file(setup->request.file, setup->plan.old_text);
    file = config_file_new(setup->plan.old_text);
    for (size_t i = 0; i < sizeof key_settings / sizeof *key_settings; i++) {
        const char *value = setting(setup, key_settings[i], NULL);

        config_file_set(file, key_settings[i], &value, value ? 1 : 0);
    }
    text = config_file_text(file);
    return write_file(setup->request.file, text);
}

static const char *former_dir(const struct setup_plan *plan)
{
    return plan->old_dir ? plan->old_dir : plan->dir;
}

static char *undo(struct setup *setup)
{
    const struct setup_request *request = &setup->request;
    const struct setup_plan *plan = &setup->plan;
    char *problem = node_service_stop(&setup->service);

    unlink(request->token_file);
    if (!problem && !setup->had_content)
        problem = clear_dir(setup);
    if (!problem && !plan->old_text)
        unlink(request->file);
    else if (!problem && plan->is_changed)
        problem = restore_file(setup);
    if (!problem && setup->was_active)
        problem = node_service_start(&setup->service, former_dir(plan));
    return problem;
}

/* Wait for the restarted node, because the operator's next command may need it. */
static void wait_for_restart(const struct setup *setup)
{
    scope(text_free) char *problem = join_wait_run(&setup->service, former_dir(&setup->plan), true);

    if (problem)
        fprintf(stderr, "It was restarted with its previous settings, but has not come back: %s.\n",
                problem);
    else
        fprintf(stderr, "It was restarted with its previous settings.\n");
}

/* Return whether the node is already a registered member and only lacks a leader. It must then be
 * kept: the cluster may need this manager for its majority. */
static bool must_stay(const struct setup *setup)
{
    const struct setup_request *request = &setup->request;

    if (request->role == TOKEN_MANAGER && setup->plan.is_new)
        return *setup->plan.token && setup_holds_manager(setup->plan.dir);
    return !setup->plan.is_changed && proc_state(&setup->service.proc) != PROC_GONE;
}

/* Takes ownership of `problem`. */
static int fail(struct setup *setup, char *problem)
{
    const struct setup_request *request = &setup->request;
    bool stays = must_stay(setup);

    report(request, problem);
    problem = stays ? finalize(setup) : undo(setup);
    if (problem)
        report(request, problem);
    else if (stays)
        fprintf(stderr, "The %s had already joined, so it stays set up and keeps retrying.\n",
                request->role_name);
    else if (setup->was_active)
        wait_for_restart(setup);
    else if (setup->had_content)
        fprintf(stderr, "It is stopped. %s was not empty and has been kept.\n", setup->plan.dir);
    else
        fprintf(stderr, "The setup was undone, and left nothing on this machine.\n");
    if (needs_new_key(setup))
        fprintf(stderr, "It has started to encrypt %s and needs the disk key from now on%s.\n",
                setup->plan.dir,
                !problem && setup->plan.old_text ? ": that setting stays in its file" : "");
    return EXIT_FAILED;
}

/* ---- commands */

static int confirm(struct setup *setup)
{
    char *problem = node_service_enable(&setup->service, true);

    if (!problem)
        problem = join_wait_run(&setup->service, setup->plan.dir, false);
    if (!problem)
        print_summary(setup, "is set up already");
    return report(&setup->request, problem);
}

/* A restored cluster has the id and authority of the old one, so its tokens also match a manager
 * that it does not know. That manager gets no responses, and cannot distinguish this from an
 * outage. */
static void warn_of_old_state(const struct setup *setup)
{
    const struct setup_plan *plan = &setup->plan;

    if (setup->request.role != TOKEN_MANAGER || !setup->request.join || plan->is_new ||
        *plan->token || join_wait_manager_serves(plan->dir))
        return;
    fprintf(stderr,
            "%s already holds a manager, which continues unchanged and does not join again.\n"
            "If the cluster was restored or recovered without it, it is no longer a member and "
            "must not run.\n"
            "In that case run `cais setup stop manager`, move %s away, and repeat this command.\n",
            plan->dir, plan->dir);
}

/* The caller frees the result, which may be NULL or an error's body. */
static json_t *fetch(const char *dir, const char *action)
{
    json_auto_t *request = json_object();
    struct client_response response = {0};

    (void)client_operator(dir, action, request, REQUEST_TIMEOUT_MS, &response);
    return response.body;
}

static bool is_new_zone(const char *dir, const char *zone)
{
    json_auto_t *listed = fetch(dir, "ListWorkers");
    const json_t *workers = json_object_get(listed, "workers");
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(workers); i++)
        count += text_equals(reply_text(json_array_get(workers, i), "zone"), zone);
    return count == 1;
}

/* The id of a subnet that a user has created does not show its zone, so it may be this one. */
static bool excludes_zone(const json_t *subnets, const char *zone)
{
    for (size_t i = 0; i < json_array_size(subnets); i++) {
        const char *subnet = json_string_value(json_array_get(subnets, i));

        if (!subnet || subnet_is_aws_id(subnet) || vpc_id_is_user_created(subnet) ||
            subnet_is_of_zone(subnet, zone))
            return false;
    }
    return json_array_size(subnets) > 0;
}

/* Warn on standard error if a new worker is alone in `zone`, and a service has no subnet there.
 * Does nothing unless this machine has a manager that responds. Zones default to host names, so a
 * machine that replaces one of another name gets none of its tasks, unless it is given the old
 * zone. */
static void zone_warning_print(const char *zone)
{
    scope(config_file_free) struct config_file *manager = setup_local_manager();
    const char *dir = config_file_get(manager, "dir");
    json_auto_t *described = dir && is_new_zone(dir, zone) ? fetch(dir, "DescribeReadiness") : NULL;
    const json_t *service;
    size_t i;

    json_array_foreach(json_object_get(described, "services"), i, service)
    {
        if (!excludes_zone(json_object_get(service, "subnets"), zone))
            continue;
        fprintf(stderr,
                "Warning: the zone %s is new. Services without a subnet there, such as %s, will "
                "not run on this\nworker. If it replaces another, give it that one's zone: cais "
                "setup worker --force --zone ZONE\n",
                zone, reply_text(service, "name"));
        return;
    }
}

static int execute_plan(struct setup *setup)
{
    const struct setup_plan *plan = &setup->plan;
    char *problem;

    warn_of_old_state(setup);
    if (!plan->is_changed && proc_state(&setup->service.proc) != PROC_GONE)
        return confirm(setup);
    setup->was_active = setup->service.is_active;
    setup->had_dir = access(plan->dir, F_OK) == 0;
    setup->had_content = has_content(plan->dir);
    setup->had_operators_key = has_operators_key(plan->dir);
    join_wait_block_signals();
    problem = start(setup);
    if (problem)
        return fail(setup, problem);
    problem = finalize(setup);
    if (!problem && setup->request.restore)
        problem = restore_site_remove_workers(&setup->request, plan->dir);
    if (!problem)
        print_summary(setup, "is a member");
    if (!problem && plan->is_new && setup->request.role == TOKEN_WORKER)
        zone_warning_print(setting(setup, "zone", ""));
    return report(&setup->request, problem);
}

/* Allow one run at a time: a concurrent run would mistake the half-created directory for its own.
 * The caller closes *out. */
static char *lock(int *out)
{
    int r;

    if (geteuid() != 0)
        return mem_string(
            "this command must be run as root; `cais lab up` creates a cluster as any user");
    r = node_directory_make(SETTINGS_DIR, 0755);
    if (r < 0)
        return mem_format(SETTINGS_DIR ": %s", strerror(-r));
    *out = open(SETTINGS_DIR, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*out < 0 || flock(*out, LOCK_EX) < 0)
        return mem_format(SETTINGS_DIR ": %s", strerror(errno));
    return NULL;
}

static int set_up(enum token_role role, int argc, char **argv)
{
    struct setup setup = {0};
    scope(file_close) int lock_fd = -1;
    char *problem;
    int code;

    setup_request_parse(role, argc, argv, &setup.request);
    problem = lock(&lock_fd);
    if (!problem)
        problem = node_service_init(&setup.service, &setup.request);
    if (!problem && setup.request.restore)
        problem = restore_site_state(&setup.request);
    if (!problem)
        problem = setup_plan_init(&setup.plan, &setup.request);
    if (!problem)
        problem = preflight_run(&setup.request, &setup.plan);
    code = problem ? report(&setup.request, problem) : execute_plan(&setup);
    setup_plan_fini(&setup.plan);
    node_service_fini(&setup.service);
    setup_request_fini(&setup.request);
    return code;
}

static int set_up_manager(int argc, char **argv)
{
    return set_up(TOKEN_MANAGER, argc, argv);
}

static int set_up_worker(int argc, char **argv)
{
    return set_up(TOKEN_WORKER, argc, argv);
}

static char *stop(struct node_service *service)
{
    const struct setup_request *request = service->request;
    bool was_active = service->is_active;
    char *problem = node_service_enable(service, false);

    if (!problem)
        problem = node_service_stop(service);
    if (!problem && request->json)
        reply_print_and_free(
            json_pack("{s:s, s:b}", "role", request->role_name, "ran", was_active));
    else if (!problem && !was_active)
        printf("The %s is not running.\n", request->role_name);
    else if (!problem)
        printf("The %s is stopped%s. `cais setup %s%s%s` starts it again.\n", request->role_name,
               request->role == TOKEN_WORKER ? ", and its tasks keep running" : "",
               request->role_name, request->instance ? " --instance " : "",
               request->instance ? request->instance : "");
    return problem;
}

static int stop_main(int argc, char **argv)
{
    struct setup_request request;
    struct node_service service = {0};
    scope(file_close) int lock_fd = -1;
    char *problem;
    int code;

    setup_request_parse_stop(argc, argv, &request);
    problem = lock(&lock_fd);
    if (!problem)
        problem = node_service_init(&service, &request);
    code = report(&request, problem ? problem : stop(&service));
    node_service_fini(&service);
    setup_request_fini(&request);
    return code;
}

int setup_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"manager", "[--join HOST]", "start a cluster, or join one as a manager", set_up_manager},
        {"worker", "[--join HOST]", "join a cluster as a worker", set_up_worker},
        {"stop", "manager|worker", "stop the node, and keep its settings and state", stop_main},
    };

    return cli_dispatch("cais setup", "Make this machine a member of a cluster.", commands,
                        sizeof commands / sizeof *commands, argc, argv);
}
