/* Tests for which addresses a load balancer's name resolves to. */
#include "server/api/elbv2/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/manager/features/dns/dns_balancer.h"
#include "server/model/balancing/node_addresses.h"
#include "tests/unit/apply_world.h"

#define T(text) ((char *)(uintptr_t)(text))
#define ID      "50dc6c495c0c9188"

static struct dns_nodes *nodes;
static uint64_t now_ms;

static void put_balancer(const char *type, const char *scheme, const char *subnet)
{
    Elbv2__CreateLoadBalancerRequest spec = ELBV2__CREATE_LOAD_BALANCER_REQUEST__INIT;
    State__LoadBalancer record = STATE__LOAD_BALANCER__INIT;
    char *subnets[] = {T(subnet)};

    spec.name = T("my-web");
    spec.type = T(type);
    spec.scheme = T(scheme);
    spec.subnets = subnets;
    spec.n_subnets = 1;
    record.seq = 1;
    record.id = T(ID);
    record.place = 1;
    record.spec = &spec;
    ck_assert_int_eq(table_put_load_balancer(w.txn, &record), 0);
}

static void put_worker(uint64_t seq, const char *zone, const char *addresses, bool connected)
{
    Ecs__Attribute attribute = ECS__ATTRIBUTE__INIT;
    Ecs__Attribute *attributes[] = {&attribute};
    State__Worker worker = STATE__WORKER__INIT;
    State__WorkerUsage usage = STATE__WORKER_USAGE__INIT;
    char *id = mem_format("%032x", (unsigned)seq);

    attribute.name = T(BALANCER_ATTRIBUTE);
    attribute.value = T(addresses);
    worker.seq = seq;
    worker.id = id;
    worker.zone = T(zone);
    worker.address = T("10.0.9.9");
    worker.attributes = attributes;
    worker.n_attributes = addresses ? 1 : 0;
    usage.connected = connected;
    ck_assert_int_eq(table_add_worker(w.txn, &worker, &usage), 0);
    free(id);
}

static void set_up(void)
{
    State__Settings settings = current_settings();

    settings.region = T("eu-1");
    world_open_with(settings);
    nodes = dns_nodes_new();
    put_worker(1, "a", "10.0.1.1,10.0.1.2", true);
    put_worker(2, "b", "10.0.2.1,10.0.2.2", true);
    put_worker(3, "b", "10.0.2.3", false);
    put_worker(4, "b", NULL, true);
}

static void tear_down(void)
{
    dns_nodes_free(nodes);
    world_close();
}

/* Return the name's addresses, each followed by a space, or NULL if the name does not exist. The
 * caller frees the result. */
static char *find(const char *name)
{
    State__Registry *found = NULL;
    char *text = mem_string("");
    int r = dns_balancer_find(nodes, w.txn, now_ms += 1000, name, &found);

    ck_assert_int_ge(r, 0);
    for (size_t i = 0; r == 0 && i < found->n_instances; i++) {
        char *more = mem_format("%s%s ", text, found->instances[i]->id);

        free(text);
        text = more;
    }
    state__registry__free_unpacked(found, NULL);
    if (r == 0)
        return text;
    free(text);
    return NULL;
}

static void expect(const char *name, const char *addresses)
{
    char *found = find(name);

    if (addresses)
        ck_assert_str_eq(found, addresses);
    else
        ck_assert_ptr_null(found);
    free(found);
}

TEST(a_name_stands_for_the_nodes_that_live)
{
    put_balancer("application", "internet-facing", "subnet-0a1b2c3d4e5f60718");
    expect("my-web-" ID ".eu-1.elb.internal", "10.0.1.2 10.0.2.2 ");
    expect("MY-web-" ID ".eu-1.ELB.internal", "10.0.1.2 10.0.2.2 ");
    expect("internal-my-web-" ID ".eu-1.elb.internal", NULL);
    expect("my-web-50dc6c495c0c9189.eu-1.elb.internal", NULL);
    expect("my-web-" ID ".eu-2.elb.internal", NULL);
    expect("web.internal", NULL);
    expect("elb.internal", NULL);
    expect("-.elb.internal", NULL);
}

static void set_flapping(uint64_t seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;

    ck_assert_int_eq(table_worker(w.txn, seq, &worker), 0);
    worker->flapping_ms = 30000;
    ck_assert_int_eq(table_put_worker(w.txn, worker), 0);
}

TEST(flapping_nodes_leave_unless_they_are_the_last)
{
    put_balancer("application", "internet-facing", "subnet-0a1b2c3d4e5f60718");
    set_flapping(1);
    expect("my-web-" ID ".eu-1.elb.internal", "10.0.2.2 ");
    set_flapping(2);
    expect("my-web-" ID ".eu-1.elb.internal", "10.0.1.2 10.0.2.2 ");
}

