/* Rounds between two workers, with the real btrfs. Each has a small file system of its own. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/program.h"
#include "server/worker/volumes/file_systems.h"
#include "server/worker/volumes/jobs/move/link.h"
#include "server/worker/volumes/rebuild.h"
#include "server/worker/volumes/standby/backfill.h"
#include "server/worker/volumes/standby/capture.h"
#include "server/worker/volumes/standby/draft.h"
#include "server/worker/volumes/standby/framed.h"
#include "server/worker/volumes/standby/last_state.h"
#include "server/worker/volumes/standby/source.h"
#include "server/worker/volumes/standby/state_steps.h"
#include "server/worker/volumes/standby/target.h"
#include "server/worker/volumes/standby/upkeep.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/pki.h"
#include "tests/unit/scratch.h"

enum { LARGE_BYTES = 4 << 20 };

static struct worker {
    char *dir;
    struct node_files files;
    struct identity identity;
    Supervise__Credentials credentials;
    Volume__StandbyOrder order, *orders[1];
    Volume__StandbyPlan plan;
} workers[2], *const a = &workers[0], *const b = &workers[1];

static struct pki pki;
static char *names[] = {"data", "log"};
static Volume__StandbyNews *news; /* Of the last round. */
static uint64_t traffic_bytes;    /* On the network, in that round. */

/* Run a command in the scratch directory, which has the workers' directories `a` and `b`. */
static void shell(const char *command)
{
    const char *const argv[] = {"sh", "-c", command, NULL};
    const struct program program = {.argv = argv, .timeout_ms = HANG_MS};
    char *problem = NULL;

    ck_assert_msg(program_run(&program, NULL, &problem) == 0, "%s: %s", command, problem);
}

static ProtobufCBinaryData data_of(const struct buffer *buffer)
{
    return (ProtobufCBinaryData){buffer->len, buffer->base};
}

static void add_volume(const struct worker *worker, const char *name)
{
    scope(text_free) char *link = state_live_path(worker->dir, name);

    ck_assert_pstr_eq(snapshot_store_remove(worker->dir, link), NULL);
    ck_assert_pstr_eq(snapshot_store_add(worker->dir, NULL, link), NULL);
}

static void order_group(struct worker *source, struct worker *target)
{
    for (struct worker *worker = a; worker <= b; worker++) {
        volume__standby_order__init(&worker->order);
        worker->order.volumes = names;
        worker->order.n_volumes = 2;
        worker->order.is_source = worker == source;
        worker->order.peer_address = "127.0.0.1";
        worker->order.peer_key = (worker == source ? target : source)->identity.key;
    }
}

static void set_up(void)
{
    (void)signal(SIGPIPE, SIG_IGN);
    scratch_make();
    ck_assert_int_eq(chdir(scratch), 0);
    ck_assert_pstr_eq(file_systems_isolate_mounts(), NULL);
    ck_assert_int_eq(unshare(CLONE_NEWNET), 0);
    shell("ip link set lo up; for w in a b; do truncate -s 160M $w.img && mkdir $w && "
          "mkfs.btrfs -qK -msingle $w.img >/dev/null && mount -o loop,noatime $w.img $w && "
          "mkdir $w/volumes || exit; done");
    pki_init(&pki, "one");
    for (struct worker *worker = a; worker <= b; worker++) {
        worker->dir = mem_string(scratch_path(worker == a ? "a" : "b"));
        node_files_init(&worker->files, &pki, grant_of("one", IDENTITY_WORKER, 0));
        ck_assert_int_eq(identity_of_pem(bytes_of(&worker->files.certificate), &worker->identity),
                         0);
        worker->credentials.authority = data_of(&pki.ca);
        worker->credentials.certificate = data_of(&worker->files.certificate);
        worker->credentials.key = data_of(&worker->files.key);
        worker->orders[0] = &worker->order;
        worker->plan = (Volume__StandbyPlan){.dir = worker->dir,
                                             .address = "127.0.0.1",
                                             .credentials = &worker->credentials,
                                             .orders = worker->orders,
                                             .n_orders = 1};
    }
    order_group(a, b);
    add_volume(a, "data");
    add_volume(a, "log");
    shell("head -c 4M /dev/urandom >a/volumes/data/large; echo 1 >a/volumes/log/lines");
}

