#include "server/services/ecr/manager/image_registry.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/net/web/fetch.h"
#include "server/system/disk_secret.h"
#include "server/system/key_file.h"

enum { HEADERS_MAX = 64 };

struct image_registry {
    struct upstream *upstream;
    char *url;
    const char *authority;
    char *authorization; /* The Authorization header, or NULL if there is no login. */
    bool is_encrypted;
};

/* Return NULL and set *out, or return an error message. The caller frees either. */
static char *read_login(const char *file, char **out)
{
    scope(disk_secret_fini) struct buffer text = {0};
    scope(buffer_fini) struct buffer encoded = {0};
    char *error = key_file_read_login(file, &text);

    if (error)
        return error;
    base64_append(buffer_bytes(&text), &encoded);
    *out = mem_format("Authorization: Basic %s", buffer_text(&encoded));
    explicit_bzero(encoded.base, encoded.len);
    return NULL;
}

static bool url_is_valid(const char *url)
{
    const char *host = url_after_http(url);

    return *host && !strpbrk(host, "/?#@ ");
}

char *image_registry_open(const struct image_registry_config *config, struct image_registry **out)
{
    const struct upstream_config upstream = {.name = "registry", .authority = config->authority};
    struct image_registry *registry;
    char *authorization = NULL, *problem;
    int r;

    if (!url_is_valid(config->url))
        return mem_format("\"%s\" is not http://HOST:PORT or https://HOST:PORT", config->url);
    problem = config->login ? read_login(config->login, &authorization) : NULL;
    if (problem)
        return problem;
    registry = mem_new(struct image_registry);
    registry->url = mem_string(config->url);
    registry->authority = config->authority;
    registry->authorization = authorization;
    registry->is_encrypted = config->is_encrypted;
    r = upstream_open(&upstream, &registry->upstream);
    if (r == 0) {
        *out = registry;
        return NULL;
    }
    image_registry_free(registry);
    return mem_format("%s", strerror(-r));
}

bool image_registry_is_encrypted(const struct image_registry *registry)
{
    return registry->is_encrypted;
}

void image_registry_stop(struct image_registry *registry)
{
    if (registry)
        upstream_stop(registry->upstream);
}

void image_registry_free(struct image_registry *registry)
{
    if (!registry)
        return;
    upstream_free(registry->upstream);
    free(registry->url);
    if (registry->authorization)
        explicit_bzero(registry->authorization, strlen(registry->authorization));
    free(registry->authorization);
    free(registry);
}

struct relay *image_registry_forward(struct image_registry *registry,
                                     struct MHD_Connection *connection,
                                     const struct image_registry_request *request)
{
    bool is_relative = *request->uri == '/';
    scope(text_free) char *url = mem_format("%s%s", is_relative ? registry->url : "", request->uri);
    struct bytes headers[HEADERS_MAX];
    struct relay_request forwarded = {
        .method = request->method, .url = url, .headers = headers, .length = request->length};

    for (size_t i = 0; i < request->header_count && i + 1 < HEADERS_MAX; i++)
        headers[forwarded.header_count++] = request->headers[i];
    if (is_relative && registry->authorization)
        headers[forwarded.header_count++] = text_bytes(registry->authorization);
    return relay_begin(registry->upstream, connection, &forwarded);
}

/* A 404 without the registry's own error code may come from a proxy in front of it. */
char *image_registry_delete(const struct image_registry *registry, const char *repository,
                            const char *digest, const atomic_bool *is_cancelled)
{
    scope(text_free) char *url =
        mem_format("%s/v2/%s/manifests/%s", registry->url, repository, digest);
    const struct bytes login = text_bytes(registry->authorization ? registry->authorization : "");
    const struct fetch fetch = {"DELETE",
                                url,
                                &login,
                                login.len > 0,
                                registry->authority,
                                .is_cancelled = is_cancelled,
                                .is_tunnelled = true};
    scope(buffer_fini) struct buffer body = {0};
    long status = 0;
    const char *error = fetch_perform(&fetch, &status, &body);

    if (error)
        return mem_string(error);
    if (status / 100 == 2 ||
        (status == MHD_HTTP_NOT_FOUND && strstr(buffer_text(&body), "\"errors\"")))
        return NULL;
    return mem_format(
        "the registry responded with status %ld: it must allow this manager to delete images",
        status);
}
