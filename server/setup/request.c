#include "server/setup/request.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/manager/manager_options.h"
#include "server/model/arn/arn.h"
#include "server/setup/config_file.h"
#include "server/setup/defaults.h"
#include "server/system/disk_secret.h"
#include "server/system/flags.h"
#include "server/system/key_file.h"
#include "server/system/settings.h"
#include "server/worker/worker_options.h"

enum { MAX_WAIT_S = 24 * 60 * 60 };

/* Flags that apply to a single start and must not be saved in the settings file. */
static const char *const one_time_flags[] = {"bootstrap",    "recover", "decipher",
                                             "old-disk-key", "check",   NULL};

/* ---- settings */

static void add_setting(struct setup_request *request, const char *name, char *value, bool repeats)
{
    for (size_t i = 0; !repeats && i < request->setting_count; i++) {
        if (strcmp(request->settings[i].name, name) == 0) {
            free(request->settings[i].value);
            request->settings[i].value = value;
            return;
        }
    }
    request->settings =
        mem_resize(request->settings, request->setting_count + 1, sizeof *request->settings);
    request->settings[request->setting_count++] = (struct setup_setting){name, value};
}

/* Return the value to save for a flag. Paths are made absolute, because the node has a different
 * working directory. The caller frees the result. */
static char *value_of(const struct flag *flag, const char *text)
{
    scope(text_free) char *cwd = getcwd(NULL, 0);

    if (!text)
        return mem_string("true");
    if (cwd && *text != '/' && (!strcmp(flag->value, "FILE") || !strcmp(flag->value, "DIR")))
        return mem_format("%s/%s", cwd, text);
    return mem_string(text);
}

/* A row with neither a type nor a setter is a line for the settings file. */
static bool save_setting(struct argp_state *state, const struct flag *flag, const char *text)
{
    struct setup_request *request = state->input;
    bool is_bind = request->role == TOKEN_MANAGER && flag->letter == 'a';
    char *value;

    if (flag->type || flag->set)
        return false;
    value = value_of(flag, text);
    if (strcmp(flag->name, "new-authority") == 0)
        argp_error(state, "--new-authority applies to a single run of `cais manager`: see \"With a "
                          "new authority\" in docs/guides/recovery.md");
    for (const char *const *name = one_time_flags; *name; name++)
        if (strcmp(*name, flag->name) == 0)
            argp_error(state,
                       "--%s applies to a single run of `cais %s` and cannot be saved in its "
                       "settings file",
                       *name, request->role_name);
    if (text && !*text)
        argp_error(state, "--%s must not be empty", flag->name);
    if (!config_file_can_hold(value))
        argp_error(state, "--%s: this value cannot be saved in a settings file", flag->name);
    add_setting(request, is_bind ? "bind" : flag->name, value, flags_may_repeat(flag));
    return true;
}

static void parse_join(struct argp_state *state, const char *text)
{
    struct setup_request *request = state->input;
    scope(text_free) char *list = mem_string(text);
    scope(buffer_fini) struct buffer managers = {0};
    char *rest = list, *host;

    if (!*text || strpbrk(text, "/ \t\r\n#\"'"))
        argp_error(state, "--join: \"%s\" is not HOST or HOST:PORT", text);
    if (request->role == TOKEN_MANAGER) {
        request->join = text;
        return;
    }
    while ((host = strsep(&rest, ","))) {
        scope(text_free) char *address = setup_with_port(host, SETUP_RPC_PORT);

        buffer_append_format(&managers, "%s%s", managers.len ? "," : "", address);
    }
    add_setting(request, "managers", mem_string(buffer_text(&managers)), false);
}

/* ---- the token */

static void parse_token(struct argp_state *state, const char *text)
{
    struct setup_request *request = state->input;
    scope(text_free) char *given = mem_string(text);
    struct token token;

    snprintf(request->token, sizeof request->token, "%s", token_trim(given));
    if (token_parse(request->token, &token) != 0)
        argp_error(state, "the token is incomplete or invalid: expected CAIS1-%s-...",
                   request->role_name);
    if (token.role != request->role)
        argp_error(state, "this is not a %s token: create one with `cais token create %s`",
                   request->role_name, request->role_name);
}

