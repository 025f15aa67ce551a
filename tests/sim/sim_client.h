/*
 * A simulated client. It makes ECS API calls one at a time to any manager, and reports each to the
 * checkers as facts. Requests are drawn from its own random stream. A RunTask with a clientToken is
 * retried, also on other managers, until its outcome is known.
 */
#pragma once

#include "tests/sim/check.h"
#include "tests/sim/net.h"
#include "tests/sim/sim_plan.h"

struct others;
struct sim_client;

struct sim_client_config {
    struct sim *sim;
    struct net *net;
    const struct sim_plan *plan; /* Like all pointers here, it must outlive the client. */
    uint32_t number; /* From 1, for "c1". The first client registers what the others use. */
    const char *zone;
    const size_t *managers; /* Host indexes; the list may grow over time. */
    const size_t *manager_count;
    struct others *others; /* Resources of other services that clients change. */
    bool uses_queues;      /* The client uses only queues (queue_user.h). */
    const char *group;     /* As in struct sim_client_order. */
    uint64_t *calls;       /* The last call number assigned, shared by all clients. */
    /* Passes facts to the checker and any other listeners. */
    void (*report)(void *context, const struct fact *fact);
    void *context;
};

struct sim_client *sim_client_new(const struct sim_client_config *config);
void sim_client_free(struct sim_client *client); /* Accepts NULL. */

/* Send requests more often until until_us. */
void sim_client_hurry(struct sim_client *client, uint64_t until_us);

/* sim_client_deploy makes the client redeploy a service next, even in the calm phase. */
/* sim_client_grow makes it scale each service out soon, beyond any earlier desired count. */
void sim_client_grow(struct sim_client *client);
void sim_client_deploy(struct sim_client *client);

/* From now on only read, except that the client may activate a worker that it drained. */
void sim_client_calm(struct sim_client *client);

/* Get the number of calls that were answered, and the number that succeeded. */
void sim_client_count(const struct sim_client *client, uint64_t *out_answered, uint64_t *out_done);

/* ---- scripted requests: a client that a script controls sends nothing by itself */
void sim_client_idle(struct sim_client *client);

enum sim_client_operation {
    CLIENT_REGISTER, /* RegisterTaskDefinition of family `name`, with `amount` cpu. */
    CLIENT_CREATE,   /* CreateService `name` of `family`, `amount` tasks. */
    CLIENT_SCALE,    /* UpdateService `name` to `amount`. */
    CLIENT_DEPLOY,   /* UpdateService `name` to the newest of `family`. */
    CLIENT_DELETE,   /* DeleteService `name`, even if it has running tasks. */
    CLIENT_RUN,      /* RunTask of `family`, `amount` of them, with `token` unless it is "". */
    CLIENT_STOP,     /* StopTask `task`. */
    CLIENT_READ,     /* DescribeServices `name`. */
    CLIENT_SEE,      /* DescribeTaskDefinition `name`. */
    CLIENT_DRAIN,    /* Set worker `name` to DRAINING. */
    CLIENT_ACTIVATE, /* Set worker `name` to ACTIVE. */
    CLIENT_MOVE,     /* Move the volume `name` to `worker`. */
    CLIENT_RESTORE,  /* RestoreVolume `name`. */
    CLIENT_OTHER,    /* A call to another AWS service (client_other.h, queue_user.h). */
    CLIENT_OPERATIONS
};

struct sim_client_order {
    enum sim_client_operation operation;
    char name[24], family[24];
    char token[40]; /* For CLIENT_RUN. */
    char task[33];  /* For CLIENT_STOP. */
    char mark[24];  /* For CLIENT_CREATE; unique. */
    char worker[8]; /* For CLIENT_MOVE. */
    uint32_t amount;
    bool stale;          /* For reads: allow a stale result. */
    bool no_rebalancing; /* The service does not rebalance across zones. */
    uint32_t grace_s;    /* With load balancers: the service's healthCheckGracePeriodSeconds. */
    uint32_t lease_s;    /* If not 0, the service is exclusive, with this lease. */
    bool has_members;    /* The service has the tag cais:members. */
    uint32_t failover_s; /* If not 0, the value of the tag cais:failover-after. */
    bool is_gone;        /* For CLIENT_RESTORE: the lost worker is confirmed to be off. */
    bool is_held;        /* The service has the tag cais:volumes=hold. */

    /* The fields below are set when the request is sent. */
    bool balanced;     /* There are load balancers (balance.h). */
    const char *group; /* The ARN of their target group; empty until it exists. */
};

/* Send a request to a manager (a host index). Return false if the previous call is still waiting
 * for its response. */
bool sim_client_request(struct sim_client *client, const struct sim_client_order *order,
                        size_t manager);

/* Return the last call's outcome (RETURN_...) and get its value, or return -1 if there is no
 * response yet. */
int sim_client_response(const struct sim_client *client, uint64_t *out_value);
