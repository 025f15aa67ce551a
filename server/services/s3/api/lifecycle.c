#include "server/services/s3/api/lifecycle.h"

#include "proto/codec/message.h"
#include "server/api/kit/rules.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"

#define DAYS        "Rule/Expiration/Days"
#define DATE        "Rule/Expiration/Date"
#define MARKERS     "Rule/Expiration/ExpiredObjectDeleteMarker"
#define OLD         "Rule/NoncurrentVersionExpiration"
#define UPLOAD_DAYS "Rule/AbortIncompleteMultipartUpload/DaysAfterInitiation"
#define FILTERS(in)                                                                                \
    in, in "/Prefix", in "/Tag", in "/Tag/Key", in "/Tag/Value", in "/ObjectSizeGreaterThan",      \
        in "/ObjectSizeLessThan"
#define NONCURRENT(in) in, in "/NoncurrentDays", in "/NewerNoncurrentVersions"
#define ENTRY(in)      in, in "/Key", in "/VersionId", in "/IsLatest", in "/LastModified"

enum { DAY_MS = 24 * 60 * 60 * 1000 };

static const struct s3_schema rules_schema = S3_SCHEMA(
    "LifecycleConfiguration", "Rule", "Rule/ID", "Rule/Status", "Rule/Prefix",
    FILTERS("Rule/Filter"), FILTERS("Rule/Filter/And"), "Rule/Expiration", DAYS, DATE, MARKERS,
    "Rule/Transition", "Rule/Transition/Date", "Rule/Transition/Days",
    "Rule/Transition/StorageClass", NONCURRENT(OLD), NONCURRENT("Rule/NoncurrentVersionTransition"),
    "Rule/NoncurrentVersionTransition/StorageClass", "Rule/AbortIncompleteMultipartUpload",
    UPLOAD_DAYS);

static const struct s3_schema versions_schema =
    S3_SCHEMA("ListVersionsResult", "IsTruncated", ENTRY("DeleteMarker"), ENTRY("Version"),
              "Version/Size", S3_IGNORE_OTHERS);

/* These return 0 for what is absent or invalid. Terraform sends 0 for options that it omits. */
static uint64_t number_of(const char *text)
{
    uint64_t number;

    return text && number_parse(text, 0, INT64_MAX, &number) ? number : 0;
}

static uint64_t time_of(const char *text)
{
    int64_t ms;

    return text && timestamp_read(text, &ms) ? (uint64_t)ms : 0;
}

static bool is_enabled(const struct s3_document *rule)
{
    return text_equals(s3_document_text(rule, "Rule/Status"), "Enabled");
}

/* ---- checking */

static bool is_valid(const struct s3_element *element)
{
    if (text_equals(element->path, MARKERS))
        return text_in_list(element->text, CHOICES("true", "false"));
    if (text_ends_with(element->path, "/Date"))
        return time_of(element->text) > 0;
    if (strstr(element->path, "Days") || strstr(element->path, "/Newer") ||
        strstr(element->path, "/ObjectSize"))
        return number_of(element->text) > 0 || text_equals(element->text, "0");
    return true;
}

static bool has_action(const struct s3_document *rule)
{
    return number_of(s3_document_text(rule, DAYS)) || s3_document_text(rule, DATE) ||
           s3_document_text(rule, MARKERS) ||
           number_of(s3_document_text(rule, OLD "/NoncurrentDays")) ||
           number_of(s3_document_text(rule, UPLOAD_DAYS)) ||
           s3_document_text(rule, "Rule/Transition") ||
           s3_document_text(rule, "Rule/NoncurrentVersionTransition");
}

static int check_rule(const struct s3_document *rule, struct s3_refusal *refusal)
{
    if (!is_enabled(rule))
        return text_equals(s3_document_text(rule, "Rule/Status"), "Disabled")
                   ? 0
                   : s3_malformed(refusal);
    for (const struct s3_element *at = rule->items; at < rule->items + rule->count; at++) {
        if (text_ends_with(at->path, "/Tag"))
            return s3_refuse(
                refusal, "InvalidRequest", 400,
                "Cais does not support %s: filter by prefix or size, or disable the rule.",
                at->path);
        if (!is_valid(at))
            return s3_refuse(refusal, "InvalidArgument", 400, "%s is not valid.", at->path);
    }
    if (has_action(rule))
        return 0;
    return s3_refuse(refusal, "InvalidArgument", 400,
                     "A rule needs an action, and an expiration a date or at least 1 day.");
}

int s3_lifecycle_read(const char *text, struct s3_document *out, struct s3_refusal *out_refusal)
{
    int r = s3_document_read(text, &rules_schema, out, out_refusal);

    for (struct s3_document rule = {0}; r == 0 && s3_document_next(out, "Rule", &rule);)
        r = check_rule(&rule, out_refusal);
    return r;
}

/* ---- evaluating */

struct candidate {
    enum { CURRENT, REPLACED, LONE_MARKER, UPLOAD } kind;
    const char *key;
    uint64_t since_ms; /* When it was written, replaced or started. 0: unknown. */
    uint64_t size, newer_count;
};

static bool passes(const struct s3_element *filter, const struct candidate *candidate)
{
    uint64_t size = strstr(filter->path, "/ObjectSize") ? number_of(filter->text) : 0;

    if (text_ends_with(filter->path, "/Prefix"))
        return text_starts_with(candidate->key, filter->text);
    return size == 0 || (text_ends_with(filter->path, "LessThan") ? candidate->size < size
                                                                  : candidate->size > size);
}

