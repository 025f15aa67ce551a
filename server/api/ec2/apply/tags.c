/* Tags of network resources. Unlike ECS, EC2 allows any characters in them. */
#include "proto/limits/ecs.h"
#include "server/api/ec2/apply/change.h"
#include "server/api/kit/tag_list.h"
#include "server/base/text.h"
#include "server/model/task/task_network.h"

enum { RESOURCES_MAX = 1000 };

/* ---- validation */

static void check_tag(struct check *check, const void *message)
{
    const Ec2__Tag *tag = message;

    if (!is_given(tag->key) || count_characters(tag->key) > LIMIT_TAG_KEY_CHARS ||
        count_characters(tag->value) > LIMIT_TAG_VALUE_CHARS)
        check_parameter(check,
                        "A tag key must have 1 to %u characters, and a tag value at most %u.",
                        LIMIT_TAG_KEY_CHARS, LIMIT_TAG_VALUE_CHARS);
    else
        check_tag_key(check, tag->key);
}

static const struct field_rule tag_list_rules[] = {
    {"tag", .max = LIMIT_TAGS, .error = "A resource can have at most {max} tags.",
     .error_name = "TagLimitExceeded", .check = check_tag},
    {0},
};

static const Ec2__TagSpecification *specification_of(const ProtobufCMessage *request,
                                                     const char *type)
{
    Ec2__TagSpecification *const *items = NULL;
    size_t count = request_list(request, "tag_specification", &items);

    for (size_t i = 0; i < count; i++)
        if (text_equals(items[i]->resource_type, type))
            return items[i];
    return NULL;
}

const Ec2__TagSpecification *tags_requested(const ProtobufCMessage *request, enum kind kind)
{
    return specification_of(request, kinds[kind].type);
}

void check_tag_specifications(struct check *check, size_t count, const void *elements)
{
    const ProtobufCMessage *request = check->request;
    enum kind kind = change_row_of(request)->created_kind;
    const Ec2__TagSpecification *tags = tags_requested(request, kind);

    (void)elements;
    if (kind == KIND_INSTANCE && specification_of(request, "volume"))
        count--; /* An instance has no volumes to put these on. */
    check_count(check, "TagSpecifications", count, 1);
    if (tags)
        check_rules(check, NULL, tag_list_rules, &tags->base);
    else if (count > 0)
        check_parameter(check, "The ResourceType of this operation's tags must be %s.",
                        kinds[kind].type);
}

const struct field_rule tagging_rules[] = {
    {"resource_id", REQUIRED, .max = RESOURCES_MAX},
    {"tag", .only = "CreateTags", REQUIRED},
    {.rules = tag_list_rules},
    {0},
};

/* ---- changes */

static struct tag_list tags_of(struct inventory *inventory, Vpc__Resource *resource)
{
    struct tag_list list = tag_list_of(&resource->base);

    list.arena = &inventory->arena;
    return list;
}

static void put_tags(struct inventory *inventory, Vpc__Resource *resource, size_t count,
                     Ec2__Tag *const *requested)
{
    const struct tag_list list = tags_of(inventory, resource);

    for (size_t i = 0; i < count; i++) {
        Ec2__Tag *tag = inventory_message(inventory, &ec2__tag__descriptor);

        tag->key = requested[i]->key;
        tag->value = requested[i]->value ? requested[i]->value : UNCONST("");
        tag_list_put(list, tag, TAGS_SORTED);
    }
}

void change_tag_new(struct ec2_change *c, Vpc__Resource *resource)
{
    const Ec2__TagSpecification *tags = tags_requested(c->request, kind_of(resource->id));

    if (tags)
        put_tags(c->inventory, resource, tags->n_tag, tags->tag);
}

int change_create_tags(struct ec2_change *c, const void *message)
{
    const Ec2__CreateTagsRequest *request = message;

    for (size_t i = 0; i < request->n_resource_id; i++) {
        Vpc__Resource *resource =
            change_find(c, kind_of(request->resource_id[i]), request->resource_id[i]);

        if (!resource)
            return APPLY_REFUSED;
        put_tags(c->inventory, resource, request->n_tag, request->tag);
        if (resource->n_tags > LIMIT_TAGS)
            return change_refuse(c, "TagLimitExceeded", "%s can have at most %u tags.",
                                 resource->id, LIMIT_TAGS);
    }
    return 0;
}

/* A tag specified with a value is deleted only if it has that value. If no tags are specified, all
 * are deleted. */
static void delete_tags(struct tag_list list, size_t count, Ec2__Tag *const *requested)
{
    if (count == 0)
        *list.count = 0;
    for (size_t i = 0; i < count; i++) {
        const Secrets__Tag *stored = tag_list_get(list, requested[i]->key, TAGS_SORTED);

        if (stored && (!requested[i]->value || same(requested[i]->value, stored->value)))
            tag_list_drop(list, stored->key, TAGS_SORTED);
    }
}

int change_delete_tags(struct ec2_change *c, const void *message)
{
    const Ec2__DeleteTagsRequest *request = message;

    for (size_t i = 0; i < request->n_resource_id; i++) {
        Vpc__Resource *resource =
            change_find(c, kind_of(request->resource_id[i]), request->resource_id[i]);

        if (!resource)
            return APPLY_REFUSED;
        delete_tags(tags_of(c->inventory, resource), request->n_tag, request->tag);
    }
    return 0;
}
