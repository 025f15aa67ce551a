#include "server/services/s3/manager/s3_expiry.h"

#include <time.h>

#include "server/api/kit/rules.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/services/s3/api/lifecycle.h"
#include "server/services/s3/api/listing.h"
#include "server/services/s3/api/settings.h"
#include "server/sigv4/canonical.h"
#include "server/system/log.h"

#define PAGE_ITEMS "100"

enum { PAGE_PAUSE_MS = 250, PASS_PAUSE_MS = 3000, FAILED_PASS_PAUSE_MS = 60000 };

struct sweeper {
    struct controller controller;
    const struct s3_store *store;
    struct key position; /* The last setting that this pass has finished. */
    char *bucket;        /* The one that the next two belong to. */
    struct s3_version_cursor cursor;
    char *upload_marker; /* Set while the bucket's uploads are listed. */
    bool has_failed;     /* In this pass. */
};

/* ---- requests */

static bool fail(struct sweeper *sweeper, const char *error, long status)
{
    if (!sweeper->has_failed)
        log_warning("store.expiry_failed bucket=%s status=%ld error=\"%s\"", sweeper->bucket,
                    status, error);
    sweeper->has_failed = true;
    return false;
}

/* `query` has pairs of names and values, up to the first NULL. The caller frees the result. */
static char *uri_of(const char *bucket, const char *key, const char *const *query)
{
    scope(buffer_fini) struct buffer uri = {0};

    buffer_append_format(&uri, "/%s%s", bucket, *key ? "/" : "");
    canonical_encode(key, true, &uri);
    for (size_t i = 0; query[i] && query[i + 1]; i += 2) {
        buffer_append_format(&uri, "%c%s=", i ? '&' : '?', query[i]);
        canonical_encode(query[i + 1], false, &uri);
    }
    return mem_string(buffer_text(&uri));
}

/* Return whether it has succeeded. What has gone or changed meanwhile is not logged. */
static bool perform(struct sweeper *sweeper, struct s3_store_request request,
                    struct buffer *out_body)
{
    const char *error;
    long status = 0;

    if (!controller_leads(&sweeper->controller))
        return false;
    request.payload = "UNSIGNED-PAYLOAD";
    error = s3_store_fetch(sweeper->store, &request, &sweeper->controller.is_stopping, &status,
                           out_body);
    if (error || (status >= 300 && status != 404 && status != 412))
        return fail(sweeper, error ? error : "the store refused a request", status);
    return status < 300;
}

static bool call(struct sweeper *sweeper, struct s3_store_request request, const char *key,
                 const char *const *query, struct buffer *out_body)
{
    scope(text_free) char *uri = uri_of(sweeper->bucket, key, query);

    request.uri = uri;
    return s3_key_is_safe(key, false) && !strchr(key, '\\') && perform(sweeper, request, out_body);
}

/* The store's own pages of versions omit keys (see listing.h). */
static bool list_versions(struct sweeper *sweeper, struct buffer *out_page)
{
    const struct s3_version_cursor *cursor = &sweeper->cursor;
    scope(text_free) char *page_uri =
        uri_of(sweeper->bucket, "",
               CHOICES("versions", "", "max-keys", PAGE_ITEMS, "key-marker", cursor->key,
                       "version-id-marker", cursor->version_id));
    scope(s3_listing_free) struct s3_listing *listing = NULL;
    scope(s3_refusal_fini) struct s3_refusal refusal = {0};

    if (s3_listing_new(page_uri, true, &listing, &refusal) != 0)
        return fail(sweeper, refusal.text, 0);
    for (const char *uri; (uri = s3_listing_next(listing));) {
        scope(buffer_fini) struct buffer body = {0};

        if (!perform(sweeper, (struct s3_store_request){.method = "GET", .uri = uri}, &body))
            return false;
        if (!s3_listing_feed(listing, buffer_text(&body)))
            return fail(sweeper, "a listing is malformed", 0);
    }
    s3_listing_print(listing, out_page);
    return true;
}

static const struct s3_store_request get = {.method = "GET"};

