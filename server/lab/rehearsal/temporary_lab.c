#include "server/lab/rehearsal/temporary_lab.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/cli/no_lab.h"
#include "server/lab/control.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/lab/network/nodes/acceptor.h"
#include "server/lab/network/processes/tap.h"
#include "server/lab/ready.h"
#include "server/worker/balancer/haproxy/proxy_fallback.h"
#include "storage/files/file.h"

/* These ports above the default each get other addresses from layout_balancer(). */
enum { PORT_STEP = 5, PORTS = 99 };

enum {
    ORDERED_WORKERS_MAX = 32, /* More would take too long to start one by one. */
    HEAL_MS = 30 * 1000,
};

static bool is_free(const struct layout *layout)
{
    struct sockaddr_in front = {.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)layout->options.api_port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    bool all_free = acceptor_probe(&front) == 0;

    for (size_t i = 0; all_free && i < layout->manager_count * LAYOUT_PORTS; i++) {
        unsigned port = (unsigned)(i % LAYOUT_PORTS);
        struct sockaddr_in real = layout_real(layout, i / LAYOUT_PORTS, port);
        struct sockaddr_in face = layout_proxy(layout, i / LAYOUT_PORTS, port);

        all_free = acceptor_probe(&real) == 0 && acceptor_probe(&face) == 0;
    }
    return all_free;
}

/* A lab that is starting has not bound its ports yet. An abstract socket stands for them: it has
 * the same scope, the network namespace, and vanishes with its process. */
static int reserve(unsigned port)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "cais/lab/%u", port);
    if (fd < 0 || bind(fd, &name, sizeof name) == 0)
        return fd;
    close(fd);
    return -1;
}

/* Returns the reservation, or -1. The search starts anywhere, so that a client that outlives its
 * lab is unlikely to reach the next one. */
static int choose_port(struct layout_options *options)
{
    unsigned first = options->api_port + PORT_STEP, turn = (unsigned)getpid();

    for (unsigned i = 0; i < PORTS; i++) {
        scope(layout_free) struct layout *layout = NULL;
        int fd;

        options->api_port = first + (turn + i) % PORTS * PORT_STEP;
        layout = layout_new(options);
        fd = reserve(options->api_port);
        if (fd < 0)
            continue;
        if (is_free(layout))
            return fd;
        close(fd);
    }
    return -1;
}

char *temporary_lab_start(const char *program, struct layout_options *options, bool is_quiet)
{
    const char *parent = getenv("TMPDIR");
    scope(text_free) char *temp_dir =
        mem_format("%s/cais-lab-XXXXXX", parent && *parent ? parent : "/tmp");
    unsigned first = options->api_port + PORT_STEP;
    scope(file_close) int reservation = choose_port(options);
    char *dir;

    if (reservation < 0) {
        cli_failed(program, "cannot listen on %s at any port from %u to %u", options->api_host,
                   first, first + (PORTS - 1) * PORT_STEP);
        return NULL;
    }
    if (!mkdtemp(temp_dir)) {
        cli_failed(program, "%s: %s", temp_dir, strerror(errno));
        return NULL;
    }
    dir = lab_dir_path(program, temp_dir);
    if (!dir)
        return NULL;
    if (!is_quiet)
        printf("Starting a lab in %s, at http://%s:%u.\n", dir, options->api_host,
               options->api_port);
    fflush(stdout);
    /* Closing them early would hide a server whose keep-alive timeout is too short. */
    setenv(FALLBACK_KEEPS_IDLE_VARIABLE, "1", 0);
    options->joins_in_order = options->workers <= ORDERED_WORKERS_MAX;
    if (up_quietly(program, dir, options) != EXIT_DONE)
        temporary_lab_remove(steal(dir));
    return dir;
}

void temporary_lab_remove(char *dir)
{
    if (!dir)
        return;
    ready_stop_daemon(dir);
    lab_dir_purge(dir);
    free(dir);
}

void temporary_lab_allow_all_faults(struct layout_options *options)
{
    scope(text_free) char *no_relay = tap_check_support();

    options->relay = !no_relay;
    options->preload_tasks = true;
    options->disks = true;
}

char *temporary_lab_borrow(const char *program, const char *requested_dir,
                           struct layout_options *out)
{
    scope(text_free) char *dir = lab_dir_path(program, requested_dir);
    scope(text_free) char *message = NULL;

    if (!dir || lab_dir_read_running(dir, out))
        return steal(dir);
    message = no_lab_message(dir);
    cli_failed(program, "%s", message);
    return NULL;
}

void temporary_lab_heal(const char *dir)
{
    json_auto_t *request = json_pack("{s:s, s:[]}", "verb", "heal", "args");
    json_auto_t *response = NULL;

    (void)control_request(dir, request, HEAL_MS, &response);
}
