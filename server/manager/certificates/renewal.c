#include "server/manager/certificates/renewal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/pem.h"
#include "server/system/log.h"

enum {
    INTERVAL_MIN_MS = 100,
    INTERVAL_MAX_MS = 1000,
    PAUSE_FIRST_MS = 1000,
    PAUSE_MAX_MS = 300000,
    /* Cap on the minimum time between renewals, which does not apply if the clock is set back. */
    COOLDOWN_MAX_S = 3600,
    TIME_TEXT = 32,
};

struct renewal {
    struct renewal_config config;
    struct rng rng;
    /* Random value that decides when in its lifetime the current certificate is renewed. */
    uint64_t jitter;
    uint64_t next_ms;  /* Earliest time of the next request. */
    uint64_t pause_ms; /* Delay before the next request is retried; doubles each time. */
    unsigned tries;    /* Requests made since the certificate became invalid. */
    bool in_cooldown;  /* `next_ms` is the cooldown after a renewal by the leader. */
    /* The certificate must be replaced soon: it is self-signed, or its lifetime exceeds the current
     * setting. */
    bool is_temporary;
    bool is_self_signed;  /* This manager signs the pending request itself. */
    bool logged_expiring; /* The upcoming expiry has been logged. */
    bool logged_expired;  /* The expiry has been logged. */
    struct buffer key;    /* Key of the pending request; empty if there is none. */
    struct buffer request;
};

