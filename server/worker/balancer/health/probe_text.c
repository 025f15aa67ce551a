#include "server/worker/balancer/health/probe_text.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/net/response_parser.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/health/matcher.h"

/* The path is user input and a space would end it, so unsafe bytes are percent-encoded. */
static void append_path(struct buffer *out, const char *path)
{
    if (*path != '/')
        buffer_append_text(out, "/");
    for (; *path; path++) {
        if (*path > ' ' && *path < 0x7f)
            buffer_append(out, path, 1);
        else
            buffer_append_format(out, "%%%02X", (unsigned char)*path);
    }
}

static void append_http(struct buffer *out, const struct probe_config *config)
{
    static const char empty_message[5]; /* An empty gRPC message. */

    buffer_append_text(out, config->is_grpc ? "POST " : "GET ");
    append_path(out, config->path);
    buffer_append_format(out,
                         " HTTP/1.1\r\nHost: %s:%u\r\nUser-Agent: ELB-HealthChecker/2.0\r\n"
                         "Connection: close\r\n",
                         config->address, config->port);
    if (config->backend)
        buffer_append_format(out, "X-Cais-Address: %s\r\nX-Cais-Port: %u\r\nX-Cais-Way: %s%s\r\n",
                             config->address, config->port, config->backend,
                             config->sends_proxy ? PROBE_WITH_PROXY : "");
    if (!config->is_grpc) {
        buffer_append_text(out, "\r\n");
        return;
    }
    buffer_append_format(out,
                         "Content-Type: application/grpc\r\nTE: trailers\r\n"
                         "Content-Length: %zu\r\n\r\n",
                         sizeof empty_message);
    buffer_append(out, empty_message, sizeof empty_message);
}

void probe_request(struct buffer *out, const struct probe_config *config)
{
    /* Version 2 of the PROXY protocol: its signature, the command LOCAL, and no addresses. */
    static const char local[] = "\r\n\r\n\0\r\nQUIT\n\x20\0\0\0";

    if (config->sends_proxy && !config->backend)
        buffer_append(out, local, sizeof local - 1);
    if (config->path)
        append_http(out, config);
}

/* The gRPC status is in a header or else a trailer. */
static bool find_grpc_status(struct bytes response, uint32_t *out)
{
    scope(response_parser_fini) struct response_parser parser = {.accepts_chunks = true};
    int r = response_parser_feed(&parser, response.base, response.len);
    const char *value = parser.head_len > 0 ? response_parser_header(&parser, "grpc-status") : NULL;

    if (!value && r == 0)
        value = response_parser_trailer(&parser, "grpc-status");
    if (value)
        *out = (uint32_t)number_prefix(value);
    return value != NULL;
}

/* Without PROBE_ANSWERED, the response is HAProxy's own. */
static bool is_from_target(const struct probe_config *config, const char *response)
{
    return !config->backend || strcasestr(response, "\n" PROBE_ANSWERED ":");
}

bool probe_evaluate(const struct probe_config *config, struct buffer *response, bool is_eof,
                    enum check_result *out, char **out_text)
{
    const char *text = buffer_text(response);
    uint32_t code = (uint32_t)response_status(buffer_bytes(response));

    if (!strstr(text, config->backend ? "\r\n\r\n" : "\n") && !is_eof)
        return false;
    if (!is_from_target(config, text) || code == 0) {
        *out = CHECK_FAILED;
        *out_text = mem_string("Health checks failed: no HTTP response");
        return true;
    }
    if (config->is_grpc && !find_grpc_status(buffer_bytes(response), &code) && !is_eof)
        return false;
    *out = matcher_has(config->matcher, code) ? CHECK_GOOD : CHECK_MISMATCH;
    *out_text = mem_format("Health checks failed with these codes: [%u]", code);
    return true;
}
