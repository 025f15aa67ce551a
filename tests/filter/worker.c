/*
 * Performs a worker's packet filter operations, one step per invocation, for tests/filter/run and
 * the `filter` benchmark. Packed messages are read from standard input.
 *
 *   filter_worker                         fails with a reason if this machine cannot filter
 *   filter_worker DIR begin               the agent starts; its id is "own"
 *   filter_worker DIR map <Map            the map changes; prints the CPU time that this took
 *   filter_worker DIR check               the agent's periodic check
 *   filter_worker DIR up ID MODE PORT <Attachment     prints the task's network as JSON
 *   filter_worker DIR down ID
 *   filter_worker DIR end                 the node's listeners have stopped
 */
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/map_needs.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/network.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/supervisor/message_file.h"

static char *problem;

static ProtobufCMessage *read_input(const ProtobufCMessageDescriptor *type)
{
    scope(buffer_fini) struct buffer input = {0};
    uint8_t piece[4096];
    ProtobufCMessage *message;
    ssize_t len;

    while ((len = read(STDIN_FILENO, piece, sizeof piece)) > 0)
        buffer_append(&input, piece, (size_t)len);
    message = protobuf_c_message_unpack(type, NULL, input.len, input.base);
    if (!message)
        exit(2);
    return message;
}

/* Return the user and kernel CPU time of this process and its children. */
static long cpu_time_us(void)
{
    static const int targets[] = {RUSAGE_SELF, RUSAGE_CHILDREN};
    struct rusage usage;
    long sum = 0;

    for (size_t i = 0; i < 2 && getrusage(targets[i], &usage) == 0; i++)
        sum += (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000000 + usage.ru_utime.tv_usec +
               usage.ru_stime.tv_usec;
    return sum;
}

static int begin(const char *dir)
{
    Network__Peer worker = NETWORK__PEER__INIT;
    int r = task_dir_init(dir);

    worker.worker_id = "own";
    return r < 0 ? r : filter_enable(dir, &worker, true);
}

/* Reduce the map to the part that the worker needs. Cohorts without tasks stand for its own tasks,
 * and those without a VPC for bridge tasks. */
static void narrow(Network__Map *map)
{
    const Network__Attachment **own =
        mem_new_array(const Network__Attachment *, map->n_cohorts + 1);
    struct map_subjects subjects = {.attachments = own, .own = map_peer(map, "own")};
    Network__Map *delta = (Network__Map *)message_new(&network__map__descriptor);

    for (size_t i = 0; i < map->n_cohorts; i++)
        if (map->cohorts[i]->n_task_seqs == 0)
            own[subjects.count++] =
                *map->cohorts[i]->attachment->vpc_id ? map->cohorts[i]->attachment : NULL;
    delta->version = (Network__Version *)message_new(&network__version__descriptor);
    delta->version->scope = map_needs(map, &subjects);
    (void)map_merge(&map, delta);
    free(own);
}

static int change_map(const char *dir)
{
    scope(message_free) ProtobufCMessage *map = read_input(&network__map__descriptor);
    long began_us = cpu_time_us();
    int r;

    if (((Network__Map *)map)->version->scope)
        narrow((Network__Map *)map);
    r = message_file_write(dir, "network-map", map);
    if (r == 0)
        r = filter_update(dir, (Network__Map *)map, false, &problem);
    printf("%ld\n", cpu_time_us() - began_us);
    return r;
}

static int up(const char *dir, const char *id, const char *mode, const char *port)
{
    scope(message_free) ProtobufCMessage *attachment = read_input(&network__attachment__descriptor);
    scope(buffer_fini) struct buffer json = {0};
    Ecs__PortMapping mapping = ECS__PORT_MAPPING__INIT, *mappings[] = {&mapping};
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    struct network_request request = {
        .dir = dir,
        .address = "192.0.2.1",
        .zone = "a",
        .task_id = id,
        .mode = !strcmp(mode, "awsvpc") ? ECS__NETWORK_MODE__VALUE__awsvpc
                : !strcmp(mode, "host") ? ECS__NETWORK_MODE__VALUE__host
                                        : ECS__NETWORK_MODE__VALUE__bridge,
        .attachment = !strcmp(mode, "awsvpc") ? (Network__Attachment *)attachment : NULL,
        .container_count = 1,
        .containers = containers,
    };
    Supervise__Network *network;
    int r = task_dir_create(dir, id);

    mapping.has_container_port = mapping.has_host_port = true;
    mapping.container_port = mapping.host_port = (int32_t)strtol(port, NULL, 10);
    container.name = "web";
    container.port_mappings = mappings;
    container.n_port_mappings = 1;
    if (r == 0)
        r = network_up(&request, &network, &problem);
    if (r != 0)
        return r;
    json_print(&network->base, &json);
    puts(buffer_text(&json));
    message_free(&network->base);
    return 0;
}

static int run_command(int argc, char **argv)
{
    const char *dir = argv[1], *command = argv[2];

    if (!strcmp(command, "begin"))
        return begin(dir);
    if (!strcmp(command, "map"))
        return change_map(dir);
    if (!strcmp(command, "check"))
        return filter_update(dir, NULL, true, &problem);
    if (!strcmp(command, "end"))
        return filter_end_listeners(dir, &problem);
    if (!strcmp(command, "up") && argc == 6)
        return up(dir, argv[3], argv[4], argv[5]);
    if (!strcmp(command, "down") && argc == 4)
        return network_down(dir, argv[3]);
    exit(2);
}

int main(int argc, char **argv)
{
    int r;

    if (argc < 3) {
        problem = filter_impaired();
        r = problem != NULL || !network_offers(ECS__NETWORK_MODE__VALUE__awsvpc, &problem);
    } else {
        r = run_command(argc, argv);
    }
    if (r != 0)
        fprintf(stderr, "%s\n", r < 0 ? strerror(-r) : problem);
    return r != 0;
}
