/* Any bytes as a certificate, a certificate request, or the PEM of either must yield no identity or
 * a fully valid one. */
#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdint.h>
#include <string.h>

#include "server/base/must.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/identity.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_identity(const struct identity *identity)
{
    must(identity_cluster_is_valid(identity->cluster));
    must(identity->id != 0);
    must(identity_role_named(identity_role_name(identity->role)) == identity->role);
    must(strlen(identity->key) == IDENTITY_KEY_CHARS);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *at = data;
    X509 *certificate = d2i_X509(NULL, &at, (long)size);
    struct identity identity;
    uint8_t digest[IDENTITY_DIGEST_BYTES];
    char key[IDENTITY_KEY_CHARS + 1];

    if (certificate && identity_of(certificate, &identity) == 0)
        check_identity(&identity);
    X509_free(certificate);
    if (identity_of_pem((struct bytes){data, size}, &identity) == 0)
        check_identity(&identity);
    (void)identity_pem_digest((struct bytes){data, size}, digest);
    if (authority_request_key((struct bytes){data, size}, key) == 0)
        must(strlen(key) == IDENTITY_KEY_CHARS);
    ERR_clear_error();
    return 0;
}
