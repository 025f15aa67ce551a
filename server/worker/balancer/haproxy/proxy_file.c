#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/source.h"

#include <inttypes.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/worker/balancer/haproxy/master_request.h"
#include "server/worker/balancer/haproxy/master_responses.h"
#include "server/worker/balancer/haproxy/proxy_cut.h"
#include "server/worker/balancer/haproxy/proxy_escape.h"

enum {
    DESCRIPTORS = 1 << 18,  /* HAProxy allocates memory for as many descriptors as it may open. */
    CERTIFICATE_BYTES = 16, /* Digest bytes used in a certificate's file name. */
};

bool protocol_is_opaque(const char *protocol)
{
    return strcmp(protocol, "HTTP") != 0 && strcmp(protocol, "HTTPS") != 0;
}

char *certificate_file(const char *arn)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char name[2 * CERTIFICATE_BYTES + 1];

    SHA256((const uint8_t *)arn, strlen(arn), digest);
    return mem_format("%s.pem", hex_put(digest, CERTIFICATE_BYTES, name));
}

void proxy_append_keepalive(struct buffer *out, const char *side, uint32_t idle_s)
{
    buffer_append_format(
        out, "    option %1$stcpka\n    %1$stcpka-idle %2$us\n    %1$stcpka-intvl %3$us\n", side,
        (idle_s + 1) / 2, (idle_s + 9) / 10);
}

static void append_global(struct buffer *out, const struct proxy_file *file)
{
    buffer_append_format(out,
                         "global\n"
                         "    fd-hard-limit %d\n"
                         "    stats socket unix@" WORKER_SOCKET " mode 600 level admin\n"
                         "    tune.ssl.default-dh-param 2048\n" PROXY_HEADER_LIMITS
                         "    expose-experimental-directives\n", /* For normalize-uri. */
                         DESCRIPTORS);
    /* HAProxy's own HTTP client is not used, but would parse all of the system's certificate
     * authorities at every start and reload. */
    buffer_append_text(out, "    httpclient.ssl.verify none\n");
    /* Rules have few patterns, and this cache would only fill up with the URLs of requests. */
    buffer_append_text(out, "    tune.pattern.cache-size 0\n");
    proxy_cut_append_global(out);
    if (file->user)
        buffer_append_format(out, "    user %s\n    group %s\n", file->user, file->user);
    buffer_append_text(out, "\ndefaults\n"
                            "    mode http\n"
                            "    timeout connect 5s\n"
                            "    timeout client 60s\n"
                            "    timeout server 60s\n"
                            "    retries 3\n"
                            "    option redispatch 1\n");
}

/* Append the frontend for health checks that need TLS or HTTP/2, which the agent does not speak.
 * The agent names a target, and HAProxy forwards the request there. */
static void append_probe(struct buffer *out, const struct proxy_file *file)
{
    static const struct {
        const char *name, *options;
    } backends[] = {{"tls", "ssl verify none alpn http/1.1"},
                    {"tls" PROBE_WITH_PROXY, "ssl verify none alpn http/1.1 send-proxy-v2"},
                    {"tls2", "ssl verify none alpn h2"},
                    {"h2", "proto h2"}};

    buffer_append_text(out, "\nfrontend probe\n"
                            "    bind unix@" PROBE_SOCKET " mode 600\n"
                            "    http-request set-dst req.hdr(x-cais-address)\n"
                            "    http-request set-dst-port req.hdr(x-cais-port)\n"
                            "    use_backend probe-%[req.hdr(x-cais-way)]\n");
    for (size_t i = 0; i < sizeof backends / sizeof *backends; i++) {
        buffer_append_format(out,
                             "\nbackend probe-%s\n    retries 0\n"
                             "    http-request del-header x-cais- -m beg\n"
                             "    http-response set-header " PROBE_ANSWERED " yes\n"
                             "    server target 0.0.0.0:0 %s\n",
                             backends[i].name, backends[i].options);
        if (file->source)
            buffer_append_format(out,
                                 "    use-server near if { dst " SOURCE_REACHES " }\n"
                                 "    server near 0.0.0.0:0 %s weight 0 source %s\n",
                                 backends[i].options, file->source);
    }
}

static void append_sections(struct buffer *out, const struct proxy_file *file)
{
    const Balancer__Configuration *all = file->configuration;

    append_global(out, file);
    append_probe(out, file);
    buffer_append_text(out, "\nbackend " STATUS_TABLE "\n"
                            "    stick-table type string size 64k store gpc0,gpc1\n");
    for (size_t i = 0; i < all->n_listeners; i++)
        proxy_listener_append(out, file, all->listeners[i],
                              file->uses ? file->uses[i] : LISTENER_WHOLE);
    for (size_t i = 0; i < all->n_groups; i++)
        proxy_group_append(out, file, all->groups[i]);
}

static void append_counts(struct buffer *out, const struct proxy_file *file)
{
    const Balancer__Configuration *all = file->configuration;

    for (size_t i = 0; i < all->n_groups; i++)
        buffer_append_format(out, "# g%" PRIu64 " has %zu%s\n", all->groups[i]->seq,
                             file->slots[i].count,
                             proxy_group_has_source(file, &file->slots[i]) ? " near" : "");
    for (size_t i = 0; i < all->n_listeners; i++)
        for (size_t j = 0; j < all->listeners[i]->n_certificates; j++)
            buffer_append_format(out, "# l%" PRIu64 " has %s\n", all->listeners[i]->seq,
                                 all->listeners[i]->certificates[j]);
}

char *proxy_file_shape(const struct proxy_file *file)
{
    const Balancer__Configuration *all = file->configuration;
    struct slots *none = mem_new_array(struct slots, all->n_groups + 1);
    const struct proxy_file empty = {all, file->uses, none, file->user, file->source};
    scope(buffer_fini) struct buffer text = {0};
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char *shape = mem_zeroed(1, SHAPE_CHARS + 1);

    append_sections(&text, &empty);
    append_counts(&text, file);
    SHA256(text.base, text.len, digest);
    free(none);
    return hex_put(digest, SHAPE_CHARS / 2, shape);
}

void proxy_file_append(struct buffer *out, const struct proxy_file *file)
{
    scope(text_free) char *shape = proxy_file_shape(file);

    append_sections(out, file);
    buffer_append_format(out, "\nbackend shape\n    server %s 127.0.0.1:1 disabled\n", shape);
}
