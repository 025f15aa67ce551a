/*
 * The changes of apply's behaviour, each with the level that made it.
 *
 * A manager's directory may end with acknowledged entries that it had not applied. Any later
 * version must apply them exactly as the release that logged them would have. So the old behaviour
 * stays behind a gate, `apply_is_before(a, LEVEL_...)`, for as long as that release's data opens.
 * Nothing else may read the cluster's level (tests/lint/tidy.py).
 *
 * Prefer a change that needs no gate: refuse a request before it enters the log, or let the leader
 * write a new default into the command.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"

enum level_change {
    LEVEL_ATTACHMENTS = 2,     /* Tasks have subnets and groups, and workers have groups. */
    LEVEL_CHECKED_UPDATES = 2, /* UpdateService checks the service that would result. */
    LEVEL_CONNECT = 2,         /* Service Connect's namespaces are resolved. */
    LEVEL_EXACT_SCALE = 2,     /* A task set's scale is stored unrounded. */
    LEVEL_IDENTITIES = 2,      /* Changes of identities are counted, and missing roles reported. */
    LEVEL_IMAGES = 2,          /* A deployment pins the digests of its images. */
    LEVEL_LOAD_BALANCERS = 2,  /* A service's load balancers are checked. */
    LEVEL_NAMESPACE_VPCS = 2,  /* A private DNS namespace belongs to a VPC. */
    LEVEL_NETWORK_MAP = 2,     /* The map of the network is maintained. */
    LEVEL_PARAMETER_HISTORY = 2, /* A parameter's previous values are kept. */
    LEVEL_SHARED_FARGATE = 2,    /* Fargate's workers run the tasks of every cluster. */
    LEVEL_STATE_CHANGES = 2,     /* State changes are logged. */
    LEVEL_UNFINISHED_SOURCE = 2, /* Traffic can shift from a deployment that has not completed. */

    LEVEL_ALARM_PARENTS = 3,       /* Composite alarms have an index, and cascade in steps. */
    LEVEL_BALANCER_ATTRIBUTES = 3, /* Two more attributes accept other values than the default. */
    LEVEL_BUCKET_OWNS_LOGS = 3,    /* Access logs are deleted with their bucket. */
    LEVEL_CHECKED_WEIGHTS = 3,     /* A default strategy must have a weight above 0. */
    LEVEL_COMPACT_TASKS = 3,       /* Tasks are stored in groups and bitmaps. */
    LEVEL_CONNECTED_WORKER = 3,  /* The name of a reinstalled machine means the connected worker. */
    LEVEL_DELETION_IN_STEPS = 3, /* A timer finishes large deletions. */
    LEVEL_DUALSTACK = 3,         /* The map has the IPv6 addresses of load balancer nodes. */
    LEVEL_EARLY_ADDRESS = 3,     /* A PENDING task's address is stored. */
    LEVEL_ENDS_WITH_GROUP = 3,   /* CodeDeploy's deployments end with their group. */
    LEVEL_EXPRESS_GROUPS = 3,    /* An express service's security groups are deleted with it. */
    LEVEL_FAN_OUT_IN_STEPS = 3,  /* A timer finishes a topic's large fan-outs. */
    LEVEL_FARGATE_SEARCH = 3,    /* A provider's tasks are searched by worker, if that is less. */
    LEVEL_FENCE_IN_STEPS = 3,    /* A fence ends the drains of a limited number of workers. */
    LEVEL_FULL_ENVELOPES = 3,    /* A topic's message has all members, and names its alarm. */
    LEVEL_LISTENER_BATCHES = 3,  /* A listener is stored once for all of its changed rules. */
    LEVEL_MAP_PARTS = 3,         /* The map's members change in batches. */
    LEVEL_OPERATION_DETAILS = 3, /* Cloud Map's operation ids have a time and an instance. */
    LEVEL_PARAMETER_SLASH = 3,   /* "db" and "/db" name the same parameter. */
    LEVEL_PROVIDER_AND_SET_TAGS = 3, /* Capacity providers and task sets can be tagged. */
    LEVEL_QUOTAS = 3,                /* All tables have quotas, and secrets expire less often. */
    LEVEL_REFERENCES = 3,            /* References between ECS's records have an index. */
    LEVEL_REPORTS_BALANCER = 3, /* An event names a public load balancer in a private subnet. */
    LEVEL_SCALING_ALARMS = 3,   /* A scaling policy's alarms are checked before either is put. */
    LEVEL_SECRET_FILES = 3,     /* StartTask needs a worker that mounts secrets as files. */
    LEVEL_SHIFTS_CALLS = 3,     /* Service Connect works with all deployment strategies. */
    LEVEL_SPREADS_SUBNETS = 3,  /* A subnet without a zone gets one by its address. */
    LEVEL_STARTS_IN_PLACE = 3,  /* A first revision joins the group that its rule forwards to. */
    LEVEL_STRICT_POLICIES = 3,  /* Unsupported keys deny, and trust follows its principals. */
    LEVEL_TAGS_IGNORE_CASE = 3, /* The case of IAM's tag keys is ignored. */
    LEVEL_TARGET_ZONES = 3,     /* A target's zone is checked. */
    LEVEL_TOMBSTONES = 3,       /* A deleted NAT gateway is still described for a while. */
    LEVEL_UDP_LISTENERS = 3,    /* The map has the protocols of listeners. */
    LEVEL_VOLUMES = 3,          /* Volumes are tracked, and tasks are tied to them. */
    LEVEL_WHOLE_BATCH = 3,      /* One invalid entry fails a whole batch for a FIFO queue. */

    LEVEL_CLOSED_DB_TASKS = 4, /* ECS's rights do not show DB instances' tasks to experiments. */
    LEVEL_CONTAINER_NAMES = 4, /* The map has containers' names, and Docker's rule for health. */
    LEVEL_DB_CLASSES = 4,      /* A new DB instance follows its class, and keeps its image. */
    LEVEL_DB_DEFINITIONS = 4,  /* A DB instance can adopt a task definition. */
    LEVEL_DB_REPLICATION = 4,  /* Multi-AZ PostgreSQL is replicated. */
    LEVEL_EXACT_WAITS = 4,     /* The event of a task that waits names the volume's copy. */
    LEVEL_FAMILIES_MAX = 4,    /* The number of empty families is limited. */
    LEVEL_FLOATING_TAG = 4,    /* A new internal load balancer avoids floating addresses. */
    LEVEL_FOREIGN_ALIASES = 4, /* Cloud Map accepts aliases of names in other namespaces. */
    LEVEL_FORGOTTEN_PROVIDERS = 4, /* Deleted capacity providers make space for new ones. */
    LEVEL_INHERITED_IMAGES = 4,    /* A revision keeps the digests of the previous one. */
    LEVEL_INTERRUPTIONS = 4,       /* A task that its machine interrupted has not failed. */
    LEVEL_MYSQL_OPTIONS = 4,       /* Parameter groups refuse the options that Cais sets. */
    LEVEL_NAT_ZONES = 4,           /* The map's routes have the zone of their NAT gateway. */
    LEVEL_PURGE = 4,               /* Deleted services and clusters are removed after a while. */
    LEVEL_RESTART_RULES = 4,       /* Docker's restart policies apply. */
    LEVEL_SECRET_FILE_PATHS = 4,   /* A secret is a file only if its name has a path. */
    LEVEL_UNUSED_CERTIFICATES = 4, /* A new ACME certificate is renewed only while it is used. */
    LEVEL_ZONE_DELEGATION = 4,     /* A new public zone inside another waits for its delegation. */

    LEVEL_ALARM_RIGHTS = 5,        /* A topic's policy applies to alarms. */
    LEVEL_CLOSED_TO_OUTSIDERS = 5, /* Other machines need HTTPS, and get no private names. */
    LEVEL_DEFAULT_BACKUPS = 5,     /* Data is backed up without a repository of its own. */
    LEVEL_DEFAULT_GROUP = 5,       /* The default group filters listeners, ports and mounts. */
    LEVEL_ENCRYPTION = 5,     /* Directories and backups are encrypted without an operator's key. */
    LEVEL_MEMBER_PROGRAM = 5, /* DB members need their workers' program, and follow its version. */
    LEVEL_ONE_WRITER = 5,     /* A shared volume holds its tasks, and has one writer. */
    LEVEL_SERVICE_ROLES = 5,  /* The roles of CodeDeploy and of load balancers are evaluated. */
    LEVEL_STANDBYS = 5,       /* Volumes have standby copies. */
    LEVEL_TAGS_UPDATE_MAP = 5,  /* Changing a load balancer's tags updates the map. */
    LEVEL_TASK_ENCRYPTION = 5,  /* The setting task-encryption applies. */
    LEVEL_TASK_RIGHTS = 5,      /* Whoever starts a task needs the rights to what it is given. */
    LEVEL_UNMARKED_RECORDS = 5, /* No record marks the level at which it was created (level_5.c). */
    LEVEL_VERIFIED_TLS = 5,     /* Listeners need TLS 1.2; DB members and email verify peers. */
};

struct apply;

/* Return whether the command is applied at a level that does not have the change. If the level
 * cannot be read, the command fails when it ends (state/apply.c). */
bool apply_is_before(struct apply *a, enum level_change change);

/* Return whether the command marks a new record for the sake of a release that has `change`. */
static inline bool apply_marks(struct apply *a, enum level_change change)
{
    return !apply_is_before(a, change) && apply_is_before(a, LEVEL_UNMARKED_RECORDS);
}

/* Like apply_is_before(), for code that apply shares with readers. */
static inline bool settings_are_before(const State__Settings *settings, enum level_change change)
{
    return settings->level < (uint32_t)change;
}
