/* ChangeRepository: applies the Elastic Container Registry's write operations and builds their
 * responses. */
#include <string.h>

#include "proto/limits/registry.h"
#include "server/api/kit/resource.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/api/state/deletions.h"
#include "server/api/state/quota.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"
#include "server/services/ecr/api/api.h"
#include "server/services/ecr/api/describe.h"
#include "server/services/ecr/api/names.h"
#include "server/services/ecr/api/stored.h"
#include "server/services/ecr/api/tables.h"

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

/* `registry_id` comes from the request; NULL means this registry. */
static int find(struct apply *a, const char *registry_id, const char *name, State__Repository **out)
{
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = registry_is_own(settings, registry_id)
                ? table_get(a->txn, &repository_table, key_text(name), out)
                : TABLE_ABSENT;
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_REPOSITORY_NOT_FOUND, REPOSITORY_ABSENT,
                            name ? name : "", registry_id ? registry_id : settings->account);
    return err_up(r);
}

/* ---- CreateRepository, DeleteRepository */

static int set_encryption(struct apply *a, const Ecr__CreateRepositoryRequest *request,
                          enum registry_encryption registry, State__Repository *record)
{
    const Ecr__EncryptionConfiguration *requested = request->encryption_configuration;

    if (requested && text_equals(requested->encryption_type, "KMS"))
        text_set(&record->kms_key, text_or(requested->kms_key, "alias/aws/ecr"));
    if (apply_is_before(a, LEVEL_ENCRYPTION))
        return 0;
    if (requested && registry != REGISTRY_ENCRYPTED)
        return invalid(a, "encryptionConfiguration: " REGISTRY_NOT_ENCRYPTED);
    record->encryption = requested ? STATE__REPOSITORY_ENCRYPTION__REPOSITORY_ENCRYPTION_REQUESTED
                                   : STATE__REPOSITORY_ENCRYPTION__REPOSITORY_ENCRYPTION_NONE;
    return 0;
}

static int create(struct apply *a, const Ecr__CreateRepositoryRequest *request)
{
    Ecr__CreateRepositoryResponse response = ECR__CREATE_REPOSITORY_RESPONSE__INIT;
    scope(repository_record_free) State__Repository *record = NULL;
    const State__Settings *settings;
    const char *name = request->repository_name;
    enum registry_encryption registry;
    int r = apply_settings(a, &settings);

    if (r >= 0)
        r = registry_encryption_get(a->txn, &registry);
    if (r < 0)
        return err_up(r);
    if (!name || !repository_name_is_valid(name))
        return invalid(a, "The repository name is missing or invalid.");
    if (!registry_is_own(settings, request->registry_id))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "There is no registry '%.12s' in this cluster: its registry is %s.",
                            request->registry_id, settings->account);
    r = table_has(a->txn, &repository_table, key_text(name));
    if (r < 0)
        return err_up(r);
    if (r == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_REPOSITORY_EXISTS,
                            "The repository with name '%s' already exists in the registry with id "
                            "'%s'",
                            name, settings->account);
    r = quota_check(a, &repository_table);
    if (r != 0)
        return out_up(r);
    record = mem_new(State__Repository);
    state__repository__init(record);
    text_set(&record->name, name);
    record->created_ms = a->now_ms;
    record->immutable = repository_is_immutable(request->image_tag_mutability);
    record->scan_on_push = request->image_scanning_configuration &&
                           request->image_scanning_configuration->scan_on_push;
    r = set_encryption(a, request, registry, record);
    if (r == 0)
        r = tags_change(a, NULL, record, request);
    if (r != 0)
        return out_up(r);
    response.repository = repository_describe(settings, registry, record);
    apply_answer(a, &response.base);
    ecr__repository__free_unpacked(response.repository, NULL);
    return err_up(table_put(a->txn, &repository_table, record));
}

