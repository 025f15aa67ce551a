/* Tests the network map: what apply records, and that changes merge into the full map. */
#include "proto/codec/message.h"
#include "server/api/ec2/map/map_index.h"
#include "server/base/rng.h"
#include "server/model/network/cidr.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/map_scope.h"
#include "server/model/network/worker_groups.h"
#include "server/model/task/task_network.h"
#include "storage/record.h"
#include "tests/unit/apply_world.h"

#define RUNNING STATE__TASK_STATE__TASK_RUNNING
#define STOPPED STATE__TASK_STATE__TASK_STOPPED

static uint64_t worker, service;

static void create_fixtures(void)
{
    create_cluster("default");
    register_definition("web", 1, 1, 0);
    worker = register_worker(1, "default", 1 << 20, 1 << 20, 1);
    service = create_service("web", "web:1", 1000, 1);
}

static void report_at(unsigned task, State__TaskState state, const char *address)
{
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines[] = {&line};
    State__NetworkInterface interface = STATE__NETWORK_INTERFACE__INIT;
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;

    interface.address = (char *)address;
    line.task_id = id_of(task);
    line.state = state;
    line.interface = &interface;
    body.worker_seq = worker;
    body.session = 1;
    body.reports = lines;
    body.n_reports = 1;
    APPLY(REPORT_TASKS, report_tasks, &body);
    ck_assert_done();
}

static void run_at(unsigned task, const char *address)
{
    place_tasks(service, 1, task, 1, worker);
    report_at(task, RUNNING, address);
}

static void report_host(uint64_t seq, uint64_t session, uint32_t subnet)
{
    Command__ReportHost body = COMMAND__REPORT_HOST__INIT;
    Network__Host host = NETWORK__HOST__INIT;

    host.subnet = subnet;
    body.worker_seq = seq;
    body.session = session;
    body.host = &host;
    APPLY(REPORT_HOST, report_host, &body);
}

static Network__Map *read_since(const Network__Version *since)
{
    Network__Map *map;

    ck_assert_int_eq(map_read(w.txn, since, &map), 0);
    ck_assert(map_is_valid(map));
    return map;
}

static size_t member_count(void)
{
    scope(map_free) Network__Map *map = read_since(NULL);
    size_t count = 0;

    for (size_t i = 0; i < map->n_cohorts; i++)
        count += map->cohorts[i]->n_addresses;
    return count;
}

TEST(a_task_is_a_member_from_its_address_until_it_has_stopped)
{
    scope(map_free) Network__Map *map = NULL;

    create_fixtures();
    run_at(1, "10.64.0.2");
    run_at(2, "127.128.0.7");
    map = read_since(NULL);
    ck_assert_uint_eq(map->n_cohorts, 1);
    ck_assert_uint_eq(map->cohorts[0]->n_addresses, 1);
    ck_assert_uint_eq(map->cohorts[0]->addresses[0], 0x0a400002);
    ck_assert_str_eq(map->cohorts[0]->attachment->group_ids[0], DEFAULT_GROUP_ID);
    report_at(1, STOPPED, "10.64.0.2");
    report_at(2, STOPPED, "127.128.0.7");
    ck_assert_uint_eq(member_count(), 0);
}

TEST(tasks_that_run_become_members_when_the_level_rises)
{
    Network__Version version;

    world_reopen_at(1);
    create_fixtures();
    run_at(1, "10.64.0.2");
    run_at(2, "10.64.0.3");
    report_at(2, STOPPED, "10.64.0.3");
    ck_assert_int_eq(map_version(w.txn, &version), 0);
    ck_assert_uint_eq(version.number, 0);
    world_upgrade();
    ck_assert_uint_eq(member_count(), 1);
}

TEST(a_repeated_host_report_does_not_change_the_map)
{
    scope(map_free) Network__Map *map = NULL;
    Network__Version version;

    create_fixtures();
    report_host(worker, 1, 0x0a400000);
    map = read_since(NULL);
    ck_assert_uint_eq(map_peer(map, id_of(1))->host->subnet, 0x0a400000);
    register_worker(1, "default", 1 << 20, 1 << 20, 2);
    report_host(worker, 2, 0x0a400000);
    ck_assert_int_eq(map_version(w.txn, &version), 0);
    ck_assert_uint_eq(version.number, map->version->number);
    report_host(worker, 1, 0x0a400400);
    ck_assert_ptr_nonnull(w.result->problem);
}

static uint32_t subnet_of(unsigned worker_number)
{
    scope(map_free) Network__Map *map = read_since(NULL);

    return map_peer(map, id_of(worker_number))->host->subnet;
}

