/* Test which versions and uploads lifecycle rules expire. */
#include "server/base/mem.h"
#include "server/services/s3/api/lifecycle.h"
#include "tests/unit/cases.h"

/* clang-format off */
#define X(name, content) "<" #name ">" content "</" #name ">"
#define RULE(content) X(LifecycleConfiguration, X(Rule, X(Status, "Enabled") content))
#define NOON(day) "1970-01-0" #day "T12:00:00Z"
#define ENTRY(kind, key, day, latest) \
    X(kind, X(Key, #key) X(VersionId, #day) X(IsLatest, #latest) X(Owner, X(ID, "any")) \
            X(Size, #day) X(LastModified, NOON(day)))
#define PAGE(truncated, entries) X(ListVersionsResult, X(IsTruncated, #truncated) entries)
#define AFTER(days) X(Expiration, X(Days, #days))
#define OLD(days, more) X(NoncurrentVersionExpiration, X(NoncurrentDays, #days) more)

enum { NOW_MS = 8 * 24 * 60 * 60 * 1000 }; /* The start of day 9. */

/* As in SeaweedFS, two entries of b claim to be the latest. */
static const char *const pages[] = {
    PAGE(true, ENTRY(Version, a, 7, true) ENTRY(Version, a, 3, false)),
    PAGE(true, ENTRY(Version, a, 2, false) ENTRY(DeleteMarker, b, 8, true)),
    PAGE(false, X(Version, X(Key, "b") X(VersionId, "null") X(IsLatest, "true")
                           X(LastModified, NOON(1)))
                ENTRY(Version, c, 2, true)
                ENTRY(DeleteMarker, d, 5, true)),
};

static const struct {
    const char *rules, *expired;
} rows[] = {
    {RULE(AFTER(1)), "a c d5 "},
    {RULE(AFTER(2)), "c d5 "},
    {RULE(AFTER(9223372036854775807)), ""},
    {RULE(AFTER(1) X(Prefix, "c")), "c "},
    {RULE(AFTER(1) X(Filter, X(ObjectSizeGreaterThan, "2"))), "a "},
    {RULE(AFTER(1) X(Filter, X(And, X(Prefix, "a") X(ObjectSizeLessThan, "7")))), ""},
    {RULE(X(Expiration, X(Date, NOON(8)))), "a c d5 "},
    {RULE(X(Expiration, X(Date, NOON(9)))), ""},
    {RULE(X(Expiration, X(Days, "0") X(ExpiredObjectDeleteMarker, "true"))), "d5 "},
    {RULE(OLD(1, "")), "a3 a2 "},
    {RULE(OLD(2, "")), "a2 "},
    {RULE(OLD(1, X(NewerNoncurrentVersions, "1"))), "a2 "},
    {RULE(X(Transition, X(Days, "1"))), ""},
    {X(LifecycleConfiguration, X(Rule, X(Status, "Disabled") AFTER(1))), ""},
};

static const char *const invalid[] = {
    RULE(""), RULE(AFTER(0)), RULE(AFTER(-1)), RULE(X(Expiration, X(Date, "soon"))),
    RULE(AFTER(1) X(Filter, X(ObjectSizeLessThan, "x"))), RULE(AFTER(1) X(Filter, X(Tag, ""))),
};
/* clang-format on */

static void record(void *expired, const char *key, const char *version_id, uint64_t modified_ms)
{
    (void)modified_ms;
    buffer_append_format(expired, "%s%s ", key, version_id ? version_id : "");
}

TEST(rules_expire_versions_across_pages)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scope(s3_document_fini) struct s3_document rules = {0};
        scope(buffer_fini) struct buffer expired = {0};
        const struct s3_expiry expiry = {&rules, NOW_MS, record, &expired};
        struct s3_version_cursor cursor = {0};

        ck_assert_int_eq(s3_lifecycle_read(rows[i].rules, &rules, &(struct s3_refusal){0}), 0);
        for (size_t page = 0; page < sizeof pages / sizeof *pages; page++)
            ck_assert(s3_lifecycle_scan(&expiry, pages[page], &cursor));
        ck_assert_ptr_null(cursor.key);
        ck_assert_str_eq(buffer_text(&expired), rows[i].expired);
    }
}

TEST(a_current_version_stays_after_the_clock_has_stepped_back)
{
    const char *page = PAGE(false, ENTRY(Version, a, 3, false) ENTRY(Version, a, 2, true));
    scope(s3_document_fini) struct s3_document rules = {0};
    scope(buffer_fini) struct buffer expired = {0};
    const struct s3_expiry expiry = {&rules, NOW_MS, record, &expired};

    ck_assert_int_eq(s3_lifecycle_read(RULE(OLD(1, "")), &rules, &(struct s3_refusal){0}), 0);
    ck_assert(s3_lifecycle_scan(&expiry, page, &(struct s3_version_cursor){0}));
    ck_assert_str_eq(buffer_text(&expired), "");
    ck_assert(!s3_lifecycle_null_is_replaced(""));
    ck_assert(!s3_lifecycle_null_is_replaced("HTTP/1.1 200 OK\r\n"));
    ck_assert(!s3_lifecycle_null_is_replaced("HTTP/1.1 200 OK\r\nX-Amz-Version-Id: null\r\n"));
    ck_assert(s3_lifecycle_null_is_replaced("HTTP/1.1 200 OK\r\nX-Amz-Version-Id: 67\r\n"));
    ck_assert(s3_lifecycle_null_is_replaced("HTTP/1.1 404 Not Found\r\n"));
}

TEST(only_an_upload_that_is_known_to_be_old_is_aborted)
{
    const char *text = RULE(X(AbortIncompleteMultipartUpload, X(DaysAfterInitiation, "2")));
    scope(s3_document_fini) struct s3_document rules = {0};

    ck_assert_int_eq(s3_lifecycle_read(text, &rules, &(struct s3_refusal){0}), 0);
    ck_assert(s3_lifecycle_aborts(&rules, "a", NOON(6), NOW_MS));
    ck_assert(!s3_lifecycle_aborts(&rules, "a", NOON(7), NOW_MS));
    ck_assert(!s3_lifecycle_aborts(&rules, "a", NULL, NOW_MS));
}

TEST(a_rule_that_cannot_be_carried_out_is_refused)
{
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        scope(s3_document_fini) struct s3_document rules = {0};
        scope(s3_refusal_fini) struct s3_refusal refusal = {0};

        ck_assert_int_eq(s3_lifecycle_read(invalid[i], &rules, &refusal), S3_REFUSED);
    }
}
