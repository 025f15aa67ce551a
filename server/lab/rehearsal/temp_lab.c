#include "server/lab/rehearsal/temp_lab.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/lab/lab_dir.h"
#include "server/lab/links/acceptor.h"
#include "server/lab/ready.h"

/* These ports above the default each get other addresses from layout_balancer(). */
enum { PORT_STEP = 5, PORTS = 99 };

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

static char *create_dir(const char *program)
{
    const char *parent = getenv("TMPDIR");
    scope(text_free) char *path =
        mem_format("%s/cais-lab-XXXXXX", parent && *parent ? parent : "/tmp");

    if (mkdtemp(path))
        return lab_dir_path(program, path);
    cli_failed(program, "%s: %s", path, strerror(errno));
    return NULL;
}

int temp_lab_open(const char *program, struct layout_options *options, struct temp_lab *out)
{
    unsigned first = options->api_port + PORT_STEP;
    struct temp_lab lab = {.port_fd = choose_port(options)};

    if (lab.port_fd < 0)
        return cli_failed(program, "cannot listen on %s at any port from %u to %u",
                          options->api_host, first, first + (PORTS - 1) * PORT_STEP);
    lab.dir = create_dir(program);
    if (!lab.dir) {
        close(lab.port_fd);
        return EXIT_FAILED;
    }
    *out = lab;
    return EXIT_DONE;
}

void temp_lab_close(struct temp_lab *lab)
{
    if (!lab->dir)
        return;
    ready_stop_daemon(lab->dir);
    lab_dir_purge(lab->dir);
    free(steal(lab->dir));
    close(lab->port_fd);
}
