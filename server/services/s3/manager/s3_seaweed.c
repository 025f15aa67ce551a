/* A check is a plain function that runs again from its start after each suspension. The responses
 * that it has received so far are in `probes`. */
#include "server/services/s3/manager/s3_seaweed.h"

#include "server/base/must.h"
#include "server/base/text.h"
#include "server/services/s3/api/document.h"
#include "server/services/s3/manager/s3_bucket.h"
#include "server/sigv4/canonical.h"

#define VERSIONING_QUERY "?versioning="

enum {
    RESPONSE_BYTES_MAX = 32 << 20,
    /* The store's default limit for a file's name, less the suffix that versioning adds. */
    NAME_BYTES_MAX = 255 - (sizeof S3_VERSIONS_SUFFIX - 1),
};

/* Each function returns 0 to go on, S3_REFUSED, or one of these. */
enum seaweed_outcome { SEAWEED_ANSWERED = S3_REFUSED + 1, SEAWEED_SUSPENDED };

enum versioning { VERSIONING_OFF, VERSIONING_SUSPENDED, VERSIONING_ENABLED };

static bool is_operation(const struct s3_seaweed *s, const char *name)
{
    return text_equals(operation_action(&s->request->row->operation), name);
}

/* ---- requests to the store */

/* Send a request, unless it is in flight, and wait until s->relay and s->body have the response. */
static int fetch(struct s3_seaweed *s, const char *method, const char *uri)
{
    const struct s3_store_request request = {method, uri, .payload = "UNSIGNED-PAYLOAD"};

    if (!s->relay) {
        s->relay = s3_store_forward(s->store, s->connection, &request);
        if (!s->relay)
            return s3_refuse(&s->refusal, "SlowDown", 503, "Please reduce your request rate.");
        relay_end_body(s->relay);
        buffer_clear(&s->body);
    }
    switch (relay_await_body(s->relay, RESPONSE_BYTES_MAX, &s->body)) {
    case RELAY_WAITING:
        return SEAWEED_SUSPENDED;
    case RELAY_FAILED:
        return s3_refuse(&s->refusal, "ServiceUnavailable", 503, "%s", relay_failure(s->relay));
    case RELAY_ANSWERED:
        break;
    }
    s->status = relay_status(s->relay);
    if (s->status < MHD_HTTP_INTERNAL_SERVER_ERROR || s->status == MHD_HTTP_NOT_IMPLEMENTED)
        return 0;
    return s3_refuse(&s->refusal, "ServiceUnavailable", 503, "The store responded with status %u.",
                     s->status);
}

static int identify_store(struct s3_seaweed *s)
{
    const char *server;
    int r;

    if (!s->relay && s3_store_kind(s->store) != S3_STORE_UNKNOWN)
        return 0;
    r = fetch(s, "GET", "/");
    if (r != 0)
        return r;
    server = relay_header(s->relay, MHD_HTTP_HEADER_SERVER);
    s3_store_set_kind(s->store, server && text_starts_with(server, "SeaweedFS") ? S3_STORE_SEAWEEDFS
                                                                                : S3_STORE_OTHER);
    relay_free(steal(s->relay));
    return 0;
}

/* With versioning, the store serves a directory as the null version of an empty object. It has no
 * ETag, unless it was put as a key. Then it has this type, unless the client gave another. */
static bool describes_directory(const struct relay *response)
{
    return text_equals(relay_header(response, "x-amz-version-id"), "null") &&
           relay_response_length(response) == 0 &&
           (text_equals(relay_header(response, MHD_HTTP_HEADER_ETAG), "\"\"") ||
            text_equals(relay_header(response, MHD_HTTP_HEADER_CONTENT_TYPE),
                        "httpd/unix-directory"));
}

