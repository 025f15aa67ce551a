/* Validates Elastic Container Registry requests (ecr.proto). */
#include <string.h>

#include "proto/ecr.pb-c.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/limits/registry.h"
#include "server/api/ecr/api.h"
#include "server/api/ecr/names.h"

/* ---- members shared by several requests */

static void check_repository(struct check *check, const char *name)
{
    if (!name || !repository_name_is_valid(name))
        check_parameter(
            check,
            "Invalid parameter at 'repositoryName': '" QUOTED
            "' must have 2 to %d lower-case letters and digits, separated by . _ - or /.",
            name ? name : "", REPOSITORY_NAME_CHARS);
}

static void check_arn(struct check *check, const char *arn)
{
    if (!repository_of_arn(arn))
        check_parameter(
            check,
            "Invalid parameter at 'resourceArn': '" QUOTED
            "' is not a repository ARN: expected arn:aws:ecr:REGION:ACCOUNT:repository/NAME.",
            arn ? arn : "");
}

static void check_mutability(struct check *check, const char *value)
{
    if (strcmp(value, "MUTABLE") != 0 && strcmp(value, "IMMUTABLE") != 0)
        check_parameter(check,
                        "imageTagMutability '" QUOTED
                        "' is not supported by Cais: it must be MUTABLE or IMMUTABLE.",
                        value);
}

static void check_registry_page(struct check *check, bool has, int32_t max)
{
    check_range(check, "maxResults", has, max, 1, LIMIT_REPOSITORIES_PAGE);
}

/* ---- logins */

void validate_get_authorization_token(struct check *check, const void *message)
{
    const Ecr__GetAuthorizationTokenRequest *request = message;

    check_count(check, "registryIds", request->n_registry_ids, 10);
}

/* ---- repositories */

void validate_create_repository(struct check *check, const void *message)
{
    const Ecr__CreateRepositoryRequest *request = message;
    const Ecr__EncryptionConfiguration *encryption = request->encryption_configuration;

    check_repository(check, request->repository_name);
    if (request->image_tag_mutability && *request->image_tag_mutability)
        check_mutability(check, request->image_tag_mutability);
    if (request->image_scanning_configuration &&
        request->image_scanning_configuration->scan_on_push)
        check_parameter(check, "imageScanningConfiguration.scanOnPush is not supported by Cais, "
                               "which does not scan images: it must be false.");
    if (encryption && encryption->encryption_type && *encryption->encryption_type &&
        strcmp(encryption->encryption_type, "AES256") != 0)
        check_parameter(check,
                        "encryptionConfiguration.encryptionType '" QUOTED
                        "' is not supported by Cais: it must be AES256, which means the registry's "
                        "own encryption.",
                        encryption->encryption_type);
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_delete_repository(struct check *check, const void *message)
{
    check_repository(check, ((const Ecr__DeleteRepositoryRequest *)message)->repository_name);
}

void validate_describe_repositories(struct check *check, const void *message)
{
    const Ecr__DescribeRepositoriesRequest *request = message;

    check_count(check, "repositoryNames", request->n_repository_names, 100);
    for (size_t i = 0; i < request->n_repository_names && !check->problem; i++)
        check_repository(check, request->repository_names[i]);
    check_registry_page(check, request->has_max_results, request->max_results);
}

void validate_put_image_tag_mutability(struct check *check, const void *message)
{
    const Ecr__PutImageTagMutabilityRequest *request = message;

    check_repository(check, request->repository_name);
    check_mutability(check, request->image_tag_mutability ? request->image_tag_mutability : "");
}

void validate_tag_repository(struct check *check, const void *message)
{
    const Ecr__TagResourceRequest *request = message;

    check_arn(check, request->resource_arn);
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_untag_repository(struct check *check, const void *message)
{
    const Ecr__UntagResourceRequest *request = message;

    check_arn(check, request->resource_arn);
    check_count(check, "tagKeys", request->n_tag_keys, LIMIT_TAGS);
}

void validate_list_tags_of_repository(struct check *check, const void *message)
{
    check_arn(check, ((const Ecr__ListTagsForResourceRequest *)message)->resource_arn);
}

/* ---- images */

void validate_record_image(struct check *check, const void *message)
{
    const Ecr__RecordImageRequest *request = message;

    check_repository(check, request->repository_name);
    if (!request->image_digest || !image_digest_is_valid(request->image_digest))
        check_parameter(check, "An image digest must be sha256: followed by 64 hex digits.");
    if (request->image_tag && !image_tag_is_valid(request->image_tag))
        check_parameter(check, "'" QUOTED "' is not a valid image tag.", request->image_tag);
    check_length(check, "imageManifestMediaType", request->image_manifest_media_type,
                 LIMIT_NAME_CHARS);
    check_range(check, "imageSizeInBytes", request->has_image_size_in_bytes,
                request->image_size_in_bytes, 0, INT64_MAX);
}

static void check_filter(struct check *check, const Ecr__ImageFilter *filter)
{
    const char *value = filter && filter->tag_status ? filter->tag_status : "ANY";

    if (strcmp(value, "TAGGED") != 0 && strcmp(value, "UNTAGGED") != 0 && strcmp(value, "ANY") != 0)
        check_parameter(check, "filter.tagStatus has the invalid value '" QUOTED "'.", value);
}

void validate_list_images(struct check *check, const void *message)
{
    const Ecr__ListImagesRequest *request = message;

    check_repository(check, request->repository_name);
    check_filter(check, request->filter);
    check_registry_page(check, request->has_max_results, request->max_results);
}

static void check_image(struct check *check, const Ecr__ImageIdentifier *image)
{
    const char *digest = image->image_digest, *tag = image->image_tag;

    if (!digest && !tag)
        check_parameter(check, "imageIds: each entry must have an imageTag or an imageDigest.");
    if (digest && !image_digest_is_valid(digest))
        check_parameter(
            check, "imageDigest '" QUOTED "' must be sha256: followed by 64 hex digits.", digest);
    if (tag && !image_tag_is_valid(tag))
        check_parameter(check, "'" QUOTED "' is not a valid image tag.", tag);
}

void validate_describe_images(struct check *check, const void *message)
{
    const Ecr__DescribeImagesRequest *request = message;

    check_repository(check, request->repository_name);
    check_count(check, "imageIds", request->n_image_ids, 100);
    for (size_t i = 0; i < request->n_image_ids && !check->problem; i++)
        check_image(check, request->image_ids[i]);
    check_filter(check, request->filter);
    check_registry_page(check, request->has_max_results, request->max_results);
}
