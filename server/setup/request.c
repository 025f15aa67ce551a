#include "server/setup/request.h"

#include <argp.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/arn/arn.h"
#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "server/base/options.h"
#include "server/base/settings.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/manager/manager_options.h"
#include "server/setup/config_file.h"
#include "server/setup/defaults.h"
#include "server/worker/worker_options.h"

enum {
    OPT_JOIN = 256,
    OPT_TOKEN,
    OPT_TOKEN_FILE,
    OPT_INSTANCE,
    OPT_NO_BALANCER,
    OPT_FORCE,
    OPT_JSON,
    OPT_PLAIN,
    OPT_WAIT,
    OPT_NODE_FIRST = 1024, /* First key for the node's own flags. */
    MAX_WAIT_S = 24 * 60 * 60,
};

static const struct argp_option common_flags[] = {
    {"name", 'n', "NAME", 0, "the node's name in the cluster [this machine's name]", 0},
    {"address", 'a', "ADDRESS", 0,
     "address at which other nodes reach it [this machine's source address towards --join, or "
     "towards its gateway]",
     0},
    {"token", OPT_TOKEN, "TOKEN", 0, "the join token", 0},
    {"token-file", OPT_TOKEN_FILE, "FILE", 0,
     "read the join token from a file; - for standard input", 0},
    {"force", OPT_FORCE, NULL, 0, "replace conflicting lines in the settings file", 0},
    {"plain", OPT_PLAIN, NULL, 0,
     "run the node as a background process, even if systemd is available", 0},
    {"wait", OPT_WAIT, "TIME", 0,
     "how long to wait for the node to join, even if no manager responds yet [2m; 10s without a "
     "response]",
     0},
    {"json", OPT_JSON, NULL, 0, "print JSON", 0},
    SETTINGS_OPTION,
    {0},
};

static const struct argp_option own_manager_flags[] = {
    {"join", OPT_JOIN, "HOST[:PORT]", 0, "a manager of the cluster to join [start a new cluster]",
     0},
    {"zone", 'z', "ZONE", 0, "the node's availability zone [this machine's name]", 0},
    {"dir", 'd', "DIR", 0, "state directory [/var/lib/cais/manager]", 0},
    {0},
};

static const struct argp_option own_worker_flags[] = {
    {"join", OPT_JOIN, "HOST[:PORT],…", 0,
     "managers of the cluster to join [this machine's manager, which needs no token]", 0},
    {"zone", 'z', "ZONE", 0,
     "the node's availability zone [the zone of this machine's manager, or this machine's name]",
     0},
    {"dir", 'd', "DIR", 0, "directory for state and tasks [/var/lib/cais/worker]", 0},
    {"runtime", 'r', "process|runc|mixed", 0,
     "how to run tasks [runc if crun or runc is installed, else process]", 0},
    {"no-balancer", OPT_NO_BALANCER, NULL, 0,
     "do not serve load balancers [serve them at --address if haproxy is installed]", 0},
    {"instance", OPT_INSTANCE, "NAME", 0,
     "set up an additional worker on this machine, with its own settings file, directory and unit",
     0},
    {0},
};

/* Flags that apply to a single start and must not be saved in the settings file. */
static const char *const one_time_flags[] = {"bootstrap",    "recover", "decipher",
                                             "old-disk-key", "check",   NULL};

struct parsing {
    struct setup_request *request;
    struct argp_option *options; /* Terminated by a zeroed entry. */
    size_t count;
};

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

/* Return the value to save for an option. Paths are made absolute, because the node has a different
 * working directory. The caller frees the result. */
static char *value_of(const struct argp_option *option, const char *text)
{
    scope(text_free) char *cwd = getcwd(NULL, 0);

    if (!option->arg)
        return mem_string("true");
    if (cwd && *text != '/' && (!strcmp(option->arg, "FILE") || !strcmp(option->arg, "DIR")))
        return mem_format("%s/%s", cwd, text);
    return mem_string(text);
}

static void parse_setting(struct argp_state *state, struct setup_request *request,
                          const struct argp_option *option, const char *text)
{
    bool is_bind = request->role == TOKEN_MANAGER && option->key == 'a';
    char *value = value_of(option, text);

    if (strcmp(option->name, "new-authority") == 0)
        argp_error(state, "--new-authority applies to a single run of `cais manager`: see \"With a "
                          "new authority\" in docs/guides/recovery.md");
    for (const char *const *name = one_time_flags; *name; name++)
        if (strcmp(*name, option->name) == 0)
            argp_error(state,
                       "--%s applies to a single run of `cais %s` and cannot be saved in its "
                       "settings file",
                       *name, request->role_name);
    if (text && !*text)
        argp_error(state, "--%s must not be empty", option->name);
    if (!config_file_can_hold(value))
        argp_error(state, "--%s: this value cannot be saved in a settings file", option->name);
    add_setting(request, is_bind ? "bind" : option->name, value,
                strstr(option->doc, "may be repeated") != NULL);
}

