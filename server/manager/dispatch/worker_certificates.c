/*
 * Decides whether a worker gets a certificate. The worker RPC thread then signs it (sign.h),
 * because that takes longer.
 *
 * A worker is identified by its key, which never changes. With that key it needs no token, even if
 * its certificate has expired or comes from another authority. No token lets a different key take
 * its place.
 */
#include <stdlib.h>
#include <string.h>

#include "server/api/operator/tokens.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/dispatch/assignments.h"
#include "server/manager/dispatch/register.h"
#include "server/net/tls/join_token.h"

static int check_token(struct dispatch *dispatch, const char *text, const char **out_problem)
{
    struct token token;
    int r;

    *out_problem = *text ? "this is not a worker's token" : "a worker's token is needed";
    if (token_parse(text, &token) != 0 || token.role != TOKEN_WORKER)
        return 0;
    r = tokens_check(dispatch->turn->txn, token.id,
                     (struct bytes){token.secret, sizeof token.secret},
                     STATE__TOKEN_ROLE__TOKEN_WORKER, dispatch->turn->wall_ms);
    if (r < 0)
        return err_up(r);
    *out_problem = r > 0 ? tokens_reason(r) : NULL;
    return 0;
}

/* Sets *out_problem to the reason for a refusal, or to NULL. */
static int decide(struct dispatch *dispatch, struct rpc *rpc, const char **out_problem)
{
    const Worker__CertifyRequest *request = (const Worker__CertifyRequest *)rpc->request;
    State__Worker *worker;
    int r = dispatch_find_caller(dispatch, rpc, request->worker_id, &worker);
    bool has_key = worker && *worker->key; /* Otherwise the worker joined without TLS. */

    if (r < 0)
        return err_up(r);
    *out_problem = NULL;
    if (worker && worker->removed_ms != 0)
        *out_problem = DISPATCH_REMOVED;
    else if (has_key && strcmp(worker->key, rpc->key) != 0)
        *out_problem = "a worker with this id is registered with another key: give this one an "
                       "empty directory";
    else if (!has_key && !rpc->is_certified)
        r = check_token(dispatch, request->token, out_problem);
    if (worker)
        state__worker__free_unpacked(worker, NULL);
    return err_up(r);
}

/* The caller frees the result. */
static char *refusal(const char *problem)
{
    return mem_format("%s%s", problem,
                      strstr(problem, "token")
                          ? ": create one with `cais token create worker` on a manager"
                          : "");
}

int dispatch_certify(struct dispatch *dispatch, struct rpc *rpc)
{
    const char *problem = NULL;
    int r = decide(dispatch, rpc, &problem);

    if (r == 0 && !problem)
        r = table_settings(dispatch->turn->txn, &rpc->settings);
    if (r < 0)
        return err_up(r);
    if (r > 0)
        problem = "the cluster has not started yet";
    if (problem)
        dispatch_answer_certify(dispatch, rpc, WORKER__OUTCOME__REFUSED, refusal(problem));
    else
        dispatch_answer_certify(dispatch, rpc, WORKER__OUTCOME__OK, NULL);
    return 0;
}
