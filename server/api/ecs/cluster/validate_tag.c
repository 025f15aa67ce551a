#include "proto/arn/arn_resource.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/validate_check.h"

static void check_resource(struct check *check, const char *arn)
{
    scope(arn_resource_fini) struct arn_resource resource = {0};

    if (!arn || !*arn)
        check_parameter(check, "Resource ARN cannot be empty.");
    else if (arn_parse_resource(arn, &resource) == ARN_MALFORMED)
        check_parameter(check, "Invalid arn syntax");
    else if (resource.kind >= ARN_SERVICE && !resource.cluster)
        check_parameter(check, "Long arn format must be used for tagging operations");
}

void validate_tag_resource(struct check *check, const void *message)
{
    const Ecs__TagResourceRequest *request = message;

    check_resource(check, request->resource_arn);
    if (request->n_tags == 0)
        check_parameter(check, "Tags can not be empty.");
    check_tags(check, request->n_tags, request->tags);
}

void validate_untag_resource(struct check *check, const void *message)
{
    const Ecs__UntagResourceRequest *request = message;

    check_resource(check, request->resource_arn);
    if (request->n_tag_keys == 0)
        check_parameter(check, "Tag keys can not be empty.");
    check_count(check, "tagKeys", request->n_tag_keys, LIMIT_TAGS);
    for (size_t i = 0; i < request->n_tag_keys; i++)
        check_tag_key(check, request->tag_keys[i]);
}

void validate_list_tags_for_resource(struct check *check, const void *message)
{
    const Ecs__ListTagsForResourceRequest *request = message;

    check_resource(check, request->resource_arn);
}
