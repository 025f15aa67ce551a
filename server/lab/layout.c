#include "server/lab/layout.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/consensus.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/lab/network/conditions/latencies.h"
#include "server/model/task/aws_times.h"

enum { REAL_MANAGER = 1, REAL_WORKER = 2, PROXY = 100, BALANCER = 110, BALANCER_NETS = 100 };
enum { DEFAULT_PORT = 4510, PORT_STEP = 5 }; /* Labs that run side by side use different ports. */

enum { ZONE_SPARES = 4 };

static const char *const runtimes[] = {"auto", "mixed", "process", "runc", "hollow"};

void layout_options_default(struct layout_options *out)
{
    *out = (struct layout_options){
        .managers = 3,
        .zones = 3,
        .workers = 6,
        .runtime = "process",
        .api_host = "127.0.0.1",
        .api_port = 4510,
        .region = "us-east-1",
        .account = "000000000000",
    };
}

void layout_add_fargate(struct layout_options *options)
{
    if (options->zones > LAYOUT_ZONES_MAX)
        return; /* layout_problem() reports it. */
    options->fargate_workers = 2 * options->zones;
    options->workers += options->fargate_workers;
}

void layout_add_spares(struct layout_options *options)
{
    unsigned max_workers = options->zones * LAYOUT_ZONE_WORKERS_MAX,
             wanted = options->zones * ZONE_SPARES;

    if (options->zones > LAYOUT_ZONES_MAX || options->workers > max_workers)
        return; /* layout_problem() reports it. */
    options->spare_workers =
        wanted < max_workers - options->workers ? wanted : max_workers - options->workers;
}

int layout_parse_api(const char *text, struct layout_options *out)
{
    const char *colon = strrchr(text, ':');
    char host[sizeof out->api_host];
    struct in_addr address;
    unsigned port;

    if (!colon || colon == text || (size_t)(colon - text) >= sizeof host)
        return err_new(-EINVAL);
    snprintf(host, sizeof host, "%.*s", (int)(colon - text), text);
    if (strcmp(host, "localhost") == 0)
        snprintf(host, sizeof host, "127.0.0.1");
    if (!number_parse_u32(colon + 1, 1, UINT16_MAX, &port) ||
        inet_pton(AF_INET, host, &address) != 1)
        return err_new(-EINVAL);
    memcpy(out->api_host, host, sizeof host);
    out->api_port = port;
    return 0;
}

static bool is_runtime(const char *name)
{
    for (size_t i = 0; i < sizeof runtimes / sizeof *runtimes; i++) {
        if (strcmp(runtimes[i], name) == 0)
            return true;
    }
    return false;
}

static bool is_all(const char *text, int (*allowed)(int))
{
    for (; *text; text++) {
        if (!allowed((unsigned char)*text))
            return false;
    }
    return true;
}

static int is_region_char(int c)
{
    return islower(c) || isdigit(c) || c == '-';
}

static char *check_names(const struct layout_options *options)
{
    if (!is_runtime(options->runtime))
        return mem_format("--runtime %s: expected auto, mixed, process, runc or hollow",
                          options->runtime);
    if (!options->region[0] || !is_all(options->region, is_region_char))
        return mem_format("--region %s: expected lower-case letters, digits and -",
                          options->region);
    if (strlen(options->account) != 12 || !is_all(options->account, isdigit))
        return mem_format("--account %s: expected 12 digits", options->account);
    return NULL;
}

static char *check_latencies(const struct layout_options *options)
{
    struct latencies latencies;
    scope(text_free) char *problem =
        latencies_parse(options->latencies, options->zones, &latencies);

    return problem ? mem_format("--latencies %s", problem) : NULL;
}

bool layout_has_containers(const struct layout_options *options)
{
    return strcmp(options->runtime, "mixed") == 0 || strcmp(options->runtime, "runc") == 0;
}

bool layout_has_relay(const struct layout_options *options)
{
    return options->relay && options->workers + options->spare_workers > 0 &&
           strcmp(options->runtime, "hollow") != 0;
}

char *layout_problem(const struct layout_options *options)
{
    char *problem;

    if (options->managers < 1 || options->managers > LIMIT_MANAGERS)
        return mem_format("--managers %u: expected 1 to %u", options->managers, LIMIT_MANAGERS);
    if (options->zones < 1 || options->zones > LAYOUT_ZONES_MAX)
        return mem_format("--zones %u: expected 1 to %d", options->zones, LAYOUT_ZONES_MAX);
    if (options->workers > options->zones * LAYOUT_ZONE_WORKERS_MAX)
        return mem_format("--workers %u: expected 0 to %u (%d in each of %u zones)",
                          options->workers, options->zones * LAYOUT_ZONE_WORKERS_MAX,
                          LAYOUT_ZONE_WORKERS_MAX, options->zones);
    if (options->spare_workers > options->zones * LAYOUT_ZONE_WORKERS_MAX - options->workers)
        return mem_format(
            "--spare-workers %u: expected at most %u (a zone can have at most %d workers)",
            options->spare_workers, options->zones * LAYOUT_ZONE_WORKERS_MAX - options->workers,
            LAYOUT_ZONE_WORKERS_MAX);
    if (options->fargate_workers > options->workers)
        return mem_format("%u Fargate workers: expected at most %u", options->fargate_workers,
                          options->workers);
    if (options->api_port < 1 || options->api_port > UINT16_MAX - LAYOUT_PORTS + 1)
        return mem_format("--api %s:%u: the port and the two above it must be at most 65535",
                          options->api_host, options->api_port);
    if (options->aws_speed > AWS_SPEED_MAX)
        return mem_format("--like-aws %u: expected a speed from 1 to %d", options->aws_speed,
                          AWS_SPEED_MAX);
    problem = check_names(options);
    return problem ? problem : check_latencies(options);
}

