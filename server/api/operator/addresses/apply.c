/* AddAddress and RemoveAddress. */
#include <errno.h>

#include "proto/limits/addresses.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/addresses/api.h"
#include "server/base/text.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/network/cidr.h"

#define refuse(a, code, ...) apply_refuse((a), COMMAND__ERROR_CODE__ERROR_##code, __VA_ARGS__)

const struct record_table floating_address_table = {
    TABLE_FLOATING_ADDRESS, &operator__floating_address__descriptor, .key = {"address"}};

bool floating_address_is_valid(const char *text)
{
    static const char *const reserved[] = {"0.0.0.0/8", "10.64.0.0/10", "127.0.0.0/8",
                                           "169.254.0.0/16", "224.0.0.0/3"};
    struct cidr address, block;

    if (!text || !cidr_of_address(text, &address) || address.is_ipv6)
        return false;
    for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
        if (cidr_parse(reserved[i], &block) && cidr_covers(&block, &address))
            return false;
    return true;
}

/* ---- AddAddress */

struct owner_search {
    struct apply *a;
    const char *address;
    const char *owner; /* The name of a worker that has the address, or NULL. */
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct owner_search *search = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE ||
        !(text_equals(worker->address, search->address) ||
          node_addresses_contain(node_addresses_of(worker), search->address)))
        return WALK_CONTINUE;
    search->owner = apply_text(search->a, "%s", worker->name);
    return WALK_STOP;
}

static int check_is_free(struct apply *a, const char *address)
{
    struct owner_search search = {.a = a, .address = address};
    int r = table_workers_containing(a->txn, address, each_worker, &search);

    if (r == 0 && !search.owner) /* It may be inside a range. */
        r = table_workers_containing(a->txn, BALANCER_ATTRIBUTE, each_worker, &search);
    if (r < 0)
        return err_up(r);
    if (search.owner)
        return refuse(a, CONFLICT,
                      "%s is in the --address or --balancer of worker %s: choose an address that "
                      "no machine has",
                      address, search.owner);
    return 0;
}

/* Give a new address the first free place, and a free router id unless it has one. */
static int assign_numbers(struct apply *a, Operator__FloatingAddress *fresh)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &floating_address_table);
    bool has_place[UINT8_MAX + 1] = {0}, has_id[UINT8_MAX + 1] = {true};
    const Operator__FloatingAddress *other;
    uint32_t address = 0, count = 0;
    uint8_t place = 0, id;

    for (; scan_next(&scan, &other); count++)
        has_place[(uint8_t)other->place] = has_id[(uint8_t)other->router_id] = true;
    if (scan.error < 0)
        return err_up(scan.error);
    if (count >= LIMIT_FLOATING_ADDRESSES)
        return refuse(a, INVALID_PARAMETER, "a cluster can have at most %u floating addresses",
                      LIMIT_FLOATING_ADDRESSES);
    ipv4_parse(fresh->address, &address);
    id = fresh->has_router_id ? (uint8_t)fresh->router_id : (uint8_t)address;
    if (fresh->has_router_id && has_id[id])
        return refuse(a, CONFLICT, "router id %d is not free: choose another", fresh->router_id);
    while (has_id[id])
        id++;
    while (has_place[place])
        place++;
    SET(fresh, router_id, id);
    SET(fresh, place, place);
    return 0;
}

static int save(struct apply *a, Operator__FloatingAddress *record, bool has_api)
{
    Operator__AddAddressResponse response = OPERATOR__ADD_ADDRESS_RESPONSE__INIT;

    SET(record, api, has_api);
    response.address = record;
    apply_answer(a, &response.base);
    return err_up(table_put(a->txn, &floating_address_table, record));
}

static int create(struct apply *a, const Operator__AddAddressRequest *request)
{
    Operator__FloatingAddress fresh = OPERATOR__FLOATING_ADDRESS__INIT;
    int r = check_is_free(a, request->address);

    fresh.address = request->address;
    if (request->has_router_id)
        SET(&fresh, router_id, request->router_id);
    SET(&fresh, created_at, (int64_t)a->now_ms);
    if (r == 0)
        r = assign_numbers(a, &fresh);
    return out_up(r == 0 ? save(a, &fresh, request->api) : r);
}

/* The router id is permanent, because nodes that disagree about it would both hold the address. */
static int add_address(struct apply *a, const Operator__AddAddressRequest *request)
{
    scope(message_free) ProtobufCMessage *found = NULL;
    Operator__FloatingAddress *record;
    int r;

    if (!floating_address_is_valid(request->address))
        return refuse(a, INVALID_PARAMETER, "The address is invalid.");
    r = table_get(a->txn, &floating_address_table, key_text(request->address), &found);
    if (r != 0)
        return r > 0 ? out_up(create(a, request)) : err_up(r);
    record = (Operator__FloatingAddress *)found;
    if (request->has_router_id && request->router_id != record->router_id)
        return refuse(a, CONFLICT, "%s has router id %d: to change it, remove the address first",
                      record->address, record->router_id);
    return err_up(save(a, record, request->api));
}

/* ---- RemoveAddress */

static int remove_address(struct apply *a, const Operator__RemoveAddressRequest *request)
{
    const struct key key = key_text(request->address);
    int r = table_has(a->txn, &floating_address_table, key);

    if (r > 0)
        return refuse(a, RESOURCE_NOT_FOUND, "there is no floating address \"%.64s\"",
                      request->address ? request->address : "");
    return err_up(r < 0 ? r : table_del_at(a->txn, &floating_address_table, key));
}

/* The network map lists the addresses at which nodes listen. */
int apply_change_address(struct apply *a, const void *message)
{
    const Command__ChangeAddress *body = message;
    int r;

    if (body->request_case == COMMAND__CHANGE_ADDRESS__REQUEST_ADD_ADDRESS)
        r = add_address(a, body->add_address);
    else if (body->request_case == COMMAND__CHANGE_ADDRESS__REQUEST_REMOVE_ADDRESS)
        r = remove_address(a, body->remove_address);
    else
        r = refuse(a, SERVER, "The command has no request.");
    return out_up(r == 0 ? map_record_layout_change(a) : r);
}