/* Takes ownership of `owned_uri`. *out is valid until forget_probes(). */
static int probe(struct s3_seaweed *s, const char *method, char *owned_uri,
                 const struct s3_probe **out)
{
    scope(text_free) char *uri = owned_uri;
    const char *id;
    int r;

    for (*out = s->probes; *out < s->probes + s->probe_count; (*out)++)
        if (text_equals((*out)->uri, uri))
            return 0;
    r = fetch(s, method, uri);
    if (r != 0)
        return r;
    if (s->status == MHD_HTTP_UNAUTHORIZED || s->status == MHD_HTTP_FORBIDDEN)
        return SEAWEED_ANSWERED;
    must(s->probe_count < S3_PROBES_MAX);
    id = relay_header(s->relay, "x-amz-version-id");
    s->probes[s->probe_count++] =
        (struct s3_probe){steal(uri), mem_string(buffer_text(&s->body)), s->status,
                          id && !text_equals(id, "null"), describes_directory(s->relay)};
    relay_free(steal(s->relay));
    return 0;
}

static void forget_probes(struct s3_seaweed *s, bool keeps_versioning)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->probe_count; i++) {
        if (keeps_versioning && text_ends_with(s->probes[i].uri, VERSIONING_QUERY)) {
            s->probes[kept++] = s->probes[i];
            continue;
        }
        free(s->probes[i].uri);
        free(s->probes[i].body);
    }
    s->probe_count = kept;
}

/* The caller frees the result. */
static char *uri_of(const char *bucket, const char *before, const char *path, const char *after)
{
    scope(buffer_fini) struct buffer encoded = {0};

    canonical_encode(path, text_equals(before, "/"), &encoded);
    return mem_format("/%s%s%s%s", bucket, before, buffer_text(&encoded), after);
}

/* ---- what the store has; a `path` has no slash at its end */

/* Also requires that the bucket exists. PutObject would otherwise create it. */
static int read_versioning(struct s3_seaweed *s, const char *bucket, enum versioning *out)
{
    const struct s3_probe *found;
    int r = probe(s, "GET", mem_format("/%s" VERSIONING_QUERY, bucket), &found);

    if (r != 0)
        return r;
    if (found->status == MHD_HTTP_NOT_FOUND)
        return s3_refuse(&s->refusal, "NoSuchBucket", 404, "The specified bucket does not exist");
    *out = strstr(found->body, ">Enabled<")     ? VERSIONING_ENABLED
           : strstr(found->body, ">Suspended<") ? VERSIONING_SUSPENDED
                                                : VERSIONING_OFF;
    return 0;
}

static int find_directory(struct s3_seaweed *s, const char *bucket, const char *path, bool *out)
{
    const struct s3_probe *found;
    int r = probe(s, "HEAD", uri_of(bucket, "/", path, "/"), &found);

    *out = r == 0 && found->status == MHD_HTTP_OK;
    return r;
}

/* Call this only for a path that was not a directory. Versions with an id are stored elsewhere.
 *
 * Other clients may create and remove the directory at any time, and the first query finds it too.
 * Its response does not always show that, so the second asks for the directory again. The second's
 * parameter only keeps the responses apart. */
static int find_file(struct s3_seaweed *s, const char *bucket, const char *path, bool *out)
{
    const struct s3_probe *entry, *directory = NULL;
    int r = probe(s, "HEAD", uri_of(bucket, "/", path, "?versionId=null"), &entry);

    if (r == 0 && entry->status != MHD_HTTP_NOT_FOUND && !entry->is_directory)
        r = probe(s, "HEAD", uri_of(bucket, "/", path, "/?x-id=HeadObject"), &directory);
    *out = r == 0 && directory && directory->status != MHD_HTTP_OK;
    return r;
}

enum folder {
    FOLDER_NONE,    /* The key "PATH/" was not stored, even if there is such a directory. */
    FOLDER_EMPTY,   /* It was. */
    FOLDER_CONTENT, /* It has bytes. Typically the object PATH was turned into a directory. */
};

static int find_folder(struct s3_seaweed *s, const char *bucket, const char *path, enum folder *out)
{
    const struct s3_schema schema = S3_SCHEMA("ListBucketResult", "Contents", "Contents/Key",
                                              "Contents/Size", S3_IGNORE_OTHERS);
    scope(s3_document_fini) struct s3_document page = {0};
    scope(text_free) char *key = mem_format("%s/", path);
    const struct s3_probe *found;
    int r = probe(s, "GET", uri_of(bucket, "?delimiter=%2F&max-keys=1&prefix=", key, ""), &found);

    *out = FOLDER_NONE;
    if (r == 0 && s3_document_read(found->body, &schema, &page, NULL) == 0 &&
        text_equals(s3_document_text(&page, "Contents/Key"), key))
        *out = text_equals(s3_document_text(&page, "Contents/Size"), "0") ? FOLDER_EMPTY
                                                                          : FOLDER_CONTENT;
    return r;
}

