#include "server/worker/runtime/channels.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/system/log.h"
#include "server/worker/runtime/channel_files.h"
#include "server/worker/runtime/task_dir.h"

enum {
    SETTLE_MS = 5,  /* For the rename that follows the creation of a temporary file. */
    RETRY_MS = 200, /* While the order cannot be written, or the directory cannot be watched. */
};

struct channels {
    uv_loop_t *loop;
    char *dir;
    struct list list;
};

struct channel {
    struct list link;
    char *path;  /* NULL until it is attached. */
    char *order; /* NULL until the managers have sent one to this agent. */
    bool has_new_order, has_new_report;
    struct member_report report;
    uint64_t pause_until_ms;
    int error; /* The last one that was logged. */
    uv_fs_event_t changes;
    uv_timer_t timer; /* Runs while a refresh is due. */
};

static void refresh(struct channel *channel);

static void on_timer(uv_timer_t *timer)
{
    refresh(timer->data);
}

static void on_change(uv_fs_event_t *changes, const char *name, int events, int status)
{
    struct channel *channel = changes->data;
    const uint64_t now_ms = uv_now(changes->loop);
    const uint64_t pause_ms =
        channel->pause_until_ms > now_ms ? channel->pause_until_ms - now_ms : 0;

    (void)name, (void)events, (void)status;
    uv_fs_event_stop(changes);
    uv_timer_start(&channel->timer, on_timer, pause_ms + SETTLE_MS, 0);
}

static int write_order(struct channel *channel)
{
    int r = channel->has_new_order ? channel_files_write_order(channel->path, channel->order) : 0;

    channel->has_new_order = r < 0;
    return r;
}

static int watch(struct channel *channel)
{
    return uv_is_active((uv_handle_t *)&channel->changes)
               ? 0
               : uv_fs_event_start(&channel->changes, on_change, channel->path, 0);
}

static void read_report(struct channel *channel)
{
    char line[sizeof channel->report.line];

    channel_files_read_report(channel->path, line);
    if (text_equals(line, channel->report.line))
        return;
    memcpy(channel->report.line, line, strlen(line) + 1);
    channel->has_new_report = true;
    channel->pause_until_ms = uv_now(channel->timer.loop) + CHANNEL_PAUSE_MS;
}

/* The watch starts before the report is read, so that no change is missed. */
static void refresh(struct channel *channel)
{
    const int written = write_order(channel), watched = watch(channel);
    const int r = written < 0 ? written : watched;

    read_report(channel);
    /* The directory is removed just before the task is reported as STOPPED. */
    if (r < 0 && r != -ENOENT && r != channel->error)
        log_error("task.channel_failed task=%s error=\"%s\"", channel->report.task_id,
                  strerror(-r));
    channel->error = r;
    if (r < 0)
        uv_timer_start(&channel->timer, on_timer, RETRY_MS, 0);
    else
        uv_timer_stop(&channel->timer);
}

/* ---- the list */

static struct channel *find(const struct channels *channels, const char *task_id)
{
    list_each (link, &channels->list) {
        struct channel *channel = list_entry(link, struct channel, link);

        if (text_equals(channel->report.task_id, task_id))
            return channel;
    }
    return NULL;
}

static struct channel *find_or_add(struct channels *channels, const char *task_id)
{
    struct channel *channel = find(channels, task_id);

    if (channel)
        return channel;
    channel = mem_new(struct channel);
    snprintf(channel->report.task_id, sizeof channel->report.task_id, "%s", task_id);
    must_succeed(uv_fs_event_init(channels->loop, &channel->changes));
    must_succeed(uv_timer_init(channels->loop, &channel->timer));
    channel->changes.data = channel->timer.data = channel;
    list_append(&channels->list, &channel->link);
    return channel;
}

void channels_attach(struct channels *channels, const char *task_id)
{
    scope(text_free) char *task_path = task_dir_path(channels->dir, task_id);
    struct channel *channel = find_or_add(channels, task_id);

    if (channel->path)
        return;
    channel->path = channel_files_path(task_path);
    refresh(channel);
}

void channels_set_order(struct channels *channels, const char *task_id, const char *order)
{
    struct channel *channel = find_or_add(channels, task_id);

    if (text_equals(channel->order, order))
        return;
    free(channel->order);
    channel->order = mem_string(order);
    channel->has_new_order = true;
    if (channel->path)
        refresh(channel);
}

bool channels_next_report(struct channels *channels, struct member_report *out)
{
    list_each (link, &channels->list) {
        struct channel *channel = list_entry(link, struct channel, link);

        if (channel->has_new_report) {
            channel->has_new_report = false;
            *out = channel->report;
            return true;
        }
    }
    return false;
}

/* ---- opening and closing */

static void on_timer_closed(uv_handle_t *timer)
{
    struct channel *channel = timer->data;

    free(channel->path);
    free(channel->order);
    free(channel);
}

static void on_changes_closed(uv_handle_t *changes)
{
    struct channel *channel = changes->data;

    uv_close((uv_handle_t *)&channel->timer, on_timer_closed);
}

static void channel_close(struct channel *channel)
{
    list_remove(&channel->link);
    uv_timer_stop(&channel->timer);
    uv_close((uv_handle_t *)&channel->changes, on_changes_closed);
}

void channels_remove(struct channels *channels, const char *task_id)
{
    struct channel *channel = find(channels, task_id);

    if (channel)
        channel_close(channel);
}

struct channels *channels_open(uv_loop_t *loop, const char *dir)
{
    struct channels *channels = mem_new(struct channels);

    channels->loop = loop;
    channels->dir = mem_string(dir);
    list_init(&channels->list);
    return channels;
}

void channels_close(struct channels *channels)
{
    list_each (link, &channels->list)
        channel_close(list_entry(link, struct channel, link));
    free(channels->dir);
    free(channels);
}
