#include "server/net/tls/tls_psk.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/base/hex.h"
#include "server/base/must.h"

/* Sizes of the parts of a name. */
enum { ID = 16, KEY = 16, EXPIRY = 8, CHECKSUM = 8, CHECKSUM_OFFSET = ID + KEY + EXPIRY };

/* Derive a value for purpose `use` from the first `len` bytes of the name (HMAC). */
static void derive(struct bytes secret, char use, const struct tls_pass *pass, size_t len,
                   uint8_t out[TLS_PASS_KEY])
{
    static const char purpose[] = "cais pass";
    uint8_t text[sizeof purpose + TLS_PASS_NAME];
    unsigned out_len = 0;

    memcpy(text, purpose, sizeof purpose);
    text[sizeof purpose - 1] = (uint8_t)use;
    memcpy(text + sizeof purpose, pass->name, len);
    must_do(HMAC(EVP_sha256(), secret.base, (int)secret.len, text, sizeof purpose + len, out,
                 &out_len));
    must(out_len == TLS_PASS_KEY);
}

void tls_pass_make(struct bytes secret, const struct identity *worker, struct tls_pass *out)
{
    must(hex_get(worker->worker_id, ID, out->name));
    must(hex_get(worker->key, KEY, out->name + ID));
    be64_put(out->name + ID + KEY, (uint64_t)worker->not_after);
    derive(secret, 'n', out, CHECKSUM_OFFSET, out->key);
    memcpy(out->name + CHECKSUM_OFFSET, out->key, CHECKSUM);
    derive(secret, 'k', out, TLS_PASS_NAME, out->key);
}

bool tls_pass_read(struct bytes secret, struct bytes name, int64_t now_s, struct tls_pass *out,
                   struct identity *out_worker)
{
    struct identity worker = {.role = IDENTITY_WORKER};

    if (name.len != TLS_PASS_NAME)
        return false;
    memcpy(out->name, name.base, name.len);
    hex_put(out->name, ID, worker.worker_id);
    hex_put(out->name + ID, KEY, worker.key);
    worker.not_after = (int64_t)be64_get(out->name + ID + KEY);
    derive(secret, 'n', out, CHECKSUM_OFFSET, out->key);
    if (now_s >= worker.not_after || memcmp(out->name + CHECKSUM_OFFSET, out->key, CHECKSUM) != 0)
        return false;
    derive(secret, 'k', out, TLS_PASS_NAME, out->key);
    *out_worker = worker;
    return true;
}
