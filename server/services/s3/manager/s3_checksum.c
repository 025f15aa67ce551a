#include "server/services/s3/manager/s3_checksum.h"

#include <string.h>
#include <strings.h>
#include <zlib.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/must.h"

enum { BITS = 8, TABLE = 256 };

struct s3_algorithm {
    const char *name;
    size_t bytes;                  /* Size of a CRC. */
    uint64_t polynomial;           /* Reflected CRC polynomial; 0 to use zlib's CRC-32. */
    const EVP_MD *(*digest)(void); /* NULL for a CRC. */
};

static const struct s3_algorithm algorithms[] = {
    {"crc32", 4, 0, NULL},
    {"crc32c", 4, 0x82f63b78, NULL},
    {"crc64nvme", 8, 0x9a6c9329ac4bc9b5, NULL},
    {"sha1", 0, 0, EVP_sha1},
    {"sha256", 0, 0, EVP_sha256},
};

static uint64_t crc_of_byte(uint64_t polynomial, uint64_t byte)
{
    for (int i = 0; i < BITS; i++)
        byte = byte & 1 ? byte >> 1 ^ polynomial : byte >> 1;
    return byte;
}

static uint64_t crc_add(uint64_t polynomial, uint64_t crc, struct bytes bytes)
{
    const uint8_t *base = bytes.base;
    uint64_t table[TABLE];

    for (uint64_t i = 0; i < TABLE; i++)
        table[i] = crc_of_byte(polynomial, i);
    for (size_t i = 0; i < bytes.len; i++)
        crc = table[(crc ^ base[i]) & (TABLE - 1)] ^ crc >> BITS;
    return crc;
}

static uint64_t all_ones(const struct s3_algorithm *algorithm)
{
    return algorithm->bytes == 4 ? UINT32_MAX : UINT64_MAX;
}

bool s3_checksum_begin(struct s3_checksum *checksum, const char *name)
{
    for (size_t i = 0; i < sizeof algorithms / sizeof *algorithms && !checksum->algorithm; i++)
        if (strcasecmp(algorithms[i].name, name) == 0)
            checksum->algorithm = &algorithms[i];
    if (!checksum->algorithm)
        return false;
    if (checksum->algorithm->polynomial)
        checksum->crc = all_ones(checksum->algorithm);
    if (!checksum->algorithm->digest)
        return true;
    checksum->digest = EVP_MD_CTX_new();
    mem_must_have(checksum->digest);
    must_do(EVP_DigestInit_ex(checksum->digest, checksum->algorithm->digest(), NULL) == 1);
    return true;
}

void s3_checksum_add(struct s3_checksum *checksum, struct bytes bytes)
{
    if (!checksum->algorithm || bytes.len == 0)
        return;
    if (checksum->digest)
        must_do(EVP_DigestUpdate(checksum->digest, bytes.base, bytes.len) == 1);
    else if (checksum->algorithm->polynomial)
        checksum->crc = crc_add(checksum->algorithm->polynomial, checksum->crc, bytes);
    else
        checksum->crc = crc32_z(checksum->crc, bytes.base, bytes.len);
}

static size_t finish(struct s3_checksum *checksum, uint8_t out[EVP_MAX_MD_SIZE])
{
    const struct s3_algorithm *algorithm = checksum->algorithm;
    uint64_t crc = checksum->crc ^ (algorithm->polynomial ? all_ones(algorithm) : 0);
    unsigned len = 0;

    if (checksum->digest) {
        must_do(EVP_DigestFinal_ex(checksum->digest, out, &len) == 1);
        return len;
    }
    for (size_t i = algorithm->bytes; i-- > 0; crc >>= BITS)
        out[i] = (uint8_t)crc;
    return algorithm->bytes;
}

bool s3_checksum_matches(struct s3_checksum *checksum, const char *expected)
{
    scope(buffer_fini) struct buffer text = {0};
    uint8_t value[EVP_MAX_MD_SIZE];

    base64_append((struct bytes){value, finish(checksum, value)}, &text);
    return strcmp(buffer_text(&text), expected) == 0;
}

void s3_checksum_fini(struct s3_checksum *checksum)
{
    EVP_MD_CTX_free(checksum->digest);
    *checksum = (struct s3_checksum){0};
}

void s3_append_md5(struct bytes body, struct buffer *out)
{
    uint8_t md5[16];

    if (EVP_Digest(body.base, body.len, md5, NULL, EVP_md5(), NULL) == 1)
        base64_append((struct bytes){md5, sizeof md5}, out);
}