static void parse_join(struct argp_state *state, struct setup_request *request, const char *text)
{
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

static void parse_token(struct argp_state *state, struct setup_request *request, const char *text)
{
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

static void parse_token_file(struct argp_state *state, struct setup_request *request,
                             const char *path)
{
    FILE *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    char line[2 * TOKEN_TEXT];

    if (!in) {
        argp_error(state, "--token-file %s: %s", path, strerror(errno));
        return;
    }
    parse_token(state, request, fgets(line, sizeof line, in) ? line : "");
    if (in != stdin)
        fclose(in);
}

/* ---- parsing */

static error_t parse(int key, char *text, struct argp_state *state)
{
    struct parsing *parsing = state->input;
    struct setup_request *request = parsing->request;

    switch (key) {
    case SETTINGS_KEY:
        return 0;
    case OPT_JOIN:
        parse_join(state, request, text);
        return 0;
    case OPT_TOKEN:
        parse_token(state, request, text);
        return 0;
    case OPT_TOKEN_FILE:
        parse_token_file(state, request, text);
        return 0;
    case OPT_INSTANCE:
        request->instance = text;
        return 0;
    case OPT_NO_BALANCER:
        request->no_balancer = true;
        return 0;
    case OPT_FORCE:
        request->force = true;
        return 0;
    case OPT_JSON:
        request->json = true;
        return 0;
    case OPT_PLAIN:
        request->plain = true;
        return 0;
    case OPT_WAIT:
        request->wait_s = settings_duration(state, "wait", text, 1, MAX_WAIT_S);
        return 0;
    default:
        break;
    }
    for (size_t i = 0; i < parsing->count; i++) {
        if (parsing->options[i].key == key) {
            parse_setting(state, request, &parsing->options[i], text);
            return 0;
        }
    }
    return ARGP_ERR_UNKNOWN;
}

static bool has_option(const struct parsing *parsing, const char *name)
{
    for (size_t i = 0; i < parsing->count; i++)
        if (strcmp(parsing->options[i].name, name) == 0)
            return true;
    return false;
}

/* With `is_node_flags`, the options are hidden from the help and get keys that do not collide with
 * setup's own. */
static void add_options(struct parsing *parsing, const struct argp_option *options,
                        bool is_node_flags)
{
    for (const struct argp_option *at = options; at->name; at++) {
        struct argp_option option = *at;

        if (has_option(parsing, at->name))
            continue;
        if (is_node_flags) {
            option.key = OPT_NODE_FIRST + (int)parsing->count;
            option.flags |= OPTION_HIDDEN;
        }
        parsing->options = mem_resize(parsing->options, parsing->count + 2, sizeof option);
        parsing->options[parsing->count++] = option;
        parsing->options[parsing->count] = (struct argp_option){0};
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
    struct argp argp = {.parser = parse, .doc = is_manager ? manager_doc : worker_doc};
    struct argp_option *node_options = flags_to_argp(is_manager ? manager_flags : worker_flags);
    struct parsing parsing = {.request = out};

    *out = (struct setup_request){
        .program = argv[0], .role = role, .role_name = is_manager ? "manager" : "worker"};
    add_options(&parsing, is_manager ? own_manager_flags : own_worker_flags, false);
    add_options(&parsing, common_flags, false);
    add_options(&parsing, node_options, true);
    free(node_options);
    argp.options = parsing.options;
    if (settings_arguments(parsing.options, "/dev/null", argc, argv, &argc, &out->arguments) < 0)
        exit(EXIT_USAGE);
    options_parse(&argp, argc, out->arguments, 0, &parsing);
    free(parsing.options);
    set_file_paths(out);
}

void setup_request_parse_stop(int argc, char **argv, struct setup_request *out)
{
    static const char *const questions[] = {"the manager or the worker?"};
    const struct arguments_flag flags[] = {{.name = "instance",
                                            .argument = "NAME",
                                            .help = "An additional worker on this machine",
                                            .text = &out->instance},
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
