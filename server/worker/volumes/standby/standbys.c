#include "server/worker/volumes/standby/standbys.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "proto/codec/message.h"
#include "proto/volume_standby.pb-c.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume_name.h"
#include "server/system/log.h"
#include "server/system/spawn.h"
#include "server/worker/volumes/standby/framed.h"
#include "server/worker/volumes/standby/freeze.h"
#include "server/worker/volumes/standby/service.h"
#include "server/worker/volumes/store/snapshot_store.h"

enum { RESTART_MS = 1000, FREE_TOLERANCE = 10 /* A tenth. */ };

struct group_result {
    struct list link;
    Volume__StandbyOrder *order;
    Volume__RoundResult *result;
    enum { RESULT_UNSENT, RESULT_SENT, RESULT_STORED } delivery;
};

struct standbys {
    struct standbys_config config;
    bool is_enabled;
    Volume__StandbyPlan *plan;
    uint64_t confirmed_serial;

    pid_t pid;        /* Until it is reaped, or 0. */
    uv_poll_t *watch; /* Of the socket to it, or NULL. */
    int socket;
    struct frame_reader input;
    struct buffer output;
    uv_timer_t restart;

    uint32_t port;
    Volume__Inventory *histories; /* NULL until they are known. */
    uint64_t free_bytes;          /* As last reported. */
    struct list results;
};

static struct group_result *result_of(struct list *link)
{
    return list_entry(link, struct group_result, link);
}

/* ---- results */

static void result_free(struct group_result *entry)
{
    list_remove(&entry->link);
    message_free(&entry->order->base);
    message_free((ProtobufCMessage *)entry->result);
    free(entry);
}

static struct group_result *provide_result(struct standbys *standbys, uint64_t group)
{
    struct group_result *entry;

    list_each (link, &standbys->results)
        if (result_of(link)->order->group == group)
            return result_of(link);
    for (size_t i = 0; i < standbys->plan->n_orders; i++) {
        if (standbys->plan->orders[i]->group != group || !standbys->plan->orders[i]->is_source)
            continue;
        entry = mem_new(struct group_result);
        entry->order = (Volume__StandbyOrder *)message_copy(&standbys->plan->orders[i]->base);
        list_append(&standbys->results, &entry->link);
        return entry;
    }
    return NULL;
}

/* A failure that repeats the last one is neither logged nor reported. */
static void take_result(struct standbys *standbys, Volume__StandbyNews *news)
{
    struct group_result *entry = provide_result(standbys, news->group);

    if (!entry || (entry->result && message_equals(&entry->result->base, &news->round->base)))
        return;
    if (*news->round->problem)
        log_warning("volume.round_failed volume=%s error=\"%s\"", entry->order->volumes[0],
                    news->round->problem);
    message_free((ProtobufCMessage *)entry->result);
    entry->result = steal(news->round);
    entry->delivery = *entry->order->peer_address ? RESULT_UNSENT : RESULT_STORED;
}

static void drop_outdated_results(struct standbys *standbys)
{
    list_each (link, &standbys->results) {
        bool is_ordered = false;

        for (size_t i = 0; i < standbys->plan->n_orders && !is_ordered; i++)
            is_ordered =
                standbys->plan->orders[i]->group == result_of(link)->order->group &&
                message_equals(&standbys->plan->orders[i]->base, &result_of(link)->order->base);
        if (!is_ordered)
            result_free(result_of(link));
    }
}

void standbys_report(struct standbys *standbys, Volume__SyncRequest *request)
{
    list_each (link, &standbys->results) {
        struct group_result *entry = result_of(link);

        if (entry->delivery == RESULT_STORED)
            continue;
        request->rounds =
            mem_grow(request->rounds, request->n_rounds, sizeof(Volume__RoundResult *));
        request->rounds[request->n_rounds++] =
            (Volume__RoundResult *)message_copy(&entry->result->base);
        entry->delivery = RESULT_SENT;
    }
}

void standbys_acknowledge(struct standbys *standbys)
{
    list_each (link, &standbys->results)
        if (result_of(link)->delivery == RESULT_SENT)
            result_of(link)->delivery = RESULT_STORED;
}

