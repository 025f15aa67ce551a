#include "server/services/ecr/manager/blob_queries.h"

#include <errno.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/limits/registry.h"
#include "proto/operator_images.pb-c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/ecr/manager/blob_store.h"
#include "storage/files/file.h"

static void find_blobs(const char *dir, const Operator__FindMissingBlobsRequest *request,
                       struct buffer *out)
{
    Operator__BlobFinding finding = OPERATOR__BLOB_FINDING__INIT;
    char *present[LIMIT_IMAGE_BLOBS];

    finding.blobs = present;
    for (size_t i = 0; i < request->n_blobs; i++) {
        const struct blob_name name = blob_name_of(request->repository_name, request->blobs[i]);

        if (blob_claim(dir, name.text))
            present[finding.n_blobs++] = request->blobs[i];
    }
    peer_query_pack(&finding.base, out);
}

static void upload_part(const char *dir, const Operator__UploadBlobPartRequest *request,
                        struct buffer *out)
{
    Operator__BlobFinding finding = OPERATOR__BLOB_FINDING__INIT;
    const struct blob_name name = blob_name_of(request->repository_name, request->blob);
    const struct blob_part part = {name.text,
                                   (uint64_t)request->size,
                                   (uint64_t)request->offset,
                                   {request->data.data, request->data.len}};

    finding.error = (char *)blob_write(dir, &part);
    peer_query_pack(&finding.base, out);
}

static int read_part(const char *dir, uint64_t self, struct bytes packed, struct buffer *out)
{
    scope(message_free) ProtobufCMessage *message = protobuf_c_message_unpack(
        &operator__read_blob_part__descriptor, &unpacking, packed.len, packed.base);
    const Operator__ReadBlobPart *request = (const void *)message;
    Operator__BlobPart part = OPERATOR__BLOB_PART__INIT;
    scope(buffer_fini) struct buffer data = {0};
    scope(file_close) int fd = -1;
    int r;

    if (!request || !request->name || !blob_name_is_valid(request->name) ||
        request->offset > LIMIT_BLOB_BYTES)
        return err_new(-EPROTO);
    if (request->has_manager && request->manager != self)
        return err_new(-ENOENT);
    fd = blob_open(dir, request->name, &part.size);
    r = fd < 0 ? fd : file_read_at(fd, request->offset, LIMIT_BLOB_PART_BYTES, &data);
    if (r < 0)
        return err_up(r);
    part.has_size = part.has_data = true;
    part.data = (ProtobufCBinaryData){data.len, data.base};
    peer_query_pack(&part.base, out);
    return 0;
}

int blob_query_handle(const char *manager_dir, uint64_t self, const struct peer_query *query,
                      struct buffer *out)
{
    const bool is_upload = text_equals(query->action, "UploadBlobPart");
    scope(text_free) char *dir = blob_store_dir(manager_dir);
    scope(message_free) ProtobufCMessage *request = NULL;
    int r;

    if (text_equals(query->action, operator__read_blob_part__descriptor.short_name))
        return err_up(read_part(dir, self, query->request, out));
    if (!is_upload && !text_equals(query->action, "FindMissingBlobs"))
        return -ENOSYS;
    r = peer_query_unpack(query, operation_named(query->action), &request);
    if (r < 0)
        return err_up(r);
    if (is_upload)
        upload_part(dir, (const void *)request, out);
    else
        find_blobs(dir, (const void *)request, out);
    return 0;
}
