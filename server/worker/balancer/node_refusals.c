#include <errno.h>
#include <inttypes.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/endian.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/log.h"
#include "server/worker/balancer/node_files.h"
#include "server/worker/balancer/node_internal.h"

enum { MAX_LOG_BYTES = 1 << 20 };

off_t node_log_len(const struct node *node)
{
    scope(text_free) char *path = mem_format("%s/" PROXY_LOG, node->dir);
    struct stat st;

    if (stat(path, &st) < 0)
        return 0;
    return st.st_size > MAX_LOG_BYTES && truncate(path, 0) == 0 ? 0 : st.st_size;
}

/* ---- listener digests */

static void append_certificates(struct buffer *out, const struct node *node,
                                const Balancer__Listener *listener)
{
    const Balancer__Configuration *all = node->configuration;

    for (size_t i = 0; i < listener->n_certificates; i++)
        for (size_t j = 0; j < all->n_certificates; j++)
            if (strcmp(all->certificates[j]->arn, listener->certificates[i]) == 0)
                buffer_append(out, all->certificates[j]->pem.data, all->certificates[j]->pem.len);
}

static uint64_t digest_of(const struct node *node, const Balancer__Listener *listener)
{
    scope(buffer_fini) struct buffer text = {0};
    uint8_t digest[SHA256_DIGEST_LENGTH];
    size_t len = balancer__listener__get_packed_size(listener);

    balancer__listener__pack(listener, buffer_extend(&text, len));
    append_certificates(&text, node, listener);
    SHA256(text.base, text.len, digest);
    return be64_get(digest);
}

const char *node_refusal(const struct node *node, const Balancer__Listener *listener)
{
    for (size_t i = 0; i < node->refusal_count; i++)
        if (node->refusals[i].listener == listener->seq &&
            node->refusals[i].digest == digest_of(node, listener))
            return node->refusals[i].text;
    return NULL;
}

/* ---- finding the offending listener */

/* Return the listener whose section of the file contains this line, or 0. */
static uint64_t listener_at(const char *file, unsigned long line)
{
    uint64_t listener = 0;

    for (unsigned long at = 1; at <= line && *file; at++) {
        if (*file && *file != ' ' && *file != '\n' &&
            sscanf(file, "frontend l%" SCNu64, &listener) != 1)
            listener = 0;
        file += strcspn(file, "\n");
        file += *file == '\n';
    }
    return listener;
}

static void add_refusal(struct node *node, const Balancer__Listener *listener, const char *message)
{
    struct refusal *refusal;
    size_t i = 0;

    while (i < node->refusal_count && node->refusals[i].listener != listener->seq)
        i++;
    if (i == node->refusal_count) {
        node->refusals = mem_resize(node->refusals, ++node->refusal_count, sizeof *node->refusals);
        node->refusals[i] = (struct refusal){.listener = listener->seq};
    }
    refusal = &node->refusals[i];
    free(refusal->text);
    refusal->digest = digest_of(node, listener);
    refusal->text =
        mem_format("HAProxy rejected the listener: %.*s", (int)strcspn(message, "\n"), message);
}

static bool is_in_alert(const char *log, const char *at)
{
    const char *newline = memrchr(log, '\n', (size_t)(at - log));

    return text_starts_with(newline ? newline + 1 : log, "[ALERT]");
}

/* HAProxy logs "[ALERT] ... parsing [FILE:LINE] : message", possibly for several lines. A warning
 * has the same form but is not a refusal: HAProxy may have been killed, or may be slow. */
bool node_find_refusal(struct node *node)
{
    static const char before[] = "/" PROXY_FILE ":";
    scope(buffer_fini) struct buffer log = {0};
    bool found_listener = false;
    const char *at;

    node_file_read(node->dir, PROXY_LOG, &log);
    if (log.len <= (size_t)node->loading.log_len)
        return false;
    at = buffer_text(&log) + node->loading.log_len;
    while ((at = strstr(at, before))) {
        char *end;
        uint64_t listener =
            listener_at(buffer_text(&node->file), strtoul(at + strlen(before), &end, 10));

        at = end;
        if (!is_in_alert(buffer_text(&log), at))
            continue;
        for (size_t i = 0; i < node->configuration->n_listeners && listener; i++) {
            if (node->configuration->listeners[i]->seq != listener)
                continue;
            add_refusal(node, node->configuration->listeners[i], end + strspn(end, "] :"));
            found_listener = true;
        }
    }
    return found_listener;
}

void node_refusals_fini(struct node *node)
{
    for (size_t i = 0; i < node->refusal_count; i++)
        free(node->refusals[i].text);
    free(node->refusals);
}
