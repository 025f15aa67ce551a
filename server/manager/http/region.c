/* Handles requests that are signed for a region other than the cluster's. They are served, but the
 * ARNs and zones that the sender expects do not exist, so the mismatch is pointed out. */
#include <stdio.h>
#include <string.h>

#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/http/http_internal.h"
#include "server/sigv4/sigv4.h"
#include "server/system/log.h"

enum { LOG_EVERY_MS = 10 * 60 * 1000 };

/* Return the cluster's region, which never changes, or NULL if it is not known yet. */
static const char *own_region(struct api *api)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    char *known = atomic_load(&api->region);

    if (known || read_stale(api->config.env, &txn) != 0 || table_settings(txn, &settings) != 0)
        return known;
    if (atomic_compare_exchange_strong(&api->region, &known, settings->region))
        return steal(settings->region);
    return known;
}

static bool begins_with(const char *text, const char *beginning)
{
    return text && text_starts_with(text, beginning);
}

/* SDKs sign for us-east-1 for the global services; `cais` and the console do so for all
 * services. */
static bool has_meaningful_region(const struct http_exchange *exchange)
{
    const char *agent = exchange_header(exchange, MHD_HTTP_HEADER_USER_AGENT);
    const struct api_definition *api = exchange->operation->api;

    return !api->operators && !api->is_global && !begins_with(agent, "cais/") &&
           !begins_with(agent, "Mozilla/");
}

/* Return the signature's region, or NULL if it is the cluster's or is not meaningful. The caller
 * frees the result. */
static char *other_region(const struct http_exchange *exchange, const char **out_own)
{
    char error[SIGV4_WHY_CHARS];
    struct sigv4 parts;

    if (!exchange->operation || !has_meaningful_region(exchange) ||
        sigv4_parse(exchange_authorization(exchange), "any date", &parts, error) != 0)
        return NULL;
    *out_own = own_region(exchange->api);
    if (!*out_own || (parts.region.len == strlen(*out_own) &&
                      memcmp(parts.region.base, *out_own, parts.region.len) == 0))
        return NULL;
    return mem_format("%.*s", parts.region.len < 64 ? (int)parts.region.len : 64,
                      (const char *)parts.region.base);
}

void region_log_mismatch(const struct http_exchange *exchange)
{
    uint_fast64_t next_ms = atomic_load(&exchange->api->region_log_ms), now_ms = core_loop_now_ms();
    const char *own = NULL;
    scope(text_free) char *other = now_ms < next_ms ? NULL : other_region(exchange, &own);

    if (!other || !atomic_compare_exchange_strong(&exchange->api->region_log_ms, &next_ms,
                                                  now_ms + LOG_EVERY_MS))
        return;
    log_warning("api.other_region action=%s signed=\"%s\" region=%s", exchange->operation->name,
                other, own);
    pthread_mutex_lock(&exchange->api->lock);
    snprintf(exchange->api->other_region, sizeof exchange->api->other_region, "%.*s",
             (int)strspn(other, "abcdefghijklmnopqrstuvwxyz0123456789-"), other);
    pthread_mutex_unlock(&exchange->api->lock);
}

char *region_last_mismatch(struct api *api)
{
    char *region;

    pthread_mutex_lock(&api->lock);
    region = mem_string(api->other_region);
    pthread_mutex_unlock(&api->lock);
    return region;
}

char *region_explain(const struct http_exchange *exchange, const Command__Problem *problem)
{
    const char *own = NULL;
    bool may_be_cause = problem->code == COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED ||
                        strcasestr(problem->text, "zone") || strstr(problem->text, "arn:");
    scope(text_free) char *other = may_be_cause ? other_region(exchange, &own) : NULL;

    if (!other)
        return NULL;
    return mem_format(
        "%s (The request is signed for the region %s, but this cluster is %s, and so are its ARNs "
        "and zones. Use that region, or create the cluster with --region.)",
        problem->text, other, own);
}
