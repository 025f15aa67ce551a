#include "server/manager/http/https.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/api/operator/addresses/api.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/dns/live_managers.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/pem.h"
#include "server/system/log.h"
#include "storage/files/file.h"

/* Detects that a file was replaced or rewritten. */
struct file_stamp {
    ino_t inode;
    off_t size;
    struct timespec changed;
};

/* The inputs of a certificate. If they change, there is a new certificate. */
struct source {
    struct file_stamp files[2]; /* The operator's files. */
    struct buffer authority;    /* For a self-issued certificate: the authority that signed it. */
    char *names;                /* For a self-issued certificate: all of its names. */
    int64_t renew_s;            /* For a self-issued certificate: when to reissue it. */
};

struct https {
    struct https_config config;
    char *names;                     /* Those that never change. */
    const char *_Atomic extra_names; /* Replaces config.names. */
    struct source active;            /* Valid if has_active. */
    struct source offered;           /* Last returned by https_refresh(). */
    struct file_stamp warned[2];     /* The files for which a warning was logged. */
    bool has_active;
};

/* A host that is neither a name nor an address, such as one with a port, cannot go in a
 * certificate. */
static char *fixed_names(const struct https_config *config)
{
    bool has_host = config->host && authority_names_are_valid(config->host);

    return mem_format("localhost,127.0.0.1,::1," MANAGERS_NAME "%s%s", has_host ? "," : "",
                      has_host ? config->host : "");
}

struct https *https_new(const struct https_config *config)
{
    struct https *https = mem_new(struct https);

    https->config = *config;
    https->names = fixed_names(config);
    https->extra_names = config->names;
    return https;
}

void https_free(struct https *https)
{
    if (!https)
        return;
    buffer_fini(&https->active.authority);
    buffer_fini(&https->offered.authority);
    free(https->active.names);
    free(https->offered.names);
    free(https->names);
    free(https);
}

void https_set_names(struct https *https, const char *names)
{
    https->extra_names = names;
}

void https_mark_active(struct https *https)
{
    struct buffer authority = https->active.authority;

    free(https->active.names);
    https->active = https->offered;
    https->offered = (struct source){.authority = authority};
    https->has_active = true;
}

/* ---- the operator's certificate */

static int read_pem(const char *path, struct buffer *out)
{
    uint8_t content[IDENTITY_PEM_BYTES + 1];
    ssize_t len = file_read_into(path, content, sizeof content);
    int r = len < 0 ? (int)len : len == sizeof content ? -EFBIG : 0;

    if (r == 0)
        buffer_append(out, content, (size_t)len);
    explicit_bzero(content, sizeof content);
    return r;
}

static bool key_matches(const struct buffer *certificate, const struct buffer *key)
{
    scope(x509_free) X509 *read_certificate =
        pem_certificate((struct bytes){certificate->base, certificate->len});
    scope(pkey_free) EVP_PKEY *read_key = pem_private_key((struct bytes){key->base, key->len});
    bool good =
        read_certificate && read_key && X509_check_private_key(read_certificate, read_key) == 1;

    ERR_clear_error();
    return good;
}

static int read_pair(const struct https_config *config, struct buffer *certificate,
                     struct buffer *key)
{
    int r = read_pem(config->certificate, certificate);

    if (r == 0)
        r = read_pem(config->key, key);
    return r == 0 && !key_matches(certificate, key) ? -EINVAL : r;
}

int https_check(const struct https_config *config)
{
    scope(pem_wipe) struct buffer certificate = {0}, key = {0};
    int r = config->certificate ? read_pair(config, &certificate, &key) : 0;

    return r < 0 ? err_new(r) : 0;
}

/* NULL stands for the current time. An invalid time gives 0. */
static int64_t seconds_between(const ASN1_TIME *from, const ASN1_TIME *to)
{
    int days, seconds;

    return ASN1_TIME_diff(&days, &seconds, from, to) == 1 ? (int64_t)days * 86400 + seconds : 0;
}

int https_read_validity(const struct https_config *config, int64_t *out_life_s, int64_t *out_left_s)
{
    scope(pem_wipe) struct buffer pem = {0}, key = {0};
    scope(x509_free) X509 *certificate = NULL;
    int r = read_pair(config, &pem, &key);

    if (r < 0)
        return err_new(r);
    certificate = pem_certificate((struct bytes){pem.base, pem.len});
    *out_life_s =
        seconds_between(X509_get0_notBefore(certificate), X509_get0_notAfter(certificate));
    *out_left_s = seconds_between(NULL, X509_get0_notAfter(certificate));
    return 0;
}

static struct file_stamp stamp_of(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 ? (struct file_stamp){st.st_ino, st.st_size, st.st_mtim}
                                : (struct file_stamp){0};
}

