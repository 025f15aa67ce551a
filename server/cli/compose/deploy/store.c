#include "server/cli/compose/deploy/store.h"

#include <sys/param.h>

#include "proto/limits/registry.h"
#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/sigv4/canonical.h"
#include "server/system/clock.h"

#define OCI_TYPE   "application/vnd.oci.image."
#define GZIP_MAGIC "\x1f\x8b"
#define ZSTD_MAGIC "\x28\xb5\x2f\xfd"

enum { IMAGE_ID_DIGITS = 64, MIB = 1 << 20 };

/* ---- the repository */

const char *repository_name(struct project *project)
{
    scope(buffer_fini) struct buffer name = {0};

    for (const char *at = plan_balancer_name(project); *at; at++)
        if (!text_starts_with(at, "--"))
            buffer_append(&name, at, 1);
    return pool_format(project, "compose/%s", buffer_text(&name));
}

const char *repository_ensure(struct deploy *deploy)
{
    const char *name = repository_name(deploy->project);

    if (!deploy->repository)
        deploy->repository =
            text_at(call_unless(deploy, "*NotFoundException", ECR "DescribeRepositories", "{s:[s]}",
                                "repositoryNames", name),
                    "repositories.0.repositoryUri");
    if (!deploy->repository)
        deploy->repository =
            text_at(call(deploy, ECR "CreateRepository", "{s:s, s:O}", "repositoryName", name,
                         "tags", plan_tags(deploy->project, false)),
                    "repository.repositoryUri");
    return deploy->repository;
}

/* An image in the operator's registry has its id as a tag. Return that, or NULL. */
static const char *pushed_id(const json_t *described)
{
    foreach_item (tag, value_at(described, "imageTags"))
        if (json_string_length(tag) == IMAGE_ID_DIGITS &&
            !text_starts_with(json_string_value(tag), LATEST_BUILD_PREFIX))
            return json_string_value(tag);
    return NULL;
}

const char *repository_find(struct deploy *deploy, const char *tag)
{
    const json_t *described =
        value_at(call_unless(deploy, "*@(NotFound|AccessDenied)Exception", ECR "DescribeImages",
                             "{s:s, s:[{s:s}]}", "repositoryName", repository_name(deploy->project),
                             "imageIds", "imageTag", tag),
                 "imageDetails.0");
    const char *id = pushed_id(described);

    if (!described || !repository_ensure(deploy))
        return NULL;
    return pool_format(deploy->project, "%s%c%s", deploy->repository, id ? ':' : '@',
                       id ? id : text_at(described, "imageDigest"));
}

/* ---- uploads */

/* Return an OCI descriptor. */
static json_t *describe_blob(struct project *project, const char *type, struct bytes content)
{
    scope(buffer_fini) struct buffer hash = {0};

    canonical_hash(&hash, content);
    return pool_pack(project, "{s:s+, s:s+, s:I}", "mediaType", OCI_TYPE, type, "digest",
                     "sha256:", buffer_text(&hash), "size", (json_int_t)content.len);
}

static bool has_magic(struct bytes content, const char *magic)
{
    return content.len >= strlen(magic) && memcmp(content.base, magic, strlen(magic)) == 0;
}

static json_t *describe_layer(struct project *project, struct bytes layer)
{
    return describe_blob(project,
                         has_magic(layer, GZIP_MAGIC)   ? "layer.v1.tar+gzip"
                         : has_magic(layer, ZSTD_MAGIC) ? "layer.v1.tar+zstd"
                                                        : "layer.v1.tar",
                         layer);
}

static json_t *find_missing(struct deploy *deploy, json_t *digests)
{
    return value_at(call(deploy, CAIS "FindMissingBlobs", "{s:s, s:O}", "repositoryName",
                         repository_name(deploy->project), "blobs", digests),
                    "blobs");
}

static void upload_blob(struct deploy *deploy, json_t *digest, struct bytes content)
{
    const char *repository = repository_name(deploy->project);
    size_t offset = 0;

    if (content.len >= MIB)
        deploy_report(deploy->project->name,
                      pool_format(deploy->project, "uploading %zu MiB", content.len / MIB));
    do {
        const size_t len = MIN(content.len - offset, LIMIT_BLOB_PART_BYTES);
        scope(buffer_fini) struct buffer data = {0};

        base64_append((struct bytes){(const char *)content.base + offset, len}, &data);
        call(deploy, CAIS "UploadBlobPart", "{s:s, s:O, s:I, s:I, s:s}", "repositoryName",
             repository, "blob", digest, "size", (json_int_t)content.len, "offset",
             (json_int_t)offset, "data", buffer_text(&data));
        offset += len;
    } while (offset < content.len && !project_failed(deploy->project));
}

