/*
 * A token is the base64 of a version byte, a salt, the encrypted message and the GCM tag. Each
 * token has its own key, derived from the salt, so a nonce is never reused with the same key.
 */
#include "server/api/sts/session.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "server/base/base64.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"

enum {
    VERSION = 1,
    SALT_BYTES = 16,
    HEAD_BYTES = 1 + SALT_BYTES,
    TAG_BYTES = 16,
    TICKET_BYTES = 65536,
    KEY_BYTES = SHA256_DIGEST_LENGTH,
};

static const char id_alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
static const char secret_alphabet[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/* Derive a key from the authority's key, the salt and a purpose label. */
static void derive(const State__Settings *settings, const uint8_t salt[SALT_BYTES],
                   const char *purpose, uint8_t out[KEY_BYTES])
{
    scope(buffer_fini) struct buffer subject = {0};

    buffer_append_text(&subject, purpose);
    buffer_append(&subject, salt, SALT_BYTES);
    must_do(HMAC(EVP_sha256(), settings->ca_key.data, (int)settings->ca_key.len, subject.base,
                 subject.len, out, NULL) != NULL);
}

/* Map `count` bytes to characters of `alphabet`, whose length is a power of two. */
static void encode_chars(const uint8_t *from, size_t count, const char *alphabet, char *out)
{
    for (size_t i = 0; i < count; i++)
        out[i] = alphabet[from[i] % strlen(alphabet)];
    out[count] = '\0';
}

static void derive_key(const State__Settings *settings, const uint8_t *salt,
                       char out[ACCESS_KEY_ID_CHARS + 1])
{
    const size_t prefix = strlen(SESSION_KEY_PREFIX);
    uint8_t bytes[KEY_BYTES];

    derive(settings, salt, "cais session key", bytes);
    snprintf(out, prefix + 1, "%s", SESSION_KEY_PREFIX);
    encode_chars(bytes, ACCESS_KEY_ID_CHARS - prefix, id_alphabet, out + prefix);
}

static void derive_secret(const State__Settings *settings, const uint8_t *salt,
                          char out[ACCESS_KEY_SECRET_CHARS + 1])
{
    uint8_t bytes[2 * KEY_BYTES];

    derive(settings, salt, "cais session secret 1", bytes);
    derive(settings, salt, "cais session secret 2", bytes + KEY_BYTES);
    encode_chars(bytes, ACCESS_KEY_SECRET_CHARS, secret_alphabet, out);
    OPENSSL_cleanse(bytes, sizeof bytes);
}

/* ---- encryption: AES-256-GCM */

static void seal(const uint8_t key[KEY_BYTES], struct bytes plain, uint8_t *out)
{
    static const uint8_t nonce[12];
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    int len;

    mem_must_have(cipher);
    must_do(EVP_EncryptInit_ex(cipher, EVP_aes_256_gcm(), NULL, key, nonce) == 1);
    must_do(EVP_EncryptUpdate(cipher, out, &len, plain.base, (int)plain.len) == 1);
    must_do(EVP_EncryptFinal_ex(cipher, out + len, &len) == 1);
    must_do(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, out + plain.len) == 1);
    EVP_CIPHER_CTX_free(cipher);
}

static bool unseal(const uint8_t key[KEY_BYTES], struct bytes sealed, uint8_t *out)
{
    static const uint8_t nonce[12];
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    const uint8_t *from = sealed.base;
    size_t plain = sealed.len - TAG_BYTES;
    bool opened;
    int len;

    mem_must_have(cipher);
    must_do(EVP_DecryptInit_ex(cipher, EVP_aes_256_gcm(), NULL, key, nonce) == 1);
    opened = EVP_DecryptUpdate(cipher, out, &len, from, (int)plain) == 1 &&
             EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, TAG_BYTES,
                                 (void *)(uintptr_t)(from + plain)) == 1 &&
             EVP_DecryptFinal_ex(cipher, out + len, &len) == 1;
    EVP_CIPHER_CTX_free(cipher);
    return opened;
}

/* ---- tokens */

static const char session_purpose[] = "cais session seal";
static const char login_purpose[] = "cais login seal";

