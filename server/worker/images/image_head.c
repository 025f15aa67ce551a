/*
 * Reads an image's digest with a HEAD request (OCI distribution specification). skopeo always sends
 * GET, which Docker Hub counts as a pull.
 *
 * This handles only the usual case. Whatever else a registry does or needs is left to skopeo.
 */
#include <glob.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/net/web/fetch.h"
#include "server/net/web/proxy.h"
#include "server/worker/images/image_internal.h"
#include "storage/files/file.h"

/* The types that skopeo accepts, so that the registry chooses the same manifest or index. */
#define ACCEPT                                                                                     \
    "Accept: application/vnd.oci.image.manifest.v1+json, "                                         \
    "application/vnd.docker.distribution.manifest.v2+json, "                                       \
    "application/vnd.docker.distribution.manifest.v1+prettyjws, "                                  \
    "application/vnd.docker.distribution.manifest.v1+json, "                                       \
    "application/vnd.docker.distribution.manifest.list.v2+json, "                                  \
    "application/vnd.oci.image.index.v1+json"

enum { CONFIGURATION_MAX_BYTES = 1 << 20, HTTP_OK = 200, HTTP_UNAUTHORIZED = 401 };

/* ---- the machine's configuration */

/* Return whether a line of containers-registries.conf(5) starts a rule that may cover the host. */
static bool is_rule_for(const char *line, const char *host)
{
    line += strspn(line, " \t");
    if (text_starts_with(line, "[registries.block]"))
        return true;
    return (text_starts_with(line, "prefix") || text_starts_with(line, "location")) &&
           (strstr(line, host) || strchr(line, '*'));
}

static bool file_has_rule_for(const char *path, const char *host)
{
    scope(buffer_fini) struct buffer content = {0};
    scope(text_free) char *text = NULL;
    char *rest;

    (void)file_read(path, CONFIGURATION_MAX_BYTES, &content);
    rest = text = mem_string(buffer_text(&content));
    for (const char *line; (line = strsep(&rest, "\n"));)
        if (is_rule_for(line, host))
            return true;
    return false;
}

/* Return whether skopeo may use a mirror or another location for the host, or refuse it. */
static bool has_rule_for(const char *host)
{
    bool has_rule = false;
    glob_t files = {0};

    (void)glob("{/etc,~/.config}/containers/registries.conf{,.d/*.conf}", GLOB_BRACE | GLOB_TILDE,
               NULL, &files);
    for (size_t i = 0; i < files.gl_pathc && !has_rule; i++)
        has_rule = file_has_rule_for(files.gl_pathv[i], host);
    globfree(&files);
    return has_rule;
}

/* Return the PEM file that verifies the host, or NULL for the system's. The caller frees it. */
static char *authority_of(const char *host)
{
    scope(text_free) char *own = mem_format("/etc/containers/certs.d/%s/ca.crt", host);

    return access(own, R_OK) == 0 ? steal(own) : mem_string(getenv("SSL_CERT_FILE"));
}

/* Return the longest matching entry's login in a containers-auth.json(5), in base64, or NULL. The
 * caller frees the result. */
static char *login_in_file(const char *path, const struct image_reference *reference)
{
    json_auto_t *file = json_load_file(path, 0, NULL);
    const json_t *all = json_object_get(file, "auths"), *entry = NULL;
    scope(text_free) char *key = mem_string(reference->name);

    for (char *end = strpbrk(strchr(key, '/'), ":@"); end && !entry; end = strrchr(key, '/')) {
        *end = '\0';
        entry = json_object_get(all, key);
    }
    if (!entry && text_equals(reference->host, DOCKER_HUB)) /* As `docker login` writes it. */
        entry = json_object_get(all, "https://index.docker.io/v1/");
    return mem_string(json_string_value(json_object_get(entry, "auth")));
}

/* Return the header with the source's login, or NULL if it has none. The caller frees it. */
static char *basic_header(const struct image_source *source)
{
    const struct image_request *request = source->request;
    scope(buffer_fini) struct buffer encoded = {0};
    scope(text_free) char *login = NULL;

    if (!request->username) {
        login = login_in_file(source->store->settings->auth_file, source->reference);
        return login ? mem_format("Authorization: Basic %s", login) : NULL;
    }
    login = mem_format("%s:%s", request->username, request->password ? request->password : "");
    base64_append(text_bytes(login), &encoded);
    return mem_format("Authorization: Basic %s", buffer_text(&encoded));
}

/* ---- requests */

struct query {
    char *repository;
    char *authority; /* May be NULL. */
    char *basic;     /* See basic_header(). */
    bool is_insecure;
    struct buffer response; /* Of the last request: the headers for HEAD, and else the body. */
};