/* Return the entry that the store uses for `key`. The caller frees it. */
static char *path_of(const char *key, bool *out_is_folder)
{
    char *path = s3_key_as_path(key);

    *out_is_folder = text_ends_with(path, "/");
    if (*out_is_folder)
        path[strlen(path) - 1] = '\0';
    return path;
}

/* ---- reading */

static bool has_version_id(const struct s3_name *name)
{
    return name->version && !text_equals(name->version, "null");
}

/* Without versioning, the store ignores the id and acts on the current object. */
static int require_versioning(struct s3_seaweed *s, const char *bucket)
{
    enum versioning versioning = VERSIONING_OFF;
    int r = read_versioning(s, bucket, &versioning);

    if (r != 0 || versioning != VERSIONING_OFF)
        return r;
    return s3_refuse(&s->refusal, "InvalidArgument", 400, "Invalid version id specified");
}

static int refuse_missing(struct s3_seaweed *s, const char *bucket)
{
    enum versioning versioning;
    int r = read_versioning(s, bucket, &versioning);

    return r != 0 ? r
                  : s3_refuse(&s->refusal, "NoSuchKey", 404, "The specified key does not exist.");
}

/* Refuse a key for which the store would use a directory, or a file with another key. */
static int check_object(struct s3_seaweed *s, const struct s3_name *name)
{
    bool is_folder, is_directory = false;
    scope(text_free) char *path = path_of(name->key, &is_folder);
    const struct s3_probe *latest = NULL;
    enum folder folder = FOLDER_NONE;
    int r;

    if (has_version_id(name))
        return require_versioning(s, name->bucket);
    r = find_directory(s, name->bucket, path, &is_directory);
    if (r != 0 || (!is_folder && !is_directory))
        return r;
    if (is_directory)
        r = find_folder(s, name->bucket, path, &folder);
    if (r != 0 || folder == FOLDER_CONTENT || (is_folder && folder == FOLDER_EMPTY))
        return r;
    if (!is_folder && !name->version)
        r = probe(s, "HEAD", uri_of(name->bucket, "/", path, ""), &latest);
    if (r != 0 || (latest && latest->has_version_id))
        return r;
    return refuse_missing(s, name->bucket);
}

/* An ordinary read needs no query unless its response is empty. */
static bool is_plain_read(const struct s3_seaweed *s)
{
    const struct s3_name *name = &s->request->name;

    return (is_operation(s, "GetObject") || is_operation(s, "HeadObject")) &&
           !has_version_id(name) && !strchr("/\\", name->key[strlen(name->key) - 1]);
}

/* ---- writing */

static bool is_write(const struct s3_seaweed *s)
{
    return s->request->row->creates_object || is_operation(s, "CompleteMultipartUpload");
}

static int refuse_key(struct s3_seaweed *s, const char *key, const char *reason)
{
    return s3_refuse(&s->refusal, "InvalidArgument", 400,
                     "The store (SeaweedFS) cannot hold the key %.200s: %s.", key, reason);
}

static int check_backslash(struct s3_seaweed *s, const char *key)
{
    return strchr(key, '\\') ? refuse_key(s, key, "it replaces a backslash with a slash") : 0;
}

static int check_new_key(struct s3_seaweed *s, const char *key)
{
    static const char veeam[] = ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/";
    bool is_like_uploads =
        text_starts_with(key, S3_UPLOADS_DIRECTORY) || strstr(key, "/" S3_UPLOADS_DIRECTORY);
    bool is_like_versions = text_ends_with(key, S3_VERSIONS_SUFFIX);
    enum versioning versioning = VERSIONING_OFF;
    int r = 0;

    if (is_like_uploads || is_like_versions)
        r = read_versioning(s, s->request->name.bucket, &versioning);
    if (r != 0)
        return r;
    if (s3_path_is_hidden(key) || text_equals(key, S3_UPLOADS_DIRECTORY) ||
        (is_like_uploads && versioning != VERSIONING_OFF) ||
        (is_like_versions && versioning == VERSIONING_SUSPENDED))
        return refuse_key(s, key, "it uses the names .uploads* and *.versions for itself");
    if (text_starts_with(key, veeam) &&
        text_in_list(key + strlen(veeam), CHOICES("system.xml", "capacity.xml")))
        return refuse_key(s, key, "it serves a document of its own there");
    if (strstr(key, "\xef\xbf\xbe") || strstr(key, "\xef\xbf\xbf"))
        return refuse_key(s, key, "its listings replace the characters U+FFFE and U+FFFF");
    if (text_ends_with(key, "/") && (s->has_body || !is_operation(s, "PutObject")))
        return refuse_key(s, key, "a key that ends with a slash must be put without a body");
    return check_backslash(s, key);
}