TEST(a_subnet_is_one_workers_until_that_moves_or_is_removed)
{
    Command__DeregisterContainerInstance removal = COMMAND__DEREGISTER_CONTAINER_INSTANCE__INIT;
    uint64_t other;

    create_fixtures();
    other = register_worker(2, "default", 1, 1, 1);
    report_host(worker, 1, 0x0a400000);
    report_host(other, 1, 0x0a400000);
    ck_assert_uint_eq(subnet_of(1), 0x0a400000);
    ck_assert_uint_eq(subnet_of(2), 0);
    report_host(worker, 1, 0x0a400400);
    report_host(other, 1, 0x0a400000);
    ck_assert_uint_eq(subnet_of(2), 0x0a400000);
    report_host(other, 1, 0x0a400400);
    ck_assert_uint_eq(subnet_of(2), 0);
    removal.worker = id_of(1);
    APPLY(DEREGISTER_CONTAINER_INSTANCE, deregister_container_instance, &removal);
    report_host(other, 1, 0x0a400400);
    ck_assert_uint_eq(subnet_of(2), 0x0a400400);
}

TEST(a_subnet_outside_the_task_range_or_misaligned_is_not_granted)
{
    Network__Version version;

    create_fixtures();
    ck_assert_int_eq(map_version(w.txn, &version), 0);
    ck_assert_uint_gt(version.number, 0); /* So the first worker waits for its subnet, too. */
    report_host(worker, 1, 0xc0a80000);
    ck_assert_uint_eq(subnet_of(1), 0);
    report_host(worker, 1, 0x0a400100);
    ck_assert_uint_eq(subnet_of(1), 0);
}

TEST(a_version_of_another_history_gets_the_whole_map)
{
    scope(map_free) Network__Map *same = NULL;
    scope(map_free) Network__Map *other = NULL;
    Network__Version version;

    create_fixtures();
    run_at(1, "10.64.0.2");
    ck_assert_int_eq(map_version(w.txn, &version), 0);
    same = read_since(&version);
    ck_assert(!same->complete);
    ck_assert_uint_eq(same->n_cohorts, 0);
    version.time_ms++;
    other = read_since(&version);
    ck_assert(other->complete);
}

TEST(changes_merge_into_the_whole_map)
{
    scope(map_free) Network__Map *followed = NULL;
    char address[CIDR_TEXT_BYTES];
    unsigned started = 0;
    struct rng rng;

    rng_seed(&rng, 19);
    create_fixtures();
    for (unsigned step = 0; step < 300; step++) {
        unsigned other = 2 + (unsigned)rng_below(&rng, 5);

        if (started == 0 || rng_below(&rng, 3) == 0) {
            started++;
            run_at(started, ipv4_print(0x0a400001 + started, address));
        } else if (rng_below(&rng, 2) == 0) {
            report_at(1 + (unsigned)rng_below(&rng, started), STOPPED, "");
        } else {
            report_host(register_worker(other, "default", 1, 1, 1), 1, 0x0a400000 + (step << 10));
        }
        if (rng_below(&rng, 4) == 0) {
            scope(map_free) Network__Map *whole = read_since(NULL);

            ck_assert(map_merge(&followed, read_since(followed ? followed->version : NULL)));
            ck_assert_msg(message_equals(&followed->base, &whole->base), "step %u", step);
        }
    }
    ck_assert_uint_gt(member_count(), 10);
}

/* Update a part with the leader's response, and return whether that was complete. */
static bool follow(struct map_index *index, const Network__Scope *wanted, Network__Map **map)
{
    const struct map_part part = {worker, *map ? (*map)->version : NULL, wanted};
    scope(buffer_fini) struct buffer packed = {0};
    Network__Map *response;
    bool is_complete;

    map_part_pack(index, &part, &packed);
    response = network__map__unpack(NULL, packed.len, packed.base);
    ck_assert(map_is_valid(response));
    is_complete = response->complete;
    ck_assert(map_merge(map, response));
    return is_complete;
}

static uint64_t sum_of_members(const Network__Map *map)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < map->n_cohorts; i++)
        for (size_t j = 0; j < map->cohorts[i]->n_addresses; j++)
            sum += map->cohorts[i]->task_seqs[j] * map->cohorts[i]->addresses[j];
    return sum;
}

