/* Renders Elastic Container Registry responses. For write operations, apply has built the response
 * except for the registry's host. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/kit/fields.h"
#include "server/api/kit/paging.h"
#include "server/api/sts/session.h"
#include "server/api/text.h"
#include "server/base/base64.h"
#include "server/base/text.h"
#include "server/services/ecr/api/api.h"
#include "server/services/ecr/api/describe.h"
#include "server/services/ecr/api/names.h"
#include "server/services/ecr/api/tables.h"

enum { PAGE_DEFAULT = 100 }; /* Default page size. */

/* ---- GetAuthorizationToken */

/* Fill in the contents of the password: the caller's current identity. Borrows from the caller and
 * its session. */
static void describe_caller(const struct render *render, Sts__Session *out)
{
    const struct caller *caller = render->caller;

    if (render->session)
        *out = *render->session;
    else if (*caller->key)
        out->key = (char *)(uintptr_t)caller->key;
    SET(out, expires_ms, render->now_ms + LOGIN_S * 1000);
    if (!out->has_issued_ms)
        SET(out, issued_ms, render->now_ms);
}

static int add_login(struct render *render, Ecr__GetAuthorizationTokenResponse *response)
{
    scope(buffer_fini) struct buffer token = {0};
    scope(text_free) char *password = NULL, *pair = NULL, *host = NULL;
    Ecr__AuthorizationData *data;
    Sts__Session session = STS__SESSION__INIT;
    int r;

    describe_caller(render, &session);
    r = login_issue(render->settings, &session, render->random_fill, &password);
    if (r < 0)
        return err_up(r);
    pair = mem_format("AWS:%s", password);
    base64_append((struct bytes){pair, strlen(pair)}, &token);
    host = registry_host(render->settings, render->registry);
    data = mem_new(Ecr__AuthorizationData);
    ecr__authorization_data__init(data);
    data->authorization_token = mem_string(buffer_text(&token));
    data->proxy_endpoint = mem_format("https://%s", host);
    SET_TIME(data, expires_at, session.expires_ms);
    ADD(response, authorization_data, data);
    return 0;
}

int render_get_authorization_token(struct render *render)
{
    const Ecr__GetAuthorizationTokenRequest *request = render->request;

    for (size_t i = 0; i < request->n_registry_ids; i++)
        if (!registry_is_own(render->settings, request->registry_ids[i]))
            return render_refuse(
                render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                "There is no registry '%.12s' in this cluster: its registry is %s.",
                request->registry_ids[i], render->settings->account);
    return err_up(add_login(render, render->response));
}

/* ---- repositories */

static void set_uri(const struct render *render, Ecr__Repository *repository)
{
    scope(text_free) char *host = registry_host(render->settings, render->registry);

    repository->repository_uri = mem_format("%s/%s", host, repository->repository_name);
}

int render_create_repository(struct render *render)
{
    Ecr__CreateRepositoryResponse *response = render->response;
    int r = render_managed(render);

    if (r == 0 && response->repository)
        set_uri(render, response->repository);
    return render_up(r);
}

int render_delete_repository(struct render *render)
{
    Ecr__DeleteRepositoryResponse *response = render->response;
    int r = render_managed(render);

    if (r == 0 && response->repository)
        set_uri(render, response->repository);
    return render_up(r);
}

static int find(struct render *render, const char *registry_id, const char *name,
                State__Repository **out)
{
    int r = registry_is_own(render->settings, registry_id)
                ? table_get(render->txn, &repository_table, key_text(name), out)
                : TABLE_ABSENT;

    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_REPOSITORY_NOT_FOUND,
                                 REPOSITORY_ABSENT, name,
                                 registry_id ? registry_id : render->settings->account)
                 : err_up(r);
}

static Ecr__Repository *repository_new(const struct render *render,
                                       enum registry_encryption registry,
                                       const State__Repository *record)
{
    Ecr__Repository *repository = repository_describe(render->settings, registry, record);

    set_uri(render, repository);
    return repository;
}

