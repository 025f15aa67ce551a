#include "server/manager/features/audit/audit_copier.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/files/file.h"

/* The request is the lines. The response is empty. */
#define ACTION "audit.Copy"

enum { BATCH_BYTES = 512 << 10, POLL_MS = 200, RETRY_MS = 500 };

struct audit_copier {
    struct audit_copier_config config;
    uv_timer_t timer;
    uv_work_t work;
    struct inquiry inquiry;
    struct buffer request;
    struct audit_position saved, copied, next; /* `next` follows the request's lines. */
    int error;                                 /* Of the last read. */
    uint64_t written; /* The trail's count when nothing was left to copy; UINT64_MAX: unknown. */
    size_t successor; /* The manager that gets the copies, as in struct inquiry. */
    bool is_enabled;
    bool is_busy; /* A read or an inquiry is in progress. */
    bool is_closing;
};

/* ---- the position: the file's number and the offset, big-endian */

static bool is_same(struct audit_position a, struct audit_position b)
{
    return a.file == b.file && a.offset == b.offset;
}

static struct audit_position load_position(const char *path)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    scope(buffer_fini) struct buffer bytes = {0};

    if (fd < 0 || file_read_at(fd, 0, 16, &bytes) < 0 || bytes.len != 16)
        return (struct audit_position){0};
    return (struct audit_position){be64_get(bytes.base), be64_get(bytes.base + 8)};
}

static void save_position(struct audit_copier *copier)
{
    uint8_t bytes[16];

    be64_put(bytes, copier->copied.file);
    be64_put(bytes + 8, copier->copied.offset);
    if (!is_same(copier->saved, copier->copied) &&
        file_write(copier->config.position_file, O_CREAT, 0600,
                   (struct bytes){bytes, sizeof bytes}) == 0)
        copier->saved = copier->copied;
}

/* ---- copying */

static void on_closed(uv_handle_t *timer)
{
    struct audit_copier *copier = timer->data;

    save_position(copier);
    buffer_fini(&copier->request);
    free((char *)copier->config.position_file);
    free(copier);
}

static void on_timer(uv_timer_t *timer);

static void pause_for(struct audit_copier *copier, uint64_t delay_ms)
{
    copier->is_busy = false;
    if (copier->is_closing)
        uv_close((uv_handle_t *)&copier->timer, on_closed);
    else
        must_succeed(uv_timer_start(&copier->timer, on_timer, delay_ms, 0));
}

/* Go on at once only if the request was large, since more may be waiting. */
static void advance(struct audit_copier *copier)
{
    copier->copied = copier->next;
    pause_for(copier, copier->request.len >= BATCH_BYTES / 2 ? 0 : POLL_MS);
}

static void on_sent(struct inquiry *inquiry)
{
    struct audit_copier *copier = list_entry(inquiry, struct audit_copier, inquiry);
    const bool is_stored = inquiry->part_count > 0 && inquiry->parts[0].has_answered;

    inquiry_fini(inquiry);
    if (is_stored) {
        advance(copier);
    } else {
        copier->successor++;
        pause_for(copier, RETRY_MS);
    }
}

static bool send_lines(struct audit_copier *copier)
{
    copier->inquiry = (struct inquiry){
        .query = {.action = ACTION, .request = buffer_bytes(&copier->request)},
        .successor = copier->successor,
        .done = on_sent,
    };
    return inquiries_submit(copier->config.inquiries, &copier->inquiry);
}

static uint64_t count_written(const struct audit_copier *copier)
{
    struct audit_counts counts;

    audit_trail_counts(copier->config.trail, &counts);
    return counts.written;
}

static void read_next(uv_work_t *work)
{
    struct audit_copier *copier = work->data;
    const uint64_t written = count_written(copier);

    save_position(copier);
    buffer_clear(&copier->request);
    copier->next = copier->copied;
    copier->error =
        audit_trail_read_next(copier->config.trail, &copier->next, BATCH_BYTES, &copier->request);
    copier->written =
        copier->error == 0 && is_same(copier->next, copier->copied) ? written : UINT64_MAX;
}

static void on_read(uv_work_t *work, int status)
{
    struct audit_copier *copier = work->data;

    (void)status; /* The work is never cancelled. */
    if (copier->error == 0 && copier->request.len == 0)
        advance(copier);
    else if (copier->error < 0 || copier->is_closing || !send_lines(copier))
        pause_for(copier, RETRY_MS);
}

static void on_timer(uv_timer_t *timer)
{
    struct audit_copier *copier = timer->data;

    if (!copier->is_enabled || count_written(copier) == copier->written) {
        pause_for(copier, POLL_MS);
        return;
    }
    copier->is_busy = true;
    must_succeed(uv_queue_work(timer->loop, &copier->work, read_next, on_read));
}

/* ---- lifecycle */

struct audit_copier *audit_copier_open(uv_loop_t *loop, const struct audit_copier_config *config)
{
    struct audit_copier *copier = mem_new(struct audit_copier);

    copier->config = *config;
    copier->config.position_file = mem_string(config->position_file);
    copier->saved = load_position(config->position_file);
    copier->copied = audit_trail_resume(config->trail, copier->saved);
    copier->written = UINT64_MAX;
    copier->successor = 1;
    must_succeed(uv_timer_init(loop, &copier->timer));
    copier->timer.data = copier->work.data = copier;
    pause_for(copier, POLL_MS);
    return copier;
}

void audit_copier_enable(struct audit_copier *copier, bool is_enabled)
{
    copier->is_enabled = is_enabled;
}

void audit_copier_close(struct audit_copier *copier)
{
    if (!copier)
        return;
    copier->is_closing = true;
    if (!copier->is_busy)
        uv_close((uv_handle_t *)&copier->timer, on_closed);
}

/* ---- receiving */

int audit_copies_store(void *context, const struct peer_query *query, struct buffer *out)
{
    struct audit_trail *copies = context;

    (void)out;
    if (strcmp(query->action, ACTION) != 0)
        return -ENOSYS;
    if (!copies)
        return err_new(-ENOENT);
    return audit_trail_add_lines(copies, query->request) ? 0 : err_new(-EIO);
}
