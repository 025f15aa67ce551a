#include "server/services/ecr/manager/registry_request.h"

#include <stdio.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/text.h"

#define READS         "GET HEAD"
#define SEGMENT_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~:=+,@"

/* The paths that may follow a repository name. The first matching row wins. */
static const struct {
    const char *kind;    /* Between the name and the last segment. */
    const char *methods; /* Space-separated. */
    const char *action;  /* NULL if the request is refused. */
} rows[] = {
    {"/manifests/", READS, "BatchGetImage"},
    {"/manifests/", "PUT", "PutImage"},
    {"/manifests/", "DELETE", NULL},
    {"/blobs/uploads/", "POST", "InitiateLayerUpload"},
    {"/blobs/uploads/", "PUT", "CompleteLayerUpload"},
    {"/blobs/uploads/", "GET HEAD PATCH DELETE", "UploadLayerPart"},
    {"/blobs/", "HEAD", "BatchCheckLayerAvailability"},
    {"/blobs/", "GET", "GetDownloadUrlForLayer"},
    {"/blobs/", "DELETE", NULL},
    {"/referrers/", READS, "BatchGetImage"},
    {"/tags/", READS, "ListImages"},
};

static bool has_method(const char *methods, const char *method)
{
    size_t len = strlen(method);

    for (const char *at = strstr(methods, method); at && len > 0; at = strstr(at + 1, method))
        if ((at == methods || at[-1] == ' ') && (at[len] == '\0' || at[len] == ' '))
            return true;
    return false;
}

/* Return the position of `kind` in `path`, if exactly one segment follows it. The segment may be
 * empty for uploads. */
static const char *find_kind(const char *path, const char *kind)
{
    const char *found = NULL;

    for (const char *at = strstr(path, kind); at; at = strstr(at + 1, kind))
        found = at;
    return found && found > path && !strchr(found + strlen(kind), '/') ? found : NULL;
}

static bool copy(const char *from, size_t len, char *out, size_t size)
{
    if (len >= size)
        return false;
    memcpy(out, from, len);
    out[len] = '\0';
    return true;
}

static int read_manifest(const char *reference, struct registry_request *out)
{
    if (!image_tag_is_valid(reference) && !image_digest_is_valid(reference))
        return REGISTRY_INVALID_REFERENCE;
    return copy(reference, strlen(reference), out->reference, sizeof out->reference)
               ? 0
               : REGISTRY_INVALID_REFERENCE;
}

/* Accept only a lone digest parameter, so that no spelling of the query can mount a layer from
 * another repository. */
static bool is_digest_alone(const char *query)
{
    static const char begin[] = "?digest=";

    return query && text_starts_with(query, begin) && !strpbrk(query, "&;");
}

/* Return whether a registry reads this last segment as it is. One that it removes ("", ".") or cuts
 * off (at "#" or ";") would turn the end of the repository's name into a part of the route. */
static bool is_plain_segment(const char *segment)
{
    return *segment && *segment != '.' && !segment[strspn(segment, SEGMENT_CHARS)];
}

static int read_row(size_t row, const char *path, const char *kind, const char *query,
                    struct registry_request *out)
{
    const char *last = kind + strlen(rows[row].kind);
    bool starts_upload = text_equals(rows[row].action, "InitiateLayerUpload");

    if (!copy(path, (size_t)(kind - path), out->repository, sizeof out->repository) ||
        !repository_name_is_valid(out->repository))
        return REGISTRY_INVALID_NAME;
    if (!rows[row].action)
        return REGISTRY_UNSUPPORTED;
    out->action = rows[row].action;
    out->puts_manifest = strcmp(out->action, "PutImage") == 0;
    out->writes = out->puts_manifest || strcmp(rows[row].kind, "/blobs/uploads/") == 0;
    out->drops_query = out->puts_manifest || (starts_upload && !is_digest_alone(query));
    if (strcmp(rows[row].kind, "/manifests/") == 0)
        return read_manifest(last, out);
    if (strcmp(rows[row].kind, "/blobs/") == 0 && image_digest_is_valid(last))
        memcpy(out->blob, last, sizeof out->blob);
    return is_plain_segment(last) || (starts_upload && !*last) ? 0 : REGISTRY_UNKNOWN;
}

int registry_request_read(const char *method, const char *uri, struct registry_request *out)
{
    static const char begin[] = "/v2/";
    const char *query = strchr(uri, '?');
    size_t len = query ? (size_t)(query - uri) : strlen(uri);
    char path[REPOSITORY_NAME_CHARS + 2 * IMAGE_TAG_CHARS + 300];

    *out = (struct registry_request){0};
    if (!copy(uri, len, path, sizeof path) || strstr(path, "..") || strchr(path, '%'))
        return REGISTRY_UNKNOWN;
    if (strcmp(path, "/v2") == 0 || strcmp(path, begin) == 0)
        return has_method(READS, method) ? 0 : REGISTRY_UNSUPPORTED;
    if (strcmp(path, "/v2/_catalog") == 0)
        return REGISTRY_UNSUPPORTED;
    if (!text_starts_with(path, begin))
        return REGISTRY_UNKNOWN;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *kind = find_kind(path + strlen(begin), rows[i].kind);

        if (kind && has_method(rows[i].methods, method))
            return read_row(i, path + strlen(begin), kind, query, out);
    }
    return REGISTRY_UNKNOWN;
}