static struct in_addr loopback(unsigned zone, unsigned net, unsigned number)
{
    uint32_t address = 127u << 24 | (zone + 1) << 16 | net << 8 | number;

    return (struct in_addr){.s_addr = htonl(address)};
}

static void add_node(struct layout *layout, bool manager, unsigned index)
{
    struct layout_node *node = &layout->nodes[layout->node_count++];
    unsigned net = manager ? REAL_MANAGER : REAL_WORKER;
    unsigned number = index / layout->options.zones + 1;

    node->manager = manager;
    node->zone = index % layout->options.zones;
    node->spare = !manager && index >= layout->options.workers;
    if (node->spare && index - layout->options.workers + 1 == 3)
        snprintf(node->name, sizeof node->name, "s03"); /* The object store is in s3. */
    else if (node->spare)
        snprintf(node->name, sizeof node->name, "s%u", index - layout->options.workers + 1);
    else
        snprintf(node->name, sizeof node->name, "%c%u", manager ? 'm' : 'w', index + 1);
    node->real = loopback(node->zone, net, number);
    node->proxy = loopback(node->zone, PROXY + net, number);
}

struct layout *layout_new(const struct layout_options *options)
{
    struct layout *layout = mem_new(struct layout);
    unsigned workers = options->workers + options->spare_workers;

    must(options->zones >= 1);
    must(options->zones <= LAYOUT_ZONES_MAX);
    layout->options = *options;
    layout->nodes = mem_new_array(struct layout_node, options->managers + workers);
    for (unsigned i = 0; i < options->zones; i++)
        snprintf(layout->zones[i], LAYOUT_ZONE_SIZE, "%s%c", options->region, (char)('a' + i));
    for (unsigned i = 0; i < options->managers; i++)
        add_node(layout, true, i);
    layout->manager_count = layout->node_count;
    for (unsigned i = 0; i < workers; i++)
        add_node(layout, false, i);
    return layout;
}

void layout_free(struct layout *layout)
{
    if (!layout)
        return;
    free(layout->nodes);
    free(layout);
}

static struct sockaddr_in socket_address(const struct layout *layout, struct in_addr address,
                                         unsigned port)
{
    must(port < LAYOUT_PORTS);
    return (struct sockaddr_in){
        .sin_family = AF_INET,
        .sin_addr = address,
        .sin_port = htons((uint16_t)(layout->options.api_port + port)),
    };
}

struct sockaddr_in layout_real(const struct layout *layout, size_t node, unsigned port)
{
    must(node < layout->node_count);
    return socket_address(layout, layout->nodes[node].real, port);
}

struct sockaddr_in layout_proxy(const struct layout *layout, size_t node, unsigned port)
{
    must(node < layout->node_count);
    return socket_address(layout, layout->nodes[node].proxy, port);
}

char *layout_balancer(const struct layout *layout, size_t node)
{
    const struct layout_options *options = &layout->options;
    size_t index = node - layout->manager_count;
    unsigned zone = layout->nodes[node].zone + 1;
    unsigned net = BALANCER + options->api_port / PORT_STEP % BALANCER_NETS;
    bool is_default_port = options->api_port == DEFAULT_PORT;

    if (!options->balancers || layout->nodes[node].manager || index >= options->zones ||
        index >= options->workers - options->fargate_workers)
        return NULL;
    return mem_format("127.%u.%u.1-127.%u.%u.%d+127.0.0.%u", zone, net, zone, net,
                      LAYOUT_ZONE_WORKERS_MAX, is_default_port ? 1 : net);
}

int layout_find(const struct layout *layout, const char *name, size_t *out)
{
    for (size_t i = 0; i < layout->node_count; i++) {
        if (strcmp(layout->nodes[i].name, name) == 0) {
            *out = i;
            return 0;
        }
    }
    return LAYOUT_UNKNOWN;
}

int layout_find_address(const struct layout *layout, struct in_addr address, size_t *out)
{
    for (size_t i = 0; i < layout->node_count; i++) {
        if (layout->nodes[i].real.s_addr == address.s_addr) {
            *out = i;
            return 0;
        }
    }
    return LAYOUT_UNKNOWN;
}

int layout_find_zone(const struct layout *layout, const char *name, unsigned *out)
{
    for (unsigned i = 0; i < layout->options.zones; i++) {
        const char *letter = layout->zones[i] + strlen(layout->zones[i]) - 1;

        if (strcmp(layout->zones[i], name) == 0 || strcmp(letter, name) == 0) {
            *out = i;
            return 0;
        }
    }
    return LAYOUT_UNKNOWN;
}

static void mark_zone(const struct layout *layout, unsigned zone, bool *out_members)
{
    for (size_t i = 0; i < layout->node_count; i++) {
        if (layout->nodes[i].zone == zone)
            out_members[i] = true;
    }
}

int layout_select(const struct layout *layout, const char *word, bool *out_members)
{
    static const char zone_prefix[] = "zone:";
    unsigned zone;
    size_t node;

    if (strcmp(word, "*") == 0) {
        for (size_t i = 0; i < layout->node_count; i++)
            out_members[i] = true;
        return 0;
    }
    if (text_starts_with(word, zone_prefix)) {
        if (layout_find_zone(layout, word + strlen(zone_prefix), &zone) == LAYOUT_UNKNOWN)
            return LAYOUT_UNKNOWN;
        mark_zone(layout, zone, out_members);
        return 0;
    }
    if (layout_find(layout, word, &node) == LAYOUT_UNKNOWN)
        return LAYOUT_UNKNOWN;
    out_members[node] = true;
    return 0;
}