/* Standard input may be a terminal, so only one line is read from it. */
static void parse_token_file(struct argp_state *state, const char *path)
{
    scope(disk_secret_fini) struct buffer token = {0};
    const bool is_input = strcmp(path, "-") == 0;
    scope(text_free) char *error = is_input ? NULL : key_file_read_token(path, &token);
    char line[2 * TOKEN_TEXT];

    if (error)
        argp_error(state, "--token-file %s", error);
    if (is_input && fgets(line, sizeof line, stdin))
        buffer_append_text(&token, line);
    parse_token(state, buffer_text(&token));
}

/* ---- parsing */

static const struct flag common_flags[] = {
    {"name", "NAME", "the node's name in the cluster [this machine's name]", .letter = 'n'},
    {"address", "ADDRESS",
     "address at which other nodes reach it [this machine's source address towards --join, or "
     "towards its gateway]",
     .letter = 'a'},
    {"token", "TOKEN", "the join token", .set = parse_token},
    {"token-file", "FILE", "read the join token from a file; - for standard input",
     .set = parse_token_file},
    {"force", NULL, "replace conflicting lines in the settings file",
     FLAG_FIELD(struct setup_request, force)},
    {"plain", NULL, "run the node as a background process, even if systemd is available",
     FLAG_FIELD(struct setup_request, plain)},
    {"wait", "TIME",
     "how long to wait for the node to join, even if no manager responds yet [2m; 10s without a "
     "response]",
     FLAG_FIELD(struct setup_request, wait_s), 1, MAX_WAIT_S},
    {"json", NULL, "print JSON", FLAG_FIELD(struct setup_request, json)},
    FLAG_CONFIG,
    {0},
};

static const struct flag own_manager_flags[] = {
    {"join", "HOST[:PORT]", "a manager of the cluster to join [start a new cluster]",
     .set = parse_join},
    {"zone", "ZONE", "the node's availability zone [this machine's name]", .letter = 'z'},
    {"dir", "DIR", "state directory [/var/lib/cais/manager]", .letter = 'd'},
    {"restore", "PLACE",
     "after the loss of all machines: start from the newest backup in this place, or from this "
     "backup, and remove its workers",
     FLAG_FIELD(struct setup_request, restore)},
    {"recovery-key", "FILE", "the key of that backup",
     FLAG_FIELD(struct setup_request, recovery_key)},
    {0},
};

static const struct flag own_worker_flags[] = {
    {"join", "HOST[:PORT],…",
     "managers of the cluster to join [this machine's manager, which needs no token]",
     .set = parse_join},
    {"zone", "ZONE",
     "the node's availability zone [the zone of this machine's manager, or this machine's name]",
     .letter = 'z'},
    {"dir", "DIR", "directory for state and tasks [/var/lib/cais/worker]", .letter = 'd'},
    {"runtime", "process|runc|mixed", "how to run tasks [runc, which needs crun or runc]",
     .letter = 'r'},
    {"no-balancer", NULL,
     "do not serve load balancers [serve them at --address if haproxy is installed]",
     FLAG_FIELD(struct setup_request, no_balancer)},
    {"instance", "NAME",
     "set up an additional worker on this machine, with its own settings file, directory and unit",
     FLAG_FIELD(struct setup_request, instance)},
    {0},
};

/* Append the rows whose names are new. The node's own flags are hidden, and only saved. */
static void add_flags(struct flag **all, size_t *count, const struct flag *flags, bool of_node)
{
    for (const struct flag *at = flags; at->name; at++) {
        if (*all && flags_find(*all, at->name))
            continue;
        *all = mem_resize(*all, *count + 2, sizeof **all);
        (*all)[(*count)++] = of_node
                                 ? (struct flag){at->name, at->value, at->help, .is_hidden = true,
                                                 .is_value_optional = at->is_value_optional}
                                 : *at;
        (*all)[*count] = (struct flag){0};
    }
}

