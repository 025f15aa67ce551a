/* Test the Elastic Container Registry API with requests as clients send them. */
#include <time.h>

#include "proto/ecr.pb-c.h"
#include "proto/limits/registry.h"
#include "server/api/sts/session.h"
#include "server/base/base64.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

#define DIGEST(c) "sha256:" c c c c c c c c c c c c c c c c
#define ONE       DIGEST("0a1b")
#define OTHER     DIGEST("2c3d")

static struct reply ecr(const char *operation, const char *body)
{
    char *head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                            "X-Amz-Target: AmazonEC2ContainerRegistry_V20150921.%s\r\n",
                            operation);
    struct reply reply = ask(head, body);

    free(head);
    return reply;
}

/* Expect status 200 and return the response. The caller must json_decref() it. */
static json_t *ecr_ok(const char *operation, const char *body)
{
    struct reply reply = ecr(operation, body);
    json_t *json = json_loads(reply.body, 0, NULL);

    ck_assert_msg(reply.status == 200, "%s %s: %d %s", operation, body, reply.status, reply.body);
    ck_assert_ptr_nonnull(json);
    free(reply.body);
    return json;
}

static void ecr_refused(const char *operation, const char *body, const char *type,
                        const char *substring)
{
    struct reply reply = ecr(operation, body);

    ck_assert_refused(&reply, 400, type, substring);
    free(reply.body);
}

static void create(const char *name, const char *more)
{
    scope(text_free) char *body = mem_format("{\"repositoryName\":\"%s\"%s}", name, more);

    json_decref(ecr_ok("CreateRepository", body));
}

/* Record an image push as a manager would; a NULL `tag` pushes by digest only. Return the error
 * code, or 0. */
static int push(const char *repository, const char *digest, const char *tag)
{
    Ecr__RecordImageRequest request = ECR__RECORD_IMAGE_REQUEST__INIT;
    Command__ChangeRepository body = COMMAND__CHANGE_REPOSITORY__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__CommandResult *result;
    int code;

    request.repository_name = (char *)(uintptr_t)repository;
    request.image_digest = (char *)(uintptr_t)digest;
    request.image_tag = (char *)(uintptr_t)tag;
    request.image_manifest_media_type = (char *)"application/vnd.oci.image.manifest.v1+json";
    request.has_image_size_in_bytes = true;
    request.image_size_in_bytes = 4096;
    body.request_case = COMMAND__CHANGE_REPOSITORY__REQUEST_RECORD_IMAGE;
    body.record_image = &request;
    command.body_case = COMMAND__COMMAND__BODY_CHANGE_REPOSITORY;
    command.change_repository = &body;
    result = world_apply(&command);
    code = result->problem ? (int)result->problem->code : 0;
    command__command_result__free_unpacked(result, NULL);
    return code;
}

TEST(a_repository_is_made_described_and_deleted)
{
    json_t *answer =
        ecr_ok("CreateRepository",
               "{\"repositoryName\":\"team/web\",\"imageTagMutability\":\"IMMUTABLE\","
               "\"imageScanningConfiguration\":{\"scanOnPush\":false},"
               "\"registryId\":\"000000000000\",\"tags\":[{\"Key\":\"team\",\"Value\":\"a\"}]}");

    ck_assert_str_eq(text_at(answer, "repository.repositoryArn"),
                     "arn:aws:ecr:us-east-1:000000000000:repository/team/web");
    ck_assert_str_eq(text_at(answer, "repository.repositoryUri"),
                     "000000000000.dkr.ecr.us-east-1.amazonaws.com/team/web");
    ck_assert_str_eq(text_at(answer, "repository.imageTagMutability"), "IMMUTABLE");
    ck_assert(!json_object_get(json_object_get(answer, "repository"), "encryptionConfiguration"));
    json_decref(answer);
    ecr_refused("CreateRepository", "{\"repositoryName\":\"team/web\"}",
                "RepositoryAlreadyExistsException", "already exists");
    answer = ecr_ok("PutImageTagMutability",
                    "{\"repositoryName\":\"team/web\",\"imageTagMutability\":\"MUTABLE\"}");
    ck_assert_str_eq(text_at(answer, "imageTagMutability"), "MUTABLE");
    json_decref(answer);
    answer = ecr_ok("DescribeRepositories", "{\"repositoryNames\":[\"team/web\"]}");
    ck_assert_str_eq(text_at(answer, "repositories.0.imageTagMutability"), "MUTABLE");
    ck_assert_ptr_nonnull(at(answer, "repositories.0.createdAt"));
    json_decref(answer);
    json_decref(ecr_ok("DeleteRepository", "{\"repositoryName\":\"team/web\"}"));
    ecr_refused("DescribeRepositories", "{\"repositoryNames\":[\"team/web\"]}",
                "RepositoryNotFoundException", "'team/web' does not exist");
    ecr_refused("DeleteRepository", "{\"repositoryName\":\"team/web\"}",
                "RepositoryNotFoundException", "registry with id '000000000000'");
}