static void query_fini_scoped(struct query *query)
{
    free(query->repository);
    free(query->authority);
    free(query->basic);
    buffer_fini(&query->response);
}

/* Return the response's status, or 0 if there is none. `authorization` is a header, or NULL. */
static long send_request(struct query *query, const char *method, const char *url,
                         const char *authorization)
{
    const struct bytes headers[] = {
        text_bytes(text_equals(method, "HEAD") ? ACCEPT : "Accept: application/json"),
        text_bytes(authorization ? authorization : "")};
    const struct fetch fetch = {.method = method,
                                .url = url,
                                .headers = headers,
                                .header_count = authorization ? 2 : 1,
                                .authority = query->authority,
                                .is_insecure = query->is_insecure,
                                .proxy = proxy_of_environment(url)};
    long status = 0;

    buffer_clear(&query->response);
    if (authorization && strpbrk(authorization, "\r\n"))
        return 0;
    return fetch_perform(&fetch, &status, &query->response) ? 0 : status;
}

/* Return what follows `before` in `text`, up to one of the characters in `ends`, or NULL. The
 * caller frees the result. */
static char *text_after(const char *text, const char *before, const char *ends)
{
    const char *at = strcasestr(text, before);

    if (!at)
        return NULL;
    at += strlen(before);
    return mem_format("%.*s", (int)strcspn(at, ends), at);
}

static char *token_url(const struct query *query, const char *realm, const char *service)
{
    scope(buffer_fini) struct buffer url = {0};

    buffer_append_format(&url, "%s%cscope=repository:%s:pull", realm,
                         strchr(realm, '?') ? '&' : '?', query->repository);
    if (service)
        buffer_append_text(&url, "&service=");
    for (const char *c = service; c && *c; c++)
        buffer_append_format(&url, "%%%02X", (unsigned char)*c);
    return mem_string(buffer_text(&url));
}

/* Return the header with a token from the challenge's server, or NULL. The caller frees it. */
static char *bearer_header(struct query *query, const char *challenge)
{
    scope(text_free) char *realm = text_after(challenge, "realm=\"", "\"");
    scope(text_free) char *service = text_after(challenge, "service=\"", "\""), *url = NULL;
    json_auto_t *response = NULL;
    const char *token;

    if (!realm || !(query->is_insecure || text_starts_with(realm, "https://")))
        return NULL;
    url = token_url(query, realm, service);
    if (send_request(query, "GET", url, query->basic) != HTTP_OK)
        return NULL;
    response = json_loads(buffer_text(&query->response), 0, NULL);
    token = json_string_value(json_object_get(response, "token"));
    if (!token)
        token = json_string_value(json_object_get(response, "access_token"));
    return token ? mem_format("Authorization: Bearer %s", token) : NULL;
}

/* Send HEAD, and again with a login if the registry demands one. Return as send_request(). */
static long send_head(struct query *query, const char *url)
{
    scope(text_free) char *challenge = NULL, *bearer = NULL;
    long status = send_request(query, "HEAD", url, NULL);
    const char *authorization;

    if (status != HTTP_UNAUTHORIZED)
        return status;
    challenge = text_after(buffer_text(&query->response), "\nWWW-Authenticate: Bearer ", "\r\n");
    bearer = challenge ? bearer_header(query, challenge) : NULL;
    authorization = challenge ? bearer : query->basic;
    return authorization ? send_request(query, "HEAD", url, authorization) : status;
}

bool image_head_digest(const struct image_source *source, bool is_insecure,
                       char out_hex[IMAGE_HEX_CHARS + 1])
{
    const char *host = source->reference->host, *name = source->reference->name;
    const char *repository = strchr(name, '/') + 1, *end = strpbrk(repository, ":@");
    scope(query_fini) struct query query = {
        .repository = mem_format("%.*s", (int)(end - repository), repository),
        .authority = authority_of(host),
        .basic = basic_header(source),
        .is_insecure = is_insecure};
    scope(text_free) char *url = mem_format(
        "https://%s/v2/%s/manifests/%s",
        text_equals(host, DOCKER_HUB) ? "registry-1." DOCKER_HUB : host, query.repository, end + 1);
    scope(text_free) char *plain_url = mem_format("http%s", strchr(url, ':')), *hex = NULL;
    long status = has_rule_for(host) ? -1 : send_head(&query, url);

    if (status == 0 && is_insecure)
        status = send_head(&query, plain_url);
    if (status == HTTP_OK)
        hex = text_after(buffer_text(&query.response), "\nDocker-Content-Digest: sha256:", "\r\n");
    if (!hex || strlen(hex) != IMAGE_HEX_CHARS || hex[strspn(hex, "0123456789abcdef")])
        return false;
    memcpy(out_hex, hex, IMAGE_HEX_CHARS + 1);
    return true;
}
