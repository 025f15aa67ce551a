/*
 * Policy evaluation, and the order in which policies count.
 *
 * A Deny anywhere is final. Otherwise a resource's policy can allow on its own if it names the
 * exact caller. Failing that, an identity policy must allow, and so must the boundary and the
 * session policies, if there are any.
 */
#include <ctype.h>
#include <string.h>

#include "proto/limits/access.h"
#include "server/base/must.h"
#include "server/policy/policy_internal.h"

enum { ACTION_CHARS = 256 };

/* The verdict if nothing in a part of the set allows. */
static const enum policy_verdict refusal[POLICY_PARTS] = {
    [POLICY_OF_IDENTITY] = POLICY_NOT_ALLOWED,
    [POLICY_OF_BOUNDARY] = POLICY_NOT_ALLOWED_BY_BOUNDARY,
    [POLICY_OF_SESSION] = POLICY_NOT_ALLOWED_BY_SESSION,
    [POLICY_OF_RESOURCE] = POLICY_NOT_ALLOWED,
    [POLICY_OF_TRUST] = POLICY_NOT_ALLOWED_BY_TRUST,
};

/* A request, prepared for matching against many patterns. */
struct prepared {
    const struct policy_request *request;
    char lower[ACTION_CHARS];
    struct bytes action, resource;
    struct glob_ends action_ends, resource_ends;
};

/* One policy's result for a request. */
struct evaluation {
    const struct statement *deny;  /* The first Deny that applies, or NULL. */
    const struct statement *allow; /* The Allow with the strongest consent. */
    enum consent consent; /* The consent of `allow`; CONSENT_DIRECT in identity policies. */
};

/* ---- one policy */

static bool globs_match(const struct globs *globs, struct bytes text, const struct glob_ends *ends,
                        const struct policy_request *request)
{
    for (size_t i = 0; i < globs->count; i++)
        if (glob_may_match(&globs->items[i], ends) && glob_match(&globs->items[i], text, request))
            return !globs->is_except;
    return globs->is_except;
}

/* Return how a statement applies, or CONSENT_NONE if it does not. */
static enum consent applies(const struct statement *statement, enum policy_kind kind,
                            const struct prepared *prepared)
{
    const struct policy_request *request = prepared->request;
    enum consent consent = CONSENT_DIRECT;

    if (kind != POLICY_TRUST &&
        !globs_match(&statement->resources, prepared->resource, &prepared->resource_ends, request))
        return CONSENT_NONE;
    if (!globs_match(&statement->actions, prepared->action, &prepared->action_ends, request))
        return CONSENT_NONE;
    if (kind != POLICY_IDENTITY)
        consent = principals_match(&statement->principals, &request->principal);
    if (consent == CONSENT_NONE ||
        !conditions_hold(&statement->conditions, request, statement->is_deny))
        return CONSENT_NONE;
    return consent;
}

static struct evaluation evaluate(const struct policy *policy, const struct prepared *prepared)
{
    struct evaluation evaluation = {0};

    for (size_t i = 0; i < policy->count && !evaluation.deny; i++) {
        const struct statement *statement = &policy->statements[i];
        enum consent consent;

        if (!statement->is_deny && evaluation.consent == CONSENT_DIRECT)
            continue;
        consent = applies(statement, policy->kind, prepared);
        if (statement->is_deny && consent != CONSENT_NONE) {
            evaluation.deny = statement;
        } else if (consent > evaluation.consent) {
            evaluation.allow = statement;
            evaluation.consent = consent;
        }
    }
    return evaluation;
}

/* ---- one part of the set */

struct part {
    const struct policy_named *policies;
    size_t count;
    struct policy_decision decision;
    enum consent consent;
};

static void decide(struct part *part, enum policy_verdict verdict, const struct policy_named *by,
                   const struct statement *statement)
{
    part->decision.verdict = verdict;
    part->decision.by = by;
    part->decision.statement = (size_t)(statement - by->policy->statements) + 1;
    part->decision.sid = statement->sid;
    if (statement->is_deny)
        part->decision.unsupported_key = conditions_unsupported_key(&statement->conditions);
}

