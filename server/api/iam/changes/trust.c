/*
 * Trust policies name users and roles by ARN, and match whichever identity currently has that ARN.
 * So, as in AWS, the ARN of a deleted identity is replaced by its unique id, which matches nobody,
 * and that of a renamed identity by its new ARN.
 *
 * Every role may name the identity, so documents are edited as text: parsing and printing them
 * would take ten times as long. They are valid policies.
 */
#include "server/api/iam/changes/trust.h"

#include <jansson.h>
#include <string.h>

#include "proto/codec/json.h"
#include "server/api/access.h"
#include "server/api/iam/changes/apply.h"
#include "server/api/iam/names.h"
#include "server/api/text.h"

/* Decode the JSON string that starts at `begin`, and return its end. */
static const char *read_string(const char *begin, struct buffer *out)
{
    const char *end = begin + 1 + strcspn(begin + 1, "\"\\");
    json_auto_t *json = NULL;

    out->len = 0;
    if (*end == '"') {
        buffer_append(out, begin + 1, (size_t)(end - begin - 1));
        return end + 1;
    }
    while (*end && *end != '"')
        end += *end == '\\' && end[1] ? 2 : 1;
    end += *end != '\0';
    json = json_loadb(begin, (size_t)(end - begin), JSON_DECODE_ANY, NULL);
    buffer_append_text(out, text_or(json_string_value(json), ""));
    return end;
}

/* Return the principal's replacement, or NULL if it is another identity. The caller frees it. */
static char *rewrite_principal(const struct trust_rewrite *rewrite, const char *text)
{
    size_t len = rewrite->sessions ? strlen(rewrite->sessions) : 0;

    if (strcmp(text, rewrite->arn) == 0)
        return mem_string(rewrite->replacement);
    if (len > 0 && strncmp(text, rewrite->sessions, len) == 0)
        return mem_format("%s:%s", rewrite->replacement, text + len);
    return NULL;
}

/* A document without escapes contains its ARNs literally. With many similar ARNs, memmem() is much
 * faster than strstr(). */
static bool may_name(const struct trust_rewrite *rewrite, const char *document)
{
    size_t len = strlen(document);

    return strchr(document, '\\') || memmem(document, len, rewrite->arn, strlen(rewrite->arn)) ||
           (rewrite->sessions &&
            memmem(document, len, rewrite->sessions, strlen(rewrite->sessions)));
}

char *trust_rewrite_document(const struct trust_rewrite *rewrite, const char *document)
{
    scope(buffer_fini) struct buffer string = {0}, out = {0};
    const char *copied = document, *end = document;
    bool in_principal = false, in_aws = false;

    if (!may_name(rewrite, document))
        return NULL;
    for (const char *at; (at = strpbrk(end, "\"}"));) {
        scope(text_free) char *replacement = NULL;

        end = *at == '}' ? at + 1 : read_string(at, &string);
        if (*at == '}') {
            in_principal = in_aws = false;
        } else if (end[strspn(end, " \t\r\n")] == ':') {
            in_aws = in_principal && strcmp(buffer_text(&string), "AWS") == 0;
            in_principal |= strcmp(buffer_text(&string), "Principal") == 0;
        } else if (in_aws && (replacement = rewrite_principal(rewrite, buffer_text(&string)))) {
            buffer_append(&out, copied, (size_t)(at - copied));
            json_print_text(replacement, &out);
            copied = end;
        }
    }
    return out.len > 0 ? mem_format("%s%s", buffer_text(&out), copied) : NULL;
}

static int rewrite_roles(struct apply *a, const struct trust_rewrite *rewrite)
{
    scope(scan_fini) struct scan scan =
        scan_identities(a->txn, STATE__IDENTITY_KIND__IDENTITY_ROLE, "");
    State__Identity *role;

    while (scan_next(&scan, &role)) {
        char *document = trust_rewrite_document(rewrite, role->trust_policy);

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
    struct trust_rewrite rewrite = {0};
    int r = apply_settings(a, &settings);

    if (r < 0 || apply_is_before(a, LEVEL_STRICT_POLICIES) ||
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
