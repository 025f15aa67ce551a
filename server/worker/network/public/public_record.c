#include "server/worker/network/public/public_record.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/directory.h"

static const char file_name[] = "public";

int public_read(const struct worker_net *net, const char *task_id, Supervise__Public **out)
{
    scope(text_free) char *dir = mem_format("%s/%s", net->path, task_id);
    ProtobufCMessage *message;
    int r = message_file_read(dir, file_name, &supervise__public__descriptor, &message);

    if (r < 0)
        return err_up(r);
    *out = r == 0 ? (Supervise__Public *)message : NULL;
    return 0;
}

int public_write(const struct worker_net *net, const Supervise__Public *public)
{
    scope(text_free) char *dir = mem_format("%s/%s", net->path, public->task_id);

    return err_up(message_file_write(dir, file_name, &public->base));
}

void public_free(Supervise__Public *public)
{
    message_free((ProtobufCMessage *)public);
}

int public_records_read(const struct worker_net *net, struct public_records *out)
{
    scope(directory_close) DIR *dir = opendir(net->path);
    int r = dir ? 0 : err_new(-errno);

    *out = (struct public_records){0};
    for (const char *entry; r == 0 && (entry = directory_read(dir, &r));) {
        Supervise__Public *public = NULL;

        if (id_is_valid(entry))
            r = public_read(net, entry, &public);
        if (!public)
            continue;
        out->list = mem_resize(out->list, out->count + 1, sizeof *out->list);
        out->list[out->count++] = public;
    }
    return err_up(r);
}

void public_records_free(struct public_records public_records)
{
    for (size_t i = 0; i < public_records.count; i++)
        public_free(public_records.list[i]);
    free(public_records.list);
}