static int delete_repository(struct apply *a, const Ecr__DeleteRepositoryRequest *request)
{
    Ecr__DeleteRepositoryResponse response = ECR__DELETE_REPOSITORY_RESPONSE__INIT;
    scope(repository_record_free) State__Repository *record = NULL;
    const State__Settings *settings;
    scope(scan_fini) struct scan images = {0};
    State__RepositoryImage *image;
    enum registry_encryption registry;
    int r = find(a, request->registry_id, request->repository_name, &record);

    if (r == 0)
        r = apply_settings(a, &settings);
    if (r == 0)
        r = registry_encryption_get(a->txn, &registry);
    if (r != 0)
        return out_up(r);
    images = scan_images(a->txn, record->name);
    if (scan_next(&images, &image) && !request->force)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_REPOSITORY_NOT_EMPTY,
                            "The repository with name '%s' in registry with id '%s' cannot be "
                            "deleted because it still contains images",
                            record->name, settings->account);
    if (images.error < 0)
        return err_up(images.error);
    response.repository = repository_describe(settings, registry, record);
    apply_answer(a, &response.base);
    ecr__repository__free_unpacked(response.repository, NULL);
    r = deletion_begin(a, TABLE_REPOSITORY_IMAGE, &images.prefix);
    return r < 0 ? err_up(r) : err_up(table_del(a->txn, &repository_table, record));
}

/* ---- settings, policies and tags */

static int put_mutability(struct apply *a, const Ecr__PutImageTagMutabilityRequest *request)
{
    Ecr__PutImageTagMutabilityResponse response = ECR__PUT_IMAGE_TAG_MUTABILITY_RESPONSE__INIT;
    scope(repository_record_free) State__Repository *record = NULL;
    const State__Settings *settings;
    int r = find(a, request->registry_id, request->repository_name, &record);

    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return out_up(r);
    record->immutable = repository_is_immutable(request->image_tag_mutability);
    response.registry_id = settings->account;
    response.repository_name = record->name;
    response.image_tag_mutability = (char *)(uintptr_t)repository_mutability(record);
    apply_answer(a, &response.base);
    return err_up(table_put(a->txn, &repository_table, record));
}

static int put_scanning(struct apply *a, const Ecr__PutImageScanningConfigurationRequest *request)
{
    Ecr__PutImageScanningConfigurationResponse response =
        ECR__PUT_IMAGE_SCANNING_CONFIGURATION_RESPONSE__INIT;
    Ecr__ImageScanningConfiguration *scanning = request->image_scanning_configuration;
    scope(repository_record_free) State__Repository *record = NULL;
    const State__Settings *settings;
    int r = find(a, request->registry_id, request->repository_name, &record);

    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return out_up(r);
    record->scan_on_push = scanning && scanning->scan_on_push;
    response.registry_id = settings->account;
    response.repository_name = record->name;
    response.image_scanning_configuration = scanning;
    apply_answer(a, &response.base);
    return err_up(table_put(a->txn, &repository_table, record));
}

/* Set the repository or lifecycle policy, or delete it if `document` is NULL. */
static int set_policy(struct apply *a, const ProtobufCMessage *request, const char *document)
{
    scope(message_free) ProtobufCMessage *response =
        message_new(operation_of_request(request->descriptor)->response);
    scope(repository_record_free) State__Repository *record = NULL;
    const State__Settings *settings;
    char **policy;
    int r = find(a, field_text(request, "registry_id"), field_text(request, "repository_name"),
                 &record);

    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return out_up(r);
    policy = repository_policy_for(record, response);
    if (!document && !**policy)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            REPOSITORY_POLICY_ABSENT, record->name);
    repository_policy_describe(settings, record->name, text_or(document, *policy), response);
    apply_answer(a, response);
    text_set(policy, document);
    return err_up(table_put(a->txn, &repository_table, record));
}

static int change_tags(struct apply *a, const ProtobufCMessage *request)
{
    scope(repository_record_free) State__Repository *record = NULL;
    int r = find(a, NULL, repository_of_arn(field_text(request, "resource_arn")), &record);

    if (r == 0)
        r = tags_change(a, "TooManyTagsException", record, request);
    return r != 0 ? out_up(r) : err_up(table_put(a->txn, &repository_table, record));
}

