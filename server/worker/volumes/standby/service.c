#include "server/worker/volumes/standby/service.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "proto/codec/message.h"
#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/volumes/jobs/move/link.h"
#include "server/worker/volumes/rebuild.h"
#include "server/worker/volumes/standby/backfill.h"
#include "server/worker/volumes/standby/children.h"
#include "server/worker/volumes/standby/framed.h"
#include "server/worker/volumes/standby/freeze.h"
#include "server/worker/volumes/standby/pace.h"
#include "server/worker/volumes/standby/source.h"
#include "server/worker/volumes/standby/target.h"
#include "server/worker/volumes/standby/upkeep.h"
#include "storage/files/file.h"

enum {
    AGENT_FD = STDIN_FILENO,
    MAX_WAIT_MS = 1000,
    LOCK_POLL_MS = 20,
    CHECK_MS = LIMIT_STANDBY_REPORT_MS - 2 * LIMIT_STANDBY_ROUND_MS,
    MOVE_IN_MS = 5 * 60000, /* Between attempts to move idle volumes into the store. */
    QUIET_MS = 10 * 60000,  /* Such a volume has not been written for this long. */
    /* At most this many rounds for one target have run for less than this time. */
    YOUNG_ROUNDS = 8,
    YOUNG_MS = 1000,
    MAX_STRANGERS = 64, /* Connections that serve no group yet. */
};

struct service {
    Volume__StandbyPlan *plan;
    struct pace *paces; /* One for each order, of use for a source's. */
    uint64_t confirmed_serial;
    struct frame_reader input;
    struct list children;
    struct link *listener;                             /* NULL until an order needs it. */
    uint64_t scan_ms, check_ms, upkeep_ms, move_in_ms; /* When each is due. */
    struct log_quota quota;
};

static void send_to_agent(const Volume__StandbyNews *news)
{
    (void)framed_write(AGENT_FD, &news->base); /* The next read finds that it is gone. */
}

static bool may_log(struct service *service)
{
    uint64_t suppressed;

    return log_quota_admits(&service->quota, clock_steady_ms(), &suppressed);
}

/* Return the index of the order, or SIZE_MAX. */
static size_t find_equal(const Volume__StandbyPlan *plan, const Volume__StandbyOrder *order)
{
    for (size_t i = 0; plan && i < plan->n_orders; i++)
        if (plan->orders[i]->group == order->group &&
            message_equals(&plan->orders[i]->base, &order->base))
            return i;
    return SIZE_MAX;
}

static size_t find_group(const Volume__StandbyPlan *plan, uint64_t group, bool is_source)
{
    for (size_t i = 0; i < plan->n_orders; i++)
        if (plan->orders[i]->group == group && plan->orders[i]->is_source == is_source)
            return i;
    return SIZE_MAX;
}

static bool has_orders(const Volume__StandbyPlan *plan, bool is_source)
{
    for (size_t i = 0; i < plan->n_orders; i++)
        if (plan->orders[i]->is_source == is_source)
            return true;
    return false;
}

/* ---- starting children */

static void run_backfill(const Volume__StandbyPlan *plan, const Volume__StandbyOrder *order, int fd)
{
    Volume__StandbyNews news = VOLUME__STANDBY_NEWS__INIT;
    scope(text_free) char *problem = backfill_send(plan, order);

    if (!problem)
        return;
    log_warning("volume.backfill_failed volume=%s error=\"%s\"", order->volumes[0], problem);
    news.group = order->group;
    (void)framed_write(fd, &news.base);
}

static void move_idle_volumes_in(const Volume__StandbyPlan *plan)
{
    for (size_t i = 0; i < plan->n_orders; i++)
        for (size_t j = 0; plan->orders[i]->is_source && j < plan->orders[i]->n_volumes; j++) {
            const char *name = plan->orders[i]->volumes[j];
            scope(text_free) char *problem = rebuild_idle_into_store(plan->dir, name, QUIET_MS);

            if (problem)
                log_warning("volume.move_in_failed volume=%s error=\"%s\"", name, problem);
        }
}