/* New leaders load their index while tasks come and go. The first task is from level 2. */
TEST(a_part_follows_by_deltas_across_scopes_and_leaders)
{
    scope(map_free) Network__Map *part = NULL;
    struct map_index index = {0};
    char address[CIDR_TEXT_BYTES];
    unsigned started = 1, complete_count = 0;
    struct rng rng;

    rng_seed(&rng, 40);
    world_reopen_at(2);
    create_fixtures();
    run_at(1, "10.64.0.2");
    world_upgrade();
    for (unsigned step = 0; step < 300; step++) {
        scope(map_scope_free) Network__Scope *wanted = map_scope_new();
        scope(map_free) Network__Map *whole = NULL;

        if (rng_below(&rng, 3) == 0)
            run_at(++started, ipv4_print(0x0a400003 + step, address));
        else
            report_at(1 + (unsigned)rng_below(&rng, started), STOPPED, "");
        if (rng_below(&rng, 20) == 0)
            map_index_fini(&index);
        if (map_index_update(&index, w.txn, 4) == MAP_INDEX_LOADING || rng_below(&rng, 2) == 0)
            continue;
        if (rng_below(&rng, 2) == 0)
            map_scope_add(wanted, map_key(DEFAULT_GROUP_ID));
        if (rng_below(&rng, 2) == 0)
            map_scope_add(wanted, map_key(VPC_ID));
        complete_count += follow(&index, wanted, &part);
        whole = read_since(NULL);
        ck_assert_uint_eq(sum_of_members(part), wanted->n_keys ? sum_of_members(whole) : 0);
    }
    ck_assert_uint_eq(complete_count, 1);
    map_index_fini(&index);
}

TEST(a_scope_widens_in_steps_and_never_by_a_key_that_is_too_large)
{
    char *subnets[] = {"subnet-a", "subnet-b"};
    scope(map_scope_free) Network__Scope *wanted = map_scope_new();
    scope(map_free) Network__Map *part = NULL;
    struct map_index index = {0};

    create_fixtures();
    ck_assert_int_eq(map_index_update(&index, w.txn, 1), 0);
    map_scope_add(wanted, map_key(DEFAULT_GROUP_ID));
    for (uint32_t i = 0; i < 2; i++) {
        Network__Attachment attachment = NETWORK__ATTACHMENT__INIT;
        struct cohort *cohort = cohorts_get(&index.cohorts, i);

        attachment.subnet_id = subnets[i];
        cohorts_describe(&index.cohorts, cohort, &attachment);
        map_scope_add(wanted, map_key(subnets[i]));
        for (uint32_t seq = i; seq < MAP_PART_MEMBERS_MAX + 2; seq += 2)
            cohort_add(cohort, seq, seq, 1);
    }
    for (size_t count = 1; count <= 2; count++) {
        follow(&index, wanted, &part);
        ck_assert_uint_eq(part->n_cohorts, count);
        ck_assert_uint_eq(part->version->scope->n_keys, count);
        ck_assert_int_eq(map_part_news(&index, &(struct map_part){worker, part->version, wanted}),
                         count == 1 ? MAP_NEWS_URGENT : MAP_NEWS_NONE);
    }
    map_index_fini(&index);
}

TEST(a_cohort_is_forgotten_with_its_last_removal)
{
    struct cohorts cohorts = {0};
    struct cohort *cohort = cohorts_get(&cohorts, 7);

    for (uint32_t seq = 1; seq <= 2; seq++) {
        cohort_add(cohort, seq, seq, 1);
        cohort_remove(cohort, seq, 1 + seq);
    }
    cohorts_forget(&cohorts, 2);
    ck_assert(cohort->count == 0 && cohort->gone_count == 1 && cohort->gone_seqs[0] == 2);
    cohorts_forget(&cohorts, 3);
    ck_assert_uint_eq(cohorts.by_digest.count + cohorts.by_key.count, 0);
    cohorts_fini(&cohorts);
}

/* The order lets a member find its cohort by binary search. */
TEST(cohorts_are_kept_in_the_order_of_their_attachments)
{
    scope(map_free) Network__Map *map = (Network__Map *)message_new(&network__map__descriptor);
    Network__Attachment attachment = NETWORK__ATTACHMENT__INIT;
    char *subnets[] = {"subnet-a", "subnet-b"}, *groups[] = {"sg-a", "sg-b"};
    Network__Cohort *cohorts[16];

    for (unsigned step = 0; step < 2 * 16; step++) {
        unsigned place = step * 7 % 16;

        attachment.subnet_id = subnets[place >> 3];
        attachment.group_ids = &groups[place >> 2 & 1];
        attachment.n_group_ids = 1;
        attachment.public_address = place >> 1 & 1;
        attachment.ipv6 = place & 1;
        cohorts[place] = map_cohort(map, &attachment);
    }
    ck_assert_uint_eq(map->n_cohorts, 16);
    for (size_t i = 0; i < 16; i++)
        ck_assert_ptr_eq(map->cohorts[i], cohorts[i]);
}