static void set_file_paths(struct setup_request *request)
{
    if (request->instance && (request->role != TOKEN_WORKER || !name_is_valid(request->instance))) {
        cli_failed(request->program,
                   "--instance is only for workers, and must consist of letters, digits, - and _");
        exit(EXIT_USAGE);
    }
    request->id = request->instance ? mem_format("worker-%s", request->instance)
                                    : mem_string(request->role_name);
    request->file = mem_format(SETTINGS_DIR "/%s.conf", request->id);
    request->token_file = mem_format(SETTINGS_DIR "/%s.joining", request->id);
}

void setup_request_parse(enum token_role role, int argc, char **argv, struct setup_request *out)
{
    static const char manager_doc[] = "Make this machine a manager: write " SETTINGS_MANAGER_FILE
                                      ", enable and start its unit, and wait until it has joined. "
                                      "It is safe to repeat the command.\vThe other flags of `cais "
                                      "manager` are also accepted, and are written to the file.";
    static const char worker_doc[] = "Make this machine a worker: write " SETTINGS_WORKER_FILE
                                     ", enable and start its unit, and wait until it has joined. "
                                     "It is safe to repeat the command.\vThe other flags of `cais "
                                     "worker` are also accepted, and are written to the file.";
    bool is_manager = role == TOKEN_MANAGER;
    struct syntax syntax = {.doc = is_manager ? manager_doc : worker_doc, .on_flag = save_setting};
    struct flag *flags = NULL;
    size_t count = 0;

    *out = (struct setup_request){
        .program = argv[0], .role = role, .role_name = is_manager ? "manager" : "worker"};
    add_flags(&flags, &count, is_manager ? own_manager_flags : own_worker_flags, false);
    add_flags(&flags, &count, common_flags, false);
    add_flags(&flags, &count, is_manager ? manager_flags : worker_flags, true);
    syntax.flags = flags;
    out->arguments = flags_parse_settings(&syntax, "/dev/null", argc, argv, out);
    free(flags);
    if (out->restore ? out->join != NULL : out->recovery_key != NULL)
        exit(cli_misused(argv[0], out->restore
                                      ? "--restore and --join: only one of them may be given"
                                      : "--recovery-key requires --restore"));
    set_file_paths(out);
}

void setup_request_parse_stop(int argc, char **argv, struct setup_request *out)
{
    static const char *const questions[] = {"the manager or the worker?"};
    const struct flag flags[] = {
        {"instance", "NAME", "An additional worker on this machine", FLAG_AT(&out->instance)},
        reply_json_flag(&out->json)};

    *out = (struct setup_request){.program = argv[0]};
    arguments_parse(
        argc, argv,
        &(struct arguments){
            .flags = flags,
            .flag_count = sizeof flags / sizeof *flags,
            .usage = "manager|worker",
            .doc = "Stop the node that `cais setup` started, and disable its unit. Its settings "
                   "file and directory are kept, and a worker's tasks keep running.",
            .positional = &out->role_name,
            .min = 1,
            .max = 1,
            .missing_errors = questions});
    out->role = strcmp(out->role_name, "manager") == 0 ? TOKEN_MANAGER : TOKEN_WORKER;
    if (out->role == TOKEN_WORKER && strcmp(out->role_name, "worker") != 0) {
        cli_failed(argv[0], "\"%s\" is neither manager nor worker", out->role_name);
        exit(EXIT_USAGE);
    }
    set_file_paths(out);
}

void setup_request_fini(struct setup_request *request)
{
    for (size_t i = 0; i < request->setting_count; i++)
        free(request->settings[i].value);
    free(request->settings);
    free(request->id);
    free(request->file);
    free(request->token_file);
    settings_free(request->arguments);
}