/* `socket` is that of a connection. */
static bool start(struct service *service, enum child_kind kind, const Volume__StandbyOrder *order,
                  int socket)
{
    const int listener = service->listener ? link_listener(service->listener) : -1;
    const struct child *child = child_fork(&service->children, kind, order, listener);

    if (!child || child->pid != 0)
        return child != NULL;
    if (kind == CHILD_ROUND)
        (void)framed_write(child->fd,
                           &source_round(service->plan, order, ROUND_STANDING, child->fd)->base);
    else if (kind == CHILD_BACKFILL)
        run_backfill(service->plan, order, child->fd);
    else if (kind == CHILD_SCAN)
        source_scan(service->plan, child->fd);
    else if (kind == CHILD_CHECK)
        source_check(service->plan, order->peer_address, child->fd);
    else if (kind == CHILD_UPKEEP)
        upkeep_run(service->plan, child->fd);
    else if (kind == CHILD_MOVE_IN)
        move_idle_volumes_in(service->plan);
    else
        target_serve(service->plan, socket, child->fd);
    _exit(EXIT_SUCCESS);
}

/* Count the children of a kind that started after a time, and whose order has this peer, or that
 * have no order if it is NULL. */
static size_t count_children(const struct service *service, enum child_kind kind, const char *peer,
                             uint64_t since_ms)
{
    size_t count = 0;

    list_each (link, &service->children) {
        const struct child *child = child_of(link);

        count += child->kind == kind && child->started_ms >= since_ms &&
                 (child->order ? peer && strcmp(child->order->peer_address, peer) == 0 : !peer);
    }
    return count;
}

/* Start the rounds that are due, the longest due first. Returns when to call again. */
static uint64_t start_rounds(struct service *service, uint64_t now_ms)
{
    Volume__StandbyOrder **orders = service->plan->orders;

    for (;;) {
        uint64_t first_ms = UINT64_MAX;
        size_t first = 0;

        for (size_t i = 0; i < service->plan->n_orders; i++) {
            uint64_t due_ms = pace_due_ms(&service->paces[i]);

            if (!orders[i]->is_source || due_ms >= first_ms ||
                count_children(service, CHILD_ROUND, orders[i]->peer_address, now_ms - YOUNG_MS) >=
                    YOUNG_ROUNDS)
                continue;
            first_ms = due_ms;
            first = i;
        }
        if (first_ms > now_ms)
            return first_ms;
        if (!start(service, CHILD_ROUND, orders[first], -1))
            return UINT64_MAX;
        pace_start(&service->paces[first], now_ms);
    }
}

static void start_checks(struct service *service)
{
    for (size_t i = 0; i < service->plan->n_orders; i++) {
        const Volume__StandbyOrder *order = service->plan->orders[i];

        if (order->is_source && *order->peer_address &&
            count_children(service, CHILD_CHECK, order->peer_address, 0) == 0)
            start(service, CHILD_CHECK, order, -1);
    }
}

/* Each target gets one at a time. */
static void start_backfills(struct service *service, uint64_t now_ms)
{
    for (size_t i = 0; i < service->plan->n_orders; i++) {
        const Volume__StandbyOrder *order = service->plan->orders[i];

        if (pace_wants_backfill(&service->paces[i], now_ms) &&
            count_children(service, CHILD_BACKFILL, order->peer_address, 0) == 0 &&
            start(service, CHILD_BACKFILL, order, -1))
            pace_start_backfill(&service->paces[i], now_ms);
    }
}

static void listen_if_needed(struct service *service)
{
    Volume__StepStart own = VOLUME__STEP_START__INIT;
    Volume__StandbyNews news = VOLUME__STANDBY_NEWS__INIT;
    scope(text_free) char *problem = NULL;

    if (service->listener || !has_orders(service->plan, false))
        return;
    own.address = service->plan->address;
    problem = link_new(&own, &service->listener);
    if (!problem)
        problem = link_listen(service->listener, &news.port);
    if (problem) {
        if (may_log(service))
            log_warning("volume.listen_failed error=\"%s\"", problem);
        link_free(steal(service->listener));
        return;
    }
    (void)fcntl(link_listener(service->listener), F_SETFL, O_NONBLOCK);
    send_to_agent(&news);
}

