/*
 * Tests for a follower that needs entries that the other managers no longer have in their logs. It
 * fetches a snapshot, despite any failures on the way, and ends up with the same state.
 */
#include <errno.h>
#include <lmdb.h>
#include <stdatomic.h>

#include "proto/limits/consensus.h"
#include "server/base/crc32c.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_world.h"

enum {
    KEEP = 16,
    DEFINITIONS = 12,
    VALUE_BYTES = 60 << 10,
    BOUND_MS = 30000,
};

static struct server *late;
static unsigned chunks;       /* Number of chunks seen so far. */
static bool seen_last;        /* Whether the last chunk has been seen. */
static bool fills_after_last; /* Whether the disk of `late` fills up after the last chunk. */
/* Commits that still succeed once the disk is full. Negative after one has failed. */
static atomic_long commits_left;
static atomic_bool disk_full;

int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);

/* storage/env/env.c calls this instead of LMDB's function. */
int __wrap_mdb_txn_commit(MDB_txn *txn)
{
    const char *path = "";

    mdb_env_get_path(mdb_txn_env(txn), &path);
    if (!disk_full || !late || strncmp(path, late->base, strlen(late->base)) != 0 ||
        commits_left-- > 0)
        return __real_mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return ENOSPC;
}

/* Register a task definition of about half a chunk. */
static void register_large(struct server *server, char letter)
{
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__KeyValuePair variable = ECS__KEY_VALUE_PAIR__INIT, *variables[] = {&variable};
    char *value = mem_zeroed(1, VALUE_BYTES + 1);

    memset(value, letter, VALUE_BYTES);
    variable.name = "LARGE";
    variable.value = value;
    container.name = container.image = "web";
    container.has_cpu = container.has_memory = container.has_essential = 1;
    container.cpu = 1;
    container.memory = 64;
    container.essential = 1;
    container.n_environment = 1;
    container.environment = variables;
    request.family = "large";
    request.n_container_definitions = 1;
    request.container_definitions = containers;
    ask_ok(server, "RegisterTaskDefinition", &request);
    free(value);
}

static bool counts_chunks(const Peer__PeerFrame *frame)
{
    bool is_chunk = frame->body_case == PEER__PEER_FRAME__BODY_IMAGE_CHUNK;

    chunks += is_chunk;
    seen_last = seen_last || (is_chunk && frame->image_chunk->last);
    disk_full = disk_full || (fills_after_last && seen_last);
    return false;
}

/* Cut off one follower until it has missed more entries than the others keep. */
static void set_up_late(void)
{
    world_keep_entries = KEEP;
    world_loses = counts_chunks;
    chunks = 0;
    seen_last = fills_after_last = false;
    disk_full = false;
    late = NULL;
    set_up();
    late = follower();
    late->cut = true;
    for (int i = 0; i < DEFINITIONS; i++)
        register_large(leader(), (char)('a' + i));
    for (int i = 0; i < 3 * KEEP; i++) {
        char *name = mem_format("c%d", i);

        create_cluster(leader(), name);
        free(name);
    }
}

/* Like set_up_late, but with background work running outside the core. */
static void set_up_with_background_work(void)
{
    world_work_ms = 3;
    set_up_late();
}

static bool is_caught_up(void)
{
    struct core_status leader_status, late_status;
    struct server *first = leader();

    if (!first || !late->core)
        return false;
    core_status(first->core, &leader_status);
    core_status(late->core, &late_status);
    return late_status.applied_index == leader_status.last_index;
}

/* In addition to tear_down's comparison, check that the follower is a full member that also gets
 * new writes. */
static void check_caught_up(void)
{
    run_until(is_caught_up, BOUND_MS);
    create_cluster(late, "by-the-late-one");
    run(200);
    for (size_t i = 0; i < CORES; i++) {
        ck_assert(has_cluster(&servers[i], "c0"));
        ck_assert(has_cluster(&servers[i], "by-the-late-one"));
    }
    ck_assert_int_ne(access(late->incoming, F_OK), 0); /* Nothing is left of the old state. */
}