static const struct identity *current_identity(const struct renewal *renewal)
{
    return tls_identity_self(renewal->config.identity);
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static const char *time_text(int64_t s, char out[TIME_TEXT])
{
    struct tm utc;

    gmtime_r(&s, &utc);
    strftime(out, TIME_TEXT, "%Y-%m-%dT%H:%M:%SZ", &utc);
    return out;
}

/* Return a random time between 0.5 and 1.5 times `ms`. */
static uint64_t with_jitter(struct renewal *renewal, uint64_t ms)
{
    return ms / 2 + rng_below(&renewal->rng, ms + 1);
}

uint64_t renewal_interval_ms(const struct renewal *renewal)
{
    uint64_t interval_ms = (uint64_t)renewal->config.life_s * 1000 / 50;

    return interval_ms < INTERVAL_MIN_MS ? INTERVAL_MIN_MS : smaller(interval_ms, INTERVAL_MAX_MS);
}

/* A tenth of the lifetime, but at most an hour. */
static uint64_t cooldown_ms(const struct renewal *renewal)
{
    return smaller((uint64_t)renewal->config.life_s * 100, (uint64_t)COOLDOWN_MAX_S * 1000);
}

static uint64_t first_pause_ms(const struct renewal *renewal)
{
    return smaller(PAUSE_FIRST_MS, cooldown_ms(renewal));
}

/* ---- scheduling */

static bool has_expired(const struct renewal *renewal, int64_t wall_s)
{
    return wall_s >= current_identity(renewal)->not_after;
}

/* A certificate that is not yet valid was issued before the clock was set back. */
static bool is_due(const struct renewal *renewal, int64_t wall_s)
{
    const struct identity *identity = current_identity(renewal);

    return renewal->is_temporary || wall_s < identity->not_before ||
           wall_s >= identity_renewal(identity, renewal->jitter);
}

static void log_expiry(struct renewal *renewal, int64_t wall_s)
{
    const struct identity *identity = current_identity(renewal);
    int64_t tenth = (identity->not_after - identity->not_before) / 10;
    char text[TIME_TEXT];

    time_text(identity->not_after, text);
    if (has_expired(renewal, wall_s)) {
        if (!renewal->logged_expired)
            log_warning(
                "certificate.expired ended=%s help=\"other managers refuse new connections from "
                "this one until its certificate is renewed; renewal is being retried\"",
                text);
        renewal->logged_expired = true;
    } else if (!renewal->logged_expiring && wall_s >= identity->not_after - tenth) {
        log_warning("certificate.ends_soon ends=%s", text);
        renewal->logged_expiring = true;
    }
}

static void request_certificate(struct renewal *renewal, bool alone)
{
    struct certificate_request request = {.alone = alone,
                                          .from_s = current_identity(renewal)->not_before,
                                          .until_s = current_identity(renewal)->not_after};

    if (renewal->key.len == 0)
        authority_request(&renewal->key, &renewal->request);
    request.pem = (struct bytes){renewal->request.base, renewal->request.len};
    renewal->is_self_signed = alone;
    renewal->config.send_request(renewal->config.context, &request);
}

static void back_off(struct renewal *renewal, uint64_t now_ms)
{
    uint64_t max_ms = PAUSE_MAX_MS;

    if (cooldown_ms(renewal) < max_ms)
        max_ms = cooldown_ms(renewal);
    renewal->next_ms = now_ms + with_jitter(renewal, renewal->pause_ms);
    renewal->pause_ms = smaller(renewal->pause_ms * 2, max_ms);
}

void renewal_turn(struct renewal *renewal, uint64_t now_ms, int64_t wall_s)
{
    bool is_early = wall_s < current_identity(renewal)->not_before;
    bool must_wait = now_ms < renewal->next_ms && !(is_early && renewal->in_cooldown);

    log_expiry(renewal, wall_s);
    if (must_wait || !is_due(renewal, wall_s))
        return;
    renewal->in_cooldown = false;
    renewal->tries = is_early || has_expired(renewal, wall_s) ? renewal->tries + 1 : 0;
    request_certificate(renewal, renewal->tries > RENEWAL_TRIES_BEFORE_SELF_SIGN);
    back_off(renewal, now_ms);
}

/* ---- the response */

static void clear_request(struct renewal *renewal)
{
    pem_wipe(&renewal->key);
    buffer_fini(&renewal->request);
}

/* Return NULL if this is the requested certificate and it is valid now, or else the reason why
 * not. */
static const char *validate(const struct renewal *renewal, const struct credentials *fresh,
                            int64_t wall_s)
{
    const struct tls_files files = credentials_files(fresh);
    scope(tls_identity_free) struct tls_identity *identity = NULL;
    const struct identity *self = current_identity(renewal), *got;

    if (tls_identity_new(&files, &identity) != 0)
        return "it is not a certificate from the cluster's authority for the requested key";
    got = tls_identity_self(identity);
    if (got->id != self->id || got->role != self->role || strcmp(got->cluster, self->cluster) != 0)
        return "it is for another identity";
    if (wall_s < got->not_before || wall_s >= got->not_after)
        return "it is not valid now: the clocks of this manager and of the leader differ";
    return NULL;
}

/* Reset the schedule after a new certificate was installed. */
static void reset_schedule(struct renewal *renewal, uint64_t now_ms)
{
    renewal->jitter = rng_next(&renewal->rng);
    renewal->next_ms = now_ms + cooldown_ms(renewal);
    renewal->pause_ms = first_pause_ms(renewal);
    renewal->is_temporary = renewal->is_self_signed;
    renewal->in_cooldown = !renewal->is_self_signed;
    renewal->tries = 0;
    renewal->logged_expiring = renewal->logged_expired = false;
}

static void log_failure(const struct renewal *renewal, const char *reason)
{
    char text[TIME_TEXT];

    log_warning("certificate.unrenewed ends=%s reason=\"%.200s\"",
                time_text(current_identity(renewal)->not_after, text), reason);
}

/* Store the certificate before using it in handshakes: once presented, it must survive a crash. */
static bool adopt(struct renewal *renewal, struct credentials *fresh, uint64_t now_ms)
{
    const struct renewal_config *config = &renewal->config;
    int r = credentials_renew(config->dir, fresh);
    struct tls_files files = credentials_files(fresh);
    char text[TIME_TEXT];

    if (r < 0) {
        log_failure(renewal, strerror(-r));
        return false;
    }
    must_succeed(tls_identity_reload(config->identity, &files)); /* Checked by validate(). */
    credentials_swap(config->credentials, fresh);
    reset_schedule(renewal, now_ms);
    log_info("certificate.renewed ends=%s by=%s",
             time_text(current_identity(renewal)->not_after, text),
             renewal->is_self_signed ? "itself" : "leader");
    return true;
}

bool renewal_handle_response(struct renewal *renewal, const char *problem, struct bytes certificate,
                             uint64_t now_ms, int64_t wall_s)
{
    const struct credentials *old = renewal->config.credentials;
    struct credentials fresh = {.keys = old->keys};
    const char *reason = *problem ? problem : NULL;
    bool adopted = false;

    if (renewal->key.len == 0)
        return false; /* Nothing was requested, or the request was already answered. */
    buffer_append(&fresh.authority, old->authority.base, old->authority.len);
    buffer_append(&fresh.certificate, certificate.base, certificate.len);
    buffer_append(&fresh.key, renewal->key.base, renewal->key.len);
    if (!reason)
        reason = validate(renewal, &fresh, wall_s);
    if (reason)
        log_failure(renewal, reason);
    else
        adopted = adopt(renewal, &fresh, now_ms);
    if (adopted)
        clear_request(renewal);
    credentials_fini(&fresh);
    return adopted;
}

/* ---- lifecycle */

struct renewal *renewal_new(const struct renewal_config *config, uint64_t now_ms, int64_t wall_s)
{
    struct renewal *renewal = mem_new(struct renewal);
    const struct identity *identity;

    renewal->config = *config;
    rng_seed(&renewal->rng, config->seed);
    renewal->jitter = rng_next(&renewal->rng);
    renewal->pause_ms = first_pause_ms(renewal);
    identity = current_identity(renewal);
    /* Check whether its lifetime exceeds the configured one, even if only under an earlier
     * version's rule. */
    renewal->is_temporary =
        identity->not_after - identity->not_before > authority_span(config->life_s);
    if (renewal->is_temporary && !has_expired(renewal, wall_s))
        renewal->next_ms = now_ms + rng_below(&renewal->rng, cooldown_ms(renewal) + 1);
    return renewal;
}

void renewal_free(struct renewal *renewal)
{
    if (!renewal)
        return;
    clear_request(renewal);
    free(renewal);
}
