/* Applies CreateToken and RevokeToken, for the tokens that managers and workers join with. */
#include <errno.h>

#include "proto/limits/access.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"
#include "server/api/operator/tables_write.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"

enum { DIGEST_BYTES = 32 };

/* Ids collected by a walk, which must not write to the table that it walks. */
struct tokens {
    uint32_t ids[LIMIT_JOIN_TOKENS];
    size_t count;
    size_t limit;
    size_t seen;
    State__TokenRole role; /* The role to collect. */
    uint64_t before_ms;
};

static bool is_dead(const State__JoinToken *token, uint64_t before_ms)
{
    return token->expires_ms < before_ms ||
           (token->revoked_ms != 0 && token->revoked_ms < before_ms);
}

static void collect_id(struct tokens *tokens, const State__JoinToken *token)
{
    if (tokens->count < tokens->limit)
        tokens->ids[tokens->count++] = token->id;
}

/* ---- CreateToken */

static int each_older(void *context, const State__JoinToken *token)
{
    struct tokens *tokens = context;

    tokens->seen++;
    if (token->role == tokens->role && token->revoked_ms == 0)
        collect_id(tokens, token);
    return 0;
}

static int revoke(struct apply *a, uint32_t id)
{
    State__JoinToken *token;
    int r = table_join_token(a->txn, id, &token);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    if (token->revoked_ms == 0) {
        token->revoked_ms = a->now_ms ? a->now_ms : 1; /* 0 would mean "not revoked". */
        r = table_put_join_token(a->txn, token);
    }
    state__join_token__free_unpacked(token, NULL);
    return err_up(r);
}

static int revoke_all(struct apply *a, const struct tokens *tokens)
{
    int r = 0;

    for (size_t i = 0; i < tokens->count && r == 0; i++) {
        r = revoke(a, tokens->ids[i]);
        if (r > 0)
            return err_new(-EUCLEAN);
    }
    return err_up(r);
}

static int revoke_role(struct apply *a, State__TokenRole role)
{
    struct tokens all = {.role = role, .limit = LIMIT_JOIN_TOKENS};
    int r = table_join_tokens(a->txn, 0, each_older, &all);

    return r < 0 ? err_up(r) : err_up(revoke_all(a, &all));
}

int join_tokens_revoke(struct apply *a)
{
    int r = revoke_role(a, STATE__TOKEN_ROLE__TOKEN_MANAGER);

    return r < 0 ? err_up(r) : err_up(revoke_role(a, STATE__TOKEN_ROLE__TOKEN_WORKER));
}

static int check_command(struct apply *a, const Command__CreateToken *body)
{
    if (body->role != STATE__TOKEN_ROLE__TOKEN_MANAGER &&
        body->role != STATE__TOKEN_ROLE__TOKEN_WORKER)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "Unknown token role.");
    if (body->id == 0 || body->secret_digest.len != DIGEST_BYTES)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "A token must have an id and a secret.");
    if (body->ttl_ms == 0 || body->ttl_ms > LIMIT_JOIN_TOKEN_TTL_MS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "A token's lifetime must be at most 366 days.");
    return 0;
}

/* Refuse a token if there are too many. Replaced tokens count too, because they are kept for a day
 * so that a joining machine can be told that its token was revoked. */
static int check_quota(struct apply *a, const Command__CreateToken *body, struct tokens *older)
{
    State__JoinToken *existing;
    int r = table_join_token(a->txn, body->id, &existing);

    if (r < 0)
        return err_up(r);
    if (r == 0) {
        state__join_token__free_unpacked(existing, NULL);
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "A token with this id already exists. Try again.");
    }
    r = table_join_tokens(a->txn, 0, each_older, older);
    if (r == 0 && older->seen >= LIMIT_JOIN_TOKENS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "The limit of %u tokens has been reached. Revoked and expired tokens "
                            "are removed after a day.",
                            LIMIT_JOIN_TOKENS);
    return err_up(r);
}

int apply_create_token(struct apply *a, const void *message)
{
    const Command__CreateToken *body = message;
    struct tokens older = {.role = body->role, .limit = LIMIT_JOIN_TOKENS};
    State__JoinToken token = STATE__JOIN_TOKEN__INIT;
    int r = check_command(a, body);

    if (r == 0)
        r = check_quota(a, body, &older);
    if (r != 0)
        return out_up(r);
    if (body->revoke_older)
        r = revoke_all(a, &older);
    if (r < 0)
        return err_up(r);
    token.id = body->id;
    token.role = body->role;
    token.secret_digest = body->secret_digest;
    token.created_ms = a->now_ms;
    token.expires_ms = a->now_ms + body->ttl_ms;
    if (token.expires_ms < a->now_ms)
        token.expires_ms = UINT64_MAX;
    a->result->seq = token.id;
    return err_up(table_put_join_token(a->txn, &token));
}

/* ---- RevokeToken */

int apply_revoke_token(struct apply *a, const void *message)
{
    const Command__RevokeToken *body = message;
    int r = revoke(a, body->id);

    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "There is no token %08x.", body->id);
    a->result->seq = body->id;
    return err_up(r);
}

/* ---- Expire */

static int each_dead(void *context, const State__JoinToken *token)
{
    struct tokens *tokens = context;

    if (is_dead(token, tokens->before_ms))
        collect_id(tokens, token);
    return tokens->count == tokens->limit;
}

int join_tokens_expire(struct apply *a, uint64_t before_ms, uint32_t limit)
{
    struct tokens dead = {.before_ms = before_ms,
                          .limit = limit < LIMIT_JOIN_TOKENS ? limit : LIMIT_JOIN_TOKENS};
    int r = table_join_tokens(a->txn, 0, each_dead, &dead);

    for (size_t i = 0; i < dead.count && r == 0; i++)
        r = table_del_join_token(a->txn, dead.ids[i]);
    return err_up(r);
}