TEST(a_repository_has_tags)
{
    static const char arn[] =
        "{\"resourceArn\":\"arn:aws:ecr:us-east-1:000000000000:repository/web\"";
    scope(text_free) char *put =
        mem_format("%s,\"tags\":[{\"Key\":\"a\",\"Value\":\"1\"},{\"Key\":\"b\"}]}", arn);
    scope(text_free) char *drop = mem_format("%s,\"tagKeys\":[\"a\"]}", arn);
    scope(text_free) char *list = mem_format("%s}", arn);
    json_t *answer;

    ecr_refused("ListTagsForResource", list, "RepositoryNotFoundException", "'web'");
    create("web", "");
    json_decref(ecr_ok("TagResource", put));
    json_decref(ecr_ok("UntagResource", drop));
    answer = ecr_ok("ListTagsForResource", list);
    ck_assert_uint_eq(count_at(answer, "tags"), 1);
    ck_assert_str_eq(text_at(answer, "tags.0.Key"), "b");
    json_decref(answer);
    ecr_refused("ListTagsForResource", "{\"resourceArn\":\"arn:aws:ecr:r:1:image/web\"}",
                "InvalidParameterException", "not a repository ARN");
}

TEST(invalid_and_unsupported_ecr_requests_are_refused_by_name)
{
    ecr_refused("CreateRepository", "{\"repositoryName\":\"Web\"}", "InvalidParameterException",
                "'Web' must have 2 to 255 lower-case letters");
    ecr_refused("CreateRepository", "{\"repositoryName\":\"a..b\"}", "InvalidParameterException",
                "lower-case letters and digits");
    ecr_refused(
        "CreateRepository",
        "{\"repositoryName\":\"web\",\"encryptionConfiguration\":{\"kmsKey\":\"alias/mine\"}}",
        "InvalidParameterException", "kmsKey");
    ecr_refused("CreateRepository",
                "{\"repositoryName\":\"web\",\"encryptionConfiguration\":{\"encryptionType\":"
                "\"KMS_DSSE\"}}",
                "InvalidParameterException", "encryptionType 'KMS_DSSE'");
    ecr_refused("CreateRepository",
                "{\"repositoryName\":\"web\",\"imageTagMutability\":\"MUTABLE_WITH_EXCLUSION\"}",
                "InvalidParameterException", "MUTABLE or IMMUTABLE");
    ecr_refused("CreateRepository", "{\"repositoryName\":\"web\",\"registryId\":\"111111111111\"}",
                "InvalidParameterException", "no registry '111111111111'");
    ecr_refused("StartImageScan", "{}", "UnknownOperationException", "StartImageScan");
}

