#include "server/worker/impair/fault_process.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/limits/ecs.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/procfs.h"
#include "server/worker/impair/packets/packets.h"
#include "server/worker/impair/process_table.h"
#include "server/worker/impair/stress.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/supervisor/process.h"
#include "storage/files/file.h"

enum { AGENT = STDIN_FILENO, US_PER_MS = 1000, PPM_PER_PERCENT = 10000 };

/* The rules in the task's network namespaces. */
struct networks {
    struct packets *packets[LIMIT_CONTAINERS];
    ino_t ids[LIMIT_CONTAINERS];
    size_t count;
};

/* ---- processes */

static char *kill_process(const struct victim *victim, const Impair__KillProcess *fault)
{
    struct process_table table;
    size_t count = 0;

    process_table_init(&table);
    for (size_t i = 0; i < table.count; i++) {
        const struct procfs_stat *row = &table.rows[i];

        if (strncmp(row->name, fault->name, PROCFS_NAME_SIZE - 1) == 0 &&
            process_table_is_descendant(&table, row, victim->supervisor))
            count += process_row_signal(row, fault->is_forced ? SIGKILL : SIGTERM);
    }
    process_table_fini(&table);
    return count ? NULL : mem_format("it has no process named %s", fault->name);
}

/* ---- packets */

/* The caller frees the result. */
static struct packets_rule *rules_of(const Impair__Packets *fault, size_t *out_count)
{
    const struct packets_ports ports = {(uint16_t)fault->port, (uint16_t)fault->port};
    struct packets_rule rule = {
        .direction = fault->is_ingress ? PACKETS_IN : PACKETS_OUT,
        .match.protocol = (uint8_t)fault->protocol,
        .effect = {.delay_us = fault->delay_ms * US_PER_MS,
                   .jitter_us = fault->jitter_ms * US_PER_MS,
                   .loss_ppm = fault->loss_percent * PPM_PER_PERCENT},
    };
    struct packets_rule *rules = mem_new_array(struct packets_rule, fault->n_peers + 1);

    *(fault->is_ingress ? &rule.match.own_ports : &rule.match.peer_ports) = ports;
    rules[0] = rule;
    for (size_t i = 0; i < fault->n_peers; i++) {
        uint32_t address = htonl(fault->peers[i]->address);

        rules[i] = rule;
        rules[i].match.peer.family = AF_INET;
        rules[i].match.peer.prefix = (uint8_t)fault->peers[i]->bits;
        memcpy(rules[i].match.peer.address, &address, sizeof address);
    }
    *out_count = fault->n_peers ? fault->n_peers : 1;
    return rules;
}

static int impair_network(const char *namespace_path, const Impair__Packets *fault,
                          struct packets **out)
{
    const struct packets_config config = {namespace_path, clock_wall_ms() ^ (uint64_t)getpid()};
    scope(packets_close) struct packets *packets = NULL;
    size_t count;
    struct packets_rule *rules = rules_of(fault, &count);
    int r = packets_open(&config, &packets);

    if (r == 0)
        r = packets_set(packets, rules, count);
    free(rules);
    if (r == 0)
        *out = steal(packets);
    return err_up(r);
}

static bool has_network(const struct networks *networks, ino_t id)
{
    for (size_t i = 0; i < networks->count; i++)
        if (networks->ids[i] == id)
            return true;
    return false;
}

static char *impair_networks(const struct victim *victim, const Impair__Packets *fault,
                             struct networks *networks)
{
    for (size_t i = 0; i < victim->container_count; i++) {
        scope(text_free) char *namespace_path =
            mem_format("/proc/%d/ns/net", (int)victim_pid(victim, i));
        struct packets **packets = &networks->packets[networks->count];
        struct stat ours, theirs;
        int r;

        if (stat("/proc/self/ns/net", &ours) < 0 || stat(namespace_path, &theirs) < 0)
            return mem_format("its network cannot be opened: %s", strerror(errno));
        if (theirs.st_ino == ours.st_ino)
            return mem_string("it uses the host network, which is never impaired: run it as a "
                              "container with network mode awsvpc or bridge");
        if (has_network(networks, theirs.st_ino))
            continue;
        r = impair_network(namespace_path, fault, packets);
        if (r < 0)
            return packets_explain(r);
        networks->ids[networks->count++] = theirs.st_ino;
    }
    return NULL;
}