/* ---- RecordImage, ExpireImage */

static void drop_tag(State__RepositoryImage *image, const char *tag)
{
    size_t kept = 0;

    for (size_t i = 0; i < image->n_tags; i++) {
        if (strcmp(image->tags[i], tag) == 0)
            free(image->tags[i]);
        else
            image->tags[kept++] = image->tags[i];
    }
    image->n_tags = kept;
}

/* Remove the tag from any other image that has it. */
static int release_tag(struct apply *a, const State__Repository *repository, const char *tag,
                       const char *digest)
{
    scope(repository_image_record_free) State__RepositoryImage *holder = NULL, *image = NULL;
    int r = table_repository_image(a->txn, repository->name, tag, &holder);

    if (r != 0 || strcmp(holder->digest, digest) == 0)
        return r < 0 ? err_up(r) : 0;
    if (repository->immutable)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_IMAGE_TAG_EXISTS, TAG_EXISTS, tag,
                            repository->name);
    r = table_repository_image(a->txn, repository->name, holder->digest, &image);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    drop_tag(image, tag);
    return err_up(table_put_at(a->txn, &repository_image_table,
                               key_texts(repository->name, image->digest), image));
}

static int find_image(struct apply *a, const Ecr__RecordImageRequest *request,
                      State__RepositoryImage **out)
{
    State__RepositoryImage *image;
    int r = table_repository_image(a->txn, request->repository_name, request->image_digest, out);

    if (r <= 0)
        return err_up(r);
    *out = image = mem_new(State__RepositoryImage);
    state__repository_image__init(image);
    text_set(&image->digest, request->image_digest);
    text_set(&image->media_type,
             request->image_manifest_media_type ? request->image_manifest_media_type : "");
    image->size = request->has_image_size_in_bytes ? (uint64_t)request->image_size_in_bytes : 0;
    image->pushed_ms = a->now_ms;
    text_set(&image->subject, request->subject);
    for (size_t i = 0; i < request->n_children; i++)
        ADD(image, children, mem_string(request->children[i]));
    return 0;
}

static int put_tag(struct apply *a, const char *repository, State__RepositoryImage *image,
                   const char *tag)
{
    State__RepositoryImage pointer = STATE__REPOSITORY_IMAGE__INIT;

    drop_tag(image, tag);
    ADD(image, tags, mem_string(tag));
    pointer.digest = image->digest;
    return err_up(
        table_put_at(a->txn, &repository_image_table, key_texts(repository, tag), &pointer));
}

static int check_old_images_gone(struct apply *a, const char *repository)
{
    struct key images = key_under(repository);

    return out_up(deletion_check_done(a, TABLE_REPOSITORY_IMAGE, &images,
                                      "images of a deleted repository with this name"));
}

/* `stored` is NULL for an image in the operator's registry. */
static int record_image(struct apply *a, const Ecr__RecordImageRequest *request,
                        const Operator__RecordStoredImageRequest *stored)
{
    scope(repository_record_free) State__Repository *repository = NULL;
    scope(repository_image_record_free) State__RepositoryImage *image = NULL;
    const char *tag = request->image_tag;
    int r;

    if (!request->image_digest || !image_digest_is_valid(request->image_digest) ||
        (tag && !image_tag_is_valid(tag)))
        return invalid(a, "The image digest or tag is missing or invalid.");
    r = find(a, NULL, request->repository_name, &repository);
    if (r == 0)
        r = check_old_images_gone(a, repository->name);
    if (r == 0)
        r = quota_check(a, &repository_image_table);
    if (r == 0)
        r = find_image(a, request, &image);
    if (r == 0 && tag && image->n_tags >= LIMIT_IMAGE_TAGS &&
        !text_in_array(tag, image->tags, image->n_tags))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "An image can have at most %u tags.", LIMIT_IMAGE_TAGS);
    if (r == 0 && tag)
        r = release_tag(a, repository, tag, request->image_digest);
    if (r == 0 && tag)
        r = put_tag(a, repository->name, image, tag);
    if (r != 0)
        return out_up(r);
    if (stored && image->n_blobs == 0) {
        ADD(image, blobs, mem_string(image->digest));
        for (size_t i = 0; i < stored->n_blobs; i++)
            ADD(image, blobs, mem_string(stored->blobs[i]));
    }
    return err_up(table_put_at(a->txn, &repository_image_table,
                               key_texts(repository->name, image->digest), image));
}

