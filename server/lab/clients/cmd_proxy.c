/*
 * `cais lab proxy`: starts a proxy for one command (aws_proxy.h), and then becomes that command.
 * The proxy is a child process, which the kernel kills when the command exits.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/cli/cli_command.h"
#include "server/cli/no_lab.h"
#include "server/lab/clients/aws_proxy.h"
#include "server/lab/clients/client_files.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/system/descriptors.h"
#include "server/system/flags.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

/* The arguments are the parent's pid, the lab's directory and its address. Standard input is the
 * listening socket. */
int proxy_server_main(int argc, char **argv)
{
    static struct aws_proxy proxy;
    struct authority *authority = NULL;
    unsigned parent;

    if (argc != 4 || !number_parse_u32(argv[1], 1, INT32_MAX, &parent) ||
        prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != (pid_t)parent ||
        client_files_load_authority(argv[2], &authority) < 0)
        return cli_failed(argv[0], "this command is only started by `cais lab proxy`");
    descriptors_raise();
    proxy = (struct aws_proxy){argv[3], authority};
    return cli_failed(argv[0], "%s", strerror(-aws_proxy_serve(&proxy, STDIN_FILENO)));
}

/* It has its own group, so that it still serves a command that cleans up after Ctrl-C. */
static int start_proxy(const char *dir, const struct layout_options *lab, uint16_t *out_port)
{
    scope(text_free) char *parent = mem_format("%d", (int)getpid());
    scope(text_free) char *address = mem_format("%s:%u", lab->api_host, lab->api_port);
    scope(file_close) int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const char *const argv[] = {"cais", "lab", "proxy-server", parent, dir, address, NULL};
    const struct spawn_fd fds[] = {
        {listener, STDIN_FILENO}, {SPAWN_DEV_NULL, STDOUT_FILENO}, {SPAWN_DEV_NULL, STDERR_FILENO}};
    const struct spawn spawn = {.path = SPAWN_SELF,
                                .argv = argv,
                                .fds = fds,
                                .fd_count = sizeof fds / sizeof *fds,
                                .group = SPAWN_NEW_GROUP,
                                .is_isolated = true};
    pid_t pid;

    if (listener < 0 || bind(listener, (struct sockaddr *)&at, sizeof at) < 0 ||
        listen(listener, SOMAXCONN) < 0 ||
        getsockname(listener, (struct sockaddr *)&at, &(socklen_t){sizeof at}) < 0)
        return err_new(-errno);
    *out_port = ntohs(at.sin_port);
    return err_up(spawn_start(&spawn, &pid));
}

/* PATH loses the lab's wrappers, which would run this command again. */
static int export_proxy(const char *dir, uint16_t port)
{
    const char *listed = getenv("NO_PROXY") ? getenv("NO_PROXY") : getenv("no_proxy");
    scope(text_free) char *url = mem_format("http://127.0.0.1:%u", port);
    scope(text_free) char *exempt = aws_proxy_exemptions(listed ? listed : "");
    scope(text_free) char *authority = mem_format("%s" CLIENT_AUTHORITY, dir);
    scope(text_free) char *path = client_files_search_path("PATH", NULL, CLIENT_BIN_DIR);
    const char *const rows[][2] = {{"HTTPS_PROXY", url}, {"https_proxy", url},
                                   {"NO_PROXY", exempt}, {"no_proxy", exempt},
                                   {"PATH", path},       {"AWS_CA_BUNDLE", authority}};

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (setenv(rows[i][0], rows[i][1], 1) < 0)
            return err_new(-errno);
    return 0;
}

struct proxy_invocation {
    const char *dir;
    char **command;
};

static void set_command(struct argp_state *state, char *text)
{
    (void)text;
    ((struct proxy_invocation *)state->input)->command = state->argv + state->next - 1;
    state->next = state->argc;
}

static void require_command(struct argp_state *state)
{
    if (!((struct proxy_invocation *)state->input)->command)
        argp_error(state, "the command is missing");
}

int proxy_main(int argc, char **argv)
{
    static const struct flag flags[] = {
        {"dir", "DIR", "The lab's directory (default as for `cais lab up`)",
         FLAG_FIELD(struct proxy_invocation, dir), .letter = 'd'},
        {0},
    };
    static const struct syntax syntax = {
        .flags = flags,
        .usage = "-- COMMAND [ARGUMENT...]",
        .in_order = true,
        .on_argument = set_command,
        .on_end = require_command,
        .doc =
            "Run a command with an HTTPS proxy that connects it to the lab whenever it addresses "
            "AWS. This is for clients that ignore AWS_ENDPOINT_URL; they must read HTTPS_PROXY "
            "and AWS_CA_BUNDLE. After `cais lab env`, the commands aws, terraform and tofu run "
            "this way by themselves."};
    struct proxy_invocation invocation = {0};
    scope(record_free) struct record *record = NULL;
    scope(authority_free) struct authority *authority = NULL;
    scope(text_free) char *dir = NULL, *no_lab = NULL;
    uint16_t port = 0;
    int r;

    flags_parse(&syntax, argc, argv, &invocation);
    dir = lab_dir_path(argv[0], invocation.dir);
    if (!dir)
        return EXIT_FAILED;
    if (record_load(dir, &record) != 0) {
        no_lab = no_lab_message(dir);
        return cli_failed(argv[0], "%s", no_lab);
    }
    r = client_files_load_authority(dir, &authority);
    if (r == 0)
        r = start_proxy(dir, &record->options, &port);
    if (r == 0)
        r = export_proxy(dir, port);
    if (r < 0)
        return cli_failed(argv[0], "cannot start the proxy: %s", strerror(-r));
    execvp(invocation.command[0], invocation.command);
    return cli_failed(argv[0], "cannot run %s: %s", invocation.command[0], strerror(errno));
}