/* ---- lifecycle */

/* Return NULL, or an error message that the caller frees. */
static char *start_fault(const struct victim *victim, const Impair__Fault *fault,
                         struct networks *networks)
{
    switch (fault->kind_case) {
    case IMPAIR__FAULT__KIND_CPU_STRESS:
        return stress_cpu(victim, fault->cpu_stress);
    case IMPAIR__FAULT__KIND_IO_STRESS:
        return stress_io(victim, fault->io_stress);
    case IMPAIR__FAULT__KIND_KILL_PROCESS:
        return kill_process(victim, fault->kill_process);
    case IMPAIR__FAULT__KIND_PACKETS:
        return impair_networks(victim, fault->packets, networks);
    default:
        return mem_string("this version of the worker does not support the fault");
    }
}

static void send_result(enum fault_process_result result, const char *problem)
{
    char message[FAULT_PROCESS_MESSAGE_BYTES];

    snprintf(message, sizeof message, "%c%s", result, problem);
    (void)send(AGENT, message, strlen(message), MSG_NOSIGNAL);
}

static void wait_for_end(int supervisor_fd, uint64_t until_ms)
{
    struct pollfd ends[] = {{AGENT, POLLIN, 0}, {supervisor_fd, POLLIN, 0}};

    for (uint64_t now_ms; (now_ms = clock_steady_ms()) < until_ms;) {
        uint64_t left_ms = until_ms - now_ms;
        int ready = poll(ends, 2, left_ms < INT_MAX ? (int)left_ms : INT_MAX);

        if (ready > 0 || (ready < 0 && errno != EINTR))
            return;
    }
}

static void inject(const struct victim *victim, int supervisor_fd, const Impair__Order *order)
{
    uint64_t until_ms = clock_steady_ms() + order->remaining_ms;
    struct networks networks = {0};
    scope(text_free) char *problem = start_fault(victim, order->fault, &networks);

    send_result(problem ? FAULT_PROCESS_FAILED : FAULT_PROCESS_STARTED, problem ? problem : "");
    if (!problem)
        wait_for_end(supervisor_fd, until_ms);
    for (size_t i = 0; i < networks.count; i++)
        packets_close(networks.packets[i]);
}

static void find_and_inject(const char *dir, const Supervise__Spec *spec,
                            const Supervise__State *state, const Impair__Order *order)
{
    const State__Container *running[LIMIT_CONTAINERS];
    struct victim victim = {dir, spec, (pid_t)state->pid, running, 0};
    scope(file_close) int supervisor_fd = -1;

    for (size_t i = 0; i < state->report->n_containers && i < LIMIT_CONTAINERS; i++) {
        const State__Container *container = state->report->containers[i];

        if (container->state == STATE__TASK_STATE__TASK_RUNNING && *container->runtime_id)
            running[victim.container_count++] = container;
    }
    if (victim.container_count == 0 ||
        process_open(victim.supervisor, state->start_time, &supervisor_fd) < 0)
        send_result(FAULT_PROCESS_NO_TASK, "none of its containers is running");
    else
        inject(&victim, supervisor_fd, order);
}

int fault_process_main(int argc, char **argv)
{
    uint8_t message[FAULT_PROCESS_MESSAGE_BYTES];
    ssize_t len = argc == 2 ? recv(AGENT, message, sizeof message, MSG_DONTWAIT) : -1;
    Impair__Order *order = len > 0 ? impair__order__unpack(NULL, (size_t)len, message) : NULL;
    Supervise__State *state;
    Supervise__Spec *spec;

    if (!order || !order->fault) {
        fputs("cais sabotage: this command is for a worker's internal use\n", stderr);
        _exit(EXIT_FAILURE);
    }
    if (task_dir_read_spec(argv[1], &spec) == 0 && task_dir_read_state(argv[1], &state) == 0)
        find_and_inject(argv[1], spec, state, order);
    else
        send_result(FAULT_PROCESS_NO_TASK, "it is not running on this worker");
    _exit(EXIT_SUCCESS); /* Stress threads may still be running. */
}
