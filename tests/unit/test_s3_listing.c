/* Test listings against scripted stores. tests/e2e/test_s3_buckets.py has them against SeaweedFS.
 */
#include "server/services/s3/api/listing.h"

#include "server/base/text.h"
#include "tests/unit/cases.h"

#define LAST            "<IsTruncated>false</IsTruncated>"
#define MORE            "<IsTruncated>true</IsTruncated>"
#define OBJECT(key)     "<Contents><Key>" key "</Key><Size>1</Size></Contents>"
#define COMMON(prefix)  "<CommonPrefixes><Prefix>" prefix "</Prefix></CommonPrefixes>"
#define UPLOAD(key, id) "<Upload><Key>" key "</Key><UploadId>" id "</UploadId></Upload>"

enum { REQUESTS_MAX = 8 };

static const struct {
    const char *uri;
    const char *responses[3]; /* The last one is repeated. */
    const char *end;          /* Of the page, or NULL if the listing must fail. */
} pages[] = {
    {"/b?list-type=2",
     {LAST OBJECT("a.js") COMMON("a/"), LAST OBJECT("a/1")},
     LAST OBJECT("a.js") OBJECT("a/1") "</ListBucketResult>"},
    /* What is outside the prefix, or before the marker, is not passed on. */
    {"/b?prefix=a%2F&marker=a%2F1",
     {LAST OBJECT("a/0") OBJECT("a/2") OBJECT("b/1") COMMON("c/")},
     LAST OBJECT("a/2") "</ListBucketResult>"},
    {"/b?prefix=a%2F&marker=b%2F1", {"no request is needed"}, LAST "</ListBucketResult>"},
    {"/b?max-keys=0", {"no request is needed"}, LAST "</ListBucketResult>"},
    {"/b?delimiter=%2F", {LAST COMMON("empty/"), LAST}, LAST "</ListBucketResult>"},
    {"/b?encoding-type=url",
     {LAST OBJECT("a&amp;b c+")},
     LAST OBJECT("a%26b%20c%2B") "</ListBucketResult>"},
    {"/b?uploads=&max-uploads=2",
     {MORE UPLOAD("c", "1") UPLOAD("b", "2"), LAST UPLOAD("a", "3")},
     MORE UPLOAD("a", "3") UPLOAD("b", "2") "</ListMultipartUploadsResult>"},
    {"/b", {""}, NULL},
    {"/b", {LAST "<Contents><Key>a"}, NULL},
    {"/b", {LAST "<Contents></Contents>"}, NULL},
    {"/b", {MORE OBJECT("a")}, NULL},
    {"/b?versions=", {MORE}, NULL},
    {"/b?uploads=", {MORE UPLOAD("a", "1")}, NULL},
};

TEST(a_page_is_right_or_fails_soon, .rows = ROWS(pages))
{
    const char *const *response = pages[_i].responses;
    scope(s3_listing_free) struct s3_listing *listing = NULL;
    scope(buffer_fini) struct buffer page = {0};
    struct s3_refusal refusal = {0};
    bool is_valid = true;

    ck_assert_int_eq(s3_listing_new(pages[_i].uri, false, &listing, &refusal), 0);
    for (size_t count = 0; is_valid && s3_listing_next(listing); count++) {
        ck_assert_uint_lt(count, REQUESTS_MAX);
        is_valid = s3_listing_feed(listing, *response);
        response += response[1] != NULL;
    }
    ck_assert(is_valid == (pages[_i].end != NULL));
    if (!is_valid)
        return;
    s3_listing_print(listing, &page);
    ck_assert_msg(text_ends_with(buffer_text(&page), pages[_i].end), "%s", buffer_text(&page));
}

TEST(a_limit_must_be_a_number)
{
    scope(s3_refusal_fini) struct s3_refusal refusal = {0};
    struct s3_listing *listing = NULL;

    ck_assert_int_eq(s3_listing_new("/b?max-keys=-1", false, &listing, &refusal), S3_REFUSED);
    ck_assert_str_eq(refusal.code, "InvalidArgument");
}

TEST(a_page_ends_early_after_many_empty_directories)
{
    scope(s3_listing_free) struct s3_listing *listing = NULL;
    scope(buffer_fini) struct buffer root = {0}, page = {0};
    struct s3_refusal refusal = {0};
    size_t count = 0;

    buffer_append_text(&root, MORE);
    for (int i = 0; i < 3000; i++)
        buffer_append_format(&root, COMMON("%04d/"), i);
    ck_assert_int_eq(s3_listing_new("/b?list-type=2", false, &listing, &refusal), 0);
    for (; s3_listing_next(listing); count++)
        ck_assert(s3_listing_feed(listing, count == 0 ? buffer_text(&root) : LAST));
    ck_assert_uint_eq(count, 2002);
    s3_listing_print(listing, &page);
    ck_assert_ptr_nonnull(
        strstr(buffer_text(&page), "<NextContinuationToken>2000/\xf4\x8f\xbf\xbf<"));
    ck_assert_ptr_nonnull(strstr(buffer_text(&page), MORE));
}

TEST(a_common_prefix_with_many_empty_directories_ends_the_page)
{
    scope(s3_listing_free) struct s3_listing *listing = NULL;
    scope(buffer_fini) struct buffer inner = {0}, page = {0};
    struct s3_refusal refusal = {0};
    size_t count = 0;

    buffer_append_text(&inner, MORE);
    for (int i = 0; i < 5000; i++)
        buffer_append_format(&inner, COMMON("logs/%04d/"), i);
    ck_assert_int_eq(s3_listing_new("/b?delimiter=%2F", false, &listing, &refusal), 0);
    for (; s3_listing_next(listing); count++) {
        const char *responses[] = {LAST COMMON("logs/"), buffer_text(&inner), LAST};

        ck_assert(s3_listing_feed(listing, responses[count < 2 ? count : 2]));
    }
    ck_assert_uint_eq(count, 4003);
    s3_listing_print(listing, &page);
    ck_assert_ptr_nonnull(strstr(buffer_text(&page), MORE COMMON("logs/")));
}