/* Return the length of the `count`th directory above `key`, or 0 for the bucket. */
static size_t ancestor_length(const char *key, size_t count)
{
    size_t len = strlen(key);

    while (len > 0 && count > 0)
        count -= key[--len] == '/';
    return len;
}

/* Require that the nearest existing entry above the key is a directory. */
static int check_ancestors(struct s3_seaweed *s, const struct s3_name *name)
{
    enum versioning versioning;

    for (size_t len; (len = ancestor_length(name->key, s->checked_count + 1)) > 0;
         s->checked_count++) {
        scope(text_free) char *path = mem_format("%.*s", (int)len, name->key);
        bool is_directory = false, is_file = false;
        int r = find_directory(s, name->bucket, path, &is_directory);

        if (r == 0 && !is_directory)
            r = find_file(s, name->bucket, path, &is_file);
        if (r != 0 || is_directory)
            return r;
        if (is_file)
            return s3_refuse(&s->refusal, "ExistingObjectIsFile", 409,
                             "The store (SeaweedFS) cannot hold the key %.200s beside the object "
                             "%.200s.",
                             name->key, path);
        forget_probes(s, true);
    }
    return read_versioning(s, name->bucket, &versioning);
}

/* The store would fail with InternalError, which clients retry. */
static int check_not_directory(struct s3_seaweed *s, const struct s3_name *name)
{
    enum versioning versioning = VERSIONING_OFF;
    bool is_directory = false;
    int r = find_directory(s, name->bucket, name->key, &is_directory);

    if (is_directory)
        r = read_versioning(s, name->bucket, &versioning);
    if (r != 0 || !is_directory || versioning == VERSIONING_ENABLED)
        return r;
    return s3_refuse(&s->refusal, "ExistingObjectIsDirectory", 409,
                     "The store (SeaweedFS) cannot hold the key %.200s beside its directory of the "
                     "same name.",
                     name->key);
}

/* The other write may still fail, so the client gets an error that it retries. */
static int check_contested(struct s3_seaweed *s, const struct s3_name *name)
{
    enum versioning versioning = VERSIONING_OFF;
    int r = read_versioning(s, name->bucket, &versioning);

    if (r != 0 || versioning == VERSIONING_ENABLED)
        return r;
    return s3_refuse(&s->refusal, "SlowDown", 503,
                     "The store (SeaweedFS) cannot hold the key %.200s beside a key above or below "
                     "it that is being written.",
                     name->key);
}

/* The claim precedes the queries, so they see every conflicting write that has released its own. */
static int check_write(struct s3_seaweed *s, const struct s3_name *name)
{
    int r = check_new_key(s, name->key);

    if (r == 0 && !s->claim.name && !s->is_contested)
        s->is_contested = !s3_store_claim(s->store, name, &s->claim);
    if (r == 0)
        r = check_ancestors(s, name);
    if (r == 0 && !text_ends_with(name->key, "/"))
        r = check_not_directory(s, name);
    if (r == 0 && s->is_contested)
        r = check_contested(s, name);
    if (r == 0 && s->request->row->copies)
        r = check_object(s, &s->request->source);
    return r;
}

/* ---- deleting */

