#include "server/setup/plan.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/cli/find_manager.h"
#include "server/manager/manager_options.h"
#include "server/net/local.h"
#include "server/net/tls/identity.h"
#include "server/setup/defaults.h"
#include "server/setup/files.h"
#include "server/setup/invitation.h"
#include "server/system/directory_lock.h"
#include "server/system/settings.h"
#include "server/worker/check.h"

#define MANAGER_AUTHORITY_FILE "identity/ca.pem"
#define MANAGER_STATE_FILE     "state/data.mdb"

/* ---- the file */

static char *load_settings_file(struct setup_plan *plan, const struct setup_request *request)
{
    scope(buffer_fini) struct buffer text = {0};
    int r = setup_file_read(request->file, 0, &text);

    if (r < 0 && r != -ENOENT)
        return mem_format("%s: %s", request->file, strerror(-r));
    if (strlen(buffer_text(&text)) != text.len)
        return mem_format("%s contains NUL bytes: save it as UTF-8", request->file);
    if (r == 0)
        plan->old_text = mem_string(buffer_text(&text));
    else
        buffer_append_format(&text,
                             "# The settings of this machine's %s. Each flag of `cais %s` may be a "
                             "line here.\n# You may edit this file, and then restart the %s.\n",
                             request->role_name, request->role_name, request->role_name);
    plan->file = config_file_new(buffer_text(&text));
    plan->old_dir = mem_string(config_file_get(plan->file, "dir"));
    return NULL;
}

/* Copy the request's values for one setting into the file. Append a line to `changes` if they
 * replace different values. */
static void put_setting(struct setup_plan *plan, const struct setup_request *request,
                        const char *name, struct buffer *changes)
{
    const char **values = mem_new_array(const char *, request->setting_count);
    const char *old = config_file_get(plan->file, name);
    size_t count = 0;

    for (size_t i = 0; i < request->setting_count; i++)
        if (strcmp(request->settings[i].name, name) == 0)
            values[count++] = request->settings[i].value;
    if (!config_file_has(plan->file, name, values, count)) {
        if (old)
            buffer_append_format(changes, "  %s = %s (requested: %s)\n", name, old,
                                 values[count - 1]);
        config_file_set(plan->file, name, values, count);
    }
    free((void *)values);
}

static char *put_settings(struct setup_plan *plan, const struct setup_request *request)
{
    scope(buffer_fini) struct buffer changes = {0};
    const char *balancer = config_file_get(plan->file, "balancer");

    if (request->no_balancer && balancer) {
        buffer_append_format(&changes, "  balancer = %s (requested: none)\n", balancer);
        config_file_set(plan->file, "balancer", NULL, 0);
        config_file_set(plan->file, "balancer-ipv6", NULL, 0);
    }
    for (size_t i = 0; i < request->setting_count; i++)
        put_setting(plan, request, request->settings[i].name, &changes);
    if (changes.len > 0 && !request->force)
        return mem_format("%s has different settings:\n%sNothing was changed. Use --force to "
                          "replace these lines and keep all others",
                          request->file, buffer_text(&changes));
    return NULL;
}

/* ---- the directory */

bool setup_holds_manager(const char *dir)
{
    return directory_has(dir, MANAGER_AUTHORITY_FILE);
}

static bool holds_node(const char *dir, enum token_role role)
{
    return role == TOKEN_MANAGER ? setup_holds_manager(dir) : directory_has(dir, "db/data.mdb");
}

/* Read the digest of the node's authority. Return false if it is unknown. */
static bool read_authority(const char *dir, enum token_role role, uint8_t out[TOKEN_CA_BYTES])
{
    scope(text_free) char *path = mem_format(
        "%s/%s", dir, role == TOKEN_MANAGER ? MANAGER_AUTHORITY_FILE : SETUP_AUTHORITY_FILE);
    scope(buffer_fini) struct buffer text = {0};

    if (setup_file_read(path, 0, &text) < 0)
        return false;
    if (role == TOKEN_MANAGER)
        return identity_pem_digest((struct bytes){text.base, text.len}, out) == 0;
    return hex_get(buffer_text(&text), TOKEN_CA_BYTES, out);
}

