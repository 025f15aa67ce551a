#include "server/net/tls/join_token.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "server/base/bom.h"
#include "server/base/hex.h"
#include "server/base/must.h"

static const char *const roles[] = {[TOKEN_MANAGER] = "manager", [TOKEN_WORKER] = "worker"};

static void put_hex(char **at, const uint8_t *bytes, size_t len)
{
    *at = hex_put(bytes, len, *at) + 2 * len;
}

static bool parse_hex(const char **at, uint8_t *out, size_t len)
{
    if (!hex_get(*at, len, out))
        return false;
    *at += 2 * len;
    return true;
}

static bool skip_prefix(const char **at, const char *text)
{
    size_t len = strlen(text);

    if (strncmp(*at, text, len) != 0)
        return false;
    *at += len;
    return true;
}

static bool parse_role(const char **at, enum token_role *out)
{
    for (enum token_role role = TOKEN_MANAGER; role <= TOKEN_WORKER; role++) {
        *out = role;
        if (skip_prefix(at, roles[role]))
            return true;
    }
    return false;
}

int token_parse(const char *text, struct token *out)
{
    struct token token;
    uint8_t id[4];

    if (!skip_prefix(&text, "CAIS1-") || !parse_role(&text, &token.role) ||
        !skip_prefix(&text, "-") || !parse_hex(&text, token.authority, sizeof token.authority) ||
        !skip_prefix(&text, "-") || !parse_hex(&text, id, sizeof id) || !skip_prefix(&text, "-") ||
        !parse_hex(&text, token.secret, sizeof token.secret) || *text)
        return TOKEN_MALFORMED;
    token.id = (uint32_t)id[0] << 24 | (uint32_t)id[1] << 16 | (uint32_t)id[2] << 8 | id[3];
    *out = token;
    return 0;
}

char *token_trim(char *text)
{
    static const char blanks[] = " \t\r\n";
    const char *word = text + bom_length(text);
    size_t len;

    word += strspn(word, blanks);
    len = strcspn(word, blanks);
    memmove(text, word, len);
    text[len] = '\0';
    return text;
}

const char *token_format(const struct token *token, char out[TOKEN_TEXT])
{
    uint8_t id[] = {(uint8_t)(token->id >> 24), (uint8_t)(token->id >> 16),
                    (uint8_t)(token->id >> 8), (uint8_t)token->id};
    char *at = out;

    must(token->role == TOKEN_MANAGER || token->role == TOKEN_WORKER);
    at += snprintf(at, TOKEN_TEXT, "CAIS1-%s-", roles[token->role]);
    put_hex(&at, token->authority, sizeof token->authority);
    *at++ = '-';
    put_hex(&at, id, sizeof id);
    *at++ = '-';
    put_hex(&at, token->secret, sizeof token->secret);
    must(at < out + TOKEN_TEXT);
    return out;
}