/* Start what is due. Returns when to call again. */
static uint64_t start_all(struct service *service)
{
    uint64_t now_ms = clock_steady_ms(), due_ms;

    listen_if_needed(service);
    if (now_ms >= service->scan_ms) {
        service->scan_ms = now_ms + LIMIT_STANDBY_ROUND_MS;
        if (has_orders(service->plan, true) && count_children(service, CHILD_SCAN, NULL, 0) == 0)
            start(service, CHILD_SCAN, NULL, -1);
    }
    if (now_ms >= service->check_ms) {
        service->check_ms = now_ms + CHECK_MS;
        start_checks(service);
    }
    if (now_ms >= service->upkeep_ms && count_children(service, CHILD_UPKEEP, NULL, 0) == 0) {
        service->upkeep_ms = now_ms + LIMIT_STANDBY_ROUND_MS;
        start(service, CHILD_UPKEEP, NULL, -1);
    }
    if (now_ms >= service->move_in_ms && has_orders(service->plan, true) &&
        count_children(service, CHILD_MOVE_IN, NULL, 0) == 0) {
        service->move_in_ms = now_ms + MOVE_IN_MS;
        start(service, CHILD_MOVE_IN, NULL, -1);
    }
    due_ms = start_rounds(service, now_ms);
    start_backfills(service, now_ms);
    return MIN(due_ms, service->scan_ms);
}

/* ---- what children report */

static void end_round(struct service *service, const struct child *child,
                      const Volume__StandbyNews *news)
{
    size_t index = find_equal(service->plan, child->order);

    if (index != SIZE_MAX && pace_end(&service->paces[index], news, clock_steady_ms()))
        send_to_agent(news);
}

static void handle_news(struct service *service, struct child *child,
                        const Volume__StandbyNews *news)
{
    size_t index = find_group(service->plan, news->group, !news->is_receiving);

    if (news->inventory || (news->round && news->round->sent_bytes)) {
        send_to_agent(news);
        return;
    }
    if (*news->refusal) {
        if (may_log(service))
            log_warning("volume.link_refused error=\"%s\"", news->refusal);
    } else if (child->kind == CHILD_ROUND) {
        end_round(service, child, news);
        child_kill(child); /* It has nothing left to do. */
    } else if (index == SIZE_MAX) {
        return;
    } else if (child->kind == CHILD_BACKFILL) {
        pace_fail_backfill(&service->paces[index], child->started_ms, clock_steady_ms());
    } else if (news->is_receiving) {
        child->order = (Volume__StandbyOrder *)message_copy(&service->plan->orders[index]->base);
    } else if (news->wants_round) {
        service->paces[index].is_wanted = true;
    } else if (pace_accepts_check(&service->paces[index], news, child->started_ms)) {
        send_to_agent(news);
    }
}

static void fail_round(struct service *service, const struct child *child)
{
    Volume__StandbyNews news = VOLUME__STANDBY_NEWS__INIT;
    Volume__RoundResult result = VOLUME__ROUND_RESULT__INIT;

    result.volumes = child->order->volumes;
    result.n_volumes = child->order->n_volumes;
    result.target_seq = child->order->target_seq;
    result.problem = "the round's process was killed, or crashed";
    news.group = child->order->group;
    news.round = &result;
    news.wants_round = true;
    end_round(service, child, &news);
}

static void read_child(struct service *service, struct child *child)
{
    bool is_open = framed_read(child->fd, &child->input);
    ProtobufCMessage *news;

    while ((news = framed_next(&child->input, &volume__standby_news__descriptor))) {
        if (!child->is_killed)
            handle_news(service, child, (const Volume__StandbyNews *)news);
        message_free(news);
    }
    if (is_open)
        return;
    if (child->kind == CHILD_ROUND && !child->is_killed)
        fail_round(service, child);
    child_free(child);
}

/* ---- plans */

/* A connection that has not said which group it serves might choose a withdrawn order. */
static void kill_outdated(struct service *service, const Volume__StandbyPlan *next)
{
    bool has_withdrawal = false;

    for (size_t i = 0; service->plan && i < service->plan->n_orders; i++)
        has_withdrawal |= !service->plan->orders[i]->is_source &&
                          find_equal(next, service->plan->orders[i]) == SIZE_MAX;
    list_each (link, &service->children) {
        struct child *child = child_of(link);

        if (child->order ? find_equal(next, child->order) == SIZE_MAX
                         : child->kind == CHILD_CONNECTION && has_withdrawal)
            child_kill(child);
    }
}