TEST(a_late_follower_gets_the_state_and_goes_on)
{
    late->cut = false;
    check_caught_up();
    ck_assert_uint_ge(chunks, 5);
}

/* It must promptly receive the entries written during the fetch, while writes continue. */
TEST(a_manager_that_adopted_a_snapshot_gets_the_later_entries_at_once) /* Rule 16. */
{
    struct core_status late_status;
    uint64_t adopted_ms = 0;
    unsigned first_chunk_count = 0;

    late->cut = false;
    for (int i = 0; adopted_ms == 0 || now_ms < adopted_ms + 1000; i++) {
        char *name = mem_format("after%d", i);

        create_cluster(leader(), name);
        free(name);
        core_status(late->core, &late_status);
        if (adopted_ms == 0 && late_status.applied_index > 3 * KEEP)
            adopted_ms = now_ms, first_chunk_count = chunks;
        ck_assert_int_lt(i, 2000);
    }
    run(100);
    ck_assert(is_caught_up());
    ck_assert_uint_eq(chunks, first_chunk_count); /* It did not fetch a second snapshot. */
}

TEST(the_cluster_serves_meanwhile)
{
    struct core_status goal, late_status;
    int i = 0;

    core_status(leader()->core, &goal);
    late->cut = false;
    do {
        char *name = mem_format("meanwhile%d", i);

        create_cluster(leader(), name);
        free(name);
        core_status(late->core, &late_status);
        ck_assert_int_lt(i++, 1000);
    } while (late_status.applied_index < goal.applied_index);
    ck_assert_uint_ge(chunks, 5);
    ck_assert_int_ge(i, 5);
    check_caught_up();
    ck_assert(has_cluster(late, "meanwhile0"));
}

/* Drop every third snapshot frame, whether request or chunk. */
static bool loses_every_third(const Peer__PeerFrame *frame)
{
    static unsigned count;

    counts_chunks(frame);
    return (frame->body_case == PEER__PEER_FRAME__BODY_IMAGE_CHUNK ||
            frame->body_case == PEER__PEER_FRAME__BODY_IMAGE_GET) &&
           count++ % 3 == 0;
}

static unsigned fetch_count; /* Number of fetches started. */

static bool counts_fetches(const Peer__PeerFrame *frame)
{
    fetch_count +=
        frame->body_case == PEER__PEER_FRAME__BODY_IMAGE_GET && frame->image_get->image == 0;
    return false;
}

/* Request a snapshot on behalf of the maximum number of managers, each removed during its fetch. */
static void fetch_as_removed_managers(struct server *server)
{
    for (uint64_t id = CORES + 1; id <= CORES + LIMIT_MANAGERS; id++) {
        Peer__PeerFrame *frame = mem_new(Peer__PeerFrame);

        peer__peer_frame__init(frame);
        frame->from = id;
        frame->body_case = PEER__PEER_FRAME__BODY_IMAGE_GET;
        frame->image_get = mem_new(Peer__ImageGet);
        peer__image_get__init(frame->image_get);
        core_receive(server->core, frame);
    }
}

TEST(fetches_by_removed_managers_do_not_block_a_member)
{
    fetch_as_removed_managers(leader());
    fetch_count = 0;
    tick();
    list_each (link, &network) { /* Drop the packets for the removed managers. */
        struct packet *packet = list_entry(link, struct packet, link);

        if (packet->to <= CORES)
            continue;
        list_remove(link);
        free(packet);
    }
    world_loses = counts_fetches;
    late->cut = false;
    run_until(is_caught_up, 5000);
    ck_assert_uint_eq(fetch_count, 1);
    check_caught_up();
}

/* Number of requests that the leader still refuses because it has no snapshot to send. */
static unsigned refusals_left;

static bool refuses(const Peer__PeerFrame *frame)
{
    Peer__PeerFrame *gone;

    if (frame->body_case != PEER__PEER_FRAME__BODY_IMAGE_GET || refusals_left == 0)
        return counts_fetches(frame);
    fetch_count++;
    refusals_left--;
    gone = mem_new(Peer__PeerFrame);
    peer__peer_frame__init(gone);
    gone->from = leader()->id;
    gone->body_case = PEER__PEER_FRAME__BODY_IMAGE_CHUNK;
    gone->image_chunk = mem_new(Peer__ImageChunk);
    peer__image_chunk__init(gone->image_chunk);
    core_receive(late->core, gone);
    return true;
}

