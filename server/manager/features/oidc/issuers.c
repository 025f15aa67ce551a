#include "server/manager/features/oidc/issuers.h"

#include <stdio.h>

#include "server/api/iam/oidc/api.h"
#include "server/api/sts/jwt.h"
#include "server/base/text.h"
#include "server/manager/core_loop.h"
#include "server/net/web/fetch.h"
#include "server/net/web/proxy.h"
#include "server/system/log.h"

#define invalid_token(...) problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, __VA_ARGS__)

enum {
    ISSUERS_MAX = 16,
    KEYS_MAX = 100,
    PAUSE_MS = 2000, /* At least, between two fetches from an issuer. */
    RETRY_MS = 60 * 1000,
    REFRESH_MS = 5 * 60 * 1000,
    KEYS_VALID_MS = 60 * 60 * 1000, /* Bounds how long an outage can hide a withdrawn key. */
};

SCOPED(json_t *, json_decref);
SCOPED(struct oidc_issuers *, oidc_issuers_free);

struct issuer {
    char *url;
    atomic_bool is_wanted; /* A token needed a key that is not here. */
    pthread_mutex_t lock;  /* Guards the fields below. */
    json_t *keys;
    uint64_t valid_until_ms;
};

struct oidc_issuers {
    const char *authority;
    struct issuer items[ISSUERS_MAX];
    size_t count;
};

/* ---- fetching keys */

struct fetcher {
    struct controller controller;
    const struct oidc_issuers *issuers;
    struct issuer *issuer;
    uint64_t refresh_ms;
};

/* Without --outgoing-proxy, the environment's proxy is only a second route: the variables may have
 * been set for other programs, with no exception for an issuer on the local network. */
static const char *fetch_by_any_route(struct fetch fetch, long *out_status, struct buffer *out_body)
{
    const char *error = fetch_perform(&fetch, out_status, out_body);

    fetch.proxy = proxy_of_environment(fetch.url);
    if (!error || text_equals(fetch.proxy, proxy_for(fetch.url)))
        return error;
    buffer_clear(out_body);
    return fetch_perform(&fetch, out_status, out_body);
}

/* Return NULL and set *out, or return an error message. The caller frees either. */
static char *fetch_json(const struct fetcher *fetcher, const char *url, json_t **out)
{
    const struct fetch fetch = {"GET", url, .authority = fetcher->issuers->authority,
                                .is_cancelled = &fetcher->controller.is_stopping};
    scope(buffer_fini) struct buffer body = {0};
    long status = 0;
    const char *error = fetch_by_any_route(fetch, &status, &body);

    if (error || status != 200)
        return error ? mem_string(error) : mem_format("the response has status %ld", status);
    *out = json_loads(buffer_text(&body), JSON_REJECT_DUPLICATES, NULL);
    return *out ? NULL : mem_string("the response is not JSON");
}

/* Return whether a URL has the scheme, host and port of an allowed issuer. */
static bool is_allowed_origin(const struct oidc_issuers *issuers, const char *url)
{
    for (size_t i = 0; url && i < issuers->count; i++) {
        const char *allowed = issuers->items[i].url;
        size_t len = strlen("https://") + strcspn(allowed + strlen("https://"), "/");

        if (strncmp(url, allowed, len) == 0 && url[len] == '/')
            return true;
    }
    return false;
}

/* Return NULL, or an error message that the caller frees. */
static char *refresh(const struct fetcher *fetcher)
{
    struct issuer *issuer = fetcher->issuer;
    scope(text_free) char *url = mem_format("%s%s.well-known/openid-configuration", issuer->url,
                                            text_ends_with(issuer->url, "/") ? "" : "/");
    scope(json_decref) json_t *configuration = NULL, *set = NULL;
    char *error = fetch_json(fetcher, url, &configuration);
    const char *keys_url = json_string_value(json_object_get(configuration, "jwks_uri"));
    json_t *keys;

    if (error)
        return error;
    if (!text_equals(json_string_value(json_object_get(configuration, "issuer")), issuer->url))
        return mem_string("its configuration names another issuer");
    if (!is_allowed_origin(fetcher->issuers, keys_url))
        return mem_string("its jwks_uri is not on a server in --oidc-issuers");
    error = fetch_json(fetcher, keys_url, &set);
    keys = json_object_get(set, "keys");
    if (!json_is_array(keys) || json_array_size(keys) > KEYS_MAX)
        return error ? error : mem_format("it must publish a list of at most %d keys", KEYS_MAX);
    pthread_mutex_lock(&issuer->lock);
    json_decref(issuer->keys);
    issuer->keys = json_deep_copy(keys);
    issuer->valid_until_ms = core_loop_now_ms() + KEYS_VALID_MS;
    pthread_mutex_unlock(&issuer->lock);
    return error;
}

