/* The request bodies that determine which permissions a request needs. They are re-serialized
 * before forwarding, so that the store reads exactly what was parsed here. */
#include "server/base/text.h"
#include "server/services/s3/api/settings.h"
#include "server/services/s3/api/tags.h"

enum { OBJECTS_MAX = 1000 };

/* ---- DeleteObjects */

static int read_object(const char *bucket, const struct s3_document *object, struct s3_name *out,
                       struct s3_refusal *refusal)
{
    out->key = mem_string(s3_document_text(object, "Object/Key"));
    out->version = mem_string(s3_document_text(object, "Object/VersionId"));
    if (!out->key || object->count != (out->version ? 3u : 2u))
        return s3_malformed(refusal);
    if (out->version && !s3_id_is_safe(out->version))
        return s3_refuse(
            refusal, "InvalidArgument", 400,
            "Cais does not accept a VersionId that has a slash or is only dots: %.200s",
            out->version);
    if (text_equals(out->version, "")) /* Stores then act on the current object. */
        free(steal(out->version));
    return s3_check_key(bucket, out->key, refusal);
}

static void print_objects(struct s3_request *request, const char *quiet)
{
    struct buffer *out = &request->body;

    buffer_append_text(out, "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    s3_print_element("Quiet", quiet, out);
    for (size_t i = 0; i < request->object_count; i++) {
        buffer_append_text(out, "<Object>");
        s3_print_element("Key", request->objects[i].key, out);
        s3_print_element("VersionId", request->objects[i].version, out);
        buffer_append_text(out, "</Object>");
    }
    buffer_append_text(out, "</Delete>");
}

static int read_delete(const char *text, struct s3_request *request, struct s3_refusal *refusal)
{
    const struct s3_schema schema =
        S3_SCHEMA("Delete", "Quiet", "Object", "Object/Key", "Object/VersionId");
    scope(s3_document_fini) struct s3_document document = {0};

    if (s3_document_read(text, &schema, &document, refusal) != 0)
        return S3_REFUSED;
    request->objects = mem_new_array(struct s3_name, OBJECTS_MAX);
    for (struct s3_document object = {0}; s3_document_next(&document, "Object", &object);) {
        if (request->object_count == OBJECTS_MAX)
            return s3_malformed(refusal);
        if (read_object(request->name.bucket, &object, &request->objects[request->object_count++],
                        refusal) != 0)
            return S3_REFUSED;
    }
    if (request->object_count == 0)
        return s3_malformed(refusal);
    print_objects(request, s3_document_text(&document, "Quiet"));
    return 0;
}

/* ---- buckets */

#define TAGS "Tags", "Tags/Tag", "Tags/Tag/Key", "Tags/Tag/Value"

/* The store determines a bucket's location. */
static int read_creation(const char *text, const char *region, struct s3_request *request,
                         struct s3_refusal *refusal)
{
    const struct s3_schema schema =
        S3_SCHEMA("CreateBucketConfiguration", "LocationConstraint", TAGS);
    scope(s3_document_fini) struct s3_document document = {0};
    const char *location;

    if (s3_document_read(text, &schema, &document, refusal) != 0)
        return S3_REFUSED;
    location = s3_document_text(&document, "LocationConstraint");
    if (location && *location && strcmp(location, region) != 0)
        return s3_refuse(refusal, "IllegalLocationConstraintException", 400,
                         "The %.64s location constraint is incompatible for the region specific "
                         "endpoint this request was sent to: it is %s here.",
                         location, region);
    return s3_tags_read(&document, "Tags/Tag", &request->bucket_tags, refusal);
}

static int read_tags(const char *text, struct s3_request *request, struct s3_refusal *refusal)
{
    const struct s3_schema schema = S3_SCHEMA("TagResourceRequest", TAGS);
    scope(s3_document_fini) struct s3_document document = {0};
    int r = s3_document_read(text, &schema, &document, refusal);

    return r != 0 ? r : s3_tags_read(&document, "Tags/Tag", &request->bucket_tags, refusal);
}

int s3_read_body(struct s3_request *request, struct bytes body, const char *region,
                 struct s3_refusal *out_refusal)
{
    scope(text_free) char *text = strndup(body.len ? body.base : "", body.len);
    const struct s3_operation *row = request->row;

    mem_must_have(text);
    if (strlen(text) != body.len)
        return s3_malformed(out_refusal);
    if (row->plan == S3_CREATE_BUCKET)
        return *text ? read_creation(text, region, request, out_refusal) : 0;
    if (row->plan == S3_CHANGE_TAGS && text_equals(row->method, "POST"))
        return read_tags(text, request, out_refusal);
    if (text_equals(row->selector, "delete"))
        return read_delete(text, request, out_refusal);
    if (!text_equals(row->method, "PUT"))
        return 0;
    if (row->plan != S3_FORWARD)
        return s3_setting_read(request, text, out_refusal);
    /* The others need no further permissions, but stores require their MD5. */
    buffer_append(&request->body, body.base, body.len);
    return 0;
}
