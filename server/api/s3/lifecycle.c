#include "server/api/s3/lifecycle.h"

#include "proto/base/number.h"
#include "proto/base/text.h"
#include "server/api/s3/document.h"

#define DAYS "Rule/Expiration/Days"
#define SUPPORTED                                                                                  \
    "Rule", "Rule/ID", "Rule/Status", "Rule/Prefix", "Rule/Filter", "Rule/Filter/Prefix",          \
        "Rule/Filter/And", "Rule/Filter/And/Prefix", "Rule/Expiration", DAYS
#define FILTERS(in)                                                                                \
    in "/Tag", in "/Tag/Key", in "/Tag/Value", in "/ObjectSizeGreaterThan", in "/ObjectSizeLessThan"
#define NONCURRENT(in) in, in "/NoncurrentDays", in "/NewerNoncurrentVersions"

enum { DAYS_MAX = INT32_MAX / (24 * 60 * 60) }; /* SeaweedFS counts the seconds in 32 bits. */

static const char *const supported[] = {SUPPORTED, NULL};
static const struct s3_schema schema = S3_SCHEMA(
    "LifecycleConfiguration", SUPPORTED, FILTERS("Rule/Filter"), FILTERS("Rule/Filter/And"),
    "Rule/Expiration/Date", "Rule/Expiration/ExpiredObjectDeleteMarker", "Rule/Transition",
    "Rule/Transition/Date", "Rule/Transition/Days", "Rule/Transition/StorageClass",
    NONCURRENT("Rule/NoncurrentVersionExpiration"), NONCURRENT("Rule/NoncurrentVersionTransition"),
    "Rule/NoncurrentVersionTransition/StorageClass", "Rule/AbortIncompleteMultipartUpload",
    "Rule/AbortIncompleteMultipartUpload/DaysAfterInitiation");

/* Terraform sends some options that it does not use as false or 0. */
static bool is_supported(const struct s3_element *element)
{
    if (text_ends_with(element->path, "/Prefix"))
        return s3_key_is_safe(element->text, true);
    return text_in_list(element->path, supported) || text_equals(element->text, "false") ||
           text_equals(element->text, "0");
}

static int check_rule(const struct s3_document *rule, struct s3_refusal *refusal)
{
    const char *days = s3_document_text(rule, DAYS);

    if (!text_equals(s3_document_text(rule, "Rule/Status"), "Enabled"))
        return s3_malformed(refusal);
    for (size_t i = 0; i < rule->count; i++)
        if (!is_supported(&rule->items[i]))
            return s3_refuse(refusal, "InvalidRequest", 400,
                             "The store does not support this %s: it only expires objects after a "
                             "number of days, by prefix. Remove it, or disable the rule.",
                             rule->items[i].path);
    if (days && number_parse_u32(days, 1, DAYS_MAX, &(uint32_t){0}))
        return 0;
    return s3_refuse(refusal, "InvalidArgument", 400, DAYS " must be 1 to %d.", DAYS_MAX);
}

int s3_lifecycle_check(const char *text, bool *out_expires, struct s3_refusal *out_refusal)
{
    scope(s3_document_fini) struct s3_document document = {0};
    bool expires = false;

    if (s3_document_read(text, &schema, &document, out_refusal) != 0)
        return S3_REFUSED;
    for (struct s3_document rule = {0}; s3_document_next(&document, "Rule", &rule);) {
        if (text_equals(s3_document_text(&rule, "Rule/Status"), "Disabled"))
            continue;
        if (check_rule(&rule, out_refusal) != 0)
            return S3_REFUSED;
        expires = true;
    }
    *out_expires = expires;
    return 0;
}
