#include "server/api/acm/pem.h"

#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

#include "server/base/bom.h"
#include "server/base/must.h"

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* A header line looks like "Proc-Type: 4,ENCRYPTED". */
static bool is_header(const char *line, size_t len)
{
    return memchr(line, ':', len) != NULL;
}

/* Append the text in the form that OpenSSL requires: lines are trimmed, and an empty line appears
 * only after headers. */
static void trim_lines(struct bytes text, struct buffer *out)
{
    const char *at = text.base, *end = at + text.len;
    bool after_header = false;

    while (at < end) {
        const char *line, *last;
        size_t len;

        while (at < end && is_blank(*at))
            at++;
        line = last = at;
        for (; at < end && *at != '\n' && *at != '\r'; at++)
            last = is_blank(*at) ? last : at + 1;
        len = (size_t)(last - line);
        if (len == 0)
            continue;
        if (after_header && !is_header(line, len))
            buffer_append_text(out, "\n");
        after_header = is_header(line, len);
        buffer_append(out, line, len);
        buffer_append_text(out, "\n");
    }
}

static const char damaged[] =
    "is damaged: -----BEGIN ...----- and -----END ...----- must each be on their own line, with "
    "only base64 lines between them. Copy the file again";

/* Explain why the text has no PEM block. */
static const char *diagnose_missing_block(struct bytes text)
{
    if (bom_check(text))
        return "is UTF-16, which some Windows programs use for text: save it as UTF-8";
    if (text.len > 0 && *(const uint8_t *)text.base == 0x30)
        return "is not PEM but binary (DER or PKCS #12): convert it with openssl x509, pkey or "
               "pkcs12";
    return text.len > 0 && memmem(text.base, text.len, "-----BEGIN ", 11)
               ? damaged
               : "is not PEM: it has no -----BEGIN ...----- line";
}

static const char *read_all(BIO *bio, struct pem_blocks *out)
{
    char *label, *header;
    unsigned char *der;
    long len;

    while (PEM_read_bio(bio, &label, &header, &der, &len)) {
        bool is_encrypted = strstr(header, "ENCRYPTED") || strstr(label, "ENCRYPTED");

        OPENSSL_free(header);
        if (out->count == PEM_BLOCKS_MAX) {
            OPENSSL_free(label);
            OPENSSL_clear_free(der, (size_t)len);
            return "has too many PEM blocks: keep only those that are needed";
        }
        out->at[out->count++] = (struct pem_block){label, der, (size_t)len, is_encrypted};
    }
    return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE ? NULL : damaged;
}

const char *pem_blocks_read(struct bytes text, struct pem_blocks *out)
{
    struct buffer lines = {0};
    const char *problem;
    BIO *bio;

    out->count = 0;
    text = bom_skip(text);
    /* Preallocate, so that no reallocation leaves a copy of a key behind. */
    buffer_extend(&lines, 2 * text.len + 1);
    buffer_clear(&lines);
    trim_lines(text, &lines);
    bio = BIO_new_mem_buf(buffer_text(&lines), (int)lines.len);
    must(bio);
    problem = read_all(bio, out);
    ERR_clear_error();
    BIO_free(bio);
    OPENSSL_cleanse(lines.base, lines.len);
    buffer_fini(&lines);
    return problem || out->count > 0 ? problem : diagnose_missing_block(text);
}

void pem_blocks_fini(struct pem_blocks *blocks)
{
    for (size_t i = 0; i < blocks->count; i++) {
        OPENSSL_free(blocks->at[i].label);
        OPENSSL_clear_free(blocks->at[i].der, blocks->at[i].len);
    }
    blocks->count = 0;
}

void pem_block_print(const struct pem_block *block, struct buffer *out)
{
    BIO *bio = BIO_new(BIO_s_secmem());
    char *text;

    must(bio);
    if (PEM_write_bio(bio, block->label, "", block->der, (long)block->len) > 0) {
        long len = BIO_get_mem_data(bio, &text);

        buffer_append(out, text, (size_t)len);
    }
    BIO_free(bio);
}