static void tear_down(void)
{
    message_free((ProtobufCMessage *)news);
    for (struct worker *worker = a; worker <= b; worker++) {
        umount2(worker->dir, MNT_DETACH);
        node_files_fini(&worker->files);
        free(worker->dir);
    }
    pki_fini(&pki);
    scratch_remove();
}

static const char *needs_btrfs(void)
{
    scope(text_free) char *obstacle = snapshot_store_obstacle("/tmp");

    return obstacle ? "this machine cannot take snapshots" : NULL;
}

SUITE(.set_up = set_up, .tear_down = tear_down, .skip = needs_btrfs);

/* ---- running rounds */

static uint64_t loopback_bytes(void)
{
    char text[4096];

    ck_assert_int_gt(file_read_text("/proc/self/net/dev", text, sizeof text), 0);
    return strtoull(strstr(text, " lo:") + strlen(" lo:"), NULL, 10);
}

/* Serve connections one after the other, until the process is killed. */
static pid_t start_target(struct worker *source, const struct worker *target)
{
    const Volume__StepStart start = {.address = "127.0.0.1"};
    scope(link_free) struct link *link = NULL;
    pid_t pid;

    ck_assert_pstr_eq(link_new(&start, &link), NULL);
    ck_assert_pstr_eq(link_listen(link, &source->order.port), NULL);
    pid = fork();
    if (pid != 0)
        return pid;
    for (;;)
        target_serve(&target->plan, accept(link_listener(link), NULL, NULL),
                     open("/dev/null", O_WRONLY));
}

