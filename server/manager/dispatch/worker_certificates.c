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
#include "server/consensus/core/proposals.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/dispatch/assignments.h"
#include "server/manager/dispatch/register.h"
#include "server/net/tls/join_token.h"

struct verdict {
    const char *problem;         /* The reason for a refusal, or NULL. */
    uint32_t uncounted_token_id; /* The token whose use must be counted first, or 0. */
};

static int check_token(struct dispatch *dispatch, const char *text, const char *key,
                       struct verdict *out)
{
    struct token token;
    int r;

    if (token_parse(text, &token) != 0 || token.role != TOKEN_WORKER) {
        out->problem = *text ? "this is not a worker's token" : "a worker's token is needed";
        return 0;
    }
    r = tokens_check(dispatch->turn->txn, token.id,
                     (struct bytes){token.secret, sizeof token.secret},
                     STATE__TOKEN_ROLE__TOKEN_WORKER, key, dispatch->turn->wall_ms);
    if (r == TOKENS_UNCOUNTED)
        out->uncounted_token_id = token.id;
    else if (r > 0)
        out->problem = tokens_reason(r);
    return r < 0 ? err_up(r) : 0;
}

static int decide(struct dispatch *dispatch, struct rpc *rpc, struct verdict *out)
{
    const Worker__CertifyRequest *request = (const Worker__CertifyRequest *)rpc->request;
    State__Worker *worker;
    int r = dispatch_find_caller(dispatch, rpc, request->worker_id, &worker);
    bool has_key = worker && *worker->key; /* Otherwise the worker joined without TLS. */

    if (r < 0)
        return err_up(r);
    if (worker && worker->removed_ms != 0)
        out->problem = DISPATCH_REMOVED;
    else if (has_key && strcmp(worker->key, rpc->key) != 0)
        out->problem = "a worker with this id is registered with another key: give this one an "
                       "empty directory";
    else if (!has_key && !rpc->is_certified)
        r = check_token(dispatch, request->token, rpc->key, out);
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

static void refuse_certificate(struct dispatch *dispatch, struct rpc *rpc, const char *problem)
{
    dispatch_answer_certify(dispatch, rpc, WORKER__OUTCOME__REFUSED, refusal(problem));
}

/* The rpc is answered unless this fails. */
static int approve(struct dispatch *dispatch, struct txn *txn, struct rpc *rpc)
{
    int r = table_settings(txn, &rpc->settings);

    if (r == 0)
        dispatch_answer_certify(dispatch, rpc, WORKER__OUTCOME__OK, NULL);
    else if (r > 0)
        refuse_certificate(dispatch, rpc, "the cluster has not started yet");
    return r < 0 ? err_up(r) : 0;
}

static int approve_counted(struct dispatch *dispatch, struct rpc *rpc)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = dispatch->turn->txn ? 0 : read_stale(dispatch->config->env, &txn);

    return err_up(r < 0 ? r : approve(dispatch, txn ? txn : dispatch->turn->txn, rpc));
}

static void use_applied(void *context, struct proposal *proposal,
                        const Command__CommandResult *result)
{
    struct dispatch *dispatch = context;
    struct rpc *rpc;

    if (list_is_empty(&proposal->rpcs))
        return;
    rpc = list_entry(proposal->rpcs.next, struct rpc, link);
    list_remove(&rpc->link);
    if (result && result->problem)
        refuse_certificate(dispatch, rpc, result->problem->text);
    else if (!result || approve_counted(dispatch, rpc) < 0)
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__NOT_LEADER);
}

static void count_join(struct dispatch *dispatch, struct rpc *rpc, uint32_t token_id)
{
    Command__Command *command = command_new(dispatch->core);

    tokens_set_use(command, token_id, rpc->key);
    list_append(&propose(dispatch->core, command, use_applied, dispatch)->rpcs, &rpc->link);
}

int dispatch_certify(struct dispatch *dispatch, struct rpc *rpc)
{
    struct verdict verdict = {0};
    int r = decide(dispatch, rpc, &verdict);

    if (r < 0)
        return err_up(r);
    if (verdict.problem)
        refuse_certificate(dispatch, rpc, verdict.problem);
    else if (verdict.uncounted_token_id != 0)
        count_join(dispatch, rpc, verdict.uncounted_token_id);
    else
        r = approve(dispatch, dispatch->turn->txn, rpc);
    return err_up(r);
}
