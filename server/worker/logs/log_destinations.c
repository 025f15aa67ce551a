#include "server/worker/logs/log_destinations.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/system/clock.h"

enum { COPIES = 2 };

static void destination_free(struct log_destination *destination)
{
    message_free((ProtobufCMessage *)destination->response);
    free(destination->address);
    free(destination->zone);
    free(destination);
}

void log_destinations_fini(struct log_destinations *destinations)
{
    for (size_t i = 0; i < destinations->count; i++)
        destination_free(destinations->items[i]);
}

static bool is_manager(const struct manager_list *managers, const char *address)
{
    for (size_t i = 0; i < managers->count; i++)
        if (strcmp(managers->entries[i].text, address) == 0)
            return true;
    return false;
}

void log_destinations_prune(struct log_destinations *destinations)
{
    size_t count = 0;

    for (size_t i = 0; i < destinations->count; i++) {
        struct log_destination *destination = destinations->items[i];

        if (destination->calls > 0 || is_manager(destinations->managers, destination->address)) {
            destinations->items[count++] = destination;
            continue;
        }
        if (destination->client)
            grpc_client_close(destination->client);
        destination_free(destination);
    }
    destinations->count = count;
}

/* ---- choosing */

/* Find or add a destination. Return NULL if the managers have changed since the last pruning and
 * there is no space for this one yet. */
static struct log_destination *destination_of(struct log_destinations *destinations,
                                              const char *address)
{
    struct log_destination *destination;

    for (size_t i = 0; i < destinations->count; i++)
        if (strcmp(destinations->items[i]->address, address) == 0)
            return destinations->items[i];
    if (destinations->count == MANAGER_LIST_MAX)
        return NULL;
    destination = mem_new(struct log_destination);
    destination->address = mem_string(address);
    destinations->items[destinations->count++] = destination;
    return destination;
}

/* Spread workers across managers: each worker ranks them in a different order. */
static uint32_t rank_of(const struct log_destinations *destinations, const char *address)
{
    uint32_t hash = fnv32_text(fnv32_text(FNV32_BASIS, destinations->identity->worker_id), address);

    hash = (hash ^ hash >> 16) * 0x85ebca6bu;
    hash = (hash ^ hash >> 13) * 0xc2b2ae35u;
    return hash ^ hash >> 16;
}

/* Return the smallest number of containers that any response has refused. */
static size_t fewest_refused(const struct log_destinations *destinations)
{
    size_t fewest = SIZE_MAX;

    for (size_t i = 0; i < destinations->count; i++)
        if (destinations->items[i]->response &&
            destinations->items[i]->response->n_refused < fewest)
            fewest = destinations->items[i]->response->n_refused;
    return fewest;
}

bool log_destinations_is_copy(const struct log_destinations *destinations,
                              const struct log_destination *destination)
{
    return destination->response &&
           destination->response->n_refused == fewest_refused(destinations);
}

/* The managers that have the lines, or probably will soon. */
struct copies {
    const char *zones[MANAGER_LIST_MAX]; /* NULL if not known yet. */
    size_t count;
};

static struct copies find_copies(const struct log_destinations *destinations, bool with_expected)
{
    struct copies copies = {.count = 0};

    for (size_t i = 0; i < destinations->count; i++) {
        const struct log_destination *destination = destinations->items[i];

        if (log_destinations_is_copy(destinations, destination) ||
            (with_expected && destination->state == DESTINATION_PENDING))
            copies.zones[copies.count++] = destination->zone;
    }
    return copies;
}

/* Return whether all copies are known to be in this zone. */
static bool are_all_in(const struct copies *copies, const char *zone)
{
    for (size_t i = 0; i < copies->count; i++)
        if (!zone || !copies->zones[i] || strcmp(copies->zones[i], zone) != 0)
            return false;
    return copies->count > 0;
}

static bool is_avoided(const struct log_destination *destination)
{
    return destination->calls > 0 || destination->avoid_until_ms > clock_steady_ms();
}

/* Lower is better. */
static uint64_t cost_of(const struct log_destinations *destinations, const struct copies *copies,
                        const struct log_destination *destination)
{
    return (uint64_t)is_avoided(destination) << 33 |
           (uint64_t)are_all_in(copies, destination->zone) << 32 |
           rank_of(destinations, destination->address);
}

struct log_destination *log_destinations_choose(struct log_destinations *destinations)
{
    const struct manager_list *managers = destinations->managers;
    const struct copies copies = find_copies(destinations, true);
    struct log_destination *best = NULL;

    for (size_t i = 0; i < managers->count; i++) {
        struct log_destination *destination =
            destination_of(destinations, managers->entries[i].text);

        if (destination && destination->state == DESTINATION_NOT_TRIED &&
            (!best ||
             cost_of(destinations, &copies, destination) < cost_of(destinations, &copies, best)))
            best = destination;
    }
    if (!best || copies.count < COPIES)
        return best;
    return are_all_in(&copies, copies.zones[0]) && !are_all_in(&copies, best->zone) &&
                   !is_avoided(best)
               ? best
               : NULL;
}

/* ---- evaluating */

static size_t count_in_state(const struct log_destinations *destinations,
                             enum destination_state state)
{
    size_t count = 0;

    for (size_t i = 0; i < destinations->count; i++)
        count += destinations->items[i]->state == state;
    return count;
}

enum log_destinations_verdict log_destinations_evaluate(const struct log_destinations *destinations)
{
    const struct copies stored = find_copies(destinations, false);
    size_t pending = count_in_state(destinations, DESTINATION_PENDING);

    if (stored.count >= COPIES && (!are_all_in(&stored, stored.zones[0]) || pending == 0))
        return COPIES_ENOUGH;
    if (pending + count_in_state(destinations, DESTINATION_SLOW) > 0)
        return COPIES_PENDING;
    return stored.count > 0 ? COPIES_TOO_FEW : COPIES_NONE;
}

void log_destinations_reset(struct log_destinations *destinations)
{
    for (size_t i = 0; i < destinations->count; i++) {
        message_free((ProtobufCMessage *)steal(destinations->items[i]->response));
        destinations->items[i]->state = DESTINATION_NOT_TRIED;
    }
}