static bool are_same(const struct file_stamp a[2], const struct file_stamp b[2])
{
    for (int i = 0; i < 2; i++)
        if (a[i].inode != b[i].inode || a[i].size != b[i].size ||
            a[i].changed.tv_sec != b[i].changed.tv_sec ||
            a[i].changed.tv_nsec != b[i].changed.tv_nsec)
            return false;
    return true;
}

/* Log that the files are unusable, once per version of the files. */
static void warn_once(struct https *https, const struct file_stamp files[2], int r)
{
    if (are_same(files, https->warned))
        return;
    memcpy(https->warned, files, sizeof https->warned);
    log_warning("api.certificate_unread certificate=\"%s\" key=\"%s\" error=\"%s\"",
                https->config.certificate, https->config.key,
                r == -EINVAL ? "they are not a certificate and its key" : strerror(-r));
}

/* Load both files or neither: a renewal tool may have written only one so far. */
static int refresh_from_files(struct https *https, struct buffer *out_certificate,
                              struct buffer *out_key)
{
    const struct https_config *config = &https->config;
    const struct file_stamp files[2] = {stamp_of(config->certificate), stamp_of(config->key)};
    scope(pem_wipe) struct buffer certificate = {0}, key = {0};
    int r;

    if (https->has_active && are_same(files, https->active.files))
        return HTTPS_UNCHANGED;
    r = read_pair(config, &certificate, &key);
    if (r < 0) {
        warn_once(https, files, r);
        return https->has_active ? HTTPS_UNCHANGED : HTTPS_NONE;
    }
    buffer_append(out_certificate, certificate.base, certificate.len);
    buffer_append(out_key, key.base, key.len);
    memcpy(https->offered.files, files, sizeof files);
    return 0;
}

/* ---- self-issued certificates */

/* Set https->offered.names to the names that a certificate needs now. */
static int read_names(struct https *https, struct txn *txn)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &floating_address_table);
    scope(buffer_fini) struct buffer names = {0};
    const Operator__FloatingAddress *record;
    const char *extra_names = https->extra_names;

    buffer_append_text(&names, https->names);
    if (extra_names)
        buffer_append_format(&names, ",%s", extra_names);
    while (scan_next(&scan, &record))
        if (record->api && floating_address_is_valid(record->address))
            buffer_append_format(&names, ",%s", record->address);
    free(https->offered.names);
    https->offered.names = mem_string(buffer_text(&names));
    return err_up(scan.error);
}

/* Return whether the self-issued certificate is still good. It is not if the clock was set back to
 * before it was issued. */
static bool is_current(const struct https *https, const State__Settings *settings, int64_t now_s)
{
    const struct buffer *authority = &https->active.authority;

    return https->has_active && now_s < https->active.renew_s &&
           now_s >= https->active.renew_s - https->config.lifetime_s &&
           strcmp(https->active.names, https->offered.names) == 0 &&
           settings->ca_certificate.len == authority->len &&
           memcmp(settings->ca_certificate.data, authority->base, authority->len) == 0;
}

static int issue_certificate(struct https *https, const State__Settings *settings, int64_t now_s,
                             struct buffer *out_certificate, struct buffer *out_key)
{
    const struct bytes certificate = {settings->ca_certificate.data, settings->ca_certificate.len};
    const struct bytes key = {settings->ca_key.data, settings->ca_key.len};
    scope(authority_free) struct authority *authority = NULL;

    if (authority_open(certificate, key, &authority) != 0)
        return HTTPS_NONE;
    authority_issue_https(authority, https->offered.names, now_s, https->config.lifetime_s,
                          out_certificate, out_key);
    https->offered.renew_s = now_s + https->config.lifetime_s / 2;
    https->offered.authority.len = 0;
    buffer_append(&https->offered.authority, certificate.base, certificate.len);
    return 0;
}

static int refresh_from_authority(struct https *https, int64_t now_s,
                                  struct buffer *out_certificate, struct buffer *out_key)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings = NULL;
    int r = HTTPS_NONE;

    if (read_stale(https->config.env, &txn) == 0 && table_settings(txn, &settings) == 0 &&
        read_names(https, txn) == 0)
        r = is_current(https, settings, now_s)
                ? HTTPS_UNCHANGED
                : issue_certificate(https, settings, now_s, out_certificate, out_key);
    if (settings)
        state__settings__free_unpacked(settings, NULL);
    return r == HTTPS_NONE && https->has_active ? HTTPS_UNCHANGED : r;
}

int https_refresh(struct https *https, int64_t now_s, struct buffer *out_certificate,
                  struct buffer *out_key)
{
    return https->config.certificate
               ? refresh_from_files(https, out_certificate, out_key)
               : refresh_from_authority(https, now_s, out_certificate, out_key);
}
