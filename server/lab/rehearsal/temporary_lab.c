#include "server/lab/rehearsal/temporary_lab.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/lab/links/acceptor.h"
#include "server/lab/ready.h"

enum { PORT_STEP = 10, PORTS = 100 };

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

/* Find free ports. Other labs may be running or starting, so each process starts its search at a
 * different offset. */
static void choose_port(struct layout_options *options)
{
    unsigned first = options->api_port, turn = (unsigned)getpid();

    for (unsigned i = 0; i < PORTS; i++) {
        struct layout *layout;
        bool all_free;

        options->api_port = first + (turn + i) % PORTS * PORT_STEP;
        layout = layout_new(options);
        all_free = is_free(layout);
        layout_free(layout);
        if (all_free)
            return;
    }
}

char *temporary_lab_start(const char *program, struct layout_options *options, bool is_quiet)
{
    const char *parent = getenv("TMPDIR");
    scope(text_free) char *temp_dir =
        mem_format("%s/cais-lab-XXXXXX", parent && *parent ? parent : "/tmp");
    char *dir;

    if (!mkdtemp(temp_dir)) {
        cli_failed(program, "%s: %s", temp_dir, strerror(errno));
        return NULL;
    }
    dir = lab_dir_path(program, temp_dir);
    if (!dir)
        return NULL;
    choose_port(options);
    if (!is_quiet)
        printf("Starting a lab in %s, at http://%s:%u.\n", dir, options->api_host,
               options->api_port);
    fflush(stdout);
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