/* A worker may report a different address later. */
TEST(a_task_becomes_a_member_with_its_first_address_of_the_cluster)
{
    create_fixtures();
    place_tasks(service, 1, 1, 1, worker);
    report_at(1, STATE__TASK_STATE__TASK_ACTIVATING, "");
    report_at(1, RUNNING, "10.64.0.2");
    ck_assert_uint_eq(member_count(), 1);
}

static void ck_assert_check_reports(const char *piece)
{
    scope(text_free) char *text = NULL;

    ck_assert_int_eq(tables_check(w.txn, &text), 0);
    ck_assert_msg(text && strstr(text, piece), "%s is not in %s", piece, text);
}

/* Remove the record under the first key, then store it under a wrong key. */
TEST(a_map_that_does_not_fit_the_other_tables_is_found)
{
    static const struct {
        enum table table;
        const char *when_lost, *when_moved;
    } rows[] = {
        {TABLE_NETWORK_MEMBER, "it is not in the network map", "no such task"},
        {TABLE_NETWORK_PEER, NULL, "no worker matches it"},
        {TABLE_NETWORK_CHANGE, "found 2, expected 1", "found 2, expected 1"},
    };
    struct key first, wrong;

    create_fixtures();
    run_at(1, "10.64.0.2");
    report_host(worker, 1, 0x0a400000);
    key_seq(&first, 1);
    key_seq(&wrong, 9);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scope(buffer_fini) struct buffer kept = {0};
        struct bytes value;

        ck_assert_int_eq(txn_get(w.txn, rows[i].table, key_bytes(&first), &value), 0);
        buffer_append(&kept, value.base, value.len);
        value = (struct bytes){kept.base, kept.len};
        ck_assert_int_eq(record_drop(w.txn, rows[i].table, &first), 0);
        if (rows[i].when_lost)
            ck_assert_check_reports(rows[i].when_lost);
        ck_assert_int_eq(txn_put(w.txn, rows[i].table, key_bytes(&wrong), value), 0);
        ck_assert_check_reports(rows[i].when_moved);
        ck_assert_int_eq(record_drop(w.txn, rows[i].table, &wrong), 0);
        ck_assert_int_eq(txn_put(w.txn, rows[i].table, key_bytes(&first), value), 0);
    }
}

TEST(a_workers_groups_are_ids_between_separators)
{
#define MADE(n) "sg-" VPC_USER_PREFIX "00000000000" #n
    static const char *const rows[][2] = {
        {MADE(2) "," MADE(1), MADE(1) " " MADE(2)},
        {MADE(1) ": " MADE(1), MADE(1)},
        {DEFAULT_GROUP_ID, DEFAULT_GROUP_ID},
        {"sg-0123abcd", NULL},
        {MADE(1) "," MADE(2) "," MADE(3) "," MADE(4) "," MADE(5) "," MADE(6), NULL},
        {MADE(1) ",web", NULL},
        {"subnet-" VPC_USER_PREFIX "000000000001", NULL},
        {" ,", NULL},
    };
#undef MADE

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct worker_groups groups;
        scope(text_free) char *text =
            worker_groups_parse(rows[i][0], &groups) ? worker_groups_print(&groups) : NULL;

        ck_assert_pstr_eq(text, rows[i][1]);
    }
}

TEST(blocks_are_read_as_ec2_reads_them)
{
    static const char *const rows[][2] = {
        {"10.0.1.7/16", "10.0.0.0/16"},
        {"0.0.0.0/0", "0.0.0.0/0"},
        {"10.0.0.255/25", "10.0.0.128/25"},
        {"2001:DB8::1/56", "2001:db8::/56"},
        {"::/0", "::/0"},
        {"10.0.0.0", NULL},
        {"10.0.0.0/33", NULL},
        {"10.0.0/8", NULL},
        {"10.0.0.0/8 ", NULL},
        {"10.0.0.0/-1", NULL},
        {"/8", NULL},
        {"::/129", NULL},
    };
    struct cidr cidr, all, half;
    char text[CIDR_TEXT_BYTES];

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        ck_assert_pstr_eq(cidr_parse(rows[i][0], &cidr) ? cidr_print(&cidr, text) : NULL,
                          rows[i][1]);
    ck_assert(cidr_parse("0.0.0.0/0", &all) && cidr_parse("128.0.0.0/1", &half));
    ck_assert(cidr_covers(&all, &half) && !cidr_covers(&half, &all) && cidrs_overlap(&half, &all));
    ck_assert(cidr_parse(VPC_IPV6_ADDRESSES, &cidr) && !cidrs_overlap(&all, &cidr));
    ck_assert_str_eq(ipv6_of_task(0x0a400102, text), "fd0c:a15::a40:102");
}

SUITE(.set_up = world_open, .tear_down = world_close);
