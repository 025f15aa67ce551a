/*
 * The tables of RDS (proto/rds_state.proto), and the names of its resources and their parts.
 */
#pragma once

#include "proto/rds_state.pb-c.h"
#include "server/api/ec2/interfaces/vpc_choice.h"
#include "server/api/kit/resource.h"

#define DB_DOMAIN         "rds.internal" /* The Cloud Map namespace with the instances' names. */
#define DB_DEFAULT_GROUP  "default"      /* The subnet group with the default subnets. */
#define DB_PART_PREFIX    "rds-"         /* Of Instance.part_name. */
#define DB_PHASE(name)    DATABASE__PHASE__PHASE_##name
#define DB_ORIGIN(name)   DATABASE__ORIGIN__ORIGIN_##name
#define DB_EVENT(name)    DATABASE__EVENT__EVENT_##name
#define DB_SNAPSHOT(name) DATABASE__SNAPSHOT_KIND__SNAPSHOT_##name

#define DB_RECORD(Type, type)                                                                      \
    static inline void db_##type##_free(Database__##Type *record)                                  \
    {                                                                                              \
        database__##type##__free_unpacked(record, NULL);                                           \
    }                                                                                              \
    SCOPED(Database__##Type *, db_##type##_free)

DB_RECORD(Instance, instance);
DB_RECORD(Snapshot, snapshot);
DB_RECORD(Group, group);

/* A kind of resource. Its records are keyed by their names, which are in lower case. */
struct db_kind {
    struct record_table table;
    const char *noun;     /* "DBInstance" */
    const char *arn_type; /* "db" */
    const char *field;    /* The field that names one in requests. */
    size_t limit;
    const char *not_found, *exists, *too_many, *wrong_state; /* The names of its errors. */
};

extern const struct db_kind db_instances, db_snapshots, db_subnet_groups, db_parameter_groups,
    db_option_groups;

/* Return the kind of resource that a request's field or an ARN names, or NULL. The first field of a
 * request names the resource that it is about. */
const struct db_kind *db_kind_of_field(const char *field);
const struct db_kind *db_kind_of_arn(const char *arn);

/* Return the stored form of a name or an ARN. The caller frees the result. */
char *db_name(const struct db_kind *kind, const char *id);
/* The caller frees the result. */
char *db_arn(const State__Settings *settings, const struct db_kind *kind, const char *name);

/* Like table_get(), by name or ARN. It also finds the default groups, which are not stored. */
int db_get(struct txn *txn, const struct db_kind *kind, const char *id, void *out);
/* Like db_get(), but TABLE_ABSENT comes with *out_problem, which the caller frees. */
int db_find(struct txn *txn, const struct db_kind *kind, const char *id, void *out,
            Command__Problem **out_problem);

/* Get the instance of which the snapshot was taken, if that still exists. */
int db_snapshot_instance(struct txn *txn, const Database__Snapshot *snapshot,
                         Database__Instance **out);

static inline bool db_snapshot_is_pending(const Database__Snapshot *snapshot)
{
    return !*snapshot->backup->id && !snapshot->has_failed;
}

/* A Multi-AZ instance either has three members or is on a shared file system. */
static inline bool db_is_replicated(const Database__Instance *instance)
{
    return instance->replication != NULL;
}

/* In PHASE_CREATE, a replicated instance has only member 0, which writes the data directory. */
static inline bool db_has_members(const Database__Instance *instance)
{
    return db_is_replicated(instance) &&
           (instance->phase == DB_PHASE(SERVE) || instance->phase == DB_PHASE(FINAL));
}

static inline bool db_awaits_failover(const Database__Instance *instance)
{
    return instance->failover_term != 0 && instance->failover_term == instance->replication->term;
}

/* Return the name of the members' volumes in the task definition. It is static. */
const char *db_member_volume(const Database__Instance *instance);
/* Return the name of a member's volume or, with -1, of the one that other instances have. The
 * caller frees the result. */
char *db_volume_name(const Database__Instance *instance, int number);

/* The result borrows from `instance`. */
static inline struct vpc_names db_vpc_names(const Database__Instance *instance)
{
    return (struct vpc_names){instance->n_subnets, instance->subnets,
                              instance->spec->n_vpc_security_group_ids,
                              instance->spec->vpc_security_group_ids};
}

/* Return whether the instance's engine is started with the group's current parameters. */
bool db_has_parameters(const Database__Instance *instance, const Database__Group *group);

/* These describe the secret with the master password. The caller frees the results. */
char *db_secret_name(const Database__Instance *instance);
const char *db_secret_suffix(const Database__Instance *instance); /* Borrowed. */
char *db_secret_arn(const State__Settings *settings, const Database__Instance *instance);
char *db_secret_value(const Database__Instance *instance, const char *password);

/* The secret with which a replicated instance's members log in to each other. */
char *db_members_secret_name(const Database__Instance *instance);

/* Return whether the instance gets its class's default parameters and CPU reservation. */
bool db_has_class_defaults(const State__Settings *settings, const Database__Instance *instance);