void standbys_describe(struct standbys *standbys, Volume__Inventory *inventory)
{
    const char *dir = standbys->config.dir;
    uint64_t free_bytes, tolerance = standbys->free_bytes / FREE_TOLERANCE;
    Volume__Inventory *known;
    char *obstacle;

    if (!standbys->is_enabled || (!standbys->histories && snapshot_store_exists(dir)))
        return;
    free_bytes = snapshot_store_free_bytes(dir);
    if (free_bytes < standbys->free_bytes - tolerance ||
        free_bytes > standbys->free_bytes + tolerance)
        standbys->free_bytes = free_bytes;
    inventory->store = (Volume__Store *)message_new(&volume__store__descriptor);
    inventory->store->free_bytes = standbys->free_bytes;
    inventory->store->port = standbys->port;
    obstacle = snapshot_store_obstacle(dir);
    if (obstacle)
        inventory->store->problem = obstacle;
    if (!standbys->histories)
        return;
    known = (Volume__Inventory *)message_copy(&standbys->histories->base);
    inventory->histories = steal(known->histories);
    inventory->n_histories = known->n_histories;
    known->n_histories = 0;
    message_free(&known->base);
}

/* ---- the process */

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

static void hang_up(struct standbys *standbys)
{
    if (!standbys->watch)
        return;
    uv_close((uv_handle_t *)steal(standbys->watch), free_handle);
    close(standbys->socket);
    frame_reader_fini(&standbys->input);
    buffer_fini(&standbys->output);
    standbys->confirmed_serial = 0;
}

/* Return whether anything is different now. */
static bool take_news(struct standbys *standbys, Volume__StandbyNews *news)
{
    if (news->inventory && standbys->histories &&
        message_equals(&news->inventory->base, &standbys->histories->base))
        return false;
    if (news->inventory) {
        message_free((ProtobufCMessage *)standbys->histories);
        standbys->histories = steal(news->inventory);
    }
    if (news->serial)
        standbys->confirmed_serial = news->serial;
    if (news->port)
        standbys->port = news->port;
    if (news->round)
        take_result(standbys, news);
    return true;
}

static void on_socket(uv_poll_t *watch, int status, int events);
static void on_restart(uv_timer_t *timer);

static void flush_output(struct standbys *standbys)
{
    struct buffer *output = &standbys->output;
    ssize_t len = output->len ? send(standbys->socket, output->base, output->len, MSG_NOSIGNAL) : 0;

    if (len > 0)
        buffer_consume(output, (size_t)len);
    uv_poll_start(standbys->watch, UV_READABLE | (output->len ? UV_WRITABLE : 0), on_socket);
}

static void on_socket(uv_poll_t *watch, int status, int events)
{
    struct standbys *standbys = watch->data;
    bool is_open = status == 0 && framed_read(standbys->socket, &standbys->input);
    bool has_news = false;

    (void)events;
    for (ProtobufCMessage *news;
         (news = framed_next(&standbys->input, &volume__standby_news__descriptor));) {
        has_news |= take_news(standbys, (Volume__StandbyNews *)news);
        message_free(news);
    }
    if (is_open) {
        flush_output(standbys);
    } else {
        log_warning("volume.standby_failed error=\"the process has ended\"");
        hang_up(standbys);
        uv_timer_start(&standbys->restart, on_restart, RESTART_MS, 0);
    }
    if (has_news)
        standbys->config.on_news(standbys->config.context);
}

static int spawn_service(struct standbys *standbys)
{
    static const char *const argv[] = {"cais", STANDBY_COMMAND, NULL};
    struct spawn_fd fds[] = {{-1, STDIN_FILENO}, {STDERR_FILENO, STDOUT_FILENO}};
    const struct spawn spawn = {.path = SPAWN_SELF,
                                .argv = argv,
                                .dir = "/",
                                .fds = fds,
                                .fd_count = 2,
                                .group = SPAWN_NEW_SESSION,
                                .is_isolated = true};
    int pair[2], r;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return -errno;
    fds[0].from = pair[1];
    r = spawn_start(&spawn, &standbys->pid);
    close(pair[1]);
    standbys->watch = mem_new(uv_poll_t);
    if (r == 0)
        r = uv_poll_init(standbys->restart.loop, standbys->watch, pair[0]);
    if (r < 0) {
        free(steal(standbys->watch));
        close(pair[0]);
        return r;
    }
    standbys->watch->data = standbys;
    standbys->socket = pair[0];
    return 0;
}

static void send_plan(struct standbys *standbys)
{
    standbys->plan->serial++;
    if (!standbys->watch)
        return;
    framed_append(&standbys->output, &standbys->plan->base);
    flush_output(standbys);
}

