#include "server/worker/volumes/jobs/step_runner.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/model/task/volume_name.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/system/spawn.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/jobs/job_dir.h"
#include "server/worker/volumes/jobs/step.h"
#include "server/worker/volumes/pool_volume.h"
#include "server/worker/volumes/standby/standbys.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define LISTEN  VOLUME__STEP__STEP_LISTEN
#define COPY    VOLUME__STEP__STEP_COPY
#define STOP    VOLUME__STEP__STEP_STOP
#define FINISH  VOLUME__STEP__STEP_FINISH
#define INSTALL VOLUME__STEP__STEP_INSTALL
#define NOTHING STOP /* As a worker's part: no worker acts in that step. */

enum delivery { UNSENT, SENT, STORED };

struct job {
    struct list link;
    Volume__Order *order;
    bool is_withdrawn;
    bool is_due; /* The process for this order has yet to be started. */
    pid_t pid;   /* Of the last process until it is reaped, or 0. */
    int socket;  /* To the process for this order, or -1. */
    Volume__StepResult *result;
    enum delivery delivery;
    uint64_t next_round_ms; /* Of an archive; otherwise UINT64_MAX. */
    bool is_in_later_round; /* `result` is that of an earlier round. */
};

struct step_runner {
    struct step_runner_config config;
    struct list jobs;
    bool has_strays; /* A job that has no order may still have a process. */
};

static struct job *job_of(struct list *link)
{
    return list_entry(link, struct job, link);
}

static bool has_rounds(const struct job *job)
{
    return job->order->kind == VOLUME__JOB_KIND__JOB_ARCHIVE;
}

/* Return the step that this worker's process runs for the order. */
static Volume__Step part_of(const Volume__Order *order)
{
    bool is_move = order->kind == VOLUME__JOB_KIND__JOB_MOVE;

    if (step_is_local_move(order))
        return order->step;
    if (order->is_source)
        return order->step == COPY || order->step == FINISH ? order->step : NOTHING;
    if (order->step == INSTALL)
        return INSTALL;
    if (order->from_state)
        return NOTHING;
    if (is_move)
        return LISTEN;
    return order->step == COPY ? COPY : NOTHING;
}

/* ---- results */

static void clear_result(struct job *job)
{
    volume__step_result__free_unpacked(steal(job->result), NULL);
}

/* Takes ownership of `result`. A round that repeats the last one's result is not reported. */
static void set_result(struct job *job, Volume__StepResult *result)
{
    bool is_repeated = job->is_in_later_round && message_equals(&job->result->base, &result->base);

    clear_result(job);
    job->result = result;
    job->is_in_later_round = false;
    if (is_repeated)
        return;
    job->delivery = UNSENT;
    if (*result->problem)
        log_warning("volume.step_failed volume=%s job=%" PRIu64 " error=\"%s\"", job->order->volume,
                    job->order->job_id, result->problem);
}

/* Takes ownership of `problem`. */
static void set_failure(struct job *job, char *problem)
{
    Volume__StepResult *result =
        (Volume__StepResult *)message_new(&volume__step_result__descriptor);

    result->problem = problem;
    set_result(job, result);
}

/* A listener reports its port, and may fail later. Any other result is final. */
static bool is_complete(const struct job *job)
{
    return job->result && (*job->result->problem || part_of(job->order) != LISTEN);
}

static bool awaits_result(const struct job *job)
{
    return job->socket >= 0 && (job->is_in_later_round || !is_complete(job));
}

static void receive_results(struct job *job)
{
    uint8_t message[STEP_RESULT_BYTES];
    ssize_t len;

    while (awaits_result(job) &&
           (len = recv(job->socket, message, sizeof message, MSG_DONTWAIT)) > 0) {
        Volume__StepResult *result = volume__step_result__unpack(NULL, (size_t)len, message);

        if (result)
            set_result(job, result);
    }
}

/* A listener's port is of interest only in the first step. */
static bool has_news(const struct job *job)
{
    return job->result && job->delivery != STORED &&
           (is_complete(job) || job->order->step == LISTEN);
}

void step_runner_report(struct step_runner *runner, Volume__SyncRequest *request)
{
    list_each (link, &runner->jobs) {
        struct job *job = job_of(link);
        Volume__StepResult *result;

        if (!has_news(job))
            continue;
        result = (Volume__StepResult *)message_copy(&job->result->base);
        message_set_text(&result->volume, mem_string(job->order->volume));
        result->job_id = job->order->job_id;
        result->step = job->order->step;
        request->results =
            mem_grow(request->results, request->n_results, sizeof(Volume__StepResult *));
        request->results[request->n_results++] = result;
        job->delivery = SENT;
    }
}