static char *check_cluster(const char *dir, const struct setup_request *request)
{
    uint8_t authority[TOKEN_CA_BYTES];
    struct token token;

    if (token_parse(request->token, &token) != 0 ||
        !read_authority(dir, request->role, authority) ||
        memcmp(authority, token.authority, sizeof authority) == 0)
        return NULL;
    return mem_format(
        "%s holds a %s of a different cluster than the token's. Nothing was changed. To leave that "
        "cluster, stop the node (`cais setup stop %s`) and move the directory and %s away",
        dir, request->role_name, request->role_name, request->file);
}

/* ---- a manager that was started without `cais setup` */

/* Return its directory, which the caller frees, or NULL. */
static char *find_manual_manager(void)
{
    scope(text_free) char *configured = settings_value(SETTINGS_FILE, "dir");

    if (configured && setup_holds_manager(configured))
        return steal(configured);
    return find_manager(MANAGERS_DIR, OPERATOR_SOCKET);
}

/* Refuse to start a second process in its directory, or a second cluster without an explicit
 * --dir. */
static char *check_manual_manager(const struct setup_plan *plan,
                                  const struct setup_request *request, const char *dir)
{
    scope(text_free) char *found = NULL;

    if (!plan->is_new)
        found = find_manager(dir, OPERATOR_SOCKET);
    else if (!request->join && !config_file_get(plan->file, "dir"))
        found = find_manual_manager();
    if (!found)
        return NULL;
    return mem_format("this machine already has a manager in %s, which was not started by `cais "
                      "setup`. Nothing was changed. You can keep it as it is. To convert it, stop "
                      "it, remove its unit, and run `cais setup manager --dir %s` with its other "
                      "flags, or with --config and its settings file",
                      found, found);
}

/* Its addresses are unknown, so a worker cannot use them as defaults. */
static char *check_worker_beside_manual_manager(const struct setup_plan *plan)
{
    scope(text_free) char *found =
        config_file_get(plan->file, "managers") ? NULL : find_manual_manager();

    if (!found)
        return NULL;
    return mem_format("the manager in %s was not started by `cais setup`: specify --join with its "
                      "address, and a --token from `cais token create worker --dir %s`",
                      found, found);
}

/* ---- joining */

/* A settings file that names an empty directory may belong to a member that has lost its disk, so
 * bootstrapping then requires --force. */
static char *plan_bootstrap(struct setup_plan *plan, const struct setup_request *request,
                            bool is_unfinished)
{
    if (config_file_get(plan->file, "join") || config_file_get(plan->file, "bootstrap"))
        return NULL;
    if (plan->old_dir && !is_unfinished && !request->force)
        return directory_has(plan->dir, MANAGER_STATE_FILE)
                   ? mem_format("%s holds state but no manager, as left by `cais restore`. Stop "
                                "all managers of the old cluster; then use --force to start the "
                                "cluster from this state",
                                plan->dir)
                   : mem_format("%s exists, but %s holds no manager. Use --join to join a cluster, "
                                "or --force to start a new one",
                                request->file, plan->dir);
    config_file_add_temporary(plan->file, "bootstrap", "true");
    return NULL;
}

static char *plan_manager(struct setup_plan *plan, const struct setup_request *request,
                          bool is_unfinished)
{
    scope(text_free) char *peer = NULL;

    if (!request->join && *request->token)
        return mem_string("a token can only be used with --join");
    if (!request->join)
        return plan->is_new ? plan_bootstrap(plan, request, is_unfinished) : NULL;
    if (!*request->token)
        return mem_string("--join needs a --token: `cais setup manager` prints both on a "
                          "manager's machine");
    if (!plan->is_new && !is_unfinished)
        return NULL;
    peer = setup_with_port(request->join, MANAGER_PEER_PORT);
    config_file_add_temporary(plan->file, "join", peer);
    memcpy(plan->token, request->token, TOKEN_TEXT);
    return NULL;
}

/* Return the findings of `cais worker --check` if they prevent the worker from running, or else
 * NULL. */
static char *check_worker(const struct setup_plan *plan)
{
    const char *runtime = config_file_get(plan->file, "runtime");
    const struct check_config config = {
        .dir = plan->dir,
        .oci = config_file_get(plan->file, "oci-runtime"),
        .containers = runtime && (!strcmp(runtime, "runc") || !strcmp(runtime, "mixed")),
        .serves_balancers = config_file_get(plan->file, "balancer") != NULL};
    scope(buffer_fini) struct buffer lines = {0};

    if (check_machine(&config, &lines))
        return NULL;
    return mem_format("this machine is not ready for a worker:\n%sFix the items marked BAD%s",
                      buffer_text(&lines),
                      config.containers ? ", or use --runtime process to run without containers"
                                        : "");
}