TEST(repositories_are_listed_in_pages)
{
    scope(text_free) char *next = NULL;
    json_t *answer;

    create("api", "");
    create("web", "");
    create("worker", "");
    answer = ecr_ok("DescribeRepositories", "{\"maxResults\":2}");
    ck_assert_uint_eq(count_at(answer, "repositories"), 2);
    next = mem_format("{\"nextToken\":\"%s\"}", text_at(answer, "nextToken"));
    json_decref(answer);
    answer = ecr_ok("DescribeRepositories", next);
    ck_assert_uint_eq(count_at(answer, "repositories"), 1);
    ck_assert_str_eq(text_at(answer, "repositories.0.repositoryName"), "worker");
    ck_assert_ptr_null(at(answer, "nextToken"));
    json_decref(answer);
    ecr_refused("DescribeRepositories", "{\"nextToken\":\"x\"}", "InvalidParameterException",
                "nextToken");
}

TEST(images_are_listed_as_they_were_pushed)
{
    json_t *answer;

    create("web", "");
    ck_assert_int_eq(push("web", ONE, "v1"), 0);
    ck_assert_int_eq(push("web", ONE, "latest"), 0);
    ck_assert_int_eq(push("web", OTHER, "latest"), 0);
    answer = ecr_ok("DescribeImages",
                    "{\"repositoryName\":\"web\",\"imageIds\":[{\"imageTag\":\"latest\"}]}");
    ck_assert_str_eq(text_at(answer, "imageDetails.0.imageDigest"), OTHER);
    ck_assert_int_eq(number_at(answer, "imageDetails.0.imageSizeInBytes"), 4096);
    ck_assert_ptr_nonnull(at(answer, "imageDetails.0.imagePushedAt"));
    json_decref(answer);
    answer = ecr_ok("DescribeImages", "{\"repositoryName\":\"web\",\"imageIds\":[{\"imageDigest\":"
                                      "\"" ONE "\"}]}");
    ck_assert_uint_eq(count_at(answer, "imageDetails.0.imageTags"), 1);
    ck_assert_str_eq(text_at(answer, "imageDetails.0.imageTags.0"), "v1");
    json_decref(answer);
    ck_assert_int_eq(push("web", ONE, "latest"), 0);
    answer = ecr_ok("ListImages",
                    "{\"repositoryName\":\"web\",\"filter\":{\"tagStatus\":\"UNTAGGED\"}}");
    ck_assert_uint_eq(count_at(answer, "imageIds"), 1);
    ck_assert_str_eq(text_at(answer, "imageIds.0.imageDigest"), OTHER);
    json_decref(answer);
    answer = ecr_ok("ListImages", "{\"repositoryName\":\"web\"}");
    ck_assert_uint_eq(count_at(answer, "imageIds"), 3);
    json_decref(answer);
    answer = ecr_ok("DescribeImages",
                    "{\"repositoryName\":\"web\",\"filter\":{\"tagStatus\":\"TAGGED\"}}");
    ck_assert_uint_eq(count_at(answer, "imageDetails"), 1);
    json_decref(answer);
    ecr_refused("DescribeImages",
                "{\"repositoryName\":\"web\",\"imageIds\":[{\"imageTag\":\"v2\"}]}",
                "ImageNotFoundException", "'v2'");
}

TEST(images_are_listed_in_pages)
{
    scope(text_free) char *next = NULL;
    json_t *answer;

    create("web", "");
    ck_assert_int_eq(push("web", ONE, "v1"), 0);
    ck_assert_int_eq(push("web", OTHER, "v2"), 0);
    answer = ecr_ok("ListImages", "{\"repositoryName\":\"web\",\"maxResults\":1}");
    ck_assert_uint_eq(count_at(answer, "imageIds"), 1);
    next = mem_format("{\"repositoryName\":\"web\",\"nextToken\":\"%s\"}",
                      text_at(answer, "nextToken"));
    json_decref(answer);
    answer = ecr_ok("ListImages", next);
    ck_assert_uint_eq(count_at(answer, "imageIds"), 1);
    ck_assert_str_eq(text_at(answer, "imageIds.0.imageTag"), "v2");
    json_decref(answer);
}

