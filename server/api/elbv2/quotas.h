/*
 * Elastic Load Balancing quotas, the same as AWS's. DescribeAccountLimits reports them.
 */
#pragma once

enum {
    LOAD_BALANCERS_MAX = 50,
    BALANCER_LISTENERS_MAX = 50, /* Per load balancer. */
    BALANCER_RULES_MAX = 100,    /* Per load balancer, excluding default rules. */
    TARGET_GROUPS_MAX = 3000,
    GROUP_TARGETS_MAX = 1000,       /* Manually registered targets per target group. */
    LISTENER_CERTIFICATES_MAX = 25, /* Per listener, excluding the default certificate. */
    ACTION_TARGET_GROUPS_MAX = 5,
    CONDITION_VALUES_MAX = 5, /* Per rule, like the wildcards. */
    CONDITION_WILDCARDS_MAX = 5,
};