/* Only a new worker gets a token: given another cluster's token, an existing worker would switch
 * clusters. */
static char *plan_worker(struct setup_plan *plan, const struct setup_request *request,
                         bool is_unfinished)
{
    scope(config_file_free) struct config_file *manager = setup_local_manager();
    char *problem;

    if (!plan->is_new && (!is_unfinished || directory_has(plan->dir, SETUP_AUTHORITY_FILE)))
        return NULL;
    problem = check_worker(plan);
    if (problem)
        return problem;
    memcpy(plan->token, request->token, TOKEN_TEXT);
    if (*plan->token || config_file_get(plan->file, "token") ||
        config_file_get(plan->file, "token-file"))
        return NULL;
    if (!config_file_get(manager, "dir"))
        return mem_string("a new worker needs a --token: `cais setup manager` prints one on a "
                          "manager's machine");
    return invitation_token(config_file_get(manager, "dir"), "worker", plan->token);
}

/* ---- the plan */

/* The old state must not take the place of one that `cais restore` has left in `dir`. */
static char *refuse_other_dir(const struct setup_request *request, const char *old_dir,
                              const char *dir)
{
    const bool is_restored = directory_has(dir, MANAGER_STATE_FILE);

    return mem_format("the %s has its state in %s: stop it (`cais setup stop %s`) and move that "
                      "directory to %s%s first",
                      request->role_name, old_dir, request->role_name, is_restored ? old_dir : dir,
                      is_restored ? ".old" : "");
}

static char *plan_settings(struct setup_plan *plan, const struct setup_request *request)
{
    scope(text_free) char *default_dir = mem_format(MANAGERS_DIR "/%s", request->id);
    const char *configured_dir = config_file_get(plan->file, "dir");
    const char *dir = configured_dir ? configured_dir : default_dir;
    char *problem = check_cluster(dir, request);

    if (problem)
        return problem;
    if (*dir != '/')
        return mem_format("%s: `dir` must be an absolute path", request->file);
    plan->is_new = !holds_node(dir, request->role);
    if (plan->is_new && plan->old_dir && holds_node(plan->old_dir, request->role))
        return refuse_other_dir(request, plan->old_dir, dir);
    if (!plan->old_dir && access(SETTINGS_MANAGER_FILE, F_OK) != 0)
        problem = request->role == TOKEN_MANAGER ? check_manual_manager(plan, request, dir)
                                                 : check_worker_beside_manual_manager(plan);
    if (problem)
        return problem;
    /* Add no defaults to an existing member's file: the operator may have removed those settings on
     * purpose. */
    return plan->is_new || !plan->old_dir ? setup_add_defaults(request, plan->file) : NULL;
}

char *setup_plan_init(struct setup_plan *plan, const struct setup_request *request)
{
    scope(text_free) char *before = NULL;
    bool is_unfinished; /* An earlier run was killed. */
    char *problem;

    *plan = (struct setup_plan){0};
    problem = load_settings_file(plan, request);
    if (problem)
        return problem;
    before = config_file_text(plan->file);
    is_unfinished = config_file_drop_temporary(plan->file);
    problem = plan->old_dir ? check_cluster(plan->old_dir, request) : NULL;
    if (!problem)
        problem = put_settings(plan, request);
    if (!problem)
        problem = plan_settings(plan, request);
    if (problem)
        return problem;
    plan->dir = config_file_get(plan->file, "dir");
    plan->final_text = config_file_text(plan->file);
    plan->is_changed = plan->is_new || strcmp(before, plan->final_text) != 0;
    problem = request->role == TOKEN_MANAGER ? plan_manager(plan, request, is_unfinished)
                                             : plan_worker(plan, request, is_unfinished);
    if (!problem && *plan->token)
        config_file_add_temporary(plan->file, "token-file", request->token_file);
    return problem;
}

void setup_plan_fini(struct setup_plan *plan)
{
    config_file_free(plan->file);
    free(plan->old_text);
    free(plan->old_dir);
    free(plan->final_text);
}