TEST(images_are_described_in_pages)
{
    scope(text_free) char *next = NULL;
    json_t *first, *second;

    create("web", "");
    ck_assert_int_eq(push("web", ONE, "v1"), 0);
    ck_assert_int_eq(push("web", OTHER, "v2"), 0);
    first = ecr_ok("DescribeImages", "{\"repositoryName\":\"web\",\"maxResults\":1}");
    next = mem_format("{\"repositoryName\":\"web\",\"nextToken\":\"%s\"}",
                      text_at(first, "nextToken"));
    second = ecr_ok("DescribeImages", next);
    ck_assert_uint_eq(count_at(second, "imageDetails"), 1);
    ck_assert_str_lt(text_at(first, "imageDetails.0.imageDigest"),
                     text_at(second, "imageDetails.0.imageDigest"));
    json_decref(first);
    json_decref(second);
}

TEST(an_immutable_repository_keeps_its_tags)
{
    json_t *answer;

    create("web", ",\"imageTagMutability\":\"IMMUTABLE\"");
    ck_assert_int_eq(push("web", ONE, "v1"), 0);
    ck_assert_int_eq(push("web", ONE, "v1"), 0);
    ck_assert_int_eq(push("web", OTHER, "v1"), COMMAND__ERROR_CODE__ERROR_IMAGE_TAG_EXISTS);
    answer = ecr_ok("ListImages", "{\"repositoryName\":\"web\"}");
    ck_assert_uint_eq(count_at(answer, "imageIds"), 1);
    ck_assert_str_eq(text_at(answer, "imageIds.0.imageDigest"), ONE);
    json_decref(answer);
}

TEST(an_image_with_all_its_tags_is_pushed_again)
{
    create("web", "");
    for (unsigned i = 0; i < LIMIT_IMAGE_TAGS; i++) {
        scope(text_free) char *tag = mem_format("v%u", i);

        ck_assert_int_eq(push("web", ONE, tag), 0);
    }
    ck_assert_int_eq(push("web", ONE, "latest"), COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED);
    ck_assert_int_eq(push("web", ONE, "v7"), 0);
    ck_assert_int_eq(push("web", ONE, NULL), 0);
}

TEST(a_repository_with_images_is_deleted_by_force_alone)
{
    json_t *answer;

    create("web", "");
    create("web2", "");
    ck_assert_int_eq(push("web", ONE, "v1"), 0);
    ck_assert_int_eq(push("web2", ONE, NULL), 0);
    ck_assert_int_eq(push("none", ONE, NULL), COMMAND__ERROR_CODE__ERROR_REPOSITORY_NOT_FOUND);
    ecr_refused("DeleteRepository", "{\"repositoryName\":\"web\"}", "RepositoryNotEmptyException",
                "still contains images");
    json_decref(ecr_ok("DeleteRepository", "{\"repositoryName\":\"web\",\"force\":true}"));
    create("web", "");
    answer = ecr_ok("ListImages", "{\"repositoryName\":\"web\"}");
    ck_assert_uint_eq(count_at(answer, "imageIds"), 0);
    json_decref(answer);
    answer = ecr_ok("ListImages", "{\"repositoryName\":\"web2\"}");
    ck_assert_uint_eq(count_at(answer, "imageIds"), 1);
    json_decref(answer);
}

TEST(a_login_is_base64_of_a_user_and_a_password)
{
    json_t *answer = ecr_ok("GetAuthorizationToken", "{}");
    scope(buffer_fini) struct buffer pair = {0};

    ck_assert_str_eq(text_at(answer, "authorizationData.0.proxyEndpoint"),
                     "https://000000000000.dkr.ecr.us-east-1.amazonaws.com");
    ck_assert(base64_read(text_at(answer, "authorizationData.0.authorizationToken"), &pair));
    ck_assert_int_eq(memcmp(pair.base, "AWS:", 4), 0);
    ck_assert(json_number_value(at(answer, "authorizationData.0.expiresAt")) >
              (double)time(NULL) + LOGIN_S - 60);
    json_decref(answer);
    ecr_refused("GetAuthorizationToken", "{\"registryIds\":[\"111111111111\"]}",
                "InvalidParameterException", "no registry '111111111111'");
}

SUITE(.set_up = world_open, .tear_down = world_close);
