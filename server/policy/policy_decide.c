/*
 * Who may do what: the order in which policies count.
 *
 * A Deny anywhere ends it. Then the policy of a resource may allow on its own, if it names the very
 * one who asks. Else a policy of the identity must allow, and so must the boundary and the policies
 * of the session, where there are any.
 */
#include <ctype.h>
#include <string.h>

#include "proto/base/must.h"
#include "proto/limits/access.h"
#include "server/policy/policy_inner.h"

enum { ACTION_CHARS = 256 };

/* What follows if nothing in a part of the set allows. */
static const enum policy_verdict refusal[POLICY_PARTS] = {
    [POLICY_OF_IDENTITY] = POLICY_NOT_ALLOWED,
    [POLICY_OF_BOUNDARY] = POLICY_NOT_ALLOWED_BY_BOUNDARY,
    [POLICY_OF_SESSION] = POLICY_NOT_ALLOWED_BY_SESSION,
    [POLICY_OF_RESOURCE] = POLICY_NOT_ALLOWED,
    [POLICY_OF_TRUST] = POLICY_NOT_ALLOWED_BY_TRUST,
};

/* A question, made ready to be compared with many patterns. */
struct asked {
    const struct policy_question *question;
    char lower[ACTION_CHARS];
    struct bytes action, resource;
    struct glob_ends action_ends, resource_ends;
};

/* What one policy says of a question. */
struct opinion {
    const struct statement *deny;  /* The first that applies, or NULL. */
    const struct statement *allow; /* The one that allows most. */
    enum consent consent;          /* Of allow; CONSENT_DIRECT in identities' policies. */
};

/* ---- one policy */

static bool globs_match(const struct globs *globs, struct bytes text, const struct glob_ends *ends,
                        const struct policy_question *question)
{
    for (size_t i = 0; i < globs->count; i++)
        if (glob_may_match(&globs->items[i], ends) && glob_match(&globs->items[i], text, question))
            return !globs->is_except;
    return globs->is_except;
}

/* How a statement applies: CONSENT_NONE if it does not. */
static enum consent applies(const struct statement *statement, enum policy_kind kind,
                            const struct asked *asked)
{
    const struct policy_question *question = asked->question;
    enum consent consent = CONSENT_DIRECT;

    if (kind != POLICY_TRUST &&
        !globs_match(&statement->resources, asked->resource, &asked->resource_ends, question))
        return CONSENT_NONE;
    if (!globs_match(&statement->actions, asked->action, &asked->action_ends, question))
        return CONSENT_NONE;
    if (kind != POLICY_IDENTITY)
        consent = principals_name(&statement->principals, &question->principal);
    if (consent == CONSENT_NONE || !conditions_hold(&statement->conditions, question,
                                                    statement->is_deny && !question->lenient))
        return CONSENT_NONE;
    return consent;
}

static struct opinion ask(const struct policy *policy, const struct asked *asked)
{
    struct opinion opinion = {0};

    for (size_t i = 0; i < policy->count && !opinion.deny; i++) {
        const struct statement *statement = &policy->statements[i];
        enum consent consent;

        if (!statement->is_deny && opinion.consent == CONSENT_DIRECT)
            continue;
        consent = applies(statement, policy->kind, asked);
        if (statement->is_deny && consent != CONSENT_NONE) {
            opinion.deny = statement;
        } else if (consent > opinion.consent) {
            opinion.allow = statement;
            opinion.consent = consent;
        }
    }
    return opinion;
}

/* ---- those of one part of the set */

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

/* Ask a part's policies, one of which suffices to allow. Returns whether one denies. */
static bool denies(struct part *part, const struct asked *asked)
{
    for (size_t i = 0; i < part->count; i++) {
        const struct policy_named *named = &part->policies[i];
        struct opinion opinion = ask(named->policy, asked);

        if (opinion.deny) {
            decide(part, POLICY_DENIED, named, opinion.deny);
            return true;
        }
        if (opinion.consent > part->consent) {
            decide(part, POLICY_ALLOWED, named, opinion.allow);
            part->consent = opinion.consent;
        }
    }
    return false;
}

/* ---- all */

/* Returns false if a text is longer than any pattern should be tried on. */
static bool prepare(const struct policy_question *question, struct asked *out)
{
    size_t len = strlen(question->action);

    *out = (struct asked){
        .question = question,
        .action = {out->lower, len},
        .resource = {question->resource, strlen(question->resource)},
    };
    if (len > sizeof out->lower || out->resource.len > LIMIT_POLICY_TEXT_BYTES)
        return false;
    for (size_t i = 0; i < len; i++)
        out->lower[i] = (char)tolower((unsigned char)question->action[i]);
    out->action_ends = glob_ends_of(out->action);
    out->resource_ends = glob_ends_of(out->resource);
    for (size_t i = 0; i < question->key_count; i++)
        for (size_t n = 0; n < question->keys[i].count; n++)
            if (strlen(question->keys[i].values[n]) > LIMIT_POLICY_TEXT_BYTES)
                return false;
    return true;
}

/* Find the part that decides when none denies. Each says what it would answer. */
static const struct part *deciding(const struct part parts[POLICY_PARTS])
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

void policy_decide(const struct policy_set *set, const struct policy_question *question,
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
    struct asked asked;

    must_imply(set->resource, set->resource->policy->kind != POLICY_IDENTITY); /* Names nobody. */
    for (int i = 0; i < POLICY_PARTS; i++)
        parts[i].decision =
            (struct policy_decision){.verdict = refusal[i], .part = (enum policy_part)i};
    *out = parts[POLICY_OF_IDENTITY].decision;
    if (!prepare(question, &asked))
        return;
    for (int i = 0; i < POLICY_PARTS; i++)
        if (denies(&parts[i], &asked)) {
            *out = parts[i].decision;
            if (question->lenient)
                out->unsupported_key = NULL;
            return;
        }
    *out = deciding(parts)->decision;
}
