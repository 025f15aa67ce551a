#include "server/api/elbv2/nodes.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "proto/codec/outline.h"
#include "server/api/ec2/instances/instance.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/words.h"
#include "server/api/kit/tag_list.h"
#include "server/model/arn/arn.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/task/task_network.h"
#include "storage/record.h"

const char *node_addresses_of(const State__Worker *worker)
{
    const char *value = render_attribute(worker, BALANCER_ATTRIBUTE);

    return node_addresses_are_valid(value) ? value : NULL;
}

const char *node_ipv6_of(const State__Worker *worker)
{
    const char *value = render_attribute(worker, BALANCER_IPV6_ATTRIBUTE);

    return node_ipv6_is_valid(value) ? value : NULL;
}

bool balancer_is_dualstack(const State__LoadBalancer *balancer)
{
    return text_equals(balancer->spec->ip_address_type, BALANCER_DUALSTACK);
}

bool balancer_is_internal(const State__LoadBalancer *balancer)
{
    return text_equals(balancer->spec->scheme, "internal");
}

const char *balancer_floating_tag(const State__LoadBalancer *balancer)
{
    const Secrets__Tag *tag =
        tag_list_get(tag_list_of(&balancer->spec->base), FLOATING_TAG, TAGS_APPEND);

    return tag ? tag->value : NULL;
}

static bool is_loopback(const char *address)
{
    return text_starts_with(address, "127.");
}

bool balancer_may_float(const State__LoadBalancer *balancer, const char *address)
{
    const char *tag = balancer_floating_tag(balancer);

    return is_loopback(address) || (tag ? text_equals(tag, "on") : !balancer_is_internal(balancer));
}

int balancer_has_udp(struct txn *txn, const State__LoadBalancer *balancer, bool *out)
{
    scope(scan_fini) struct scan scan = scan_listeners(txn, balancer->seq);
    const State__Listener *record;

    *out = false;
    while (!*out && scan_next(&scan, &record))
        *out = protocol_has_udp(record->spec->protocol);
    return err_up(scan.error);
}

struct vpc_names balancer_vpc_names(const State__LoadBalancer *balancer)
{
    const Elbv2__CreateLoadBalancerRequest *spec = balancer->spec;

    return (struct vpc_names){spec->n_subnets, spec->subnets, spec->n_security_groups,
                              spec->security_groups};
}

const char *balancer_vpc(const State__LoadBalancer *balancer)
{
    return *balancer->vpc_id ? balancer->vpc_id : VPC_ID;
}

const char *target_group_vpc(const State__TargetGroup *group)
{
    const char *named = group->spec->vpc_id;

    return named && vpc_id_is_user_created(named) ? named : VPC_ID;
}

const char *balancer_custom_subnet_zone(const State__LoadBalancer *balancer, size_t index)
{
    return index < balancer->n_subnet_zones && *balancer->subnet_zones[index]
               ? balancer->subnet_zones[index]
               : NULL;
}

bool balancer_has_zone(const State__LoadBalancer *balancer, const char *zone)
{
    size_t count = balancer->spec ? balancer->spec->n_subnets : 0;

    for (size_t i = 0; i < count; i++) {
        const char *subnet = balancer->spec->subnets[i],
                   *custom_zone = balancer_custom_subnet_zone(balancer, i);

        if (custom_zone ? strcmp(custom_zone, zone) == 0
                        : subnet_is_aws_id(subnet) || subnet_is_of_zone(subnet, zone))
            return true;
    }
    return count == 0;
}

struct search {
    const char *name;
    State__Worker *found;
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct search *search = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE ||
        strcmp(worker->name, search->name) != 0)
        return WALK_CONTINUE;
    search->found = steal(worker);
    return WALK_STOP;
}

static int add_name(void *names, struct txn *txn, struct bytes key, struct bytes value)
{
    enum { FIELD_STATUS = 4, FIELD_NAME = 5 }; /* Of state.Worker, and packed in this order. */
    struct outline_member field;

    (void)txn;
    while (outline_next(&value, &field) && field.number <= FIELD_NAME) {
        if (field.number == FIELD_STATUS && field.value == STATE__WORKER_STATUS__WORKER_INACTIVE)
            break;
        if (field.number == FIELD_NAME &&
            !json_object_getn(names, field.content.base, field.content.len))
            json_object_setn_new_nocheck(names, field.content.base, field.content.len,
                                         json_integer((json_int_t)be64_get(key.base)));
    }
    return WALK_CONTINUE;
}

static int search_names(struct txn *txn, json_t *names, struct search *search)
{
    int r = json_object_size(names) > 0
                ? 0
                : record_walk(txn, TABLE_WORKER, &(struct key){0}, 0, add_name, names);
    const json_t *seq = json_object_get(names, search->name);

    if (r == 0 && seq)
        r = each_worker(search, txn, (uint64_t)json_integer_value(seq));
    return r < 0 ? err_up(r) : 0;
}

int table_instance_target(struct txn *txn, const char *id, json_t *names, State__Worker **out)
{
    struct search search = {.name = id};
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq;
    int r;

    if (id_is_valid(id)) {
        r = table_worker_seq(txn, id, &seq);
        if (r == 0)
            r = table_worker(txn, seq, &worker);
        if (r != 0 || worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
            return r < 0 ? err_up(r) : TABLE_ABSENT;
        *out = steal(worker);
        return 0;
    }
    r = instance_worker(txn, id, out);
    if (r != TABLE_ABSENT)
        return err_up(r);
    r = names ? search_names(txn, names, &search)
              : table_workers_containing(txn, id, each_worker, &search);
    if (r < 0)
        return err_up(r);
    if (!search.found)
        return TABLE_ABSENT;
    *out = search.found;
    return 0;
}

int table_target_worker(struct txn *txn, const State__Target *target, State__Worker **out)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = target->worker_seq ? table_worker(txn, target->worker_seq, &worker) : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    if (r > 0 || worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE) {
        r = table_instance_target(txn, target->id, NULL, out);
        return r > 0 ? TABLE_ABSENT : err_up(r);
    }
    *out = steal(worker);
    return 0;
}
