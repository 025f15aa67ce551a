/*
 * The operations behind `cais doctor` (proto/operator_doctor.proto).
 */
#pragma once

#include "server/api/render.h"
#include "server/model/doctor/findings.h"

int render_inspect_managers(struct render *render);
int render_inspect_state(struct render *render);

/* Get the name of a service as the subject of a finding. The caller frees *out. */
int service_subject(struct txn *txn, uint64_t seq, char **out);

static inline bool service_wants_tasks(const State__Service *service)
{
    return service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE && service->desired_count > 0;
}
