#include "proto/ecr.pb-c.h"
#include "server/api/ecr/api.h"
#include "server/api/operation.h"

#define TARGET "AmazonEC2ContainerRegistry_V20150921."

#define OPERATION(Name, name)                                                                      \
    &registry_api, TARGET #Name, &ecr__##name##_request__descriptor,                               \
        &ecr__##name##_response__descriptor

static const struct operation operations[] = {
    {OPERATION(GetAuthorizationToken, get_authorization_token), validate_get_authorization_token,
     render_get_authorization_token, .kind = OPERATION_READS, .access = access_any,
     .record = RECORD_ALWAYS},
    {OPERATION(CreateRepository, create_repository), validate_create_repository,
     render_create_repository, .kind = OPERATION_CHANGES, .grows = true},
    {OPERATION(DeleteRepository, delete_repository), validate_delete_repository,
     render_delete_repository, .kind = OPERATION_CHANGES},
    {OPERATION(DescribeRepositories, describe_repositories), validate_describe_repositories,
     render_describe_repositories, .kind = OPERATION_READS},
    {OPERATION(PutImageTagMutability, put_image_tag_mutability), validate_put_image_tag_mutability,
     render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(TagResource, tag_resource), validate_tag_repository, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(UntagResource, untag_resource), validate_untag_repository, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(ListTagsForResource, list_tags_for_resource), validate_list_tags_of_repository,
     render_list_tags_of_repository, .kind = OPERATION_READS},
    {OPERATION(ListImages, list_images), validate_list_images, render_list_images,
     .kind = OPERATION_READS},
    {OPERATION(DescribeImages, describe_images), validate_describe_images, render_describe_images,
     .kind = OPERATION_READS},
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_VALIDATION, "InvalidParameterException"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_REPOSITORY, apply_change_repository},
};

static const struct record_row records[] = {
    {TABLE_REPOSITORY, &state__repository__descriptor},
    {TABLE_REPOSITORY_IMAGE, &state__repository_image__descriptor},
};

const struct api_definition registry_api = {
    .service = "ecr",
    .target = TARGET,
    .prefix = TARGET,
    .access = access_repository,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_ROWS(records, record_count),
    .check = check_repositories,
};
