/* Renders Elastic Container Registry responses. For write operations, apply has built the response
 * except for the registry's host. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/base64.h"
#include "proto/codec/message.h"
#include "server/api/ecr/api.h"
#include "server/api/ecr/describe.h"
#include "server/api/ecr/names.h"
#include "server/api/ecr/tables.h"
#include "server/api/page.h"
#include "server/api/sts/session.h"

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
                ? table_repository(render->txn, name, out)
                : TABLE_ABSENT;

    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_REPOSITORY_NOT_FOUND,
                                 REPOSITORY_ABSENT, name,
                                 registry_id ? registry_id : render->settings->account)
                 : err_up(r);
}

static Ecr__Repository *repository_new(const struct render *render, const State__Repository *record)
{
    Ecr__Repository *repository = repository_describe(render->settings, record);

    set_uri(render, repository);
    return repository;
}

struct repositories {
    struct render *render;
    size_t left;
};

static int each_repository(void *context, const State__Repository *record)
{
    struct repositories *page = context;
    Ecr__DescribeRepositoriesResponse *response = page->render->response;
    const char *last;

    if (page->left-- > 0) {
        ADD(response, repositories, repository_new(page->render, record));
        return WALK_CONTINUE;
    }
    last = response->repositories[response->n_repositories - 1]->repository_name;
    response->next_token = page_token("DescribeRepositories", (struct bytes){last, strlen(last)});
    return WALK_STOP;
}

/* Decode a token into the name after which the page starts; "" for the first page. */
static int read_page(struct render *render, const char *listing, const char *token,
                     char out[PAGE_POSITION_MAX + 1])
{
    size_t len = 0;

    if (token && *token && page_position(listing, token, (uint8_t *)out, &len) != 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid parameter at 'nextToken'.");
    out[len] = '\0';
    return 0;
}

int render_describe_repositories(struct render *render)
{
    const Ecr__DescribeRepositoriesRequest *request = render->request;
    Ecr__DescribeRepositoriesResponse *response = render->response;
    struct repositories page = {render, request->has_max_results ? (size_t)request->max_results
                                                                 : (size_t)PAGE_DEFAULT};
    char after[PAGE_POSITION_MAX + 1];
    int r = 0;

    for (size_t i = 0; i < request->n_repository_names && r == 0; i++) {
        scope(repository_record_free) State__Repository *record = NULL;

        r = find(render, request->registry_id, request->repository_names[i], &record);
        if (r == 0)
            ADD(response, repositories, repository_new(render, record));
    }
    if (r == 0 && request->n_repository_names == 0)
        r = read_page(render, "DescribeRepositories", request->next_token, after);
    if (r != 0 || request->n_repository_names > 0 ||
        !registry_is_own(render->settings, request->registry_id))
        return render_up(r);
    return err_up(table_repositories(render->txn, after, each_repository, &page));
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

/* ---- images */

static bool matches_filter(const Ecr__ImageFilter *filter, const State__RepositoryImage *image)
{
    const char *status = filter && filter->tag_status ? filter->tag_status : "ANY";

    return strcmp(status, "ANY") == 0 || (image->n_tags > 0) == (strcmp(status, "TAGGED") == 0);
}

static Ecr__ImageIdentifier *identifier_new(const char *digest, const char *tag)
{
    Ecr__ImageIdentifier *identifier = mem_new(Ecr__ImageIdentifier);

    ecr__image_identifier__init(identifier);
    identifier->image_digest = mem_string(digest);
    identifier->image_tag = tag ? mem_string(tag) : NULL;
    return identifier;
}

struct images {
    struct render *render;
    const State__Repository *repository;
    const Ecr__ImageFilter *filter;
    size_t left;
    char last[IMAGE_TAG_CHARS + 1]; /* The last reference listed. */
    char *next_token;
};

/* Return whether the page is full, and if so, set the token to continue after the last entry. */
static bool ends_page(struct images *page, const char *listing)
{
    if (page->left > 0) {
        page->left--;
        return false;
    }
    page->next_token = page_token(listing, (struct bytes){page->last, strlen(page->last)});
    return true;
}

static void set_last(struct images *page, const char *reference)
{
    snprintf(page->last, sizeof page->last, "%s", reference);
}

/* Each tag of an image is one entry, and so is each untagged image. */
static int list_one(void *context, const char *reference, const State__RepositoryImage *record)
{
    struct images *page = context;
    Ecr__ListImagesResponse *response = page->render->response;
    bool is_digest = reference_is_digest(reference);
    const char *status =
        page->filter && page->filter->tag_status ? page->filter->tag_status : "ANY";

    if ((is_digest && record->n_tags > 0) || strcmp(status, is_digest ? "TAGGED" : "UNTAGGED") == 0)
        return WALK_CONTINUE;
    if (ends_page(page, "ListImages"))
        return WALK_STOP;
    ADD(response, image_ids, identifier_new(record->digest, is_digest ? NULL : reference));
    set_last(page, reference);
    return WALK_CONTINUE;
}

int render_list_images(struct render *render)
{
    const Ecr__ListImagesRequest *request = render->request;
    Ecr__ListImagesResponse *response = render->response;
    scope(repository_record_free) State__Repository *record = NULL;
    struct images page = {.render = render,
                          .filter = request->filter,
                          .left = request->has_max_results ? (size_t)request->max_results
                                                           : (size_t)PAGE_DEFAULT};
    char after[PAGE_POSITION_MAX + 1];
    int r = find(render, request->registry_id, request->repository_name, &record);

    if (r == 0)
        r = read_page(render, "ListImages", request->next_token, after);
    if (r != 0)
        return render_up(r);
    r = table_repository_images(render->txn, record->name, after, list_one, &page);
    response->next_token = page.next_token;
    return err_up(r);
}

static Ecr__ImageDetail *detail_new(const struct images *page, const State__RepositoryImage *image)
{
    Ecr__ImageDetail *detail = mem_new(Ecr__ImageDetail);

    ecr__image_detail__init(detail);
    detail->registry_id = mem_string(page->render->settings->account);
    detail->repository_name = mem_string(page->repository->name);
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

static int describe_one(void *context, const char *reference, const State__RepositoryImage *record)
{
    struct images *page = context;
    Ecr__DescribeImagesResponse *response = page->render->response;

    if (!reference_is_digest(reference) || !matches_filter(page->filter, record))
        return WALK_CONTINUE;
    if (ends_page(page, "DescribeImages"))
        return WALK_STOP;
    ADD(response, image_details, detail_new(page, record));
    set_last(page, reference);
    return WALK_CONTINUE;
}

/* Describe the image with this digest or tag. If both are given, the image must match both. */
static int describe_named(const struct images *page, const Ecr__ImageIdentifier *image_id)
{
    Ecr__DescribeImagesResponse *response = page->render->response;
    const char *name = page->repository->name, *digest = image_id->image_digest;
    scope(repository_image_record_free) State__RepositoryImage *tag = NULL, *image = NULL;
    int r = 0;

    if (image_id->image_tag)
        r = table_repository_image(page->render->txn, name, image_id->image_tag, &tag);
    if (r == 0 && tag && digest && strcmp(tag->digest, digest) != 0)
        r = TABLE_ABSENT;
    if (r == 0)
        r = table_repository_image(page->render->txn, name, tag ? tag->digest : digest, &image);
    if (r > 0)
        return render_refuse(page->render, COMMAND__ERROR_CODE__ERROR_IMAGE_NOT_FOUND,
                             "The image with imageId {imageDigest:'%s', imageTag:'%s'} does not "
                             "exist within the repository with name '%s' in the registry with id "
                             "'%s'",
                             digest ? digest : "null",
                             image_id->image_tag ? image_id->image_tag : "null", name,
                             page->render->settings->account);
    if (r == 0)
        ADD(response, image_details, detail_new(page, image));
    return err_up(r);
}

int render_describe_images(struct render *render)
{
    const Ecr__DescribeImagesRequest *request = render->request;
    Ecr__DescribeImagesResponse *response = render->response;
    scope(repository_record_free) State__Repository *record = NULL;
    struct images page = {.render = render,
                          .filter = request->filter,
                          .left = request->has_max_results ? (size_t)request->max_results
                                                           : (size_t)PAGE_DEFAULT};
    char after[PAGE_POSITION_MAX + 1];
    int r = find(render, request->registry_id, request->repository_name, &record);

    page.repository = record;
    for (size_t i = 0; i < request->n_image_ids && r == 0; i++)
        r = describe_named(&page, request->image_ids[i]);
    if (r == 0)
        r = read_page(render, "DescribeImages", request->next_token, after);
    if (r != 0 || request->n_image_ids > 0)
        return render_up(r);
    r = table_repository_images(render->txn, record->name, after, describe_one, &page);
    response->next_token = page.next_token;
    return err_up(r);
}