static uint64_t fetcher_run(struct controller *controller)
{
    struct fetcher *fetcher = list_entry(controller, struct fetcher, controller);
    bool is_due = controller->now_ms >= fetcher->refresh_ms;

    if (atomic_exchange(&fetcher->issuer->is_wanted, false) || is_due) {
        scope(text_free) char *error = refresh(fetcher);

        if (error && !atomic_load(&controller->is_stopping))
            log_warning("oidc.fetch_failed issuer=%s error=\"%s\"", fetcher->issuer->url, error);
        fetcher->refresh_ms = controller->now_ms + (error ? RETRY_MS : REFRESH_MS);
    }
    return controller->now_ms + PAUSE_MS;
}

static void fetcher_free(struct controller *controller)
{
    free(list_entry(controller, struct fetcher, controller));
}

/* ---- lifecycle */

char *oidc_issuers_new(const char *urls, const char *authority, struct oidc_issuers **out)
{
    scope(oidc_issuers_free) struct oidc_issuers *issuers = mem_new(struct oidc_issuers);
    scope(text_free) char *copy = mem_string(urls);

    issuers->authority = authority;
    for (char *rest = copy, *url; (url = strsep(&rest, ","));) {
        if (!oidc_name_of_url(url) || issuers->count == ISSUERS_MAX)
            return mem_format("--oidc-issuers must be 1 to %d URLs such as "
                              "https://gitlab.example.com, separated by commas",
                              ISSUERS_MAX);
        pthread_mutex_init(&issuers->items[issuers->count].lock, NULL);
        issuers->items[issuers->count++].url = mem_string(url);
    }
    *out = steal(issuers);
    return NULL;
}

void oidc_issuers_start(struct oidc_issuers *issuers, struct runner *runner)
{
    static const struct controller_type type = {
        .name = OIDC_CONTROLLER,
        .runs_on_followers = true,
        .run = fetcher_run,
        .free = fetcher_free,
    };

    for (size_t i = 0; i < issuers->count; i++) {
        struct fetcher *fetcher = mem_new(struct fetcher);

        fetcher->controller.type = &type;
        fetcher->issuers = issuers;
        fetcher->issuer = &issuers->items[i];
        runner_add(runner, &fetcher->controller);
    }
}

void oidc_issuers_free(struct oidc_issuers *issuers)
{
    for (size_t i = 0; issuers && i < issuers->count; i++) {
        pthread_mutex_destroy(&issuers->items[i].lock);
        json_decref(issuers->items[i].keys);
        free(issuers->items[i].url);
    }
    free(issuers);
}

/* ---- tokens */

static Command__Problem *verify(struct issuer *issuer, const struct jwt *jwt)
{
    bool has_keys;
    int outcome;

    pthread_mutex_lock(&issuer->lock);
    has_keys = core_loop_now_ms() < issuer->valid_until_ms;
    outcome = has_keys ? jwt_verify(jwt, issuer->keys, core_loop_wall_ms()) : JWT_UNKNOWN_KEY;
    pthread_mutex_unlock(&issuer->lock);
    switch (outcome) {
    case 0:
        return NULL;
    case JWT_UNKNOWN_KEY:
        atomic_store(&issuer->is_wanted, true);
        return has_keys ? invalid_token("The token's key is not one of its issuer's. If the key is "
                                        "new, try again in a few seconds.")
                        : problem_new(COMMAND__ERROR_CODE__ERROR_CLIENT,
                                      "This manager has no current keys of %s. Try again, and see "
                                      "oidc.fetch_failed in its log.",
                                      issuer->url);
    case JWT_EXPIRED:
        return problem_new(COMMAND__ERROR_CODE__ERROR_EXPIRED_TOKEN, "The token has expired.");
    case JWT_NOT_YET_VALID:
        return invalid_token("The token is not valid yet.");
    default:
        return invalid_token("The token's signature is invalid.");
    }
}

Command__Problem *oidc_issuers_verify(struct oidc_issuers *issuers, const char *token,
                                      char out_provider[LIMIT_NAME_CHARS + 1])
{
    scope(jwt_fini) struct jwt jwt;

    if (!jwt_decode(token, &jwt))
        return invalid_token("The token must be a JWT with the claims iss, sub, aud and exp, "
                             "signed with RS256, RS384, RS512, ES256, ES384 or ES512.");
    for (size_t i = 0; issuers && i < issuers->count; i++) {
        struct issuer *issuer = &issuers->items[i];
        Command__Problem *problem;

        if (!text_equals(jwt_claim(&jwt, "iss", 0), issuer->url))
            continue;
        problem = verify(issuer, &jwt);
        if (!problem)
            snprintf(out_provider, LIMIT_NAME_CHARS + 1, "%s", issuer->url + strlen("https://"));
        return problem;
    }
    return invalid_token("The operator has not allowed the token's issuer: see `cais settings set "
                         "oidc-issuers=URL`.");
}
