#include "server/net/occupancy.h"

#include <netinet/in.h>
#include <string.h>

#include "server/base/fnv.h"
#include "server/base/mem.h"

enum { NETWORK_BYTES = 8, MAPPED_AT = 12 };

struct occupancy_client {
    struct list link;
    struct occupancy *occupancy;
    struct in6_addr address;
    struct list occupants; /* The oldest first. */
    unsigned count;
};

void occupancy_init(struct occupancy *occupancy)
{
    occupancy->count = 0;
    for (size_t i = 0; i < OCCUPANCY_BUCKETS; i++)
        list_init(&occupancy->buckets[i]);
}

/* Return an IPv4 address in its mapped form, or an IPv6 address's network. */
static struct in6_addr address_of(const struct sockaddr *from)
{
    struct in6_addr address = {0};

    if (from->sa_family == AF_INET) {
        memset(address.s6_addr + MAPPED_AT - 2, 0xff, 2);
        memcpy(address.s6_addr + MAPPED_AT, &((const struct sockaddr_in *)from)->sin_addr,
               sizeof(struct in_addr));
    } else if (from->sa_family == AF_INET6) {
        const struct in6_addr *six = &((const struct sockaddr_in6 *)from)->sin6_addr;

        memcpy(&address, six, IN6_IS_ADDR_V4MAPPED(six) ? sizeof address : NETWORK_BYTES);
    }
    return address;
}

size_t occupancy_bucket(const struct sockaddr *from)
{
    const struct in6_addr address = address_of(from);

    return fnv_bytes(FNV_BASIS, (struct bytes){&address, sizeof address}) % OCCUPANCY_BUCKETS;
}

static struct occupancy_client *ensure_client(struct occupancy *occupancy,
                                              const struct sockaddr *from)
{
    const struct in6_addr address = address_of(from);
    struct list *bucket = &occupancy->buckets[occupancy_bucket(from)];
    struct occupancy_client *client;

    list_each (link, bucket) {
        client = list_entry(link, struct occupancy_client, link);
        if (IN6_ARE_ADDR_EQUAL(&client->address, &address))
            return client;
    }
    client = mem_new(struct occupancy_client);
    client->occupancy = occupancy;
    client->address = address;
    list_init(&client->occupants);
    list_append(bucket, &client->link);
    return client;
}

void occupancy_add(struct occupancy *occupancy, struct occupant *occupant,
                   const struct sockaddr_storage *from)
{
    occupant->client = ensure_client(occupancy, (const struct sockaddr *)from);
    list_append(&occupant->client->occupants, &occupant->link);
    occupant->client->count++;
    occupancy->count++;
}

void occupancy_remove(struct occupant *occupant)
{
    struct occupancy_client *client = steal(occupant->client);

    if (!client)
        return;
    list_remove(&occupant->link);
    client->occupancy->count--;
    if (--client->count > 0)
        return;
    list_remove(&client->link);
    free(client);
}

/* Return the client with most connections. `own` is returned only if no other has as many. */
static struct occupancy_client *find_largest(struct occupancy *occupancy,
                                             struct occupancy_client *own)
{
    struct occupancy_client *largest = own;

    for (size_t i = 0; i < OCCUPANCY_BUCKETS; i++)
        list_each (link, &occupancy->buckets[i]) {
            struct occupancy_client *client = list_entry(link, struct occupancy_client, link);

            if (client != own && client->count >= largest->count)
                largest = client;
        }
    return largest;
}

static struct occupant *choose(struct occupancy *occupancy, struct occupant *newest)
{
    struct occupancy_client *largest = find_largest(occupancy, newest->client);

    list_each (link, &largest->occupants)
        if (list_entry(link, struct occupant, link)->is_idle)
            return list_entry(link, struct occupant, link);
    if (largest->count > newest->client->count)
        return list_entry(largest->occupants.next, struct occupant, link);
    return newest;
}

struct occupant *occupancy_evict(struct occupancy *occupancy, struct occupant *newest)
{
    struct occupant *chosen = choose(occupancy, newest);

    occupancy_remove(chosen);
    return chosen;
}
