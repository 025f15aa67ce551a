#include "server/policy/principal.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "server/base/mem.h"

enum { ACCOUNT_CHARS = 12 };

enum principal_kind {
    EVERYBODY,
    ACCOUNT,  /* `text` is its id. */
    ENTITY,   /* A user, role or session; `text` is its ARN. */
    SERVICE,  /* `text` is its name. */
    DELETED,  /* A deleted user or role, which matches nobody; `text` is its unique id. */
    PROVIDER, /* An identity provider; `text` is its ARN. */
    FOREIGN,  /* A kind of caller that Cais does not have, which matches nobody. */
};

struct principal {
    enum principal_kind kind;
    const char *text;
};

/* ---- parsing */

static bool is_account(const char *text)
{
    return strlen(text) == ACCOUNT_CHARS && strspn(text, "0123456789") == ACCOUNT_CHARS;
}

/* Return the position after "arn:aws:SERVICE::ACCOUNT:", where the account has twelve digits, or
 * NULL if `text` starts differently. Set *out_account to the account's position. */
static const char *skip_account(const char *text, const char *service, const char **out_account)
{
    scope(text_free) char *before = mem_format("arn:aws:%s::", service);
    size_t len = strlen(before);

    if (strncmp(text, before, len) != 0 || strspn(text + len, "0123456789") != ACCOUNT_CHARS ||
        text[len + ACCOUNT_CHARS] != ':')
        return NULL;
    *out_account = text + len;
    return text + len + ACCOUNT_CHARS + 1;
}

static bool begins_with(const char *text, const char *beginning)
{
    size_t len = strlen(beginning);

    return strncmp(text, beginning, len) == 0 && text[len];
}

static bool parse_foreign(struct policy_parser *parser, const char *text, struct principal *out)
{
    *out = (struct principal){FOREIGN, policy_parser_copy(parser, text)};
    return (*text && !strpbrk(text, "*?")) ||
           refuse(parser, "Principal \"%.128s\" must be a name without wildcards", text);
}

static bool parse_federated(struct policy_parser *parser, const char *text, struct principal *out)
{
    if (!parse_foreign(parser, text, out))
        return false;
    if (begins_with(text, "arn:"))
        out->kind = PROVIDER;
    return true;
}

static bool parse_aws(struct policy_parser *parser, const char *text, struct principal *out)
{
    const char *account, *rest;
    char *id;

    *out = (struct principal){ENTITY, policy_parser_copy(parser, text)};
    if (strcmp(text, "*") == 0) {
        out->kind = EVERYBODY;
        return true;
    }
    if (is_account(text)) {
        out->kind = ACCOUNT;
        return true;
    }
    if (strpbrk(text, "*?"))
        return refuse(parser, "Principal \"%.128s\": a wildcard must stand alone", text);
    if (parser->kind == POLICY_TRUST && (begins_with(text, "AIDA") || begins_with(text, "AROA"))) {
        out->kind = DELETED;
        return true;
    }
    rest = skip_account(text, "iam", &account);
    if (rest && strcmp(rest, "root") == 0) {
        id = policy_parser_alloc(parser, ACCOUNT_CHARS + 1, 1);
        *out = (struct principal){ACCOUNT, memcpy(id, account, ACCOUNT_CHARS)};
        return true;
    }
    if (rest && (begins_with(rest, "user/") || begins_with(rest, "role/")))
        return true;
    rest = skip_account(text, "sts", &account);
    if (rest && begins_with(rest, "assumed-role/") && strchr(rest + strlen("assumed-role/"), '/'))
        return true;
    if ((rest && begins_with(rest, "federated-user/")) ||
        begins_with(text, "arn:aws:iam::cloudfront:user/"))
        return parse_foreign(parser, text, out);
    return refuse(parser,
                  "Principal \"%.128s\" must be an account, or the ARN of a user, role or session",
                  text);
}

static bool parse_service(struct policy_parser *parser, const char *text, struct principal *out)
{
    static const char domain[] = ".amazonaws.com";
    size_t len = strlen(text);

    if (strstr(text, ".amazonaws.com.cn"))
        return parse_foreign(parser, text, out);
    *out = (struct principal){SERVICE, policy_parser_copy(parser, text)};
    return (len > strlen(domain) && strcmp(text + len - strlen(domain), domain) == 0 &&
            !strpbrk(text, "*?")) ||
           refuse(parser, "Service \"%.128s\" must have the form ecs-tasks.amazonaws.com", text);
}

typedef bool principal_parser(struct policy_parser *parser, const char *text,
                              struct principal *out);

static principal_parser *parser_of(const char *type)
{
    if (strcmp(type, "AWS") == 0)
        return parse_aws;
    if (strcmp(type, "Service") == 0)
        return parse_service;
    if (strcmp(type, "Federated") == 0)
        return parse_federated;
    return strcmp(type, "CanonicalUser") == 0 ? parse_foreign : NULL;
}

