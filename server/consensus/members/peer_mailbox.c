#include "server/consensus/members/peer_mailbox.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/queue.h"

enum { FRAMES_MAX = 1024 };

struct peer_mailbox {
    struct queue *queue;
    void (*send)(void *context, uint64_t to, struct bytes frame);
    void *context;
};

struct queued_frame {
    struct list link;
    uint64_t to;
    size_t len;
    uint8_t frame[];
};

static void on_frames(void *context, struct list *items)
{
    const struct peer_mailbox *mailbox = context;

    list_each (link, items) {
        struct queued_frame *queued_frame = list_entry(link, struct queued_frame, link);

        list_remove(link);
        mailbox->send(mailbox->context, queued_frame->to,
                      (struct bytes){queued_frame->frame, queued_frame->len});
        free(queued_frame);
    }
}

struct peer_mailbox *peer_mailbox_open(uv_loop_t *loop,
                                       void (*send)(void *context, uint64_t to, struct bytes frame),
                                       void *context)
{
    struct peer_mailbox *mailbox = mem_new(struct peer_mailbox);
    const struct queue_config config = {
        .max = FRAMES_MAX, .on_items = on_frames, .context = mailbox};

    mailbox->send = send;
    mailbox->context = context;
    must_succeed(queue_open(loop, &config, &mailbox->queue));
    return mailbox;
}

void peer_mailbox_send(struct peer_mailbox *mailbox, uint64_t to, struct bytes frame)
{
    struct queued_frame *queued_frame = mem_zeroed(1, sizeof *queued_frame + frame.len);

    list_init(&queued_frame->link);
    queued_frame->to = to;
    queued_frame->len = frame.len;
    memcpy(queued_frame->frame, frame.base, frame.len);
    if (!queue_push(mailbox->queue, &queued_frame->link))
        free(queued_frame);
}

static void on_closed(void *context)
{
    struct peer_mailbox *mailbox = context;

    queue_free(mailbox->queue);
    free(mailbox);
}

void peer_mailbox_close(struct peer_mailbox *mailbox)
{
    if (mailbox)
        queue_close(mailbox->queue, on_closed, mailbox);
}
