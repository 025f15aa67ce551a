#include "server/api/elbv2/find.h"

int render_find_balancer(struct render *render, const char *arn, State__LoadBalancer **out)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    int r = table_load_balancer_by_arn(render->txn, &parsed, out);

    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_LOAD_BALANCER_NOT_FOUND,
                                 "Load balancer '%.300s' not found", arn)
                 : err_up(r);
}

int render_find_group(struct render *render, const char *arn, State__TargetGroup **out)
{
    int r = table_target_group_by_arn(render->txn, arn, out);

    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_TARGET_GROUP_NOT_FOUND,
                                 "Target group '%.300s' not found", arn)
                 : err_up(r);
}

int render_refuse_rule_not_found(struct render *render, const char *arn)
{
    return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RULE_NOT_FOUND,
                         "Rule '%.300s' not found", arn);
}

int render_find_listener(struct render *render, const char *arn, State__LoadBalancer **out_balancer,
                         State__Listener **out)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    int r = table_listener_by_arn(render->txn, &parsed, out_balancer, out);

    if (r > 0 && parsed.kind == BALANCING_RULE)
        return render_refuse_rule_not_found(render, arn);
    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_LISTENER_NOT_FOUND,
                                 "Listener '%.300s' not found", arn)
                 : err_up(r);
}