static void stop_target(pid_t pid)
{
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

/* Return the round's problem. */
static const char *round_for(enum round_cause cause)
{
    struct worker *source = a->order.is_source ? a : b;
    pid_t pid = start_target(source, source == a ? b : a);
    uint64_t before = loopback_bytes();

    message_free((ProtobufCMessage *)news);
    news = source_round(&source->plan, &source->order, cause, -1);
    traffic_bytes = loopback_bytes() - before;
    stop_target(pid);
    return news->round->problem;
}

/* Run a round, check that the target then has what the source has, and return the state. */
static uint64_t copy(void)
{
    uint64_t started_ms = clock_wall_ms();
    scope(text_free) char *compare = NULL;

    ck_assert_str_eq(round_for(ROUND_STANDING), "");
    ck_assert_uint_ge(news->round->current_ms, started_ms);
    compare = mem_format("for v in data log; do diff -r %s/volumes/$v/ %s/store/states/$v/%llu/ || "
                         "exit; done",
                         a->order.is_source ? "a" : "b", a->order.is_source ? "b" : "a",
                         (unsigned long long)news->state_ms);
    shell(compare);
    return news->state_ms;
}

/* Return the problem, which the caller frees. The same `job` repeats a step. */
static char *install(const struct worker *worker, int job, Volume__Order order, uint64_t *out_ms)
{
    scope(text_free) char *job_path = mem_format("%s/volumes/.job%d", worker->dir, job);
    scope(text_free) char *path = state_live_path(worker->dir, order.volume);
    const Volume__StepStart start = {.dir = worker->dir};
    const struct step step = {
        .order = &order, .start = &start, .volume_path = path, .job_path = job_path};
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT;
    char *problem;

    order.from_state = true;
    order.aside_name = order.aside_name ? order.aside_name : "";
    mkdir(job_path, 0700);
    problem = state_step_install(&step, &result);
    *out_ms = result.state_ms;
    return problem;
}

static uint64_t fail_over(const struct worker *worker, int job, char *name)
{
    const Volume__Order order = {.volume = name, .kind = VOLUME__JOB_KIND__JOB_RESTORE};
    uint64_t ms;

    ck_assert_pstr_eq(install(worker, job, order, &ms), NULL);
    return ms;
}

/* Return the first news that `run` writes, or NULL. The caller frees it. */
static ProtobufCMessage *news_of(void (*run)(const Volume__StandbyPlan *, int),
                                 const struct worker *worker)
{
    scope(file_close) int fd = memfd_create("news", 0);
    scope(frame_reader_fini) struct frame_reader written = {0};

    run(&worker->plan, fd);
    lseek(fd, 0, SEEK_SET);
    framed_read(fd, &written);
    return framed_next(&written, &volume__standby_news__descriptor);
}

static bool wants_round(void (*run)(const Volume__StandbyPlan *, int))
{
    scope(message_free) ProtobufCMessage *found = news_of(run, a);

    return found && ((Volume__StandbyNews *)found)->wants_round;
}

static void check(const Volume__StandbyPlan *plan, int fd)
{
    pid_t pid = start_target(a, b);

    source_check(plan, "127.0.0.1", fd);
    stop_target(pid);
}

/* ---- tests */

TEST(rounds_send_only_changes_and_notice_all)
{
    uint64_t first_ms = copy(), second_ms;
    int fd = open("a/volumes/data/large", O_RDWR);
    char *mapped = mmap(NULL, 4096, PROT_WRITE, MAP_SHARED, fd, 0);

    ck_assert_uint_gt(traffic_bytes, LARGE_BYTES);
    ck_assert(!wants_round(source_scan));
    ck_assert(!wants_round(check));
    ck_assert_uint_eq(copy(), first_ms);
    for (int i = 0; i < 2; i++) { /* The second write is to a page that was writable. */
        mapped[0]++;
        ck_assert(wants_round(source_scan));
        second_ms = copy();
        ck_assert_uint_gt(second_ms, first_ms);
        ck_assert_uint_lt(traffic_bytes, LARGE_BYTES / 10);
        ck_assert_uint_eq(states_newest(b->dir, "log"), second_ms);
    }
    munmap(mapped, 4096);
    close(fd);

    shell("btrfs -q subvolume delete b/store/states/log/*");
    ck_assert(wants_round(check));
    copy();
    ck_assert_uint_lt(traffic_bytes, LARGE_BYTES / 10);

    add_volume(a, "data"); /* Deleted, and created again. */
    shell("echo new >a/volumes/data/small");
    copy();
}

TEST(rounds_stay_incremental_after_a_move_and_a_return)
{
    Volume__Order back = {.volume = "data", .in_place = true};
    uint64_t ms, replaced_ms;

    ck_assert_str_eq(round_for(ROUND_FINISH), "");
    back.state_ms = news->state_ms;
    ck_assert_uint_eq(fail_over(b, 1, "data"), back.state_ms);
    ck_assert_uint_eq(fail_over(b, 2, "log"), back.state_ms);
    order_group(b, a);
    shell("cp --reflink b/volumes/data/large b/volumes/data/clone; echo 2 >b/volumes/data/new");
    copy();
    ck_assert_uint_lt(traffic_bytes, LARGE_BYTES / 10);

    shell("echo 3 >b/volumes/data/unsent");
    for (int i = 0; i < 2; i++) { /* As after a crash. */
        ck_assert_pstr_eq(install(b, 3, back, &ms), NULL);
        ck_assert_uint_eq(ms, back.state_ms);
        shell("test \"$(ls b/volumes/data/)\" = large");
    }
    replaced_ms = states_newest(b->dir, "data");
    shell("echo 4 >b/volumes/data/other");
    copy();
    ck_assert_uint_lt(traffic_bytes, LARGE_BYTES / 10);

    back.state_ms = replaced_ms;
    ck_assert_pstr_eq(install(b, 4, back, &ms), NULL);
    shell("test -e b/volumes/data/unsent");
}

TEST(a_missing_state_is_not_installed)
{
    scope(text_free) char *problem = NULL;
    uint64_t ms;

    problem = install(b, 1, (Volume__Order){.volume = "data", .state_ms = copy() - 1}, &ms);
    ck_assert_ptr_nonnull(strstr(problem, "no longer has that state"));
    shell("test ! -e b/volumes/data");
}

TEST(a_worker_that_returns_does_not_take_its_own_data_for_the_standby_copy)
{
    uint64_t future_ms = clock_wall_ms() + RETENTION_DAY_MS, sent_ms = copy();

    add_volume(b, "data");
    ck_assert_pstr_eq(state_take(b->dir, "data", future_ms, "b/volumes/data"), NULL);
    ck_assert_pstr_eq(state_keep(b->dir, "data", future_ms), NULL);
    ck_assert_pstr_eq(snapshot_store_remove(b->dir, "b/volumes/data"), NULL);
    ck_assert_uint_eq(fail_over(b, 1, "data"), sent_ms);
    ck_assert_uint_gt(copy(), future_ms);
    ck_assert_uint_lt(traffic_bytes, LARGE_BYTES / 10);
}

TEST(an_interrupted_round_shows_in_no_volume)
{
    uint64_t ms = copy();
    const struct round_draft draft = {a->dir, names, 2, ms + 1};

    shell("echo 2 >>a/volumes/log/lines");
    ck_assert_pstr_eq(draft_begin(&draft), NULL);
    ck_assert_pstr_eq(state_take(a->dir, "data", draft.ms, "a/volumes/data"), NULL);
    ck_assert_uint_eq(states_newest(a->dir, "data"), ms);
    copy();
    shell("test -z \"$(ls a/store/drafts)\" && test \"$(ls a/store/states/data)\" = \"$(ls "
          "a/store/states/log)\"");
}

TEST(a_full_target_keeps_its_last_whole_round)
{
    uint64_t ms = copy();

    shell("fallocate -l $(($(stat -fc '%a * %S' b) - 20000000)) b/filler; sync -f b;"
          "echo 2 >a/volumes/data/small; head -c 24M /dev/urandom >a/volumes/log/large");
    ck_assert_ptr_nonnull(strstr(round_for(ROUND_STANDING), "full"));
    ck_assert(news->round->is_target_full);
    ck_assert_uint_eq(news->round->current_ms, 0);
    ck_assert_uint_eq(states_newest(b->dir, "data"), ms);
    ck_assert_uint_eq(states_newest(b->dir, "log"), ms);
    shell("head -c 2M /dev/urandom >b/own && sync b/own");

    shell("rm b/filler; sync -f b");
    copy();
    ck_assert(!news->round->is_target_full);
}

TEST(a_target_accepts_only_the_ordered_volumes_from_the_ordered_peer)
{
    b->order.n_volumes = 1;
    ck_assert_ptr_nonnull(strstr(round_for(ROUND_STANDING), "no order"));
    order_group(a, b);
    b->order.peer_key = b->identity.key;
    ck_assert_ptr_nonnull(strstr(round_for(ROUND_STANDING), "no order"));
    shell("test ! -e b/store");
    ck_assert_uint_ne(states_newest(a->dir, "data"), 0); /* The source keeps states all the same. */
}

TEST(a_volume_outside_the_store_is_a_problem_and_a_missing_one_is_not)
{
    ck_assert_pstr_eq(snapshot_store_remove(a->dir, "a/volumes/log"), NULL);
    ck_assert_str_eq(round_for(ROUND_STANDING), "");
    ck_assert_uint_eq(news->round->n_volumes, 1);
    shell("mkdir a/volumes/log");
    ck_assert_ptr_nonnull(strstr(round_for(ROUND_STANDING), "not in its worker's store"));
    ck_assert(news->round->is_outside_store);
    shell("mv a/volumes/log a/elsewhere; ln -s ../elsewhere a/volumes/log");
    ck_assert_ptr_nonnull(strstr(round_for(ROUND_STANDING), "is a symbolic link"));
    ck_assert(!news->round->is_outside_store);
}

/* Return the problem, which the caller frees. */
static char *move_log_in(uint64_t quiet_ms)
{
    char *problem = rebuild_idle_into_store(a->dir, "log", quiet_ms);

    ck_assert_int_eq(chdir(scratch), 0);
    return problem;
}

TEST(a_volume_without_tasks_moves_into_the_store_unless_it_is_being_written)
{
    scope(text_free) char *path = mem_format("%s:%s", scratch, getenv("PATH")), *problem = NULL;

    ck_assert_pstr_eq(snapshot_store_remove(a->dir, "a/volumes/log"), NULL);
    shell("mkdir a/tasks a/volumes/log; echo 1 >a/volumes/log/lines");
    ck_assert_pstr_eq(move_log_in(RETENTION_HOUR_MS), NULL);
    ck_assert(!snapshot_store_has_volume(a->dir, "log"));

    shell("printf '#!/bin/sh\\n/bin/cp \"$@\"; f=%s/a/volumes/log/lines; old=$(stat -c %%.3Z $f)\\n"
          "until echo 2 >$f; test $(stat -c %%.3Z $f) != $old; do :; done; rm $0' $PWD >cp; chmod "
          "+x cp");
    setenv("PATH", path, 1);
    problem = move_log_in(0);
    ck_assert_pstr_eq(problem, "it was written during the copy");
    ck_assert_pstr_eq(move_log_in(0), NULL);
    shell("test $(cat a/volumes/log/lines) = 2 && test $(ls a/store/live | wc -l) = 2");
    copy();
}

static size_t tidy_and_count_histories(const struct worker *worker)
{
    scope(message_free) ProtobufCMessage *found = news_of(upkeep_run, worker);

    return ((Volume__StandbyNews *)found)->inventory->n_histories;
}

TEST(states_without_an_order_are_deleted_after_a_week)
{
    uint64_t ms = copy();
    scope(text_free) char *kept = mem_format("kept-%llu", (unsigned long long)ms);

    b->plan.n_orders = 0;
    ck_assert_uint_eq(tidy_and_count_histories(b), 2);
    states_set_mark(b->dir, "data", kept, ms - RETENTION_WEEK_MS);
    states_set_mark(b->dir, "data", MARK_UNORDERED, ms - RETENTION_WEEK_MS);
    ck_assert_uint_eq(tidy_and_count_histories(b), 1);
    shell("test \"$(ls b/store/states b/store/marks | grep -c '^data$')\" = 0");
    ck_assert_uint_eq(states_newest(b->dir, "log"), ms);
}

TEST(a_target_reports_its_copy_and_keeps_it_when_the_name_is_used_again)
{
    uint64_t ms = copy();

    ck_assert_uint_eq(tidy_and_count_histories(b), 2);
    b->plan.n_orders = 0;
    tidy_and_count_histories(b);
    b->plan.n_orders = 1;
    for (int i = 0; i < 3; i++) {
        tidy_and_count_histories(b);
        shell("echo 2 >>a/volumes/log/lines");
        copy();
    }
    scope(text_free) char *path = state_path(b->dir, "log", ms);

    ck_assert_int_eq(access(path, F_OK), 0);
}

TEST(a_full_disk_costs_optional_states_but_not_the_standby_copy)
{
    uint64_t kept_ms, ms;

    ck_assert_str_eq(round_for(ROUND_FINISH), "");
    kept_ms = news->state_ms;
    shell("echo 2 >>a/volumes/log/lines");
    ms = copy();
    ck_assert(state_delete(a->dir, "data", kept_ms) && state_delete(a->dir, "log", kept_ms));
    ck_assert_uint_eq(tidy_and_count_histories(b), 2);
    shell("for w in a b; do fallocate -l $(($(stat -fc '%a * %S' $w) - 3000000)) $w/filler; "
          "sync -f $w; done; echo 3 >>a/volumes/log/lines");
    ck_assert_ptr_nonnull(strstr(round_for(ROUND_STANDING), "volume's worker is almost full"));
    ck_assert(!news->round->is_target_full);
    for (int i = 0; i < 2; i++) {
        tidy_and_count_histories(a);
        tidy_and_count_histories(b);
    }
    ck_assert_uint_eq(states_newest(a->dir, "data"), 0);
    ck_assert_uint_eq(states_newest(b->dir, "data"), ms);
    ck_assert_uint_ne(kept_ms, ms);
    shell("test $(ls b/store/states/data | wc -l) = 1");
}

/* ---- a target with a superseded copy */

/* `a` has writes that `b` lacks when it takes over. Return the first state that `a` gets from it.
 */
static uint64_t supersede_a(void)
{
    copy();
    shell("mkdir a/tasks; echo unsent >a/volumes/data/small; sync -f a");
    fail_over(b, 1, "data");
    fail_over(b, 2, "log");
    order_group(b, a);
    shell("echo 2 >b/volumes/data/new");
    return copy();
}

TEST(a_superseded_copy_gets_one_last_state_named_by_its_own_writes)
{
    const uint64_t received_ms = supersede_a();

    ck_assert_uint_lt(traffic_bytes, LARGE_BYTES / 10);
    for (int i = 0; i < 2; i++)
        tidy_and_count_histories(a);
    ck_assert_pstr_eq(last_state_keep(a->dir, "data", "a/volumes/data"), NULL); /* A removal. */
    ck_assert_uint_eq(states_newest(a->dir, "data"), received_ms);
    shell("cd a/store/states && test \"$(cat data/*/small)\" = unsent && "
          "test \"$(ls data)\" = \"$(ls log)\"");
}

TEST(a_failover_renames_a_superseded_copy_and_installs_what_was_received)
{
    const Volume__Order order = {.volume = "data", .aside_name = "data.superseded-1"};
    const uint64_t received_ms = supersede_a();
    uint64_t ms;

    shell("echo late >>a/volumes/data/small; sync -f a");
    tidy_and_count_histories(a);
    ck_assert_uint_gt(states_newest(a->dir, "data"), received_ms);
    for (int i = 0; i < 2; i++) { /* As after a crash. */
        ck_assert_pstr_eq(install(a, 3, order, &ms), NULL);
        ck_assert_uint_eq(ms, received_ms);
        shell("diff -r a/volumes/data/ b/volumes/data/ && grep -q late a/volumes/data.*/small");
    }
}

/* ---- earlier states */

/* Change "data" on `a`, and return a state of it from so many hours ago. */
static uint64_t take_earlier(const char *command, uint64_t hours)
{
    const uint64_t ms = clock_wall_ms() - hours * RETENTION_HOUR_MS;

    shell(command);
    ck_assert_pstr_eq(state_take(a->dir, "data", ms, "a/volumes/data"), NULL);
    return ms;
}

/* Return the problem, which the caller frees. */
static char *backfill(void)
{
    pid_t pid = start_target(a, b);
    uint64_t before = loopback_bytes();
    char *problem = backfill_send(&a->plan, &a->order);

    traffic_bytes = loopback_bytes() - before;
    stop_target(pid);
    return problem;
}

TEST(a_new_standby_copy_gets_the_earlier_states_as_differences_and_keeps_them)
{
    scope(states_unlock) struct state_locks source = {0}, target = {0};
    uint64_t kept_ms = take_earlier("echo 1 >a/volumes/data/small", 100), ms;

    ck_assert_pstr_eq(state_keep_since(a->dir, "data", kept_ms, kept_ms), NULL);
    take_earlier("echo 2 >a/volumes/data/small", 5);
    take_earlier("mv a/volumes/data/small a/volumes/data/other", 3);
    ms = copy();
    ck_assert_pstr_eq(states_lock(a->dir, names, 2, 0, &source), NULL); /* As a round would. */
    ck_assert_pstr_eq(states_lock(b->dir, names, 2, 0, &target), NULL);
    ck_assert_pstr_eq(backfill(), NULL);
    ck_assert_uint_lt(traffic_bytes, LARGE_BYTES / 10);
    states_prune(b->dir, "data");
    shell("test $(ls b/store/states/data | wc -l) = 4 && diff -r a/store/states b/store/states");
    ck_assert_uint_eq(fail_over(b, 1, "data"), ms);
}

TEST(earlier_states_leave_space_and_go_on_when_there_is_more)
{
    scope(text_free) char *problem = NULL;
    uint64_t old_ms = take_earlier("head -c 12M /dev/urandom >a/volumes/data/old", 5);
    uint64_t new_ms = take_earlier("rm a/volumes/data/old", 3);

    copy();
    shell("fallocate -l $(($(stat -fc '%a * %S' b) - 32000000)) b/filler; sync -f b");
    problem = backfill();
    ck_assert_ptr_nonnull(strstr(problem, "almost full"));
    ck_assert(state_is_received(b->dir, "data", new_ms));
    ck_assert(!state_is_received(b->dir, "data", old_ms));
    shell("test -z \"$(ls b/store/backfill)\" && rm b/filler && sync -f b");
    ck_assert_pstr_eq(backfill(), NULL);
    ck_assert(state_is_received(b->dir, "data", old_ms));
}

TEST(a_state_of_one_volume_never_becomes_the_standby_copy)
{
    uint64_t ms = copy();

    ck_assert_pstr_eq(state_take(a->dir, "data", ms + 1, "a/volumes/data"), NULL);
    ck_assert_pstr_eq(state_keep(a->dir, "data", ms + 1), NULL);
    ck_assert_pstr_eq(backfill(), NULL);
    ck_assert_uint_eq(states_newest(b->dir, "data"), ms);
}

TEST(an_interrupted_backfill_leaves_nothing)
{
    copy();
    shell("mkdir -p b/store/backfill/1 && btrfs -q subvolume snapshot -r b/store/states/log/* "
          "b/store/backfill/1/2");
    tidy_and_count_histories(b);
    shell("test -z \"$(ls b/store/backfill)\"");
}
