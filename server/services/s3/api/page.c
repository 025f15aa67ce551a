#include "server/services/s3/api/page.h"

#include "proto/wire/form.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/services/s3/api/document.h"
#include "server/sigv4/canonical.h"

/* SeaweedFS allows larger pages than AWS, and programs may rely on that. A page is in memory. */
static const struct {
    const char *root, *marker, *id_marker, *limit;
    size_t default_limit, max_limit;
} kinds[] = {
    [S3_PAGE_V1] = {"ListBucketResult", "marker", "", "max-keys", 1000, 10000},
    [S3_PAGE_V2] = {"ListBucketResult", "start-after", "", "max-keys", 1000, 10000},
    [S3_PAGE_VERSIONS] = {"ListVersionsResult", "key-marker", "version-id-marker", "max-keys", 1000,
                          1000},
    [S3_PAGE_UPLOADS] = {"ListMultipartUploadsResult", "key-marker", "upload-id-marker",
                         "max-uploads", 10000, 10000},
};

/* ---- items */

static void item_fini(struct s3_item *item)
{
    free(item->key);
    free(item->id);
    free(item->details);
}

void s3_items_add(struct s3_items *items, struct s3_item *item)
{
    mem_reserve(items->at, items->count, items->capacity);
    item->sequence = items->added_count++;
    items->at[items->count++] = *item;
    *item = (struct s3_item){0};
}

void s3_items_add_prefix(struct s3_items *items, const char *key, size_t len)
{
    s3_items_add(items, &(struct s3_item){.element = "CommonPrefixes",
                                          .key = mem_format("%.*s", (int)len, key)});
}

void s3_items_cut(struct s3_items *items, size_t count)
{
    while (items->count > count)
        item_fini(&items->at[--items->count]);
}

void s3_items_fini(struct s3_items *items)
{
    s3_items_cut(items, 0);
    free(items->at);
    *items = (struct s3_items){0};
}

