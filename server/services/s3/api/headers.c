#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/services/s3/api/api.h"

const char *const s3_checksum_headers[S3_CHECKSUM_HEADERS] = {
    "x-amz-checksum-crc32",     "x-amz-checksum-crc32c",  "x-amz-checksum-crc64nvme",
    "x-amz-checksum-sha1",      "x-amz-checksum-sha256",  "x-amz-checksum-sha512",
    "x-amz-checksum-md5",       "x-amz-checksum-xxhash3", "x-amz-checksum-xxhash64",
    "x-amz-checksum-xxhash128",
};

/* A name that ends with '-' is a prefix. */
static const struct {
    const char *name;
    enum s3_header handling;
    const char *only; /* For S3_HEADER_DROPPED: the only accepted values, separated by spaces. */
} known[] = {
    {"Cache-Control", S3_HEADER_FORWARDED, NULL},
    {"Content-Disposition", S3_HEADER_FORWARDED, NULL},
    {"Content-Language", S3_HEADER_FORWARDED, NULL},
    {"Content-MD5", S3_HEADER_FORWARDED, NULL},
    {"Content-Type", S3_HEADER_FORWARDED, NULL},
    {"Expires", S3_HEADER_FORWARDED, NULL},
    {"If-Match", S3_HEADER_FORWARDED, NULL},
    {"If-Modified-Since", S3_HEADER_FORWARDED, NULL},
    {"If-None-Match", S3_HEADER_FORWARDED, NULL},
    {"If-Range", S3_HEADER_FORWARDED, NULL},
    {"If-Unmodified-Since", S3_HEADER_FORWARDED, NULL},
    {"Range", S3_HEADER_FORWARDED, NULL},
    {"x-amz-copy-source-if-", S3_HEADER_FORWARDED, NULL},
    {"x-amz-copy-source-range", S3_HEADER_FORWARDED, NULL},
    {"x-amz-copy-source-server-side-encryption-customer-", S3_HEADER_FORWARDED, NULL},
    {"x-amz-if-match-", S3_HEADER_FORWARDED, NULL},
    {"x-amz-meta-", S3_HEADER_FORWARDED, NULL},
    {"x-amz-metadata-directive", S3_HEADER_FORWARDED, NULL},
    {"x-amz-mp-object-size", S3_HEADER_FORWARDED, NULL},
    {"x-amz-server-side-encryption", S3_HEADER_FORWARDED, NULL},
    {"x-amz-server-side-encryption-", S3_HEADER_FORWARDED, NULL},
    {"x-amz-storage-class", S3_HEADER_FORWARDED, NULL},
    {"x-amz-tagging", S3_HEADER_FORWARDED, NULL},
    {"x-amz-tagging-directive", S3_HEADER_FORWARDED, NULL},
    {"x-amz-transition-default-minimum-object-size", S3_HEADER_FORWARDED, NULL},
    /* The signature and the body's encoding. */
    {"x-amz-content-sha256", S3_HEADER_DROPPED, NULL},
    {"x-amz-copy-source", S3_HEADER_DROPPED, NULL},
    {"x-amz-date", S3_HEADER_DROPPED, NULL},
    {"x-amz-decoded-content-length", S3_HEADER_DROPPED, NULL},
    {"x-amz-security-token", S3_HEADER_DROPPED, NULL},
    {"x-amz-trailer", S3_HEADER_DROPPED, NULL},
    {"x-amz-user-agent", S3_HEADER_DROPPED, NULL},
    /* Cais verifies checksums itself. */
    {"x-amz-checksum-", S3_HEADER_DROPPED, NULL},
    {"x-amz-sdk-checksum-algorithm", S3_HEADER_DROPPED, NULL},
    /* There is a single account, which owns and pays for everything. */
    {"x-amz-acl", S3_HEADER_DROPPED,
     "private bucket-owner-read bucket-owner-full-control log-delivery-write"},
    {"x-amz-object-ownership", S3_HEADER_DROPPED, "BucketOwnerEnforced"},
    {"x-amz-optional-object-attributes", S3_HEADER_DROPPED, NULL},
    {"x-amz-request-payer", S3_HEADER_DROPPED, NULL},
    {"x-amz-bucket-object-lock-enabled", S3_HEADER_DROPPED, "false False"},
    /* Nothing can lock out the operator, and nobody may bypass the store's own locks. */
    {"x-amz-confirm-remove-self-bucket-access", S3_HEADER_DROPPED, NULL},
    {"x-amz-bypass-governance-retention", S3_HEADER_DROPPED, NULL},
    {"x-amz-bucket-namespace", S3_HEADER_DROPPED, "global"},
};

