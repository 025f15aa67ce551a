#include "server/api/ecs/deployment/traffic.h"

enum { ALL_TRAFFIC = 1000 };

bool traffic_of(const State__ServiceDeployment *record, uint64_t deployment_seq,
                struct traffic *out)
{
    const State__Shift *shift = record->shift;

    if (!shift)
        return false;
    *out = (struct traffic){0};
    if (deployment_seq == record->deployment_seq)
        *out = (struct traffic){shift->production, shift->test};
    else if (deployment_seq == shift->source_seq)
        *out = (struct traffic){ALL_TRAFFIC - shift->production, ALL_TRAFFIC - shift->test};
    return true;
}

uint64_t traffic_main_deployment(const State__Service *service,
                                 const State__ServiceDeployment *shifting)
{
    const State__Shift *shift = shifting ? shifting->shift : NULL;

    if (!shift || shift->source_seq == 0)
        return service->primary_deployment_seq;
    return shift->production == ALL_TRAFFIC ? shifting->deployment_seq : shift->source_seq;
}