/* A key's versions stay in the store's order, which has the null version last. */
static int compare_items(const void *one, const void *other)
{
    const struct s3_item *a = one, *b = other;
    int order = strcmp(a->key, b->key);

    if (order == 0)
        order = !a->details - !b->details;
    if (order == 0)
        order = text_equals(a->id, "null") - text_equals(b->id, "null");
    return order != 0 ? order : (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

static bool is_duplicate(const struct s3_item *a, const struct s3_item *b)
{
    return text_equals(a->key, b->key) && !a->details == !b->details &&
           (a->id ? text_equals(b->id, a->id) : !b->id);
}

void s3_items_sort(struct s3_items *items)
{
    size_t kept = 0;

    if (items->count > 0)
        qsort(items->at, items->count, sizeof *items->at, compare_items);
    for (size_t i = 0; i < items->count; i++)
        if (i + 1 < items->count && is_duplicate(&items->at[i], &items->at[i + 1]))
            item_fini(&items->at[i]);
        else
            items->at[kept++] = items->at[i];
    items->count = kept;
}

/* ---- a store's response, which has too many elements to be read as one document */

/* Return the next tag that starts with `open`, `name` and '>', or NULL. */
static const char *find_tag(const char *at, const char *open, const char *name)
{
    for (; (at = strchr(at, '<')); at++)
        if (text_starts_with(at, open) && text_starts_with(at + strlen(open), name) &&
            at[strlen(open) + strlen(name)] == '>')
            return at;
    return NULL;
}

/* Read the element at `start`. Return its end, or NULL if it is malformed. */
static const char *read_item(struct s3_items *items, const char *element, const char *start)
{
    const struct s3_schema schema =
        S3_SCHEMA(element, "Key", "Prefix", "VersionId", "UploadId", S3_IGNORE_OTHERS);
    const char *end = find_tag(start, "</", element), *key, *id, *key_start, *key_end;
    scope(s3_document_fini) struct s3_document document = {0};
    scope(text_free) char *inner = NULL, *whole = NULL;

    if (!end)
        return NULL;
    start += strlen(element) + strlen("<>");
    inner = mem_format("%.*s", (int)(end - start), start);
    whole = mem_format("<%s>%s</%s>", element, inner, element);
    if (s3_document_read(whole, &schema, &document, NULL) != 0)
        return NULL;
    key = s3_document_text(&document, "Prefix");
    if (key) {
        s3_items_add_prefix(items, key, strlen(key));
        return end;
    }
    key = s3_document_text(&document, "Key");
    id = s3_document_text(&document, text_equals(element, "Upload") ? "UploadId" : "VersionId");
    key_start = find_tag(inner, "<", "Key");
    key_end = find_tag(inner, "</", "Key");
    if (!key || !key_start || !key_end || (!id && !text_equals(element, "Contents")))
        return NULL;
    s3_items_add(items,
                 &(struct s3_item){.element = element,
                                   .key = mem_string(key),
                                   .id = mem_string(id),
                                   .details = mem_format("%.*s%s", (int)(key_start - inner), inner,
                                                         key_end + strlen("</Key>"))});
    return end;
}

bool s3_items_read(struct s3_items *items, const char *response, bool *out_is_truncated)
{
    static const char *const elements[] = {"Contents", "Version", "DeleteMarker", "Upload",
                                           "CommonPrefixes"};
    const char *truncated = find_tag(response, "<", "IsTruncated");

    if (!truncated)
        return false;
    *out_is_truncated = text_starts_with(truncated, "<IsTruncated>true");
    for (const char *at = response; (at = strchr(at, '<')); at++)
        for (size_t i = 0; i < sizeof elements / sizeof *elements; i++) {
            if (text_starts_with(at + 1, elements[i]) && at[1 + strlen(elements[i])] == '>')
                at = read_item(items, elements[i], at);
            if (!at)
                return false;
        }
    return true;
}

/* ---- the page */

/* Return a query parameter, or NULL. The caller frees the result. */
static char *parameter(const struct s3_page *page, const char *name)
{
    return form_value(text_bytes(page->query), name);
}

static char *parameter_or_empty(const struct s3_page *page, const char *name)
{
    char *value = parameter(page, name);

    return value ? value : mem_string("");
}

/* `expected` may be NULL for any value. */
static bool has_parameter(const struct s3_page *page, const char *name, const char *expected)
{
    scope(text_free) char *value = parameter(page, name);

    return expected ? text_equals(value, expected) : value != NULL;
}

static int read_limit(struct s3_page *page, struct s3_refusal *refusal)
{
    scope(text_free) char *text = parameter_or_empty(page, kinds[page->kind].limit);
    uint64_t limit = kinds[page->kind].default_limit, max = kinds[page->kind].max_limit;

    if (*text && !number_parse(text, 0, INT32_MAX, &limit))
        return s3_refuse(refusal, "InvalidArgument", 400,
                         "Argument %s must be an integer between 0 and 2147483647",
                         kinds[page->kind].limit);
    page->limit = limit < max ? limit : max;
    return 0;
}

int s3_page_init(const char *uri, struct s3_page *out, struct s3_refusal *out_refusal)
{
    size_t path_len = strcspn(uri, "?");

    *out = (struct s3_page){.bucket = mem_format("%.*s", (int)path_len - 1, uri + 1),
                            .query = mem_string(uri + path_len + (uri[path_len] == '?'))};
    out->kind = has_parameter(out, "uploads", NULL)     ? S3_PAGE_UPLOADS
                : has_parameter(out, "versions", NULL)  ? S3_PAGE_VERSIONS
                : has_parameter(out, "list-type", NULL) ? S3_PAGE_V2
                                                        : S3_PAGE_V1;
    out->prefix = parameter_or_empty(out, "prefix");
    out->delimiter = parameter_or_empty(out, "delimiter");
    out->marker = parameter(out, "continuation-token"); /* A token is a page's last key. */
    if (!out->marker)
        out->marker = parameter_or_empty(out, kinds[out->kind].marker);
    out->id_marker = parameter_or_empty(out, kinds[out->kind].id_marker);
    out->is_encoded = has_parameter(out, "encoding-type", "url");
    out->has_owners = out->kind == S3_PAGE_V1 || has_parameter(out, "fetch-owner", "true");
    return read_limit(out, out_refusal);
}

void s3_page_fini(struct s3_page *page)
{
    free(page->bucket);
    free(page->query);
    free(page->prefix);
    free(page->delimiter);
    free(page->marker);
    free(page->id_marker);
    free(page->next_marker);
    s3_items_fini(&page->items);
}

size_t s3_page_common_length(const struct s3_page *page, const char *key)
{
    const char *found = *page->delimiter && text_starts_with(key, page->prefix)
                            ? strstr(key + strlen(page->prefix), page->delimiter)
                            : NULL;

    return found ? (size_t)(found - key) + strlen(page->delimiter) : 0;
}

/* Only the store can compare version ids, so it has applied their marker. */
static bool follows_marker(const struct s3_page *page, const struct s3_item *item)
{
    int order = strcmp(item->key, page->marker);

    if (order != 0 || !*page->id_marker)
        return order > 0;
    return page->kind != S3_PAGE_UPLOADS || (item->id && strcmp(item->id, page->id_marker) > 0);
}

void s3_page_add(struct s3_page *page, struct s3_item *item)
{
    size_t common_len = s3_page_common_length(page, item->key);

    if (!text_starts_with(item->key, page->prefix) || !follows_marker(page, item))
        return;
    if (common_len == 0)
        s3_items_add(&page->items, item);
    else if (strncmp(item->key, page->marker, common_len) > 0)
        s3_items_add_prefix(&page->items, item->key, common_len);
}

bool s3_page_is_full(const struct s3_page *page)
{
    return page->limit == 0 || page->items.count > page->limit || page->next_marker;
}

/* ---- the response */

/* Print an element whose text is subject to encoding-type, unless `key` is NULL. */
static void print_key(const struct s3_page *page, const char *name, const char *key,
                      struct buffer *out)
{
    scope(buffer_fini) struct buffer encoded = {0};

    if (key && page->is_encoded) {
        canonical_encode(key, true, &encoded);
        key = buffer_text(&encoded);
    }
    s3_print_element(name, key, out);
}

static void print_markers(const struct s3_page *page, const struct s3_item *next,
                          struct buffer *out)
{
    scope(text_free) char *token = parameter(page, "continuation-token");
    scope(text_free) char *start_after = parameter(page, "start-after");
    bool is_uploads = page->kind == S3_PAGE_UPLOADS;

    if (page->kind == S3_PAGE_V1) {
        print_key(page, "Marker", page->marker, out);
        print_key(page, "NextMarker", next->key, out);
    } else if (page->kind == S3_PAGE_V2) {
        print_key(page, "StartAfter", start_after, out);
        s3_print_element("ContinuationToken", token, out);
        s3_print_element("NextContinuationToken", next->key, out);
    } else {
        print_key(page, "KeyMarker", page->marker, out);
        print_key(page, "NextKeyMarker", next->key, out);
        s3_print_element(is_uploads ? "UploadIdMarker" : "VersionIdMarker", page->id_marker, out);
        /* Some paginators keep the previous id unless they get an empty one. */
        s3_print_element(is_uploads ? "NextUploadIdMarker" : "NextVersionIdMarker",
                         next->key && !next->id ? "" : next->id, out);
    }
}

static void print_item(const struct s3_page *page, const struct s3_item *item, struct buffer *out)
{
    buffer_append_format(out, "<%s>", item->element);
    print_key(page, item->details ? "Key" : "Prefix", item->key, out);
    buffer_append_format(out, "%s</%s>", item->details ? item->details : "", item->element);
}

void s3_page_print(const struct s3_page *page, struct buffer *out)
{
    const struct s3_item early = {.key = page->next_marker}, *next = &early;
    size_t count = page->items.count < page->limit ? page->items.count : page->limit;
    bool is_uploads = page->kind == S3_PAGE_UPLOADS;

    if (count > 0 && count < page->items.count)
        next = &page->items.at[count - 1];
    buffer_append_format(out,
                         "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
                         "<%s xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">",
                         kinds[page->kind].root);
    s3_print_element(is_uploads ? "Bucket" : "Name", page->bucket, out);
    if (page->kind == S3_PAGE_V1) /* botocore does not decode it there. */
        s3_print_element("Prefix", page->prefix, out);
    else
        print_key(page, "Prefix", page->prefix, out);
    print_key(page, "Delimiter", *page->delimiter ? page->delimiter : NULL, out);
    s3_print_element("EncodingType", page->is_encoded ? "url" : NULL, out);
    print_markers(page, next, out);
    buffer_append_format(
        out, is_uploads ? "<MaxUploads>%zu</MaxUploads>" : "<MaxKeys>%zu</MaxKeys>", page->limit);
    if (page->kind == S3_PAGE_V2)
        buffer_append_format(out, "<KeyCount>%zu</KeyCount>", count);
    s3_print_element("IsTruncated", next->key ? "true" : "false", out);
    for (size_t i = 0; i < count; i++)
        if (page->items.at[i].details)
            print_item(page, &page->items.at[i], out);
    for (size_t i = 0; i < count; i++)
        if (!page->items.at[i].details)
            print_item(page, &page->items.at[i], out);
    buffer_append_format(out, "</%s>", kinds[page->kind].root);
}