TEST(a_leader_without_a_snapshot_is_retried_with_delays)
{
    uint64_t began_ms = now_ms;

    fetch_count = 0;
    refusals_left = 5;
    world_loses = refuses;
    late->cut = false;
    run_until(is_caught_up, 20000);
    ck_assert_uint_eq(fetch_count, 6);
    ck_assert_uint_gt(now_ms - began_ms, 4000);
    check_caught_up();
}

TEST(lost_snapshot_chunks_are_requested_again)
{
    world_loses = loses_every_third;
    late->cut = false;
    check_caught_up();
}

enum { UNKNOWN_SNAPSHOT, UNKNOWN_POSITION, NO_RESPONSE, REQUEST_FAULTS };

static int request_fault;

/* Affects the first fetch, after its first chunk. */
static bool spoils_requests(const Peer__PeerFrame *frame)
{
    counts_fetches(frame);
    if (frame->body_case != PEER__PEER_FRAME__BODY_IMAGE_GET || frame->image_get->image == 0 ||
        fetch_count > 1)
        return false;
    if (request_fault == UNKNOWN_SNAPSHOT)
        frame->image_get->image ^= 2;
    if (request_fault == UNKNOWN_POSITION)
        frame->image_get->position.data[0] = 0;
    return request_fault == NO_RESPONSE;
}

TEST(a_fetch_that_the_leader_cannot_continue_starts_over, .in = "beside", .rows = REQUEST_FAULTS)
{
    request_fault = _i;
    world_loses = spoils_requests;
    late->cut = false;
    check_caught_up();
    ck_assert_uint_eq(fetch_count, 2);
}

static bool has_seen(unsigned count)
{
    return chunks >= count;
}

static void run_until_chunk(unsigned count)
{
    for (uint64_t end = now_ms + BOUND_MS; now_ms < end && !has_seen(count);)
        tick();
    ck_assert(has_seen(count));
}

/* The result is the old state or the new one, never a mix. tear_down checks this. */
TEST(a_crash_at_any_chunk_leaves_the_old_state, .first_row = 1, .rows = 8)
{
    struct core_status before, after;

    core_status(late->core, &before);
    late->cut = false;
    run_until_chunk((unsigned)_i);
    stop(late);
    env_free(late->env);
    ck_assert_int_eq(env_open(late->dir, 64 << 20, table_names, TABLE_COUNT, &late->env), 0);
    start(late);
    core_status(late->core, &after);
    ck_assert_uint_ge(after.applied_index, before.applied_index);
    check_caught_up();
}

TEST(a_snapshot_is_fetched_from_the_new_leader_when_the_old_one_is_gone, .first_row = 1, .rows = 4)
{
    struct server *old = leader();

    late->cut = false;
    run_until_chunk((unsigned)_i);
    old->cut = true;
    run_until(has_leader, 5000);
    for (uint64_t end = now_ms + 2000; now_ms < end;)
        tick();
    old->cut = false;
    check_caught_up();
}

TEST(a_fetch_restarts_when_the_leader_has_dropped_its_snapshot)
{
    late->cut = false;
    run_until_chunk(3);
    late->cut = true;
    run(15000); /* Longer than an unused snapshot is kept. */
    late->cut = false;
    check_caught_up();
}

/* Corrupt the third chunk. */
static bool corrupts_chunk(const Peer__PeerFrame *frame)
{
    counts_chunks(frame);
    if (frame->body_case == PEER__PEER_FRAME__BODY_IMAGE_CHUNK && chunks == 3)
        frame->image_chunk->chunk.data[frame->image_chunk->chunk.len / 2] ^= 1;
    return false;
}

TEST(a_damaged_chunk_is_refused_and_all_begins_again)
{
    world_loses = corrupts_chunk;
    late->cut = false;
    check_caught_up();
    ck_assert_uint_ge(chunks, 8);
}

