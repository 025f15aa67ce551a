#include "server/api/acm/names.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/model/arn/arn.h"

char *certificate_arn(const State__Settings *settings, const char *id)
{
    return mem_format("arn:aws:acm:%s:%s:certificate/%s", settings->region, settings->account, id);
}

char *certificate_authority_arn(const State__Settings *settings)
{
    return mem_format("arn:aws:acm-pca:%s:%s:certificate-authority/cluster", settings->region,
                      settings->account);
}

bool certificate_id_is_valid(const char *id)
{
    return strlen(id) == CERTIFICATE_ID_CHARS &&
           strspn(id, "0123456789abcdef-") == CERTIFICATE_ID_CHARS;
}

const char *certificate_id(const char *arn)
{
    static const char kind[] = "certificate/";
    const char *resource = arn ? arn_resource_part(arn, "acm") : NULL;
    const char *id =
        resource && strncmp(resource, kind, strlen(kind)) == 0 ? resource + strlen(kind) : "";

    return certificate_id_is_valid(id) ? id : NULL;
}
