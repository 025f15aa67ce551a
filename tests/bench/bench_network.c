/*
 * Measures how long it takes to set up and tear down a task's network: `bench_network COUNT
 * [CONTAINERS]`.
 *
 * The tasks belong to one worker and run one after another, in a private network namespace with a
 * private /run. Each has CONTAINERS containers with one published port each.
 */
#include <errno.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_subnet.h"

static double now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static void print_times(const char *what, double *times, unsigned count)
{
    qsort(times, count, sizeof *times, compare);
    printf("network_%s_ms_median: %.1f\nnetwork_%s_ms_max: %.1f\n", what, times[count / 2], what,
           times[count - 1]);
}

static void die(const char *what, const char *message)
{
    fprintf(stderr, "bench_network: %s: %s\n", what, message);
    exit(1);
}

static void enter_namespaces(void)
{
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    int fd;

    if (unshare(CLONE_NEWNET | CLONE_NEWNS) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("none", "/run", "tmpfs", 0, NULL) < 0)
        die("a network of its own", strerror(errno));
    fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || ioctl(fd, SIOCSIFFLAGS, &lo) < 0)
        die("its loopback", strerror(errno));
    close(fd);
}

static size_t container_count = 1; /* Per task. */

static void up(const char *task_id)
{
    Ecs__PortMapping mapping = ECS__PORT_MAPPING__INIT, *mappings[] = {&mapping};
    Ecs__ContainerDefinition definitions[LIMIT_CONTAINERS], *containers[LIMIT_CONTAINERS];
    char names[LIMIT_CONTAINERS][2];
    struct network_request request = {
        .dir = "/run",
        .address = "127.1.0.1",
        .zone = "a",
        .task_id = task_id,
        .mode = ECS__NETWORK_MODE__VALUE__bridge,
        .container_count = container_count,
        .containers = containers,
    };
    Supervise__Network *network;
    char *problem = NULL;

    mapping.has_container_port = true;
    mapping.container_port = 80;
    for (size_t i = 0; i < container_count; i++) {
        containers[i] = &definitions[i];
        ecs__container_definition__init(&definitions[i]);
        snprintf(names[i], sizeof names[i], "%c", (char)('a' + i));
        definitions[i].name = names[i];
        definitions[i].n_port_mappings = 1;
        definitions[i].port_mappings = mappings;
    }
    if (network_up(&request, &network, &problem) != 0)
        die(task_id, problem ? problem : "failed");
    supervise__network__free_unpacked(network, NULL);
}

static void down(const char *task_id)
{
    if (network_down("/run", task_id) < 0)
        die(task_id, "was not removed");
}

static void run(const char *what, void (*work)(const char *task_id), unsigned count)
{
    double *times = mem_new_array(double, count);

    for (unsigned i = 0; i < count; i++) {
        double began = now_ms();
        char id[33];

        snprintf(id, sizeof id, "%032x", i);
        work(id);
        times[i] = now_ms() - began;
    }
    print_times(what, times, count);
    free(times);
}

/* Run all tasks concurrently, one process each, as when a worker is ordered to start them
 * together. */
static void run_together(const char *what, void (*work)(const char *task_id), unsigned count)
{
    double began = now_ms();
    int status, failed = 0;

    for (unsigned i = 0; i < count; i++) {
        char id[33];

        snprintf(id, sizeof id, "%032x", i);
        if (fork() == 0) {
            work(id);
            _exit(0);
        }
    }
    while (wait(&status) > 0)
        failed += status != 0;
    if (failed)
        die(what, "failed in a process of its own");
    printf("network_%s_together_ms: %.0f\n", what, now_ms() - began);
}

int main(int argc, char **argv)
{
    unsigned count = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 100;
    char *why_not;

    if (!network_offers(ECS__NETWORK_MODE__VALUE__bridge, &why_not))
        die("skipped", why_not);
    container_count = argc > 2 ? strtoul(argv[2], NULL, 10) : 1;
    if (container_count < 1 || container_count > LIMIT_CONTAINERS)
        die("CONTAINERS", "a task has 1 to 10");
    if (count < 1 || count * container_count > WORKER_NET_ADDRESSES)
        die("COUNT", "a worker has 1 to 1021 containers with an address");
    enter_namespaces();
    run("up", up, count);
    run("down", down, count);
    fflush(stdout);
    run_together("up", up, count);
    run_together("down", down, count);
    return 0;
}