/* Each chunk's checksum is valid, but the snapshot as a whole differs from what the leader read. */
static bool changes_the_digest(const Peer__PeerFrame *frame)
{
    static bool has_changed;

    counts_chunks(frame);
    if (frame->body_case == PEER__PEER_FRAME__BODY_IMAGE_CHUNK && frame->image_chunk->last &&
        !has_changed) {
        Peer__ImageChunk *chunk = frame->image_chunk;

        has_changed = true;
        chunk->chunk.data[1] ^= 1;
        chunk->crc = crc32c(0, chunk->chunk.data, chunk->chunk.len);
    }
    return false;
}

TEST(an_image_that_is_another_is_not_adopted_and_all_begins_again)
{
    world_loses = changes_the_digest;
    late->cut = false;
    run_until_chunk(8);
    ck_assert(!has_cluster(late, "c0"));
    check_caught_up();
    ck_assert_uint_ge(chunks, 12);
}

static bool has_seen_last(void)
{
    return seen_last;
}

static void read_stale(struct server *server)
{
    if (asked.call.result)
        command__command_result__free_unpacked(asked.call.result, NULL);
    memset(&asked, 0, sizeof asked);
    asked.call.operation = operation_named("DescribeClusters");
    asked.call.stale = true;
    asked.call.done = call_done;
    core_submit(server->core, &asked.call);
    run_until(is_answered, 100);
    ck_assert_int_eq(asked.call.outcome, CALL_STALE);
}

/* The commits after the last chunk arrives. Depending on which one fails first, the snapshot is
 * fetched again, or the core is closed on the old state or on the new one. */
enum { WRITING_THE_LAST_CHUNK, ADOPTING_IT, OPENING_IT, COMMITS };

TEST(a_disk_that_is_full_as_an_image_is_adopted_shuts_the_core_until_there_is_space,
     .rows = COMMITS)
{
    struct core_status status;

    commits_left = _i;
    fills_after_last = true;
    late->cut = false;
    run_until(has_seen_last, BOUND_MS);
    run(1500);
    ck_assert_int_lt(commits_left, 0);
    read_stale(late);
    core_status(late->core, &status);
    ck_assert_int_eq(status.leader == 0, _i >= ADOPTING_IT);
    ck_assert_int_eq(has_cluster(late, "c0"), _i == OPENING_IT);
    run(1500);
    fills_after_last = false;
    disk_full = false;
    check_caught_up();
}

/* The reader blocks adoption of the snapshot, which stays pending. When the reader ends, the disk
 * is full. */
TEST(a_slow_reader_and_then_a_full_disk_put_an_adoption_off)
{
    scope(txn_abort) struct txn *reader = NULL;
    struct core_status before, after;

    core_status(late->core, &before);
    ck_assert_int_eq(env_read(late->env, &reader), 0);
    late->cut = false;
    run_until(has_seen_last, BOUND_MS);
    run(100); /* It waits one second for the reader, only once. */
    core_status(late->core, &after);
    ck_assert_uint_eq(after.applied_index, before.applied_index);
    ck_assert_uint_ne(after.leader, 0);
    commits_left = 0;
    disk_full = true;
    txn_abort(steal(reader));
    run(1500);
    read_stale(late);
    core_status(late->core, &after);
    ck_assert_uint_eq(after.leader, 0);
    disk_full = false;
    check_caught_up();
}

/* Background work in progress finishes first, whatever the core requests meanwhile. */
TEST(work_that_is_of_no_use_any_more_is_let_end, .in = "beside", .first_row = 1, .rows = 8)
{
    world_work_ms = 700; /* Longer than an election. */
    late->cut = false;
    run_until_chunk((unsigned)_i);
    run(10);
    leader()->cut = true;
    run(3000);
    for (size_t i = 0; i < CORES; i++)
        servers[i].cut = false;
    world_work_ms = 1;
    check_caught_up();
}

SUITE(.set_up = set_up_late, .tear_down = tear_down);
CASE("beside", .set_up = set_up_with_background_work, .tear_down = tear_down,
     .repeats_suite = true);
