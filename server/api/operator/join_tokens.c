/* Join tokens: the fields that a manager generates for a request, and the responses. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/operator.pb-c.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"
#include "server/api/operator/tokens.h"
#include "server/api/render.h"

/* ---- preparing requests */

static int prepare(char **id, char **digest, random_source *random_fill, char *secret)
{
    char text[TOKEN_DIGEST_TEXT];
    uint32_t number;
    int r = tokens_generate(random_fill, &number, secret, text);

    if (r < 0)
        return err_up(r);
    free(*id);
    free(*digest);
    *id = mem_format("%08x", number);
    *digest = mem_string(text);
    return 0;
}

int prepare_create_token(ProtobufCMessage *request, random_source *random_fill, char *secret)
{
    Operator__CreateTokenRequest *body = (Operator__CreateTokenRequest *)request;

    return err_up(prepare(&body->id, &body->secret_digest, random_fill, secret));
}

int prepare_rotate_token(ProtobufCMessage *request, random_source *random_fill, char *secret)
{
    Operator__RotateTokenRequest *body = (Operator__RotateTokenRequest *)request;

    return err_up(prepare(&body->id, &body->secret_digest, random_fill, secret));
}

/* ---- rendering responses */

static const char *status_of(const State__JoinToken *token, uint64_t now_ms)
{
    if (token->revoked_ms != 0)
        return "REVOKED";
    if (token->max_joins > 0 && token->n_keys >= token->max_joins)
        return "USED";
    return now_ms >= token->expires_ms ? "EXPIRED" : "ACTIVE";
}

static Operator__Token *describe(const State__JoinToken *token, uint64_t now_ms)
{
    Operator__Token *out = mem_new(Operator__Token);

    operator__token__init(out);
    out->id = mem_format("%08x", token->id);
    out->role = mem_string(token->role == STATE__TOKEN_ROLE__TOKEN_WORKER ? "worker" : "manager");
    out->status = mem_string(status_of(token, now_ms));
    SET_TIME(out, created_at, token->created_ms);
    SET_TIME(out, expires_at, token->expires_ms);
    SET_TIME(out, revoked_at, token->revoked_ms);
    return out;
}

static int describe_result(struct render *render, Operator__Token **out)
{
    scope(join_token_record_free) State__JoinToken *token = NULL;
    int r = table_get(render->txn, &join_token_table, join_token_key((uint32_t)render->result->seq),
                      &token);

    if (r != 0)
        return r > 0 ? render_gone(render) : err_up(r);
    *out = describe(token, render->now_ms);
    return 0;
}

static int describe_new(struct render *render, char **out_text, Operator__Token **out)
{
    int r = describe_result(render, out);

    if (r == 0)
        *out_text = tokens_text(render->settings, (*out)->role, (*out)->id, render->secret);
    return r;
}

int render_create_token(struct render *render)
{
    Operator__CreateTokenResponse *response = render->response;

    return describe_new(render, &response->token, &response->description);
}

int render_rotate_token(struct render *render)
{
    Operator__RotateTokenResponse *response = render->response;

    return describe_new(render, &response->token, &response->description);
}

int render_revoke_token(struct render *render)
{
    Operator__RevokeTokenResponse *response = render->response;

    return describe_result(render, &response->description);
}

int render_list_tokens(struct render *render)
{
    Operator__ListTokensResponse *response = render->response;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &join_token_table);
    State__JoinToken *token;

    while (scan_next(&scan, &token))
        ADD(response, tokens, describe(token, render->now_ms));
    return err_up(scan.error);
}
