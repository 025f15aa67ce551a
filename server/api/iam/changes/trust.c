/*
 * Trust policies name users and roles by ARN, and match whichever identity currently has that ARN.
 * So, as in AWS, the ARN of a deleted identity is replaced by its unique id, which matches nobody,
 * and that of a renamed identity by its new ARN.
 */
#include <jansson.h>
#include <string.h>

#include "server/api/access.h"
#include "server/api/iam/changes/apply.h"
#include "server/api/iam/names.h"
#include "server/api/text.h"

SCOPED(json_t *, json_decref);

struct rewrite {
    const char *arn, *replacement;
    const char *sessions; /* For a role, the prefix of its session ARNs. Otherwise NULL. */
};

/* Iterate over an array, or a single value in its place. Return NULL past the end. */
static json_t *item_at(json_t *json, size_t index)
{
    if (json_is_array(json))
        return json_array_get(json, index);
    return index == 0 ? json : NULL;
}

static bool rewrite_principal(const struct rewrite *rewrite, json_t *principal)
{
    const char *text = text_or(json_string_value(principal), "");
    size_t len = rewrite->sessions ? strlen(rewrite->sessions) : 0;
    scope(text_free) char *rewritten = NULL;

    if (strcmp(text, rewrite->arn) == 0)
        rewritten = mem_string(rewrite->replacement);
    else if (len > 0 && strncmp(text, rewrite->sessions, len) == 0)
        rewritten = mem_format("%s:%s", rewrite->replacement, text + len);
    return rewritten && json_string_set(principal, rewritten) == 0;
}

/* Return the rewritten document, or NULL if it does not name the identity. The caller frees the
 * result. */
static char *rewrite_document(const struct rewrite *rewrite, const char *document)
{
    const char *begin = strchr(document, '{'); /* Skips any byte order mark. */
    scope(json_decref) json_t *json = begin ? json_loads(begin, 0, NULL) : NULL;
    json_t *statements = json_object_get(json, "Statement"), *statement, *principal;
    bool changed = false;

    for (size_t i = 0; (statement = item_at(statements, i)); i++) {
        json_t *principals = json_object_get(json_object_get(statement, "Principal"), "AWS");

        for (size_t n = 0; (principal = item_at(principals, n)); n++)
            changed |= rewrite_principal(rewrite, principal);
    }
    return changed ? json_dumps(json, JSON_COMPACT) : NULL;
}

/* Avoid expensive parsing: a document without escapes contains its ARNs literally. */
static bool may_name(const struct rewrite *rewrite, const char *document)
{
    return strchr(document, '\\') || strstr(document, rewrite->arn) ||
           (rewrite->sessions && strstr(document, rewrite->sessions));
}

static int rewrite_roles(struct apply *a, const struct rewrite *rewrite)
{
    scope(scan_fini) struct scan scan =
        scan_identities(a->txn, STATE__IDENTITY_KIND__IDENTITY_ROLE, "");
    State__Identity *role;

    while (scan_next(&scan, &role)) {
        char *document = may_name(rewrite, role->trust_policy)
                             ? rewrite_document(rewrite, role->trust_policy)
                             : NULL;

        if (!document)
            continue;
        message_set_text(&role->trust_policy, document);
        scan.error = store_identity(a, role);
    }
    return err_up(scan.error);
}

int trust_update_principals(struct apply *a, const State__Identity *before,
                            const State__Identity *after)
{
    scope(text_free) char *arn = NULL, *new_arn = NULL;
    const State__Settings *settings;
    struct rewrite rewrite = {0};
    int r = apply_settings(a, &settings);

    if (r < 0 || settings->level < LEVEL_STRICT_POLICIES ||
        before->kind == STATE__IDENTITY_KIND__IDENTITY_GROUP)
        return err_up(r);
    rewrite.arn = arn = identity_arn(settings, before);
    new_arn = after ? identity_arn(settings, after) : NULL;
    rewrite.replacement = after ? new_arn : before->id;
    if (before->kind == STATE__IDENTITY_KIND__IDENTITY_ROLE)
        rewrite.sessions =
            apply_text(a, "arn:aws:sts::%s:assumed-role/%s/", settings->account, before->name);
    return strcmp(rewrite.arn, rewrite.replacement) == 0 ? 0 : err_up(rewrite_roles(a, &rewrite));
}