/* Find out whether deleting "a" would delete "a/", or the reverse. */
static int find_twin(struct s3_seaweed *s, const struct s3_name *name, bool *out)
{
    const char *bucket = s->request->name.bucket;
    bool is_folder, is_directory = false;
    scope(text_free) char *path = path_of(name->key, &is_folder);
    enum versioning versioning = VERSIONING_OFF;
    enum folder folder = FOLDER_NONE;
    int r = find_directory(s, bucket, path, &is_directory);

    *out = false;
    if (r != 0 || is_folder == is_directory)
        return r;
    if (is_folder)
        return find_file(s, bucket, path, out);
    r = find_folder(s, bucket, path, &folder);
    if (r == 0)
        r = read_versioning(s, bucket, &versioning);
    *out = folder == FOLDER_EMPTY && (versioning != VERSIONING_ENABLED || name->version);
    return r;
}

static bool also_deletes_twin(const struct s3_request *request, const struct s3_name *name)
{
    size_t len = strlen(name->key);
    scope(text_free) char *twin = text_ends_with(name->key, "/")
                                      ? mem_format("%.*s", (int)len - 1, name->key)
                                      : mem_format("%s/", name->key);

    for (size_t i = 0; i < request->object_count; i++) {
        const struct s3_name *other = &request->objects[i];

        if (text_equals(other->key, twin) && !has_version_id(other) &&
            !other->version == !name->version)
            return true;
    }
    return false;
}

static int check_delete(struct s3_seaweed *s, const struct s3_name *name)
{
    const char *bucket = s->request->name.bucket;
    enum versioning versioning = VERSIONING_OFF;
    bool has_twin = false;
    int r = check_backslash(s, name->key);

    if (r == 0)
        r = has_version_id(name) ? require_versioning(s, bucket) : find_twin(s, name, &has_twin);
    if (r != 0 || !has_twin || also_deletes_twin(s->request, name))
        return r;
    r = read_versioning(s, bucket, &versioning);
    if (r != 0)
        return r;
    /* With suspended versioning the key may have versions, and would need a delete marker. */
    if (s->request->object_count > 0 || versioning == VERSIONING_SUSPENDED)
        return s3_refuse(&s->refusal, "InvalidRequest", 409,
                         "The store (SeaweedFS) cannot delete the key %.200s: it would delete the "
                         "object whose key differs by a final slash.",
                         name->key);
    s->status = MHD_HTTP_NO_CONTENT;
    buffer_clear(&s->body);
    return SEAWEED_ANSWERED;
}

static int check_deletes(struct s3_seaweed *s)
{
    for (; s->checked_count < s->request->object_count; s->checked_count++) {
        int r = check_delete(s, &s->request->objects[s->checked_count]);

        if (r != 0)
            return r;
        forget_probes(s, true);
    }
    return 0;
}

/* ---- listing */

static int list(struct s3_seaweed *s)
{
    enum versioning versioning = VERSIONING_OFF;
    int r = read_versioning(s, s->request->name.bucket, &versioning);

    if (r == 0 && !s->listing)
        r = s3_listing_new(s->request->uri, versioning != VERSIONING_OFF, &s->listing, &s->refusal);
    if (r != 0)
        return r;
    for (const char *uri; (uri = s3_listing_next(s->listing));) {
        r = fetch(s, "GET", uri);
        if (r != 0 || s->status != MHD_HTTP_OK)
            return r != 0 ? r : SEAWEED_ANSWERED;
        relay_free(steal(s->relay));
        if (!s3_listing_feed(s->listing, buffer_text(&s->body)))
            return s3_refuse(&s->refusal, "InternalError", 500,
                             "The store's listing is malformed or does not advance.");
    }
    s->status = MHD_HTTP_OK;
    buffer_fini(&s->body);
    s3_listing_print(s->listing, &s->body);
    return SEAWEED_ANSWERED;
}

/* ---- operations */

/* The store serves these paths itself. For two of them it does so only in reads, so such a bucket
 * may exist already, and its owner must be able to change its settings. */
static bool names_store_page(const struct s3_seaweed *s)
{
    const struct s3_request *request = s->request;
    const char *bucket = request->name.bucket;

    if (request->row->level == S3_OBJECT || !bucket || request->object_count > 0)
        return false;
    if (text_in_list(bucket, CHOICES("healthz", "status")))
        return request->row->operation.kind == OPERATION_READS || is_operation(s, "CreateBucket");
    return text_in_list(bucket, CHOICES("buckets", "get-table"));
}