/* Evaluate a part's policies, any one of which suffices to allow. Return whether one denies. */
static bool denies(struct part *part, const struct prepared *prepared)
{
    for (size_t i = 0; i < part->count; i++) {
        const struct policy_named *named = &part->policies[i];
        struct evaluation evaluation = evaluate(named->policy, prepared);

        if (evaluation.deny) {
            decide(part, POLICY_DENIED, named, evaluation.deny);
            return true;
        }
        if (evaluation.consent > part->consent) {
            decide(part, POLICY_ALLOWED, named, evaluation.allow);
            part->consent = evaluation.consent;
        }
    }
    return false;
}

/* ---- the whole set */

/* Return false if a string is too long to match patterns against. */
static bool prepare(const struct policy_request *request, struct prepared *out)
{
    size_t len = strlen(request->action);

    *out = (struct prepared){
        .request = request,
        .action = {out->lower, len},
        .resource = {request->resource, strlen(request->resource)},
    };
    if (len > sizeof out->lower || out->resource.len > LIMIT_POLICY_TEXT_BYTES)
        return false;
    for (size_t i = 0; i < len; i++)
        out->lower[i] = (char)tolower((unsigned char)request->action[i]);
    out->action_ends = glob_ends_of(out->action);
    out->resource_ends = glob_ends_of(out->resource);
    for (size_t i = 0; i < request->key_count; i++)
        for (size_t n = 0; n < request->keys[i].count; n++)
            if (strlen(request->keys[i].values[n]) > LIMIT_POLICY_TEXT_BYTES)
                return false;
    return true;
}

/* Return the part that decides when none denies. Each part holds the decision that it would
 * give. */
static const struct part *deciding_part(const struct part parts[POLICY_PARTS])
{
    const struct part *resource = &parts[POLICY_OF_RESOURCE], *trust = &parts[POLICY_OF_TRUST];
    enum consent consent = trust->count > 0 ? trust->consent : resource->consent;

    if (consent == CONSENT_DIRECT)
        return trust->count > 0 ? trust : resource;
    if (trust->count > 0 && consent == CONSENT_NONE)
        return trust;
    if (consent != CONSENT_ROLE && parts[POLICY_OF_IDENTITY].consent == CONSENT_NONE)
        return &parts[POLICY_OF_IDENTITY];
    for (int i = POLICY_OF_BOUNDARY; i <= POLICY_OF_SESSION; i++)
        if (parts[i].count > 0 && parts[i].consent == CONSENT_NONE)
            return &parts[i];
    if (consent == CONSENT_ROLE)
        return trust->count > 0 ? trust : resource;
    return &parts[POLICY_OF_IDENTITY];
}

void policy_decide(const struct policy_set *set, const struct policy_request *request,
                   struct policy_decision *out)
{
    bool is_trust = set->resource && set->resource->policy->kind == POLICY_TRUST;
    struct part parts[POLICY_PARTS] = {
        [POLICY_OF_IDENTITY] = {.policies = set->identity, .count = set->identity_count},
        [POLICY_OF_BOUNDARY] = {.policies = set->boundary, .count = set->boundary != NULL},
        [POLICY_OF_SESSION] = {.policies = set->session, .count = set->session_count},
        [POLICY_OF_RESOURCE] = {.policies = set->resource, .count = set->resource && !is_trust},
        [POLICY_OF_TRUST] = {.policies = set->resource, .count = is_trust},
    };
    struct prepared prepared;

    /* An identity policy has no Principal. */
    must_imply(set->resource, set->resource->policy->kind != POLICY_IDENTITY);
    for (int i = 0; i < POLICY_PARTS; i++)
        parts[i].decision =
            (struct policy_decision){.verdict = refusal[i], .part = (enum policy_part)i};
    *out = parts[POLICY_OF_IDENTITY].decision;
    if (!prepare(request, &prepared))
        return;
    for (int i = 0; i < POLICY_PARTS; i++)
        if (denies(&parts[i], &prepared)) {
            *out = parts[i].decision;
            if (request->lenient)
                out->unsupported_key = NULL;
            return;
        }
    *out = deciding_part(parts)->decision;
}