static void start_if_needed(struct standbys *standbys)
{
    int r;

    if (standbys->watch || uv_is_active((uv_handle_t *)&standbys->restart) ||
        !standbys->is_enabled ||
        (standbys->plan->n_orders == 0 && !snapshot_store_exists(standbys->config.dir)))
        return;
    r = spawn_service(standbys);
    if (r == 0) {
        send_plan(standbys);
        return;
    }
    log_warning("volume.standby_failed error=\"%s\"", strerror(-r));
    uv_timer_start(&standbys->restart, on_restart, RESTART_MS, 0);
}

static void on_restart(uv_timer_t *timer)
{
    struct standbys *standbys = timer->data;

    if (standbys->pid && waitpid(standbys->pid, NULL, WNOHANG) == 0) {
        uv_timer_start(timer, on_restart, RESTART_MS, 0);
        return;
    }
    standbys->pid = 0;
    start_if_needed(standbys);
}

/* ---- orders */

/* The names are used in paths, and are locked in this order. */
static bool is_valid(const Volume__StandbyOrder *order)
{
    for (size_t i = 0; i < order->n_volumes; i++)
        if (!volume_name_is_valid(order->volumes[i]) ||
            (i > 0 && strcmp(order->volumes[i - 1], order->volumes[i]) >= 0))
            return false;
    return order->n_volumes > 0;
}

static Volume__StandbyPlan *plan_new(const struct standbys_config *config,
                                     const Volume__SyncResponse *response)
{
    Volume__StandbyPlan *plan =
        (Volume__StandbyPlan *)message_new(&volume__standby_plan__descriptor);

    plan->dir = mem_string(config->dir);
    plan->address = mem_string(config->address);
    plan->orders = mem_new_array(Volume__StandbyOrder *, response->n_standbys + 1);
    for (size_t i = 0; response->keeps_standbys && i < response->n_standbys; i++)
        if (is_valid(response->standbys[i]))
            plan->orders[plan->n_orders++] =
                (Volume__StandbyOrder *)message_copy(&response->standbys[i]->base);
    if (plan->n_orders > 0)
        plan->credentials = config->credentials(config->context);
    return plan;
}

void standbys_execute(struct standbys *standbys, const Volume__SyncResponse *response)
{
    scope(message_free) ProtobufCMessage *old = (ProtobufCMessage *)standbys->plan;

    standbys->is_enabled = response->keeps_standbys;
    standbys->plan = plan_new(&standbys->config, response);
    standbys->plan->serial = old ? ((Volume__StandbyPlan *)old)->serial : 0;
    if (!old || !message_equals(old, &standbys->plan->base)) {
        drop_outdated_results(standbys);
        send_plan(standbys);
    }
    start_if_needed(standbys);
}

void standbys_refresh(struct standbys *standbys)
{
    if (standbys->watch)
        send_plan(standbys);
}

/* Without a store, no round can have anything to commit. */
bool standbys_is_settled(const struct standbys *standbys)
{
    return (standbys->watch && standbys->confirmed_serial == standbys->plan->serial) ||
           !snapshot_store_exists(standbys->config.dir);
}

const Volume__StandbyOrder *standbys_find(const struct standbys *standbys, const char *volume)
{
    for (size_t i = 0; standbys->plan && i < standbys->plan->n_orders; i++) {
        const Volume__StandbyOrder *order = standbys->plan->orders[i];

        if (order->is_source && text_in_array(volume, order->volumes, order->n_volumes))
            return order;
    }
    return NULL;
}

/* ---- lifecycle */

struct standbys *standbys_open(uv_loop_t *loop, const struct standbys_config *config)
{
    struct standbys *standbys = mem_new(struct standbys);

    standbys->config = *config;
    list_init(&standbys->results);
    uv_timer_init(loop, &standbys->restart);
    standbys->restart.data = standbys;
    freeze_sweep(config->dir);
    return standbys;
}

static void free_owner(uv_handle_t *handle)
{
    free(handle->data);
}

void standbys_close(struct standbys *standbys)
{
    if (!standbys)
        return;
    hang_up(standbys);
    list_each (link, &standbys->results)
        result_free(result_of(link));
    message_free((ProtobufCMessage *)standbys->plan);
    message_free((ProtobufCMessage *)standbys->histories);
    uv_close((uv_handle_t *)&standbys->restart, free_owner);
}
