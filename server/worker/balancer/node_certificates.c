#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/node_files.h"
#include "server/worker/balancer/node_internal.h"

static char *certificate_path(const Balancer__Certificate *certificate)
{
    scope(text_free) char *file = certificate_file(certificate->arn);

    return mem_format(CERTIFICATES_DIR "/%s", file);
}

static bool is_on_disk(const struct node *node, const Balancer__Certificate *certificate)
{
    scope(buffer_fini) struct buffer content = {0};
    scope(text_free) char *name = certificate_path(certificate);

    node_file_read(node->dir, name, &content);
    return content.len == certificate->pem.len &&
           memcmp(content.base, certificate->pem.data, content.len) == 0;
}

void node_compare_certificates(struct node *node)
{
    const Balancer__Configuration *all = node->configuration;

    free(node->certificates);
    node->certificates = mem_new_array(enum certificate_state, all->n_certificates + 1);
    for (size_t i = 0; i < all->n_certificates; i++)
        if (!is_on_disk(node, all->certificates[i]))
            node->certificates[i] = CERTIFICATE_STALE;
}

/* Append the PEM text without empty lines, because an empty line ends the command's payload. */
static void append_lines(struct buffer *out, ProtobufCBinaryData pem)
{
    for (size_t i = 0; i < pem.len; i++) {
        bool is_empty = pem.data[i] == '\n' && (out->len == 0 || out->base[out->len - 1] == '\n');

        if (!is_empty && pem.data[i] != '\r')
            buffer_append(out, &pem.data[i], 1);
    }
    if (out->len > 0 && out->base[out->len - 1] != '\n')
        buffer_append_text(out, "\n");
}

char *node_next_certificate(struct node *node, const char **out_arn, const char **out_expected)
{
    const Balancer__Configuration *all = node->configuration;
    scope(buffer_fini) struct buffer lines = {0};
    scope(text_free) char *name = NULL;
    size_t i = 0;

    while (i < all->n_certificates && node->certificates[i] == CERTIFICATE_CURRENT)
        i++;
    if (i == all->n_certificates)
        return NULL;
    name = certificate_path(all->certificates[i]);
    *out_arn = all->certificates[i]->arn;
    if (node->certificates[i] == CERTIFICATE_SENT) {
        *out_expected = "Success";
        return mem_format("commit ssl cert %s", name);
    }
    *out_expected = "ransaction"; /* Matches "Transaction created" and "Transaction updated". */
    append_lines(&lines, all->certificates[i]->pem);
    return mem_format("set ssl cert %s <<\n%s", name, buffer_text(&lines));
}

/* HAProxy has accepted the certificate; update the file for its next start. */
static void save_certificate(struct node *node, const Balancer__Certificate *certificate)
{
    scope(text_free) char *name = certificate_path(certificate);

    node_file_write(node->dir, name, (struct bytes){certificate->pem.data, certificate->pem.len});
    log_info("balancer.certificate_renewed certificate=%s", certificate->arn);
}

/* Return NULL if a new configuration has arrived, in which case all certificates are compared
 * again. */
static enum certificate_state *state_of(struct node *node, const char *arn, size_t *out_index)
{
    const Balancer__Configuration *all = node->configuration;

    for (size_t i = 0; i < all->n_certificates && node->wanted_shape; i++)
        if (strcmp(all->certificates[i]->arn, arn) == 0)
            return *out_index = i, &node->certificates[i];
    return NULL;
}

void node_certificate_done(struct node *node, const char *arn)
{
    size_t index;
    enum certificate_state *state = state_of(node, arn, &index);

    if (!state)
        return;
    if (*state == CERTIFICATE_SENT)
        save_certificate(node, node->configuration->certificates[index]);
    *state = *state == CERTIFICATE_STALE ? CERTIFICATE_SENT : CERTIFICATE_CURRENT;
}

void node_certificate_given_up(struct node *node, const char *arn)
{
    size_t index;
    enum certificate_state *state = state_of(node, arn, &index);

    if (state)
        *state = CERTIFICATE_CURRENT;
}