static int list_repositories(struct render *render, enum registry_encryption registry)
{
    const Ecr__DescribeRepositoriesRequest *request = render->request;
    Ecr__DescribeRepositoriesResponse *response = render->response;
    scope(page_fini) struct page page =
        page_begin(render, scan_all(render->txn, &repository_table),
                   text_or(request->next_token, NULL), PAGE_SIZE_OR(request, PAGE_DEFAULT));
    State__Repository *record;

    while (registry_is_own(render->settings, request->registry_id) && page_next(&page, &record))
        ADD(response, repositories, repository_new(render, registry, record));
    return render_up(page_end(&page, &response->next_token));
}

int render_describe_repositories(struct render *render)
{
    const Ecr__DescribeRepositoriesRequest *request = render->request;
    Ecr__DescribeRepositoriesResponse *response = render->response;
    enum registry_encryption registry;
    int r = registry_encryption_get(render->txn, &registry);

    if (r == 0 && request->n_repository_names == 0)
        return render_up(list_repositories(render, registry));
    for (size_t i = 0; i < request->n_repository_names && r == 0; i++) {
        scope(repository_record_free) State__Repository *record = NULL;

        r = find(render, request->registry_id, request->repository_names[i], &record);
        if (r == 0)
            ADD(response, repositories, repository_new(render, registry, record));
    }
    return render_up(r);
}

int render_list_tags_of_repository(struct render *render)
{
    const Ecr__ListTagsForResourceRequest *request = render->request;
    Ecr__ListTagsForResourceResponse *response = render->response;
    scope(repository_record_free) State__Repository *record = NULL;
    int r = find(render, NULL, repository_of_arn(request->resource_arn), &record);

    if (r != 0)
        return render_up(r);
    MOVE_LIST(response, tags, record, tags);
    return 0;
}

int render_repository_policy(struct render *render)
{
    scope(repository_record_free) State__Repository *record = NULL;
    const char *policy;
    int r = find(render, field_text(render->request, "registry_id"),
                 field_text(render->request, "repository_name"), &record);

    if (r != 0)
        return render_up(r);
    policy = *repository_policy_for(record, render->response);
    if (!*policy)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             REPOSITORY_POLICY_ABSENT, record->name);
    repository_policy_describe(render->settings, record->name, policy, render->response);
    return 0;
}

/* ---- images */

static bool matches_filter(const Ecr__ImageFilter *filter, bool is_tagged)
{
    return !filter || !text_equals(filter->tag_status, is_tagged ? "UNTAGGED" : "TAGGED");
}

static Ecr__ImageIdentifier *identifier_new(const char *digest, const char *tag)
{
    Ecr__ImageIdentifier *identifier = mem_new(Ecr__ImageIdentifier);

    ecr__image_identifier__init(identifier);
    identifier->image_digest = mem_string(digest);
    identifier->image_tag = tag ? mem_string(tag) : NULL;
    return identifier;
}

/* Start a page of a repository's images. A position is only a reference, not a whole key. */
static struct page images_begin(struct render *render, const char *repository, const char *token,
                                size_t size)
{
    struct page page =
        page_begin(render, scan_images(render->txn, repository), text_or(token, NULL), size);

    page.scan.key = key_texts(repository, page_after_text(&page));
    return page;
}

/* Each tag of an image is one entry, and so is each untagged image. */
int render_list_images(struct render *render)
{
    const Ecr__ListImagesRequest *request = render->request;
    Ecr__ListImagesResponse *response = render->response;
    scope(repository_record_free) State__Repository *record = NULL;
    scope(page_fini) struct page page = {0};
    State__RepositoryImage *image;
    int r = find(render, request->registry_id, request->repository_name, &record);

    if (r != 0)
        return render_up(r);
    page = images_begin(render, record->name, request->next_token,
                        PAGE_SIZE_OR(request, PAGE_DEFAULT));
    while (!page.more && scan_next(&page.scan, &image)) {
        const char *reference = scanned_reference(&page.scan);
        bool is_tag = !reference_is_digest(reference);

        if ((is_tag || image->n_tags == 0) && matches_filter(request->filter, is_tag) &&
            page_accept_text(&page, reference))
            ADD(response, image_ids, identifier_new(image->digest, is_tag ? reference : NULL));
    }
    return page_end(&page, &response->next_token);
}