/* Without a key service, the store fails such an upload, and writes such a copy in plain text. */
static bool wants_kms(const struct s3_seaweed *s)
{
    const char *algorithm =
        MHD_lookup_connection_value(s->connection, MHD_HEADER_KIND, S3_ENCRYPTION_HEADER);

    return algorithm && text_starts_with(algorithm, "aws:kms");
}

static int check_operation(struct s3_seaweed *s)
{
    const struct s3_request *request = s->request;
    const struct s3_operation *row = request->row;
    int r;

    if (names_store_page(s))
        return s3_refuse(&s->refusal, "InvalidBucketName", 400,
                         "The store (SeaweedFS) uses the path /%s for itself.",
                         request->name.bucket);
    if (row->creates_object && wants_kms(s))
        return s3_refuse(&s->refusal, "InvalidArgument", 400,
                         "The store (SeaweedFS) cannot encrypt with aws:kms. "
                         "Set " S3_ENCRYPTION_HEADER " to AES256.");
    if (row->lists_keys)
        return list(s);
    if (request->object_count > 0)
        return check_deletes(s);
    if (is_operation(s, "DeleteObject"))
        return check_delete(s, &request->name);
    if (is_write(s))
        return check_write(s, &request->name);
    if (row->copies)
        return check_object(s, &request->source);
    if (!row->version_action || is_plain_read(s))
        return 0;
    r = row->operation.kind == OPERATION_READS ? 0 : check_backslash(s, request->name.key);
    return r != 0 ? r : check_object(s, &request->name);
}

static enum s3_seaweed_state state_of(int outcome)
{
    return outcome == 0                   ? S3_SEAWEED_FORWARD
           : outcome == SEAWEED_SUSPENDED ? S3_SEAWEED_WAITING
                                          : S3_SEAWEED_ANSWERED;
}

enum s3_seaweed_state s3_seaweed_check_request(struct s3_seaweed *s)
{
    const struct s3_request *request = s->request;
    int r = 0;

    if (s->is_checked || !(request->name.key || request->object_count > 0 ||
                           request->row->lists_keys || names_store_page(s)))
        return S3_SEAWEED_FORWARD;
    if (!s->is_identified)
        r = identify_store(s);
    s->is_identified = r == 0;
    if (r == 0 && s3_store_kind(s->store) == S3_STORE_SEAWEEDFS)
        r = check_operation(s);
    s->is_checked = r == 0;
    if (state_of(r) == S3_SEAWEED_ANSWERED)
        s3_store_release(s->store, &s->claim);
    return state_of(r);
}

void s3_seaweed_expire_check(struct s3_seaweed *s)
{
    forget_probes(s, true);
    s->checked_count = 0;
    s->is_checked = false;
}

/* The store serves a directory like an empty object. The operator may have raised its limit for
 * names, so only a failure shows that one is too long. */
enum s3_seaweed_state s3_seaweed_check_response(struct s3_seaweed *s, const struct relay *response)
{
    const char *key = s->request->name.key, *slash = key ? strrchr(key, '/') : NULL;
    unsigned status = relay_status(response);
    bool is_empty = status == MHD_HTTP_RANGE_NOT_SATISFIABLE ||
                    (status < MHD_HTTP_MULTIPLE_CHOICES && relay_response_length(response) == 0);

    s3_store_release(s->store, &s->claim);
    if (!key || s3_store_kind(s->store) != S3_STORE_SEAWEEDFS)
        return S3_SEAWEED_FORWARD;
    if (is_empty && is_plain_read(s))
        return state_of(check_object(s, &s->request->name));
    if (status == MHD_HTTP_INTERNAL_SERVER_ERROR && is_write(s) &&
        strlen(slash ? slash + 1 : key) > NAME_BYTES_MAX)
        return state_of(s3_refuse(&s->refusal, "KeyTooLongError", 400,
                                  "The store (SeaweedFS) cannot hold the key %.200s: its last "
                                  "segment must have at most %d bytes.",
                                  key, NAME_BYTES_MAX));
    return S3_SEAWEED_FORWARD;
}

void s3_seaweed_fini(struct s3_seaweed *s)
{
    s3_store_release(s->store, &s->claim);
    relay_free(s->relay);
    forget_probes(s, false);
    s3_listing_free(s->listing);
    s3_refusal_fini(&s->refusal);
    buffer_fini(&s->body);
}