static bool list(struct sweeper *sweeper, const char *key, const char *const *query,
                 const struct s3_schema *schema, struct s3_document *out)
{
    scope(buffer_fini) struct buffer body = {0};

    return call(sweeper, get, key, query, &body) &&
           (s3_document_read(buffer_text(&body), schema, out, NULL) == 0 ||
            fail(sweeper, "a listing is malformed", 0));
}

/* ---- versions and uploads; each sweep returns whether there is another page */

/* Return an If-Match header, or NULL if the object has changed since it was listed. The ETags in
 * SeaweedFS's listings can be wrong. The caller frees the result. */
static char *condition_of(struct sweeper *sweeper, const char *key, const char *const *query,
                          uint64_t modified_ms)
{
    scope(buffer_fini) struct buffer response = {0};
    const time_t modified = (time_t)(modified_ms / 1000);
    const struct s3_store_request head = {.method = "HEAD"};
    char unchanged[64];
    const char *etag;
    struct tm tm;

    if (!gmtime_r(&modified, &tm) || !call(sweeper, head, key, query, &response))
        return NULL;
    strftime(unchanged, sizeof unchanged, "\nlast-modified: %a, %d %b %Y %T GMT", &tm);
    etag = strcasestr(buffer_text(&response), "\netag:");
    if (!etag || !strcasestr(buffer_text(&response), unchanged))
        return NULL;
    etag += strlen("\netag:");
    return mem_format("if-match:%.*s", (int)strcspn(etag, "\r\n"), etag);
}

static bool null_is_replaced(struct sweeper *sweeper, const char *key)
{
    static const char *const no_query[] = {NULL, NULL};
    scope(buffer_fini) struct buffer response = {0};

    call(sweeper, (struct s3_store_request){.method = "HEAD"}, key, no_query, &response);
    return s3_lifecycle_null_is_replaced(buffer_text(&response));
}

/* Only a version without an id can be overwritten. */
static void expire(void *sweeper, const char *key, const char *version_id, uint64_t modified_ms)
{
    const char *const query[] = {"versionId", version_id, NULL};
    bool may_change = modified_ms > 0 && (!version_id || text_equals(version_id, "null"));
    scope(text_free) char *condition =
        may_change ? condition_of(sweeper, key, query, modified_ms) : NULL;
    scope(buffer_fini) struct buffer body = {0};
    const struct bytes header = text_bytes(condition ? condition : "");
    const struct s3_store_request request = {"DELETE", .headers = &header,
                                             .header_count = may_change};

    if (condition && version_id && !null_is_replaced(sweeper, key))
        return;
    /* In SeaweedFS a key that ends in a slash is the directory of other objects. */
    if ((condition || !may_change) && !text_ends_with(key, "/"))
        call(sweeper, request, key, query, &body);
}

static bool sweep_versions(struct sweeper *sweeper, const struct s3_document *rules)
{
    const struct s3_expiry expiry = {rules, sweeper->controller.wall_ms, expire, sweeper};
    struct s3_version_cursor *cursor = &sweeper->cursor;
    scope(buffer_fini) struct buffer page = {0};

    if (!list_versions(sweeper, &page))
        return false;
    if (!s3_lifecycle_scan(&expiry, buffer_text(&page), cursor))
        return fail(sweeper, "a listing is malformed", 0);
    if (!cursor->key && s3_document_text(rules, "Rule/AbortIncompleteMultipartUpload"))
        sweeper->upload_marker = mem_string("");
    return cursor->key || sweeper->upload_marker;
}

/* SeaweedFS does not report when an upload was started, so its first part's time counts. */
static void sweep_upload(struct sweeper *sweeper, const struct s3_document *rules, const char *key,
                         const char *id)
{
    const struct s3_schema schema =
        S3_SCHEMA("ListPartsResult", "Part", "Part/LastModified", S3_IGNORE_OTHERS);
    scope(s3_document_fini) struct s3_document parts = {0};
    scope(buffer_fini) struct buffer body = {0};

    if (key && *key && id && *id &&
        list(sweeper, key, CHOICES("uploadId", id, "max-parts", "1"), &schema, &parts) &&
        s3_lifecycle_aborts(rules, key, s3_document_text(&parts, "Part/LastModified"),
                            sweeper->controller.wall_ms))
        call(sweeper, (struct s3_store_request){.method = "DELETE"}, key, CHOICES("uploadId", id),
             &body);
}