static Ecr__ImageDetail *detail_new(const struct render *render, const char *repository,
                                    const State__RepositoryImage *image)
{
    Ecr__ImageDetail *detail = mem_new(Ecr__ImageDetail);

    ecr__image_detail__init(detail);
    detail->registry_id = mem_string(render->settings->account);
    detail->repository_name = mem_string(repository);
    detail->image_digest = mem_string(image->digest);
    for (size_t i = 0; i < image->n_tags; i++)
        ADD(detail, image_tags, mem_string(image->tags[i]));
    if (image->size > 0)
        SET(detail, image_size_in_bytes, (int64_t)image->size);
    SET_TIME(detail, image_pushed_at, image->pushed_ms);
    if (*image->media_type)
        detail->image_manifest_media_type = mem_string(image->media_type);
    return detail;
}

/* Get the image with this digest or tag. If both are given, the image must match both. */
static int find_image(struct render *render, const char *name, const Ecr__ImageIdentifier *image_id,
                      State__RepositoryImage **out)
{
    const char *digest = image_id->image_digest;
    scope(repository_image_record_free) State__RepositoryImage *tag = NULL;
    int r = 0;

    if (image_id->image_tag)
        r = table_repository_image(render->txn, name, image_id->image_tag, &tag);
    if (r == 0 && tag && digest && strcmp(tag->digest, digest) != 0)
        r = TABLE_ABSENT;
    if (r == 0)
        r = table_repository_image(render->txn, name, tag ? tag->digest : digest, out);
    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_IMAGE_NOT_FOUND,
                             "The image with imageId {imageDigest:'%s', imageTag:'%s'} does not "
                             "exist within the repository with name '%s' in the registry with id "
                             "'%s'",
                             digest ? digest : "null",
                             image_id->image_tag ? image_id->image_tag : "null", name,
                             render->settings->account);
    return err_up(r);
}

static int describe_named(struct render *render, const char *name,
                          const Ecr__ImageIdentifier *image_id)
{
    Ecr__DescribeImagesResponse *response = render->response;
    scope(repository_image_record_free) State__RepositoryImage *image = NULL;
    int r = find_image(render, name, image_id, &image);

    if (r == 0)
        ADD(response, image_details, detail_new(render, name, image));
    return render_up(r);
}

int render_describe_images(struct render *render)
{
    const Ecr__DescribeImagesRequest *request = render->request;
    Ecr__DescribeImagesResponse *response = render->response;
    scope(repository_record_free) State__Repository *record = NULL;
    scope(page_fini) struct page page = {0};
    State__RepositoryImage *image;
    int r = find(render, request->registry_id, request->repository_name, &record);

    for (size_t i = 0; i < request->n_image_ids && r == 0; i++)
        r = describe_named(render, record->name, request->image_ids[i]);
    if (r != 0)
        return render_up(r);
    page = images_begin(render, record->name, request->next_token,
                        PAGE_SIZE_OR(request, PAGE_DEFAULT));
    while (request->n_image_ids == 0 && !page.more && scan_next(&page.scan, &image))
        if (reference_is_digest(scanned_reference(&page.scan)) &&
            matches_filter(request->filter, image->n_tags > 0) &&
            page_accept_text(&page, image->digest))
            ADD(response, image_details, detail_new(render, record->name, image));
    return page_end(&page, &response->next_token);
}

/* FAILED ends the SDKs' waiters with an error. An empty list of findings would read as clean. */
int render_scan_findings(struct render *render)
{
    const Ecr__DescribeImageScanFindingsRequest *request = render->request;
    Ecr__DescribeImageScanFindingsResponse *response = render->response;
    scope(repository_record_free) State__Repository *record = NULL;
    scope(repository_image_record_free) State__RepositoryImage *image = NULL;
    int r = find(render, request->registry_id, request->repository_name, &record);

    if (r == 0)
        r = find_image(render, record->name, request->image_id, &image);
    if (r != 0)
        return render_up(r);
    if (text_or(request->next_token, NULL))
        return page_refuse(render);
    response->registry_id = mem_string(render->settings->account);
    response->repository_name = mem_string(record->name);
    response->image_id = identifier_new(image->digest, request->image_id->image_tag);
    response->image_scan_status = (void *)message_new(&ecr__image_scan_status__descriptor);
    response->image_scan_status->status = mem_string("FAILED");
    response->image_scan_status->description = mem_string(
        "Cais does not scan images: nothing is known about this image's vulnerabilities.");
    return 0;
}
