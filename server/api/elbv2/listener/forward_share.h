/*
 * Splits a listener rule's requests between two target groups. ECS service deployments use this to
 * shift traffic from one group to the other (ecs/deployment/shift_rules.h).
 *
 * Shares are in tenths of a percent, and ELB weights go up to 999: all traffic is 100 to 0, and 5
 * percent is 50 to 950. A group with weight 0 still counts as in use, so nodes check its targets
 * and know their health before it gets the first request.
 */
#pragma once

#include "server/api/elbv2/apply.h"

enum { SHARE_ALL = 1000 };

struct forward {
    State__LoadBalancer *balancer;
    State__Listener *listener;
    Elbv2__Action *action;   /* Points into the listener's record. */
    State__Listener *stored; /* The record as it was, if `listener` has changes to store. */
};

static inline void forward_fini(struct forward *forward)
{
    load_balancer_record_free(forward->balancer);
    listener_record_free(forward->listener);
    listener_record_free(forward->stored);
}

static inline void forward_fini_scoped(struct forward *forward)
{
    forward_fini(forward);
}

/* Find the forward action of the rule with this ARN. A listener's ARN means its default rule.
 * Return TABLE_ABSENT if the rule does not exist or does not forward. */
int forward_find(struct txn *txn, const char *arn, struct forward *out);
/* Like forward_find(), for one rule after another. The listener is stored and read only when the
 * next rule is another listener's. `forward` starts zeroed. */
int forward_seek(struct apply *a, const char *arn, struct forward *forward);

/* The rules that an ARN stands for. An application load balancer's listener stands for all its
 * rules that forward to either of two target groups, and any other ARN for itself. Zero-initialized
 * means empty. */
struct forward_rules {
    char **arns;
    size_t count;
};
int forward_rules_find(struct apply *a, const char *arn, const char *const groups[2],
                       struct forward_rules *out);
void forward_rules_fini(struct forward_rules *rules);

static inline void forward_rules_fini_scoped(struct forward_rules *rules)
{
    forward_rules_fini(rules);
}

/* Return the ARN of the group with the highest weight. The result is borrowed. */
const char *forward_main_group(const struct forward *forward);

/* Return whether `to` gets exactly `share` of the requests and `from` gets all the rest. */
bool forward_has_share(const struct forward *forward, const char *from, const char *to,
                       uint32_t share);

/* Send `share` of the requests to `to` and the rest to `from`, and keep both groups in use. */
void forward_set_share(struct forward *forward, const char *from, const char *to, uint32_t share);
/* Store the listener, if forward_set_share() has changed it. */
int forward_store(struct apply *a, struct forward *forward);
