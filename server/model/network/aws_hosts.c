#include "server/model/network/aws_hosts.h"

#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/base/text.h"

static const char *const aws_domains[] = {".amazonaws.com", ".amazonaws.com.cn", ".amazonaws.eu",
                                          ".api.aws", ".api.amazonwebservices.com.cn"};
/* These serve public files, and no API. */
static const char *const aws_downloads[] = {"checkip.amazonaws.com", "ip-ranges.amazonaws.com",
                                            "truststore.pki.rds.amazonaws.com"};

static bool is_in_domain(const char *name, const char *domain)
{
    return strlen(name) >= strlen(domain) &&
           strcasecmp(name + strlen(name) - strlen(domain), domain) == 0;
}

bool aws_host_is_api(const char *host)
{
    scope(text_free) char *name =
        mem_format("%.*s", (int)strlen(host) - text_ends_with(host, "."), host);

    for (size_t i = 0; i < sizeof aws_downloads / sizeof *aws_downloads; i++)
        if (strcasecmp(name, aws_downloads[i]) == 0)
            return false;
    for (size_t i = 0; i < sizeof aws_domains / sizeof *aws_domains; i++)
        if (is_in_domain(name, aws_domains[i]))
            return true;
    return false;
}

bool aws_host_is_below(const char *domain)
{
    for (size_t i = 0; i < sizeof aws_domains / sizeof *aws_domains; i++)
        if (is_in_domain(aws_domains[i], domain))
            return true;
    return false;
}