static int record_stored_image(struct apply *a, const Operator__RecordStoredImageRequest *stored)
{
    Ecr__RecordImageRequest request = ECR__RECORD_IMAGE_REQUEST__INIT;

    for (size_t i = 0; i < stored->n_blobs; i++)
        if (!image_digest_is_valid(stored->blobs[i]))
            return invalid(a, "A blob's digest is invalid.");
    request.repository_name = stored->repository_name;
    request.image_digest = stored->image_digest;
    request.image_tag = stored->image_tag;
    request.image_manifest_media_type = (char *)STORED_MANIFEST_TYPE;
    SET(&request, image_size_in_bytes, stored->image_size_in_bytes);
    return out_up(record_image(a, &request, stored));
}

static int expire_image(struct apply *a, const Ecr__ExpireImageRequest *request)
{
    scope(repository_image_record_free) State__RepositoryImage *image = NULL;
    const char *name = request->repository_name, *digest = request->image_digest;
    int r;

    if (!name || !repository_name_is_valid(name) || !digest || !image_digest_is_valid(digest))
        return invalid(a, "The repository name or image digest is missing or invalid.");
    r = table_repository_image(a->txn, name, digest, &image);
    for (size_t i = 0; r == 0 && i < image->n_tags; i++)
        r = table_del_at(a->txn, &repository_image_table, key_texts(name, image->tags[i]));
    if (r == 0)
        r = table_del_at(a->txn, &repository_image_table, key_texts(name, digest));
    return r < 0 ? err_up(r) : 0;
}

int apply_change_repository(struct apply *a, const void *message)
{
    const Command__ChangeRepository *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_REPOSITORY__REQUEST_CREATE_REPOSITORY:
        return out_up(create(a, body->create_repository));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_DELETE_REPOSITORY:
        return out_up(delete_repository(a, body->delete_repository));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_PUT_IMAGE_TAG_MUTABILITY:
        return out_up(put_mutability(a, body->put_image_tag_mutability));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_TAG_RESOURCE:
        return out_up(change_tags(a, &body->tag_resource->base));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_UNTAG_RESOURCE:
        return out_up(change_tags(a, &body->untag_resource->base));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_RECORD_IMAGE:
        return out_up(record_image(a, body->record_image, NULL));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_RECORD_STORED_IMAGE:
        return out_up(record_stored_image(a, body->record_stored_image));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_SET_REPOSITORY_POLICY:
        return out_up(set_policy(a, &body->set_repository_policy->base,
                                 body->set_repository_policy->policy_text));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_DELETE_REPOSITORY_POLICY:
        return out_up(set_policy(a, &body->delete_repository_policy->base, NULL));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_PUT_LIFECYCLE_POLICY:
        return out_up(set_policy(a, &body->put_lifecycle_policy->base,
                                 body->put_lifecycle_policy->lifecycle_policy_text));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_DELETE_LIFECYCLE_POLICY:
        return out_up(set_policy(a, &body->delete_lifecycle_policy->base, NULL));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_PUT_IMAGE_SCANNING_CONFIGURATION:
        return out_up(put_scanning(a, body->put_image_scanning_configuration));
    case COMMAND__CHANGE_REPOSITORY__REQUEST_EXPIRE_IMAGE:
        return out_up(expire_image(a, body->expire_image));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER,
                            "The command has an unknown request type.");
    }
}
