/* IAM requirements of ACM operations: the certificate that the request names, with its tags. */
#include "server/api/acm/api.h"
#include "server/api/acm/tables.h"
#include "server/base/err.h"

int access_certificate(struct access *access)
{
    const char *arn = access_member(access, "certificate_arn");
    scope(certificate_record_free) State__Certificate *record = NULL;
    struct access_need *need = access_need(
        access, arn ? access_own_arn(access, arn) : access_arn(access, "acm", "certificate/*"));
    int r = certificate_find(access->txn, arn, &record);

    if (r == 0)
        ACCESS_TAGS(access, need, record);
    return r < 0 ? err_up(r) : 0;
}