/* Parse the principals of one type into `items`, of which *count are used. */
static bool parse_type(struct policy_parser *parser, const char *type, json_t *json,
                       struct principal *items, size_t *count)
{
    principal_parser *parse = parser_of(type);
    size_t more;

    if (!parse)
        return refuse(
            parser,
            "Principal may only have AWS, Service, Federated and CanonicalUser, not \"%.64s\"",
            type);
    if (!policy_parser_count(parser, type, json, &more))
        return false;
    for (size_t i = 0; i < more; i++) {
        const char *text = json_string_value(many_at(json, i));

        if (!text)
            return refuse(parser, "%s of Principal must be a string or a list of strings", type);
        if (!parse(parser, text, &items[(*count)++]))
            return false;
    }
    return true;
}

static size_t count_principals(json_t *json)
{
    const char *type;
    json_t *texts;
    size_t count = 0;

    json_object_foreach(json, type, texts) count += many_count(texts);
    return count;
}

bool principals_parse(struct policy_parser *parser, const char *name, json_t *json,
                      struct principals *out)
{
    bool is_everybody = json_is_string(json) && strcmp(json_string_value(json), "*") == 0;
    struct principal *items;
    const char *type;
    json_t *texts;
    size_t count = 0;

    if (!is_everybody && json_object_size(json) == 0)
        return refuse(parser, "%s must be \"*\" or like {\"AWS\": \"arn:aws:iam::...\"}", name);
    items = policy_parser_alloc(parser, is_everybody ? 1 : count_principals(json), sizeof *items);
    if (is_everybody)
        items[count++] = (struct principal){.kind = EVERYBODY};
    json_object_foreach(json, type, texts)
    {
        if (!parse_type(parser, type, texts, items, &count))
            return false;
    }
    *out = (struct principals){items, count, strcmp(name, "NotPrincipal") == 0};
    return true;
}

const char *principals_deleted(const struct principals *principals)
{
    for (size_t i = 0; i < principals->count; i++)
        if (principals->items[i].kind == DELETED)
            return principals->items[i].text;
    return NULL;
}

/* Some issuers' URLs end with a slash. */
static bool is_issuer(const char *provider, const char *name)
{
    size_t len = strlen(name);

    return strncasecmp(provider, name, len) == 0 &&
           (provider[len] == '\0' || strcmp(provider + len, "/") == 0);
}

bool principals_have_issuer(const struct principals *principals, const char *name)
{
    static const char type[] = ":oidc-provider/";

    for (size_t i = 0; i < principals->count; i++) {
        const struct principal *principal = &principals->items[i];
        const char *at = principal->kind == PROVIDER ? strstr(principal->text, type) : NULL;

        if (at && is_issuer(at + strlen(type), name))
            return true;
    }
    return false;
}

/* ---- matching */

/* Return whether an ARN belongs to this account. */
static bool is_in_account(const char *arn, const char *account)
{
    for (int colons = 0; colons < 4; colons++) {
        arn = strchr(arn, ':');
        if (!arn)
            return false;
        arn++;
    }
    return strncmp(arn, account, ACCOUNT_CHARS) == 0 && arn[ACCOUNT_CHARS] == ':';
}

static bool is_same(const char *text, const char *other)
{
    return other && strcmp(text, other) == 0;
}

static enum consent consent_of(const struct principal *named, const struct policy_principal *caller)
{
    switch (named->kind) {
    case EVERYBODY: /* This can deny the users of an identity provider, but never admits them. */
        return caller->service && begins_with(caller->service, "arn:") ? CONSENT_ACCOUNT
                                                                       : CONSENT_DIRECT;
    case ACCOUNT:
        return caller->arn && is_in_account(caller->arn, named->text) ? CONSENT_ACCOUNT
                                                                      : CONSENT_NONE;
    case ENTITY:
        if (is_same(named->text, caller->role))
            return CONSENT_ROLE;
        return is_same(named->text, caller->arn) ? CONSENT_DIRECT : CONSENT_NONE;
    case SERVICE:
    case PROVIDER:
        return is_same(named->text, caller->service) ? CONSENT_DIRECT : CONSENT_NONE;
    case DELETED:
    case FOREIGN:
        break;
    }
    return CONSENT_NONE;
}

enum consent principals_match(const struct principals *principals,
                              const struct policy_principal *principal)
{
    enum consent best = CONSENT_NONE;

    for (size_t i = 0; i < principals->count; i++) {
        enum consent consent = consent_of(&principals->items[i], principal);

        best = consent > best ? consent : best;
    }
    if (!principals->is_except)
        return best;
    return best == CONSENT_DIRECT ? CONSENT_NONE : CONSENT_DIRECT;
}
