#include <stdlib.h>

#include "server/base/mem.h"
#include "server/manager/remote/byte_stream.h"

struct stream_splice;

struct side {
    struct stream_splice *stream_splice;
    struct byte_stream *stream;
    struct side *other;
};

struct stream_splice {
    struct list link;
    struct side sides[2];
};

static void side_received(void *context, struct bytes piece)
{
    struct byte_stream *to = ((struct side *)context)->other->stream;

    to->ops->send(to, piece);
}

static void side_sent(void *context)
{
    struct byte_stream *from = ((struct side *)context)->other->stream;

    from->ops->more(from);
}

static void close_splice(struct stream_splice *stream_splice)
{
    list_remove(&stream_splice->link);
    for (int i = 0; i < 2; i++)
        stream_splice->sides[i].stream->ops->close(stream_splice->sides[i].stream);
    free(stream_splice);
}

static void side_ended(void *context)
{
    close_splice(((struct side *)context)->stream_splice);
}

void byte_streams_close_all(struct list *joined)
{
    while (!list_is_empty(joined))
        close_splice(list_entry(joined->next, struct stream_splice, link));
}

void byte_streams_splice(struct byte_stream *one, struct byte_stream *other, struct list *joined)
{
    struct stream_splice *stream_splice = mem_new(struct stream_splice);
    struct byte_stream *streams[] = {one, other};

    list_append(joined, &stream_splice->link);
    for (int i = 0; i < 2; i++) {
        struct side *side = &stream_splice->sides[i];

        *side = (struct side){stream_splice, streams[i], &stream_splice->sides[1 - i]};
        streams[i]->owner = (struct byte_stream_owner){side_received, side_sent, side_ended, side};
    }
    one->ops->more(one);
    other->ops->more(other);
}