void step_runner_acknowledge(struct step_runner *runner)
{
    list_each (link, &runner->jobs)
        if (job_of(link)->delivery == SENT)
            job_of(link)->delivery = STORED;
}

/* ---- processes */

/* The process ends when it sees the socket closed. */
static void hang_up(struct job *job)
{
    file_close(job->socket);
    job->socket = -1;
}

static int send_start(const struct step_runner *runner, const struct job *job, int socket)
{
    const struct step_runner_config *config = &runner->config;
    Volume__StepStart start = VOLUME__STEP_START__INIT;
    Volume__Order order = *job->order;
    scope(buffer_fini) struct buffer packed = {0};
    int r = 0;

    order.step = part_of(job->order);
    start.order = &order;
    start.dir = (char *)config->dir;
    start.address = (char *)config->address;
    start.api = config->api ? (char *)config->api : "";
    start.pool = pool_of_worker(config->file_systems);
    if (order.from_state)
        start.standby = (Volume__StandbyOrder *)standbys_find(config->standbys, order.volume);
    start.credentials = config->credentials(config->context);
    volume__step_start__pack(&start,
                             buffer_extend(&packed, volume__step_start__get_packed_size(&start)));
    if (packed.len > STEP_START_BYTES)
        r = -EMSGSIZE;
    else if (send(socket, packed.base, packed.len, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        r = -errno;
    explicit_bzero(packed.base, packed.len);
    supervise__credentials__free_unpacked(start.credentials, NULL);
    message_free((ProtobufCMessage *)start.pool);
    return err_new(r);
}

static int spawn_step(const struct step_runner *runner, struct job *job, int lock_fd)
{
    struct spawn_fd fds[] = {{-1, STDIN_FILENO}, {lock_fd, STDOUT_FILENO}};
    const struct spawn spawn = {.path = runner->config.path,
                                .argv = runner->config.argv,
                                .dir = "/",
                                .fds = fds,
                                .fd_count = 2,
                                .group = SPAWN_NEW_SESSION,
                                .is_isolated = true};
    int pair[2], r;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_new(-errno);
    job->socket = pair[0];
    fds[0].from = pair[1];
    r = send_start(runner, job, job->socket);
    if (r == 0)
        r = spawn_start(&spawn, &job->pid);
    close(pair[1]);
    return err_up(r);
}

/* The volumes of a group must all find the same newest state, so no round may commit any more. */
static bool must_wait(const struct step_runner *runner, const struct job *job)
{
    Volume__Step part = part_of(job->order);

    if (part == INSTALL && job->order->from_state && !standbys_is_settled(runner->config.standbys))
        return true;
    return (part == FINISH || part == INSTALL) &&
           runner->config.is_in_use(runner->config.context, job->order->volume);
}

/* The job stays due while tasks or an earlier step's processes are in the way. */
static void try_to_start(const struct step_runner *runner, struct job *job)
{
    scope(text_free) char *home = volume_home_of(runner->config.dir, job->order->volume);
    scope(text_free) char *path = job_dir_path(home, job->order->job_id), *problem = NULL;
    scope(file_close) int lock_fd = -1;
    int r;

    if (must_wait(runner, job))
        return;
    problem = volume_home_provide(runner->config.dir, job->order->volume);
    r = problem ? -ENOKEY : directory_make(path);
    if (r == 0)
        r = job_dir_lock(path, &lock_fd);
    if (r == JOB_DIR_HELD)
        return;
    job->is_due = false;
    job->is_in_later_round = job->result != NULL;
    if (has_rounds(job))
        job->next_round_ms = clock_steady_ms() + runner->config.round_ms;
    if (r == 0)
        r = spawn_step(runner, job, lock_fd);
    if (r == 0)
        return;
    hang_up(job);
    set_failure(job, mem_format("the worker cannot start the step in %s: %s", path,
                                problem ? problem : strerror(-r)));
}

/* Return whether the process has ended. If it was killed, the rest of its group is killed too. */
static bool reap(struct job *job)
{
    siginfo_t info = {0};

    if (waitid(P_PID, (id_t)job->pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0) {
        if (info.si_pid == 0)
            return false;
        kill(-job->pid, SIGKILL);
        spawn_wait(job->pid);
    }
    job->pid = 0;
    return true;
}

static void poll_process(struct job *job)
{
    bool has_ended = reap(job);

    receive_results(job);
    if (!has_ended)
        return;
    if (awaits_result(job))
        set_failure(job, mem_string("the step's process on the worker was killed, or crashed"));
    hang_up(job);
}

/* ---- orders */

static struct job *find_job(const struct step_runner *runner, uint64_t id)
{
    list_each (link, &runner->jobs)
        if (job_of(link)->order->job_id == id)
            return job_of(link);
    return NULL;
}

static void job_free(struct job *job)
{
    list_remove(&job->link);
    hang_up(job);
    clear_result(job);
    message_free(&job->order->base);
    free(job);
}

static void end_part(struct job *job)
{
    hang_up(job);
    clear_result(job);
    job->is_due = job->is_in_later_round = false;
    job->next_round_ms = UINT64_MAX;
}

static void follow_order(struct step_runner *runner, const Volume__Order *order)
{
    struct job *job = find_job(runner, order->job_id);

    if (!job) {
        job = mem_new(struct job);
        job->socket = -1;
        list_append(&runner->jobs, &job->link);
    }
    if (!job->order || job->is_withdrawn || part_of(job->order) != part_of(order)) {
        end_part(job);
        job->is_due = part_of(order) != NOTHING;
    } else if (job->order->step != order->step) {
        job->delivery = UNSENT; /* A listener's failure was for a step that had already ended. */
    }
    volume__order__free_unpacked(job->order, NULL);
    job->order = (Volume__Order *)message_copy(&order->base);
    job->is_withdrawn = false;
}

static bool is_ordered(Volume__Order *const *orders, size_t count, uint64_t job_id)
{
    for (size_t i = 0; i < count; i++)
        if (orders[i]->job_id == job_id)
            return true;
    return false;
}

void step_runner_set_orders(struct step_runner *runner, Volume__Order *const *orders, size_t count)
{
    list_each (link, &runner->jobs) {
        struct job *job = job_of(link);

        if (is_ordered(orders, count, job->order->job_id))
            continue;
        job->is_withdrawn = true;
        end_part(job);
    }
    for (size_t i = 0; i < count; i++)
        if (volume_name_is_valid(orders[i]->volume))
            follow_order(runner, orders[i]);
    runner->has_strays = true;
}

/* ---- polling */

static void discard_if_stray(void *context, uint64_t job_id, const char *path)
{
    struct step_runner *runner = context;
    const struct job *job = find_job(runner, job_id);
    scope(file_close) int lock_fd = -1;

    if (job && !job->is_withdrawn)
        return;
    if (job_dir_lock(path, &lock_fd) == JOB_DIR_HELD)
        runner->has_strays = true;
    else
        runner->config.discard(runner->config.context, path);
}

bool step_runner_poll(struct step_runner *runner, bool may_start)
{
    bool has_result = false;

    list_each (link, &runner->jobs) {
        struct job *job = job_of(link);

        if (job->pid)
            poll_process(job);
        job->is_due |= !job->pid && clock_steady_ms() >= job->next_round_ms;
        if (!job->pid && job->is_due && (may_start || has_rounds(job)))
            try_to_start(runner, job);
        has_result |= has_news(job) && job->delivery == UNSENT;
        if (!job->pid && job->is_withdrawn)
            job_free(job);
    }
    if (runner->has_strays) {
        runner->has_strays = false;
        /* After an error, the next orders repeat it. */
        (void)job_dir_each(runner->config.dir, discard_if_stray, runner);
    }
    return has_result;
}

bool step_runner_is_busy(const struct step_runner *runner)
{
    list_each (link, &runner->jobs)
        if (job_of(link)->pid || job_of(link)->is_due)
            return true;
    return runner->has_strays;
}

uint64_t step_runner_next_round_ms(const struct step_runner *runner)
{
    uint64_t first_ms = UINT64_MAX;

    list_each (link, &runner->jobs)
        if (job_of(link)->next_round_ms < first_ms)
            first_ms = job_of(link)->next_round_ms;
    return first_ms;
}

bool step_runner_is_settled(const struct step_runner *runner)
{
    return !runner->has_strays;
}

/* ---- lifecycle */

struct step_runner *step_runner_new(const struct step_runner_config *config)
{
    struct step_runner *runner = mem_new(struct step_runner);

    runner->config = *config;
    list_init(&runner->jobs);
    return runner;
}

void step_runner_free(struct step_runner *runner)
{
    if (!runner)
        return;
    list_each (link, &runner->jobs)
        job_free(job_of(link));
    free(runner);
}
