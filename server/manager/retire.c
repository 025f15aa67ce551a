#include "server/manager/retire.h"

#include "server/api/operation.h"
#include "server/base/list.h"
#include "server/manager/guard.h"
#include "server/system/log.h"

/* Whether or not another manager took over, there is no point in waiting longer. */
static void on_transfer_done(struct call *call)
{
    struct retirement *retirement = list_entry(call, struct retirement, call);

    if (call->result)
        command__command_result__free_unpacked(call->result, NULL);
    retirement->ready(retirement->context);
}

void retire(struct retirement *retirement, struct core *core)
{
    struct core_status status;

    retirement->started = true;
    core_status(core, &status);
    if (status.leader != status.id) {
        retirement->ready(retirement->context);
        return;
    }
    operator__transfer_leadership_request__init(&retirement->request);
    retirement->call = (struct call){.operation = operation_named("TransferLeadership"),
                                     .write = true,
                                     .request = &retirement->request.base,
                                     .done = on_transfer_done};
    list_init(&retirement->call.link);
    core_submit(core, &retirement->call);
}

void retire_if_needed(struct retirement *retirement, struct core *core)
{
    if (retirement->started || !guard_needs_restart())
        return;
    retirement->is_worn = true;
    log_error("manager.worn help=\"too many requests failed: see answer.failed; this manager "
              "restarts\"");
    retire(retirement, core);
}
