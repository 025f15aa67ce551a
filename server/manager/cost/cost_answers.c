#include "server/manager/cost/cost_answers.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/api/operator/cost/range.h"
#include "server/manager/core/visibility.h"
#include "server/manager/cost/cost_report.h"
#include "server/manager/members/inquiries.h"

static int keep(const struct cost_room *room, const struct question *question)
{
    scope(message_free) ProtobufCMessage *told = protobuf_c_message_unpack(
        &metrics__ledger__descriptor, &unpacking, question->request.len, question->request.base);

    if (!told)
        return err_new(-EPROTO);
    return err_up(metrics_keep_ledger(room->metrics, (const void *)told));
}

/* The tables are read before the ledger and after it, so that no transaction waits for files. */
static int read_prices(struct env *env, Operator__GetPricesResponse **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    return r < 0 ? err_up(r) : err_up(table_prices(txn, out));
}

static int advise(struct env *env, const struct cost_question *asked,
                  Operator__GetCostResponse *report)
{
    const Operator__GetCostRequest *request = asked->request;
    uint32_t least_s =
        request->has_advice_after_seconds ? (uint32_t)request->advice_after_seconds : COST_DAY_S;
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    return r < 0 ? err_up(r) : err_up(adviser_advise(asked->adviser, txn, least_s, report));
}

static int find(const struct cost_room *room, const Operator__GetCostRequest *request,
                uint64_t now_ms, Operator__CostFinding *finding)
{
    scope(prices_free) Operator__GetPricesResponse *prices = NULL;
    struct adviser adviser = {0};
    struct cost_question asked = {
        .request = request, .now_ms = now_ms, .adviser = request->advice ? &adviser : NULL};
    int r = read_prices(room->env, &prices);

    if (r < 0)
        return err_up(r);
    asked.prices = prices;
    SET(finding, prices_version, prices->version);
    SET(finding, is_behind, !metrics_are_caught_up(room->metrics));
    finding->report = cost_report(metrics_ledger(room->metrics), &asked);
    if (finding->report && asked.adviser)
        r = advise(room->env, &asked, finding->report);
    adviser_fini(&adviser);
    /* Very long names. */
    if (protobuf_c_message_get_packed_size(&finding->base) > FINDING_BYTES)
        message_free((ProtobufCMessage *)steal(finding->report));
    return err_up(r);
}

static int answer(const struct cost_room *room, const struct question *question, struct buffer *out)
{
    scope(message_free) ProtobufCMessage *request = NULL;
    scope(message_free) ProtobufCMessage *finding =
        message_new(&operator__cost_finding__descriptor);
    int r = question_request(question, operation_named(question->action), &request);

    if (r == 0)
        r = find(room, (const void *)request, question->at_ms, (void *)finding);
    if (r == 0)
        question_answer(finding, out);
    return err_up(r);
}

int cost_answers(void *context, const struct question *question, struct buffer *out)
{
    const struct cost_room *room = context;
    bool is_told = strcmp(question->action, LEDGER_TOLD) == 0;

    if (!is_told && strcmp(question->action, "GetCost") != 0)
        return -ENOSYS;
    if (!room->metrics)
        return err_new(-ENOENT);
    return is_told ? err_up(keep(room, question)) : err_up(answer(room, question, out));
}