TEST(only_nodes_in_its_zones_have_it)
{
    put_balancer("application", "internal", "subnet-a");
    expect("internal-my-web-" ID ".eu-1.elb.internal", "10.0.1.2 ");
}

TEST(unreachable_nodes_leave_unless_they_are_the_last)
{
    static const char name[] = "my-web-" ID ".eu-1.elb.internal";
    static const struct {
        const char *address;
        uint32_t port;
        const char *left;
    } steps[] = {
        {"10.0.1.2", 443, "10.0.2.2 "},
        {"10.0.2.2", 443, "10.0.1.2 10.0.2.2 "},
        {"10.0.2.2", 80, "10.0.1.2 "},
    };
    Operator__UnreachableListener entries[ROWS(steps)], *pointers[ROWS(steps)];
    Operator__UnreachableListeners list = OPERATOR__UNREACHABLE_LISTENERS__INIT;

    put_balancer("application", "internet-facing", "subnet-0a1b2c3d4e5f60718");
    list.listeners = pointers;
    for (int i = 0; i < ROWS(steps); i++) {
        operator__unreachable_listener__init(&entries[i]);
        entries[i].address = T(steps[i].address);
        entries[i].port = steps[i].port;
        entries[i].balancer_seq = 1;
        pointers[list.n_listeners++] = &entries[i];
        dns_nodes_set_unreachable(nodes, (void *)message_copy(&list.base));
        expect(name, steps[i].left);
    }
}

/* `letters` gives the state of the target on workers 1 and 2, in zones a and b: (h)ealthy,
 * (u)nhealthy, (n)ew, (d)raining, or - for no target. */
static void put_group(uint64_t seq, const char *letters, const char *cross_zone)
{
    Elbv2__CreateTargetGroupRequest spec = ELBV2__CREATE_TARGET_GROUP_REQUEST__INIT;
    Elbv2__Attribute attribute = ELBV2__ATTRIBUTE__INIT, *attributes[] = {&attribute};
    State__TargetGroup group = STATE__TARGET_GROUP__INIT;
    State__Target targets[2], *list[2];
    State__TargetHealth healths[2];

    spec.name = T(seq == 1 ? "one" : "two");
    spec.protocol = T("TCP");
    spec.target_type = T("instance");
    attribute.key = T("load_balancing.cross_zone.enabled");
    attribute.value = T(cross_zone);
    group.seq = seq;
    group.id = T(ID);
    group.load_balancer_seq = 1;
    group.spec = &spec;
    group.attributes = attributes;
    group.n_attributes = cross_zone != NULL;
    group.targets = list;
    for (size_t i = 0; i < 2; i++) {
        state__target_health__init(&healths[i]);
        healths[i].state = letters[i] == 'u' ? STATE__HEALTH_STATE__HEALTH_UNHEALTHY
                                             : STATE__HEALTH_STATE__HEALTH_HEALTHY;
        state__target__init(&targets[i]);
        targets[i].number = targets[i].worker_seq = i + 1;
        targets[i].health = letters[i] == 'n' ? NULL : &healths[i];
        targets[i].drain_until_ms = letters[i] == 'd';
        if (letters[i] != '-')
            list[group.n_targets++] = &targets[i];
    }
    ck_assert_int_eq(table_put_target_group(w.txn, &group), 0);
}

#define A "10.0.1.2 "
#define B "10.0.2.2 "

static const struct {
    const char *type, *cross_zone, *first, *second, *addresses;
} zones[] = {
    {"network", NULL, "hh", "hh", A B},     {"network", NULL, "hu", "hh", A},
    {"network", NULL, "hh", "nh", B},       {"network", NULL, "hd", "hh", A},
    {"network", NULL, "-h", "--", B},       {"network", NULL, "uu", "un", A B},
    {"network", NULL, "hu", "uh", A},       {"network", "true", "hu", "h-", A B},
    {"application", NULL, "hu", "h-", A B}, {"application", "false", "hu", "hh", A},
};

TEST(a_zone_without_a_healthy_target_is_left_out, .rows = ROWS(zones))
{
    put_balancer(zones[_i].type, "internet-facing", "subnet-0a1b2c3d4e5f60718");
    put_group(1, zones[_i].first, zones[_i].cross_zone);
    put_group(2, zones[_i].second, zones[_i].cross_zone);
    expect("my-web-" ID ".eu-1.elb.internal", zones[_i].addresses);
}

TEST(its_domain_is_known)
{
    ck_assert(dns_balancer_owns("elb.internal"));
    ck_assert(dns_balancer_owns("x.ELB.internal"));
    ck_assert(!dns_balancer_owns("xelb.internal"));
    ck_assert(!dns_balancer_owns("internal"));
    ck_assert(!dns_balancer_owns(""));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