static bool sweep_uploads(struct sweeper *sweeper, const struct s3_document *rules)
{
    const struct s3_schema schema =
        S3_SCHEMA("ListMultipartUploadsResult", "NextUploadIdMarker", "Upload", "Upload/Key",
                  "Upload/UploadId", S3_IGNORE_OTHERS);
    scope(s3_document_fini) struct s3_document page = {0};
    scope(text_free) char *marker = steal(sweeper->upload_marker);
    const char *next;

    if (!list(sweeper, "",
              CHOICES("uploads", "", "max-uploads", PAGE_ITEMS, "upload-id-marker", marker),
              &schema, &page))
        return false;
    for (struct s3_document upload = {0}; s3_document_next(&page, "Upload", &upload);)
        sweep_upload(sweeper, rules, s3_document_text(&upload, "Upload/Key"),
                     s3_document_text(&upload, "Upload/UploadId"));
    next = s3_document_text(&page, "NextUploadIdMarker");
    sweeper->upload_marker = mem_string(next);
    return next && strcmp(next, marker) > 0;
}

/* ---- buckets */

static void forget_bucket(struct sweeper *sweeper)
{
    free(steal(sweeper->bucket));
    free(steal(sweeper->upload_marker));
    s3_version_cursor_fini(&sweeper->cursor);
}

/* Return the next lifecycle setting, or NULL. The caller frees it. */
static Bucket__Setting *read_next(const struct sweeper *sweeper)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(scan_fini) struct scan scan = {0};
    const Bucket__Setting *setting;

    if (read_stale(sweeper->controller.host.env, &txn) < 0)
        return NULL;
    scan = scan_all(txn, &bucket_setting_table);
    scan.key = sweeper->position;
    while (scan_next(&scan, &setting))
        if (text_equals(setting->name, S3_LIFECYCLE) && setting->document && *setting->document)
            return scan_take(&scan);
    return NULL;
}

static void sweep(struct sweeper *sweeper, const Bucket__Setting *setting)
{
    scope(s3_document_fini) struct s3_document rules = {0};
    scope(s3_refusal_fini) struct s3_refusal refusal = {0};

    if (!text_equals(sweeper->bucket, setting->bucket)) {
        forget_bucket(sweeper);
        sweeper->bucket = mem_string(setting->bucket);
    }
    if (s3_lifecycle_read(setting->document, &rules, &refusal) == 0 &&
        s3_lifecycle_is_enabled(&rules) &&
        (sweeper->upload_marker ? sweep_uploads : sweep_versions)(sweeper, &rules))
        return;
    forget_bucket(sweeper);
    sweeper->position = table_key(&bucket_setting_table, setting);
}

static void rewind_pass(struct controller *controller)
{
    struct sweeper *sweeper = list_entry(controller, struct sweeper, controller);

    forget_bucket(sweeper);
    sweeper->position.len = 0;
    sweeper->has_failed = false;
}

static uint64_t s3_expiry_run(struct controller *controller)
{
    struct sweeper *sweeper = list_entry(controller, struct sweeper, controller);
    Bucket__Setting *setting = read_next(sweeper);
    uint64_t pause_ms = sweeper->has_failed ? FAILED_PASS_PAUSE_MS : PASS_PAUSE_MS;

    if (!setting) {
        rewind_pass(controller);
        return controller->now_ms + pause_ms;
    }
    sweep(sweeper, setting);
    message_free(&setting->base);
    return controller->now_ms + PAGE_PAUSE_MS;
}

static void s3_expiry_free(struct controller *controller)
{
    rewind_pass(controller);
    free(list_entry(controller, struct sweeper, controller));
}

struct controller *s3_expiry_new(const struct s3_store *store)
{
    static const struct controller_type type = {
        .name = S3_EXPIRY_CONTROLLER,
        .run = s3_expiry_run,
        .stop = rewind_pass,
        .free = s3_expiry_free,
    };
    struct sweeper *sweeper = mem_new(struct sweeper);

    sweeper->controller.type = &type;
    sweeper->store = store;
    return &sweeper->controller;
}
