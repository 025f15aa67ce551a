/* Serves the certificate of the cluster's authority, which receivers of notifications use to verify
 * signatures. */
#include <string.h>

#include "server/base/err.h"
#include "server/manager/guard.h"
#include "server/manager/http/http_internal.h"
#include "server/services/sns/manager/notifications.h"

enum MHD_Result serve_signing_certificate(struct http_exchange *exchange)
{
    scope(guard_read_end) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(text_free) char *name = NULL;
    struct buffer body = {0};
    int r = guard_read(exchange->api->config.env, &txn);

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r == 0)
        name = signer_name(settings);
    if (r != 0 || strcmp(exchange_uri(exchange) + 1, name) != 0)
        return answer_http(exchange, MHD_HTTP_NOT_FOUND, "NotFound",
                           "This cluster signs with another certificate.", NULL);
    buffer_append(&body, settings->ca_certificate.data, settings->ca_certificate.len);
    return answer_text(exchange, MHD_HTTP_OK, "application/x-pem-file", &body);
}
