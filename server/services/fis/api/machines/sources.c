#include "server/services/fis/api/machines/sources.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/network.pb-c.h"
#include "server/api/ec2/map/map.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/network/cidr.h"
#include "server/model/network/map_merge.h"
#include "server/services/fis/api/parameters.h"
#include "storage/record.h"

enum { ADDRESS_BITS = 32, WORKER_SUBNET_BITS = 22 };

static bool read_block(const char *source, struct cidr *out)
{
    if (strcmp(source, "ALL") == 0)
        source = "0.0.0.0/0";
    return (cidr_parse(source, out) || cidr_of_address(source, out)) && !out->is_ipv6;
}

/* AWS also accepts domain names and the names of two of its services. */
static bool may_be_zone(const char *source)
{
    return !strpbrk(source, ".:/ ") && strcmp(source, "S3") != 0 && strcmp(source, "DYNAMODB") != 0;
}

bool sources_are_valid(const char *list)
{
    for (size_t count = 0;; count++) {
        scope(text_free) char *source = comma_list_next(&list);
        struct cidr block;

        if (!source)
            return count > 0;
        if (!read_block(source, &block) && !may_be_zone(source))
            return false;
    }
}

static void add_block(Impair__Packets *packets, uint32_t address, uint32_t bits)
{
    Impair__Block *block = (Impair__Block *)message_new(&impair__block__descriptor);

    block->address = address;
    block->bits = bits;
    packets->peers = mem_grow(packets->peers, packets->n_peers, sizeof(Impair__Block *));
    packets->peers[packets->n_peers++] = block;
}

struct zone_walk {
    const char *zone;
    Impair__Packets *packets;
};

static int add_worker(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct zone_walk *walk = context;
    Network__Peer *peer;
    uint32_t address;
    int r = record_unpack(value, &network__peer__descriptor, &peer);

    (void)txn, (void)key;
    if (r < 0)
        return err_up(r);
    if (strcmp(peer->zone, walk->zone) == 0 && ipv4_parse(peer->address, &address)) {
        add_block(walk->packets, address, ADDRESS_BITS);
        if (peer->host && peer->host->subnet)
            add_block(walk->packets, peer->host->subnet, WORKER_SUBNET_BITS);
    }
    message_free(&peer->base);
    return 0;
}

static bool covers_subnet(const struct cidr *block, const Network__Layout *layout, const char *id)
{
    struct cidr own;

    for (size_t i = 0; i < layout->n_subnets; i++)
        if (strcmp(layout->subnets[i]->id, id) == 0)
            return cidr_parse(layout->subnets[i]->cidr, &own) && cidr_covers(block, &own);
    return false;
}

static void add_cohort(const Network__Cohort *cohort, const struct cidr *block,
                       Impair__Packets *packets)
{
    for (size_t i = 0; i < cohort->n_addresses; i++) {
        const struct cidr task = cidr_of_tasks(cohort->addresses[i], ADDRESS_BITS, false);

        if (!cidr_covers(block, &task))
            add_block(packets, cohort->addresses[i], ADDRESS_BITS);
    }
}

/* Add a block and the tasks of the subnets that it covers, because tasks' real addresses are not
 * within their subnets. *map is read on first use. */
static int add_with_tasks(struct txn *txn, const struct cidr *block, Network__Map **map,
                          Impair__Packets *packets)
{
    int r = 0;

    add_block(packets, be32_get(block->bytes), block->prefix);
    if (block->prefix == 0 || block->prefix == ADDRESS_BITS)
        return 0;
    if (!*map)
        r = map_read_members(txn, map);
    if (r == 0 && !(*map)->layout)
        r = layout_read(txn, &(*map)->layout);
    for (size_t i = 0; r == 0 && i < (*map)->n_cohorts; i++)
        if (covers_subnet(block, (*map)->layout, (*map)->cohorts[i]->attachment->subnet_id))
            add_cohort((*map)->cohorts[i], block, packets);
    return err_up(r);
}

int sources_add(struct txn *txn, const char *list, Impair__Packets *packets, char **out_problem)
{
    scope(map_free) Network__Map *map = NULL;

    while (packets->n_peers <= SOURCE_BLOCKS_MAX) {
        scope(text_free) char *source = comma_list_next(&list);
        size_t before = packets->n_peers;
        struct cidr block;
        int r = 0;

        if (!source)
            return 0;
        if (read_block(source, &block))
            r = add_with_tasks(txn, &block, &map, packets);
        else
            r = record_walk(txn, TABLE_NETWORK_PEER, &(struct key){0}, 0, add_worker,
                            &(struct zone_walk){source, packets});
        if (r < 0)
            return err_up(r);
        if (packets->n_peers == before) {
            *out_problem = mem_format("The source %s is no zone that has workers.", source);
            return 0;
        }
    }
    *out_problem = mem_format("The sources are more than %d blocks, with two for each worker of a "
                              "zone and one for each task of a subnet: name larger blocks of real "
                              "addresses, such as 10.64.0.0/10 for all tasks.",
                              SOURCE_BLOCKS_MAX);
    return 0;
}
