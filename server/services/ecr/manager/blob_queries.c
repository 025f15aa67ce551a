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

static void find_blobs(const struct blob_store *store,
                       const Operator__FindMissingBlobsRequest *request, struct buffer *out)
{
    Operator__BlobFinding finding = OPERATOR__BLOB_FINDING__INIT;
    char *present[LIMIT_IMAGE_BLOBS];

    finding.blobs = present;
    for (size_t i = 0; i < request->n_blobs; i++) {
        const struct blob_name name = blob_name_of(request->repository_name, request->blobs[i]);

        if (blob_claim(store, name.text))
            present[finding.n_blobs++] = request->blobs[i];
    }
    peer_query_pack(&finding.base, out);
}

static void upload_part(const struct blob_store *store,
                        const Operator__UploadBlobPartRequest *request, struct buffer *out)
{
    Operator__BlobFinding finding = OPERATOR__BLOB_FINDING__INIT;
    const struct blob_name name = blob_name_of(request->repository_name, request->blob);
    const struct blob_part part = {name.text,
                                   (uint64_t)request->size,
                                   (uint64_t)request->offset,
                                   {request->data.data, request->data.len}};

    finding.error = (char *)blob_write(store, &part);
    peer_query_pack(&finding.base, out);
}

static int read_part(const struct blob_store *store, uint64_t self, struct bytes packed,
                     struct buffer *out)
{
    scope(message_free) ProtobufCMessage *message = protobuf_c_message_unpack(
        &operator__read_blob_part__descriptor, &unpacking, packed.len, packed.base);
    const Operator__ReadBlobPart *request = (const void *)message;
    Operator__BlobPart part = OPERATOR__BLOB_PART__INIT;
    scope(buffer_fini) struct buffer data = {0};
    scope(blob_file_close) struct blob_file file = BLOB_FILE_CLOSED;
    int r;

    if (!request || !request->name || !blob_name_is_valid(request->name) ||
        request->offset > LIMIT_BLOB_BYTES)
        return err_new(-EPROTO);
    if (request->has_manager && request->manager != self)
        return err_new(-ENOENT);
    r = blob_open(store, request->name, &file);
    if (r == 0)
        r = blob_file_read(&file, request->offset, LIMIT_BLOB_PART_BYTES, &data);
    if (r < 0)
        return err_up(r);
    part.size = blob_file_size(&file);
    part.has_size = part.has_data = true;
    part.data = (ProtobufCBinaryData){data.len, data.base};
    peer_query_pack(&part.base, out);
    return 0;
}

int blob_query_handle(const char *manager_dir, const struct file_keys *keys, uint64_t self,
                      const struct peer_query *query, struct buffer *out)
{
    const bool is_upload = text_equals(query->action, "UploadBlobPart");
    scope(blob_store_free) struct blob_store *store = blob_store_new(manager_dir, *keys);
    scope(message_free) ProtobufCMessage *request = NULL;
    int r;

    if (text_equals(query->action, operator__read_blob_part__descriptor.short_name))
        return err_up(read_part(store, self, query->request, out));
    if (!is_upload && !text_equals(query->action, "FindMissingBlobs"))
        return -ENOSYS;
    r = peer_query_unpack(query, operation_named(query->action), &request);
    if (r < 0)
        return err_up(r);
    if (is_upload)
        upload_part(store, (const void *)request, out);
    else
        find_blobs(store, (const void *)request, out);
    return 0;
}