/* The caller frees the result. */
static char *make_token(const State__Settings *settings, const char *purpose,
                        const ProtobufCMessage *message, const uint8_t salt[SALT_BYTES])
{
    scope(buffer_fini) struct buffer plain = {0}, token = {0}, text = {0};
    size_t len = protobuf_c_message_get_packed_size(message);
    uint8_t key[KEY_BYTES];

    protobuf_c_message_pack(message, buffer_extend(&plain, len));
    buffer_append(&token, &(uint8_t){VERSION}, 1);
    buffer_append(&token, salt, SALT_BYTES);
    derive(settings, salt, purpose, key);
    seal(key, (struct bytes){plain.base, len}, buffer_extend(&token, len + TAG_BYTES));
    OPENSSL_cleanse(key, sizeof key);
    base64_append((struct bytes){token.base, token.len}, &text);
    return mem_string(buffer_text(&text));
}

int session_issue(const State__Settings *settings, const Sts__Session *session,
                  random_source *random_fill, struct session_credentials *out)
{
    uint8_t salt[SALT_BYTES];
    int r = random_fill(salt, sizeof salt);

    if (r < 0)
        return err_up(r);
    derive_key(settings, salt, out->key);
    derive_secret(settings, salt, out->secret);
    out->token = make_token(settings, session_purpose, &session->base, salt);
    return 0;
}

static int issue(const State__Settings *settings, const char *purpose,
                 const ProtobufCMessage *message, random_source *random_fill, char **out)
{
    uint8_t salt[SALT_BYTES];
    int r = random_fill(salt, sizeof salt);

    if (r < 0)
        return err_up(r);
    *out = make_token(settings, purpose, message, salt);
    return 0;
}

int login_issue(const State__Settings *settings, const Sts__Session *session,
                random_source *random_fill, char **out)
{
    return err_up(issue(settings, login_purpose, &session->base, random_fill, out));
}

int ticket_issue(const State__Settings *settings, const ProtobufCMessage *message,
                 random_source *random_fill, char **out)
{
    return err_up(issue(settings, message->descriptor->name, message, random_fill, out));
}

static bool read_token(const char *token, size_t max_len, struct buffer *out)
{
    return strnlen(token, max_len + 1) <= max_len && base64_read(token, out) &&
           out->len >= HEAD_BYTES + TAG_BYTES && out->base[0] == VERSION;
}

static void *open_token(const State__Settings *settings, const char *purpose,
                        const ProtobufCMessageDescriptor *type, const struct buffer *token)
{
    scope(buffer_fini) struct buffer plain = {0};
    const struct bytes sealed = {token->base + HEAD_BYTES, token->len - HEAD_BYTES};
    size_t len = sealed.len - TAG_BYTES;
    uint8_t key[KEY_BYTES];
    bool opened;

    derive(settings, token->base + 1, purpose, key);
    opened = unseal(key, sealed, buffer_extend(&plain, len + 1));
    OPENSSL_cleanse(key, sizeof key);
    return opened ? protobuf_c_message_unpack(type, &unpacking, len, plain.base) : NULL;
}

int session_open(const State__Settings *settings, const char *key, const char *token,
                 Sts__Session **out, char out_secret[ACCESS_KEY_SECRET_CHARS + 1])
{
    scope(buffer_fini) struct buffer bytes = {0};
    char own_key[ACCESS_KEY_ID_CHARS + 1];
    Sts__Session *session;

    if (!read_token(token, SESSION_TOKEN_BYTES, &bytes))
        return SESSION_INVALID;
    derive_key(settings, bytes.base + 1, own_key);
    if (strcmp(own_key, key) != 0)
        return SESSION_INVALID;
    session = open_token(settings, session_purpose, &sts__session__descriptor, &bytes);
    if (!session)
        return SESSION_INVALID;
    derive_secret(settings, bytes.base + 1, out_secret);
    *out = session;
    return 0;
}

int login_open(const State__Settings *settings, const char *password, Sts__Session **out)
{
    scope(buffer_fini) struct buffer bytes = {0};

    if (!read_token(password, SESSION_TOKEN_BYTES, &bytes))
        return SESSION_INVALID;
    *out = open_token(settings, login_purpose, &sts__session__descriptor, &bytes);
    return *out ? 0 : SESSION_INVALID;
}

void *ticket_open(const State__Settings *settings, const ProtobufCMessageDescriptor *type,
                  const char *ticket)
{
    scope(buffer_fini) struct buffer bytes = {0};

    return read_token(ticket, TICKET_BYTES, &bytes) ? open_token(settings, type->name, type, &bytes)
                                                    : NULL;
}

void session_credentials_fini(struct session_credentials *credentials)
{
    free(credentials->token);
    OPENSSL_cleanse(credentials->secret, sizeof credentials->secret);
    credentials->token = NULL;
}
