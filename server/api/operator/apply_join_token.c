/* Applies the commands for the tokens that managers and workers join with. */
#include "proto/codec/message.h"
#include "proto/limits/access.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"
#include "server/api/operator/tokens.h"
#include "server/api/state/apply_internal.h"

enum { DIGEST_BYTES = 32, KEY_CHARS_MAX = 256 };

static int revoke(struct apply *a, State__JoinToken *token)
{
    if (token->revoked_ms != 0)
        return 0;
    token->revoked_ms = a->now_ms ? a->now_ms : 1; /* 0 would mean "not revoked". */
    return err_up(table_put(a->txn, &join_token_table, token));
}

static int revoke_role(struct apply *a, State__TokenRole role)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &join_token_table);
    State__JoinToken *token;

    while (scan_next(&scan, &token))
        if (token->role == role)
            scan.error = revoke(a, token);
    return err_up(scan.error);
}

int join_tokens_revoke(struct apply *a)
{
    int r = revoke_role(a, STATE__TOKEN_ROLE__TOKEN_MANAGER);

    return r < 0 ? err_up(r) : err_up(revoke_role(a, STATE__TOKEN_ROLE__TOKEN_WORKER));
}

/* ---- CreateToken */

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
    if (body->max_joins > TOKEN_JOINS_MAX)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "A token's limit must be at most %d joins.", TOKEN_JOINS_MAX);
    return 0;
}

/* Delete one expired token with a limit of joins, or return TABLE_ABSENT. Each run of `cais setup`
 * creates such tokens, and frequent runs must not use up the quota. */
static int delete_expired_invitation(struct apply *a)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &join_token_table);
    State__JoinToken *token;

    while (scan_next(&scan, &token))
        if (token->max_joins > 0 && token->expires_ms <= a->now_ms)
            return err_up(table_del(a->txn, &join_token_table, token));
    return scan.error < 0 ? err_up(scan.error) : TABLE_ABSENT;
}

/* Refuse a token if there are too many. Replaced tokens count too, because they are kept for a day
 * so that a joining machine can be told that its token was revoked. */
static int check_quota(struct apply *a, const Command__CreateToken *body)
{
    size_t count = 0;
    int r = table_has(a->txn, &join_token_table, join_token_key(body->id));

    if (r == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "A token with this id already exists. Try again.");
    if (r > 0)
        r = txn_count(a->txn, TABLE_JOIN_TOKEN, &count);
    if (r == 0 && count >= LIMIT_JOIN_TOKENS)
        r = delete_expired_invitation(a);
    if (r == TABLE_ABSENT)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "The limit of %u tokens has been reached. Revoked and expired tokens "
                            "are removed after a day.",
                            LIMIT_JOIN_TOKENS);
    return err_up(r);
}

int apply_create_token(struct apply *a, const void *message)
{
    const Command__CreateToken *body = message;
    State__JoinToken token = STATE__JOIN_TOKEN__INIT;
    int r = check_command(a, body);

    if (r == 0)
        r = check_quota(a, body);
    if (r == 0 && body->revoke_older)
        r = revoke_role(a, body->role);
    if (r != 0)
        return out_up(r);
    token.id = body->id;
    token.role = body->role;
    token.max_joins = body->max_joins;
    token.secret_digest = body->secret_digest;
    token.created_ms = a->now_ms;
    token.expires_ms = a->now_ms + body->ttl_ms;
    if (token.expires_ms < a->now_ms)
        token.expires_ms = UINT64_MAX;
    a->result->seq = token.id;
    return err_up(table_put(a->txn, &join_token_table, &token));
}

/* ---- RevokeToken */

int apply_revoke_token(struct apply *a, const void *message)
{
    const Command__RevokeToken *body = message;
    scope(join_token_record_free) State__JoinToken *token = NULL;
    int r = table_get(a->txn, &join_token_table, join_token_key(body->id), &token);

    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "There is no token %08x.", body->id);
    a->result->seq = body->id;
    return err_up(r < 0 ? r : revoke(a, token));
}

/* ---- UseToken */

int apply_use_token(struct apply *a, const void *message)
{
    const Command__UseToken *body = message;
    scope(join_token_record_free) State__JoinToken *token = NULL;
    int r = table_get(a->txn, &join_token_table, join_token_key(body->id), &token);

    if (r < 0)
        return err_up(r);
    if (r > 0 || strlen(body->key) > KEY_CHARS_MAX)
        r = TOKENS_UNKNOWN;
    else
        r = token->revoked_ms != 0 ? TOKENS_REVOKED : tokens_check_joins(token, body->key);
    if (r == 0)
        return 0;
    if (r != TOKENS_UNCOUNTED)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT, "%s", tokens_reason(r));
    ADD(token, keys, mem_string(body->key));
    return err_up(table_put(a->txn, &join_token_table, token));
}

/* ---- Expire */

static bool is_dead(const State__JoinToken *token, uint64_t before_ms)
{
    return token->expires_ms < before_ms ||
           (token->revoked_ms != 0 && token->revoked_ms < before_ms);
}

int join_tokens_expire(struct apply *a, uint64_t before_ms, uint32_t limit)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &join_token_table);
    State__JoinToken *token;

    while (limit > 0 && scan_next(&scan, &token)) {
        if (!is_dead(token, before_ms))
            continue;
        scan.error = table_del(a->txn, &join_token_table, token);
        limit--;
    }
    return err_up(scan.error);
}