/* Takes ownership of `plan`. */
static void follow_plan(struct service *service, Volume__StandbyPlan *plan)
{
    struct pace *paces = mem_new_array(struct pace, plan->n_orders + 1);

    kill_outdated(service, plan);
    for (size_t i = 0; i < plan->n_orders; i++) {
        size_t old = find_equal(service->plan, plan->orders[i]);

        if (old == SIZE_MAX)
            pace_init(&paces[i], clock_steady_ms());
        else
            paces[i] = service->paces[old];
    }
    free(service->paces);
    message_free((ProtobufCMessage *)service->plan);
    service->paces = paces;
    service->plan = plan;
    service->upkeep_ms = 0;
}

/* Return false once the agent has hung up. */
static bool read_agent(struct service *service)
{
    bool is_open = framed_read(AGENT_FD, &service->input);

    for (ProtobufCMessage *plan;
         (plan = framed_next(&service->input, &volume__standby_plan__descriptor));)
        follow_plan(service, (Volume__StandbyPlan *)plan);
    return is_open;
}

/* Report the plan's serial to the agent, once no connection of a withdrawn order is left. */
static void confirm_plan(struct service *service)
{
    Volume__StandbyNews news = VOLUME__STANDBY_NEWS__INIT;

    if (service->confirmed_serial == service->plan->serial)
        return;
    list_each (link, &service->children)
        if (child_of(link)->is_killed && child_of(link)->kind == CHILD_CONNECTION)
            return;
    news.serial = service->confirmed_serial = service->plan->serial;
    send_to_agent(&news);
}

/* ---- the loop */

/* Wait for events and handle them. Returns false once the agent has hung up. */
static bool turn(struct service *service, uint64_t due_ms)
{
    bool accepts =
        service->listener && count_children(service, CHILD_CONNECTION, NULL, 0) < MAX_STRANGERS;
    uint64_t now_ms = clock_steady_ms();
    struct pollfd *fds = mem_grow(mem_grow(NULL, 0, sizeof *fds), 1, sizeof *fds);
    size_t count = 2;
    bool is_open;

    fds[0] = (struct pollfd){AGENT_FD, POLLIN, 0};
    fds[1] = (struct pollfd){accepts ? link_listener(service->listener) : -1, POLLIN, 0};
    list_each (link, &service->children) {
        fds = mem_grow(fds, count, sizeof *fds);
        fds[count++] = (struct pollfd){child_of(link)->fd, POLLIN, 0};
    }
    poll(fds, count, due_ms > now_ms ? (int)MIN(due_ms - now_ms, MAX_WAIT_MS) : 0);
    count = 2;
    list_each (link, &service->children)
        if (fds[count++].revents)
            read_child(service, child_of(link));
    is_open = !fds[0].revents || read_agent(service);
    if (is_open && fds[1].revents) {
        scope(file_close) int socket = accept4(fds[1].fd, NULL, NULL, SOCK_CLOEXEC);

        if (socket >= 0)
            start(service, CHILD_CONNECTION, NULL, socket);
    }
    free(fds);
    return is_open;
}

/* Wait until the last service of this worker has no process left. Children inherit the lock.
 * Returns false if the agent hangs up first. */
static bool lock_worker(const char *dir)
{
    scope(text_free) char *path = mem_format("%s/standby.lock", dir);
    int fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);

    while (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0)
        if (poll(&(struct pollfd){AGENT_FD, POLLRDHUP, 0}, 1, LOCK_POLL_MS) > 0)
            return false;
    return fd >= 0;
}

int standby_service_main(int argc, char **argv)
{
    struct service service = {.check_ms = clock_steady_ms() + CHECK_MS};
    bool is_open = argc == 1 && !isatty(AGENT_FD);

    (void)argv;
    log_setup(STANDBY_COMMAND, LOG_INFO);
    (void)signal(SIGPIPE, SIG_IGN);
    setenv("LC_ALL", "C", 1); /* A full disk is recognized by btrfs's text. */
    list_init(&service.children);
    while (is_open && !service.plan)
        is_open = read_agent(&service);
    if (!service.plan) {
        fputs("cais " STANDBY_COMMAND ": this command is for a worker's internal use\n", stderr);
        _exit(EXIT_FAILURE);
    }
    for (is_open = is_open && lock_worker(service.plan->dir); is_open;) {
        freeze_sweep(service.plan->dir);
        confirm_plan(&service);
        is_open = turn(&service, start_all(&service));
    }
    list_each (link, &service.children)
        child_kill(child_of(link));
    list_each (link, &service.children)
        child_free(child_of(link));
    freeze_sweep(service.plan->dir);
    _exit(EXIT_SUCCESS);
}
