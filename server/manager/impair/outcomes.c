#include "server/manager/impair/outcomes.h"

#include "proto/codec/message.h"
#include "server/api/impair/inject.h"
#include "server/base/mem.h"

struct submitted {
    struct call call;
    ProtobufCMessage *report;
};

static void done(struct call *call)
{
    struct submitted *submitted = list_entry(call, struct submitted, call);

    if (call->result)
        message_free(&call->result->base);
    message_free(submitted->report);
    free(submitted);
}

void outcomes_submit(struct core *core, const Impair__Report *report)
{
    struct submitted *submitted = mem_new(struct submitted);

    submitted->report = message_copy(&report->base);
    submitted->call = (struct call){.operation = &report_impairment_operation,
                                    .write = true,
                                    .request = submitted->report,
                                    .done = done};
    core_submit(core, &submitted->call);
}