static bool name_matches(const char *name, const char *known_name)
{
    size_t len = strlen(known_name);

    return strncasecmp(name, known_name, len) == 0 && (known_name[len - 1] == '-' || !name[len]);
}

static bool is_listed(const char *value, const char *list)
{
    size_t len = strlen(value);

    for (const char *at = list; (at = strstr(at, value)) && len > 0; at++)
        if ((at == list || at[-1] == ' ') && (at[len] == ' ' || !at[len]))
            return true;
    return false;
}

static bool is_owner_header(const char *name)
{
    return strcasecmp(name, "x-amz-expected-bucket-owner") == 0 ||
           strcasecmp(name, "x-amz-account-id") == 0 ||
           strcasecmp(name, "x-amz-source-expected-bucket-owner") == 0;
}

static enum s3_header refuse(const char *name, const char *value, struct s3_refusal *out)
{
    bool is_acl = strcasecmp(name, "x-amz-acl") == 0 || strncasecmp(name, "x-amz-grant-", 12) == 0;

    if (is_acl)
        *out = (struct s3_refusal){"AccessControlListNotSupported", 400,
                                   mem_format("The bucket does not allow ACLs: access is "
                                              "controlled by IAM policies (%s: %.100s).",
                                              name, value)};
    else
        *out = (struct s3_refusal){
            "NotImplemented", 501,
            mem_format("Cais does not forward %.100s: %.100s to the store.", name, value)};
    return S3_HEADER_REFUSED;
}

enum s3_header s3_read_header(const char *name, const char *value, const char *account,
                              struct s3_refusal *out_refusal)
{
    if (is_owner_header(name) && strcmp(value, account) != 0) {
        *out_refusal = (struct s3_refusal){
            "AccessDenied", 403, mem_format("The bucket belongs to the account %s.", account)};
        return S3_HEADER_REFUSED;
    }
    if (is_owner_header(name))
        return S3_HEADER_DROPPED;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (name_matches(name, known[i].name))
            return known[i].only && !is_listed(value, known[i].only)
                       ? refuse(name, value, out_refusal)
                       : known[i].handling;
    return strncasecmp(name, "x-amz-", 6) == 0 ? refuse(name, value, out_refusal)
                                               : S3_HEADER_DROPPED;
}

bool s3_header_is_ignorable(const char *name, const char *value)
{
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (name_matches(name, known[i].name))
            return known[i].handling == S3_HEADER_DROPPED &&
                   strcasecmp(name, "x-amz-copy-source") != 0 &&
                   (!known[i].only || is_listed(value, known[i].only));
    return false;
}

char *s3_store_encoding(const char *value)
{
    static const char chunks[] = "aws-chunked";
    struct buffer out = {0};

    while (*(value += strspn(value, ", \t"))) {
        size_t len = strcspn(value, ", \t");

        if (len != strlen(chunks) || strncasecmp(value, chunks, len) != 0) {
            buffer_append_text(&out, out.len ? "," : "content-encoding: ");
            buffer_append(&out, value, len);
        }
        value += len;
    }
    if (out.len > 0)
        buffer_append(&out, "", 1);
    return (char *)out.base;
}
