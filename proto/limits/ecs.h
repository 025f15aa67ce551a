/*
 * Limits on the names, counts and lists of ECS.
 */
#pragma once

/* Names, counts and lists, as in the ECS service model. */
#define LIMIT_TASK_DEFINITION_BYTES        65536u
#define LIMIT_CONTAINERS                   10u
#define LIMIT_VOLUMES                      32u /* In a task definition. */
#define LIMIT_CONTAINER_MEMORY_MIN         4 /* MiB. A container runtime cannot start with less. */
#define LIMIT_PORT_MAPPINGS                100u  /* Per container, as in ECS. */
#define LIMIT_ENVIRONMENT_FILES            10u   /* Per container, as in ECS. */
#define LIMIT_SUBNETS                      16u   /* As in ECS. */
#define LIMIT_SECURITY_GROUPS              5u    /* As in ECS. */
#define LIMIT_PORT_RANGE                   1000u /* Ports in a containerPortRange. */
#define LIMIT_STOP_TIMEOUT_S               86400
#define LIMIT_TASK_CPU                     196608u   /* CPU units: 192 vCPUs. */
#define LIMIT_TASK_MEMORY                  25165824u /* MiB: 24 TiB. */
#define LIMIT_RUN_TASK_COUNT               10
#define LIMIT_DESCRIBE_TASKS               100u
#define LIMIT_DESCRIBE_SERVICES            10u
#define LIMIT_DELETE_TASK_DEFINITIONS      10u
#define LIMIT_DESCRIBE_ROLLOUTS            20u /* Service deployments or service revisions. */
#define LIMIT_DESCRIBE_CLUSTERS            100u
#define LIMIT_DESCRIBE_CONTAINER_INSTANCES 100u
#define LIMIT_UPDATE_CONTAINER_INSTANCES   10u
#define LIMIT_PROTECT_TASKS                10u
#define LIMIT_PROTECTED_MINUTES            2880
#define LIMIT_DRAIN_S                      (30 * 24 * 60 * 60) /* The longest drain deadline. */
#define LIMIT_DESIRED_COUNT                5000 /* Tasks of a service: ECS's quota. */
/* Percent of the desired count, during a deployment. */
#define LIMIT_MAXIMUM_PERCENT              10000
#define LIMIT_CLIENT_TOKEN_CHARS           64u
#define LIMIT_SERVICE_TOKEN_CHARS          36u /* CreateService's client token, as in ECS. */
#define LIMIT_STARTED_BY_CHARS             128u
#define LIMIT_REASON_CHARS                 1024u
#define LIMIT_OVERRIDES_BYTES              8192u
#define LIMIT_NAMESPACE_CHARS              1024u /* Service Connect's namespace, as in ECS. */
#define LIMIT_TAGS                         50u
#define LIMIT_TAG_KEY_CHARS                128u
#define LIMIT_TAG_VALUE_CHARS              256u
#define LIMIT_PROVIDERS                    20u /* In a cluster, and in a strategy: ECS's quota. */
/* Including deleted ones, because they are still listed. */
#define LIMIT_PROVIDERS_ALL                500u
#define LIMIT_PROVIDERS_PAGE               10
#define LIMIT_PROVIDER_BASE                100000
#define LIMIT_PROVIDER_WEIGHT              1000
#define LIMIT_SCALING_STEP                 10000
#define LIMIT_WARMUP_S                     10000
#define LIMIT_LIFECYCLE_HOOKS              10u
#define LIMIT_TASK_SETS                    5u  /* In a service, as in ECS. */
#define LIMIT_LOAD_BALANCERS               5u  /* Target groups of a service, as in ECS. */
#define LIMIT_UNCHECKED_LOAD_BALANCERS     50u /* Likewise, if nodes check none of them. */
#define LIMIT_SERVICE_EVENTS               100u
#define LIMIT_QUERY_CHARS                  2000u /* A cluster query expression, as in ECS. */
#define LIMIT_QUERY_DEPTH                  50u   /* Nested parentheses. */
#define LIMIT_PLACEMENT_CONSTRAINTS        10u
#define LIMIT_PLACEMENT_STRATEGIES         5u
#define LIMIT_PUT_ATTRIBUTES               10u  /* Per container instance, and per call. */
#define LIMIT_ATTRIBUTE_CHARS              128u /* An attribute's name or value. */
#define LIMIT_SERVICE_REVISIONS            20u  /* Kept per service, with deployments. */

/* Time. */
#define LIMIT_TASK_KEPT_MS  (60u * 60u * 1000u)       /* Retention of STOPPED tasks, as in ECS. */
#define LIMIT_TOKEN_KEPT_MS (24u * 60u * 60u * 1000u) /* Retention of client tokens. */