/* As in AWS, the time is rounded up to midnight UTC. */
static bool is_older(const struct candidate *candidate, const char *days, uint64_t now_ms)
{
    return candidate->since_ms > 0 && number_of(days) > 0 &&
           now_ms / DAY_MS > candidate->since_ms / DAY_MS + number_of(days);
}

static bool rule_expires(const struct s3_document *rule, const struct candidate *candidate,
                         uint64_t now_ms)
{
    const char *date = s3_document_text(rule, DATE);

    for (size_t i = 0; i < rule->count; i++)
        if (!passes(&rule->items[i], candidate))
            return false;
    if (candidate->kind == UPLOAD)
        return is_older(candidate, s3_document_text(rule, UPLOAD_DAYS), now_ms);
    if (candidate->kind == REPLACED)
        return is_older(candidate, s3_document_text(rule, OLD "/NoncurrentDays"), now_ms) &&
               candidate->newer_count >=
                   number_of(s3_document_text(rule, OLD "/NewerNoncurrentVersions"));
    if (candidate->kind == LONE_MARKER && text_equals(s3_document_text(rule, MARKERS), "true"))
        return true;
    return date ? now_ms >= time_of(date)
                : is_older(candidate, s3_document_text(rule, DAYS), now_ms);
}

static bool has_expired(const struct s3_document *rules, struct candidate candidate,
                        uint64_t now_ms)
{
    for (struct s3_document rule = {0}; s3_document_next(rules, "Rule", &rule);)
        if (is_enabled(&rule) && rule_expires(&rule, &candidate, now_ms))
            return true;
    return false;
}

bool s3_lifecycle_is_enabled(const struct s3_document *rules)
{
    for (struct s3_document rule = {0}; s3_document_next(rules, "Rule", &rule);)
        if (is_enabled(&rule))
            return true;
    return false;
}

bool s3_lifecycle_aborts(const struct s3_document *rules, const char *key, const char *started,
                         uint64_t now_ms)
{
    return has_expired(rules, (struct candidate){UPLOAD, key, .since_ms = time_of(started)},
                       now_ms);
}

/* ---- listings, in which each key's versions go from new to old */

void s3_version_cursor_fini(struct s3_version_cursor *cursor)
{
    free(cursor->key);
    free(cursor->version_id);
    *cursor = (struct s3_version_cursor){0};
}

static void finish_key(const struct s3_expiry *expiry, struct s3_version_cursor *cursor)
{
    const struct candidate marker = {LONE_MARKER, cursor->key, .since_ms = cursor->modified_ms};

    if (cursor->is_current_marker && has_expired(expiry->rules, marker, expiry->now_ms))
        expiry->expire(expiry->context, cursor->key, cursor->version_id, 0);
    s3_version_cursor_fini(cursor);
}

static const char *member_of(const struct s3_document *entry, const char *name)
{
    scope(text_free) char *path = mem_format("%s/%s", entry->items->path, name);

    return s3_document_text(entry, path);
}

static bool scan_entry(const struct s3_expiry *expiry, const struct s3_document *entry,
                       struct s3_version_cursor *cursor)
{
    const char *key = member_of(entry, "Key"), *id = member_of(entry, "VersionId");
    bool is_current = !text_equals(member_of(entry, "IsLatest"), "false");
    bool is_marker = text_equals(entry->items->path, "DeleteMarker");
    uint64_t modified_ms = time_of(member_of(entry, "LastModified"));
    struct candidate candidate = {CURRENT, key, modified_ms,
                                  .size = number_of(member_of(entry, "Size"))};

    if (!key || !*key || !id || !*id)
        return false;
    if (!text_equals(cursor->key, key))
        finish_key(expiry, cursor);
    /* SeaweedFS lists an object from before versioning as the latest, even after newer ones. The
     * times are only a hint, since clocks can step back: see s3_lifecycle_null_is_replaced(). */
    if (!is_marker && text_equals(id, "null"))
        is_current &= modified_ms >= cursor->modified_ms;
    if (!is_current) {
        candidate.kind = REPLACED;
        candidate.since_ms = cursor->modified_ms;
        candidate.newer_count = cursor->noncurrent_count++;
    }
    cursor->is_current_marker = is_current && is_marker && !cursor->key;
    message_set_text(&cursor->key, mem_string(key));
    message_set_text(&cursor->version_id, mem_string(id));
    cursor->modified_ms = modified_ms;
    if (!(is_current && is_marker) && has_expired(expiry->rules, candidate, expiry->now_ms))
        expiry->expire(expiry->context, key, is_current ? NULL : id, is_marker ? 0 : modified_ms);
    return true;
}

bool s3_lifecycle_scan(const struct s3_expiry *expiry, const char *page,
                       struct s3_version_cursor *cursor)
{
    scope(s3_document_fini) struct s3_document listing = {0};
    struct s3_document entry = {0};

    if (s3_document_read(page, &versions_schema, &listing, NULL) != 0)
        return false;
    for (size_t i = 0; i < listing.count; i++)
        if (text_in_list(listing.items[i].path, CHOICES("Version", "DeleteMarker")) &&
            s3_document_next(&listing, listing.items[i].path, &entry) &&
            !scan_entry(expiry, &entry, cursor))
            return false;
    if (text_equals(s3_document_text(&listing, "IsTruncated"), "true"))
        return entry.items != NULL;
    finish_key(expiry, cursor);
    return true;
}

bool s3_lifecycle_null_is_replaced(const char *response)
{
    if (strcasestr(response, "\nx-amz-version-id: null"))
        return false;
    return text_starts_with(response + strcspn(response, " "), " 404") ||
           strcasestr(response, "\nx-amz-version-id: ");
}