/* Return once a majority of the managers has each of the blobs, or after an error. */
static void upload_blobs(struct deploy *deploy, json_t *digests, const struct bytes *contents)
{
    json_t *missing = find_missing(deploy, digests);

    foreach_item (digest, digests)
        if (array_contains(missing, digest) && !project_failed(deploy->project))
            upload_blob(deploy, digest, contents[digest_index]);
    for (const uint64_t start_ms = clock_steady_ms(); json_array_size(missing) > 0;) {
        missing = find_missing(deploy, missing);
        if (json_array_size(missing) > 0 &&
            !deploy_pause(deploy, start_ms, "a majority of the managers to store the image"))
            break;
    }
}

const char *store_image(struct deploy *deploy, struct bytes config, const struct bytes *layers,
                        size_t layer_count, json_t *tags)
{
    struct project *project = deploy->project;
    json_t *manifest = pool_pack(project, "{s:i, s:s, s:O, s:[]}", "schemaVersion", 2, "mediaType",
                                 OCI_TYPE "manifest.v1+json", "config",
                                 describe_blob(project, "config.v1+json", config), "layers");
    json_t *blobs = pool_pack(project, "[O]", value_at(manifest, "config.digest")), *digest,
           *record;
    struct bytes contents[LIMIT_IMAGE_BLOBS] = {config};
    scope(text_free) char *text = NULL;
    json_int_t size = 0;

    if (layer_count > LIMIT_IMAGE_BLOBS - 2)
        return project_error(project, NULL, "an image may have %u layers", LIMIT_IMAGE_BLOBS - 2);
    for (size_t i = 0; i < layer_count; i++) {
        json_t *descriptor = describe_layer(project, layers[i]);

        json_array_append(value_at(manifest, "layers"), descriptor);
        json_array_append(blobs, value_at(descriptor, "digest"));
        contents[1 + i] = layers[i];
        size += (json_int_t)layers[i].len;
    }
    text = json_dumps(manifest, JSON_COMPACT);
    contents[1 + layer_count] = text_bytes(text);
    digest = value_at(describe_blob(project, "manifest.v1+json", text_bytes(text)), "digest");
    record = pool_pack(project, "{s:s, s:O, s:I, s:o}", "repositoryName", repository_name(project),
                       "imageDigest", digest, "imageSizeInBytes", size, "blobs", json_copy(blobs));
    json_array_append(blobs, digest);

    repository_ensure(deploy);
    upload_blobs(deploy, blobs, contents);
    foreach_item (tag, json_array_size(tags) > 0 ? tags : pool_pack(project, "[n]")) {
        set_text(record, "imageTag", json_string_value(tag));
        call(deploy, CAIS "RecordStoredImage", "O", record);
    }
    return project_failed(project)
               ? NULL
               : pool_format(project, "%s@%s", deploy->repository, json_string_value(digest));
}

/* Workers ignore diff_ids, which would be the digest of the uncompressed layer. */
const char *store_directory(struct deploy *deploy, struct bytes tar)
{
    const char *config =
        pool_format(deploy->project,
                    "{\"os\":\"linux\",\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[\"%s\"]}}",
                    text_at(describe_layer(deploy->project, tar), "digest"));

    return store_image(deploy, text_bytes(config), &tar, 1, NULL);
}

/* ---- pruning */

static bool is_kept(const struct deploy *deploy, const json_t *described, json_t *used)
{
    const char *digest = text_at(described, "imageDigest");

    foreach_item (tag, deploy->options.removes_images ? NULL : value_at(described, "imageTags"))
        if (text_starts_with(json_string_value(tag), LATEST_BUILD_PREFIX))
            return true;
    foreach_member (reference, used)
        if (digest && text_ends_with(reference.key, digest))
            return true;
    return pushed_id(described) != NULL;
}

/* To spare calls, a run that has changed nothing acts only if it has used the repository. */
void store_prune(struct deploy *deploy, json_t *used)
{
    const char *name = repository_name(deploy->project);
    const bool is_removed = json_object_size(used) == 0;
    json_t *images;

    if (!deploy->repository && !is_removed && !deploy->options.removes_images &&
        json_array_size(deploy->changes) == 0)
        return;
    if (!call_unless(deploy, "*@(NotFound|AccessDenied)Exception", ECR "DescribeImages",
                     "{s:s, s:i}", "repositoryName", name, "maxResults", 1))
        return;
    images =
        call_list(deploy, ECR "DescribeImages", "imageDetails", "{s:s}", "repositoryName", name);
    /* The parts of a pushed index have no tags, so they could be mistaken for stored images. */
    if (array_find(images, "imageManifestMediaType", OCI_TYPE "index.v1+json"))
        return;
    foreach_item (image, images)
        if (!is_kept(deploy, image, used))
            call_unless(deploy, "*AccessDeniedException", CAIS "ExpireImage", "{s:s, s:O}",
                        "repositoryName", name, "imageDigest", value_at(image, "imageDigest"));
    if (is_removed)
        call_unless(deploy, "*@(NotEmpty|AccessDenied)Exception", ECR "DeleteRepository", "{s:s}",
                    "repositoryName", name);
}
