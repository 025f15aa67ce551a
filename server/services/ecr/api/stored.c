#include "server/services/ecr/api/stored.h"

#include <stdio.h>

#include "proto/limits/registry.h"
#include "proto/operator_images.pb-c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/ecr/api/api.h"
#include "server/services/ecr/api/tables.h"

int stored_blob_find(struct txn *txn, const char *repository, const char *reference,
                     char out[IMAGE_DIGEST_CHARS + 1])
{
    scope(repository_image_record_free) State__RepositoryImage *tag = NULL;
    scope(scan_fini) struct scan scan = {0};
    State__RepositoryImage *image;
    int r = text_starts_with(repository, STORED_PREFIX) ? 0 : TABLE_ABSENT;

    if (r == 0 && !reference_is_digest(reference))
        r = table_repository_image(txn, repository, reference, &tag);
    if (r != 0)
        return render_up(r);
    if (tag)
        reference = tag->digest;
    scan = scan_images(txn, repository);
    while (scan_next(&scan, &image))
        if (text_in_array(reference, image->blobs, image->n_blobs)) {
            snprintf(out, IMAGE_DIGEST_CHARS + 1, "%s", reference);
            return 0;
        }
    return scan.error < 0 ? err_up(scan.error) : TABLE_ABSENT;
}

/* ---- validation and permissions */

static bool is_stored_repository(const char *name)
{
    return repository_name_is_valid(name) && text_starts_with(name, STORED_PREFIX);
}

static void check_part(struct check *check, const void *message)
{
    const Operator__UploadBlobPartRequest *part = message;

    if (!check->problem && (int64_t)part->data.len > part->size - part->offset)
        check_parameter(check, "offset and data must lie within the blob's size.");
}

#define DIGEST                                                                                     \
    .valid = image_digest_is_valid, .error = "A digest must be sha256: followed by 64 hex digits."

const struct field_rule stored_image_rules[] = {
    {"repository_name", .present = true, .valid = is_stored_repository,
     .error = "The managers store images only in repositories below " STORED_PREFIX "."},
    {"image_digest", .present = true, DIGEST},
    {"image_tag", .valid = image_tag_is_valid, .error = "'{value}' is not a valid image tag."},
    {"image_size_in_bytes", .max = INT64_MAX},
    {"blobs", .max = LIMIT_IMAGE_BLOBS},
    {"blobs", DIGEST},
    {"blob", .present = true, DIGEST},
    {"size", .present = true, .max = LIMIT_BLOB_BYTES},
    {"offset", .max = LIMIT_BLOB_BYTES},
    {.only = "UploadBlobPart", .check = check_part},
    {0},
};

int access_stored_image(struct access *access)
{
    const bool deletes = access->request->descriptor == &ecr__expire_image_request__descriptor;

    return err_up(access_repository_action(access,
                                           deletes ? "ecr:BatchDeleteImage" : "ecr:PutImage",
                                           access_member(access, "repository_name")));
}

/* ---- the managers' responses */

static const Operator__BlobFinding *finding_at(const struct render *render, size_t index)
{
    return (const void *)render->parts[index].response;
}

int render_find_missing_blobs(struct render *render)
{
    const Operator__FindMissingBlobsRequest *request = render->request;
    Operator__FindMissingBlobsResponse *response = render->response;

    for (size_t i = 0; i < request->n_blobs; i++) {
        size_t copies = 0;

        for (size_t j = 0; j < render->part_count; j++) {
            const Operator__BlobFinding *finding = finding_at(render, j);

            copies += finding && text_in_array(request->blobs[i], finding->blobs, finding->n_blobs);
        }
        if (copies <= render->part_count / 2)
            ADD(response, blobs, mem_string(request->blobs[i]));
    }
    return 0;
}

/* A manager that has not responded to the last of several parts may still be verifying the blob. So
 * only FindMissingBlobs tells whether an upload has succeeded. This refuses one that cannot without
 * the managers that have refused it, or without those that are down. */
int render_upload_blob_part(struct render *render)
{
    const Operator__UploadBlobPartRequest *part = render->request;
    const bool may_be_verifying =
        part->offset > 0 && part->offset + (int64_t)part->data.len == part->size;
    scope(buffer_fini) struct buffer errors = {0};
    size_t remaining = 0;

    for (size_t i = 0; i < render->part_count; i++) {
        const Operator__BlobFinding *finding = finding_at(render, i);

        if (finding && finding->error)
            buffer_append_format(&errors, " %s: %.200s.", render->parts[i].manager, finding->error);
        else
            remaining += finding || may_be_verifying;
    }
    if (errors.len == 0 || remaining > render->part_count / 2)
        return 0;
    return render_refuse(render, COMMAND__ERROR_CODE__ERROR_CLIENT,
                         "No majority of the managers can store the blob of %lld MiB.%s",
                         (long long)(part->size + (1 << 20) - 1) >> 20, buffer_text(&errors));
}
