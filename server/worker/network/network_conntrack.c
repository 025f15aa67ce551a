#include "server/worker/network/network_conntrack.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/program.h"

enum {
    TIMEOUT_MS = 20000,
};

/* Run `conntrack COMMAND OPTION VALUE ...`. The program fails if there was nothing to delete, which
 * counts as success here. */
static int run(const char *const *argv, struct buffer *output, char **out_problem)
{
    struct program program = {.argv = argv, .timeout_ms = TIMEOUT_MS};
    scope(text_free) char *problem = NULL;
    int r = program_run(&program, output, &problem);

    if (r < 0)
        return err_up(r);
    if (r == 0 || strstr(problem, " 0 flow entries"))
        return 0;
    *out_problem = steal(problem);
    return FLOWS_REFUSED;
}

static int delete_port_flows(const char *address, uint32_t port, char **out_problem)
{
    scope(text_free) char *text = mem_format("%u", port);
    const char *argv[] = {FLOWS_PROGRAM,     "-D", "-p", "udp", "--orig-dst", address,
                          "--orig-port-dst", text, NULL};
    scope(buffer_fini) struct buffer ignored = {0};

    return run(argv, &ignored, out_problem);
}

/* Delete the flows to a range of ports: list them first, then delete those of the ports in use. A
 * line looks like "udp 17 29 src=... dst=... sport=38264 dport=99 ...", followed by the same for
 * the reverse direction. */
static int delete_range_flows(const State__Binding *binding, char **out_problem)
{
    const char *argv[] = {FLOWS_PROGRAM, "-L", "-p", "udp", "--orig-dst", binding->address, NULL};
    scope(buffer_fini) struct buffer flows = {0};
    scope(text_free) char *is_deleted = mem_new_array(char, binding->count); /* For each port. */
    int r = run(argv, &flows, out_problem);

    for (const char *line = buffer_text(&flows); r == 0 && line;) {
        const char *port = strstr(line, "dport="), *end = strchr(line, '\n');
        unsigned number;

        if (port && sscanf(port, "dport=%u", &number) == 1 && number >= binding->host_port &&
            number - binding->host_port < binding->count &&
            !is_deleted[number - binding->host_port]) {
            is_deleted[number - binding->host_port] = true;
            r = delete_port_flows(binding->address, number, out_problem);
        }
        line = end ? end + 1 : NULL;
    }
    return r < 0 ? err_up(r) : r;
}

int flows_delete_binding(const State__Binding *binding, char **out_problem)
{
    if (!binding->udp)
        return 0;
    return binding->count > 1
               ? delete_range_flows(binding, out_problem)
               : delete_port_flows(binding->address, binding->host_port, out_problem);
}

int flows_delete_to(const char *address, const char *task_address, char **out_problem)
{
    const char *argv[] = {
        FLOWS_PROGRAM, "-D", "--orig-dst", address, task_address ? "--reply-src" : NULL,
        task_address,  NULL};

    return run(argv, NULL, out_problem);
}

int flows_delete_from(const char *address, char **out_problem)
{
    const char *argv[] = {FLOWS_PROGRAM, "-D", "--reply-dst", address, NULL};

    return run(argv, NULL, out_problem);
}

int flows_delete_on_publish(const Supervise__Network *network, char **out_problem)
{
    int r = 0;

    for (size_t i = 0; i < network->n_containers; i++) {
        const Supervise__ContainerNetwork *container = network->containers[i];

        for (size_t j = 0; j < container->n_bindings && r == 0; j++)
            if (network->mode == ECS__NETWORK_MODE__VALUE__bridge)
                r = flows_delete_binding(container->bindings[j], out_problem);
        for (size_t j = 0; j < container->n_host_bindings && r == 0; j++)
            r = flows_delete_binding(container->host_bindings[j], out_problem);
    }
    return r < 0 ? err_up(r) : r;
}

static bool has_udp(const Supervise__ContainerNetwork *container)
{
    for (size_t i = 0; i < container->n_bindings; i++)
        if (container->bindings[i]->udp)
            return true;
    for (size_t i = 0; i < container->n_host_bindings; i++)
        if (container->host_bindings[i]->udp)
            return true;
    return false;
}

int flows_delete_on_unpublish(const Supervise__Network *network, char **out_problem)
{
    int r = 0;

    for (size_t i = 0; i < network->n_containers && r == 0; i++) {
        const Supervise__ContainerNetwork *container = network->containers[i];
        const char *address = container->interface ? container->interface->address : NULL;
        const char *argv[] = {FLOWS_PROGRAM, "-D", "-p", "udp", "--reply-src", address, NULL};
        scope(buffer_fini) struct buffer ignored = {0};

        if (address && has_udp(container))
            r = run(argv, &ignored, out_problem);
    }
    return r < 0 ? err_up(r) : r;
}

static int list_flows(const char *protocol, const char *port, struct buffer *out,
                      char **out_problem)
{
    const char *argv[] = {FLOWS_PROGRAM, "-L", "-p", protocol, "--orig-port-dst", port, NULL};

    return run(argv, out, out_problem);
}

int flows_list_to_port(uint32_t port, struct buffer *out, char **out_problem)
{
    scope(text_free) char *text = mem_format("%u", port);
    int r = list_flows("tcp", text, out, out_problem) ?: list_flows("udp", text, out, out_problem);

    return r < 0 ? err_up(r) : r;
}
