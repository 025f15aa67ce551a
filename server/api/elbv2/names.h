/*
 * Elastic Load Balancing names: ARNs and the DNS names of load balancers.
 *
 * Ids are 16 hex digits. A load balancer is app/NAME/ID or net/NAME/ID. A listener appends its id
 * to that, and a rule appends one more.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"

#define BALANCER_APPLICATION "application"
#define BALANCER_NETWORK     "network"
#define BALANCER_DUALSTACK   "dualstack"

/* The suffix of a load balancer's DNS name, after the region. */
#define BALANCER_DOMAIN "elb.internal"

/* The caller frees each result. A load balancer's path looks like "app/web/50dc6c495c0c9188". */
char *balancer_path(const State__LoadBalancer *balancer);
char *balancer_arn(const State__Settings *settings, const State__LoadBalancer *balancer);
char *balancer_dns_name(const State__Settings *settings, const State__LoadBalancer *balancer);
char *listener_arn(const State__Settings *settings, const State__LoadBalancer *balancer,
                   const State__Listener *listener);
char *rule_arn(const State__Settings *settings, const State__LoadBalancer *balancer,
               const State__Listener *listener, const char *rule_id);
char *target_group_arn(const State__Settings *settings, const State__TargetGroup *group);

/* Return the id of the default rule, which is derived and never stored. The caller frees it. */
char *default_rule_id(const State__Listener *listener);

enum balancing_kind {
    BALANCING_NONE,
    BALANCING_BALANCER,
    BALANCING_LISTENER,
    BALANCING_RULE,
    BALANCING_GROUP,
};

enum { BALANCING_ID_CHARS = 16, BALANCING_NAME_CHARS = 32 };

/* A parsed ARN. The region and account are ignored. */
struct balancing_arn {
    enum balancing_kind kind; /* BALANCING_NONE: the ARN is invalid, and no other field is set. */
    bool is_network;          /* True for a network load balancer. */
    char name[BALANCING_NAME_CHARS + 1]; /* Load balancer or target group name. */
    char id[BALANCING_ID_CHARS + 1];     /* Load balancer or target group id. */
    char listener_id[BALANCING_ID_CHARS + 1];
    char rule_id[BALANCING_ID_CHARS + 1];
};
/* Parse an ARN. NULL counts as invalid. */
struct balancing_arn balancing_arn_parse(const char *text);

/* A target group of an application load balancer, as named in metrics:
 * "app/NAME/ID/targetgroup/NAME/ID". The parser returns false for a malformed label or NULL. */
struct balancing_label {
    struct balancing_arn balancer, group;
};
bool balancing_label_parse(const char *text, struct balancing_label *out);
/* The caller frees the result. */
char *target_group_path(const State__TargetGroup *group);
