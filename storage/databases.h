/*
 * The names and order of a manager's databases: what storage knows about them without knowing what
 * their records mean. storage/format.md describes keys and values.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

struct txn;

/* The databases in the order in which env_open gets their names, each with its keys -> values. Add
 * new ones at the end. */
#define DATABASES(X)                                                                               \
    X(META, meta)                 /* name -> Settings, counters, and what storage/log.h keeps. */  \
    X(LOG, log)                   /* Raft log; storage/log.h. */                                   \
    X(CLUSTER, cluster)           /* cluster seq -> state.Cluster */                               \
    X(CLUSTER_NAME, cluster_name) /* name -> seq of the newest cluster with this name */           \
    X(CLUSTER_COUNT, cluster_count)     /* cluster seq -> state.ClusterCount */                    \
    X(TASK_DEFINITION, task_definition) /* family, 0, revision -> state.TaskDefinition */          \
    X(FAMILY, family)   /* family -> newest revision ever, newest active revision or 0 */          \
    X(SERVICE, service) /* service seq -> state.Service */                                         \
    X(SERVICE_NAME, service_name) /* cluster seq, name -> seq of the newest such service */        \
    X(SERVICE_OF_CLUSTER, service_of_cluster) /* cluster seq, service seq -> nothing */            \
    X(DEPLOYMENT, deployment)       /* service seq, deployment seq -> state.Deployment */          \
    X(SERVICE_EVENT, service_event) /* service seq, event number -> state.ServiceEvent */          \
    X(TASK, task)                   /* task seq -> state.Task, or a reference to a group */        \
    X(TASK_STATUS, task_status)     /* task seq -> state.TaskStatus */                             \
    X(TASK_ID, task_id)             /* 16 bytes -> task seq */                                     \
    X(TASK_OF_CLUSTER,                                                                             \
      task_of_cluster) /* cluster seq, desired stopped (one byte), task seq -> nothing */          \
    X(TASK_OF_SERVICE, task_of_service) /* service seq, task seq -> nothing */                     \
    X(TASK_OF_WORKER,                                                                              \
      task_of_worker) /* worker seq, task seq -> nothing; only tasks not yet STOPPED */            \
    X(TASK_STOPPED,                                                                                \
      task_stopped)         /* stopped_ms, task seq -> nothing; in the order they are forgotten */ \
    X(WORKER, worker)       /* worker seq -> state.Worker */                                       \
    X(WORKER_ID, worker_id) /* 16 bytes -> worker seq */                                           \
    X(WORKER_OF_CLUSTER, worker_of_cluster) /* cluster seq, worker seq -> nothing */               \
    X(WORKER_USAGE, worker_usage)           /* worker seq -> state.WorkerUsage */                  \
    X(TOKEN, token)           /* cluster seq, kind (one byte), token -> state.ClientToken */       \
    X(TOKEN_AGE, token_age)   /* created_ms, key of TABLE_TOKEN -> nothing */                      \
    X(JOIN_TOKEN, join_token) /* token id (u32) -> state.JoinToken */                              \
    X(SERVICE_REVISION,                                                                            \
      service_revision) /* service seq, deployment seq -> state.ServiceRevision */                 \
    X(CAPACITY_PROVIDER, capacity_provider) /* name -> state.CapacityProvider */                   \
    X(ZONE, zone)                           /* name -> state.Zone */                               \
    X(SERVICE_DEPLOYMENT,                                                                          \
      service_deployment)         /* service seq, deployment seq -> state.ServiceDeployment */     \
    X(SECRET, secret)             /* name -> state.Secret */                                       \
    X(SECRET_VALUE, secret_value) /* name, 0, version number -> state.SecretValue */               \
    X(PARAMETER, parameter)       /* name -> state.Parameter */                                    \
    X(ACCESS_KEY, access_key)     /* id -> state.AccessKey */                                      \
    X(SCALING, scaling)           /* service seq -> state.Scaling */                               \
    X(NAMESPACE, namespace)       /* namespace seq -> state.Namespace */                           \
    X(REGISTRY, registry)         /* registry seq -> state.Registry */                             \
    X(DISCOVERY_NAME,                                                                              \
      discovery_name) /* namespace seq, name -> registry seq; 0, name -> namespace seq */          \
    X(LOAD_BALANCER, load_balancer) /* load balancer seq -> state.LoadBalancer */                  \
    X(LISTENER, listener)           /* load balancer seq, listener seq -> state.Listener */        \
    X(TARGET_GROUP, target_group)   /* target group seq -> state.TargetGroup */                    \
    X(BALANCING_NAME,                                                                              \
      balancing_name) /* kind (one byte), name -> seq of a load balancer or target group */        \
    X(CERTIFICATE, certificate)           /* id -> state.Certificate */                            \
    X(IDENTITY, identity)                 /* kind (one byte), lower-case name -> state.Identity */ \
    X(MANAGED_POLICY, managed_policy)     /* lower-case name -> state.ManagedPolicy */             \
    X(CODE_APPLICATION, code_application) /* name -> state.CodeApplication */                      \
    X(DEPLOYMENT_GROUP, deployment_group) /* application's id, 0, name -> state.DeploymentGroup */ \
    X(CODE_DEPLOYMENT, code_deployment)   /* id -> state.CodeDeployment */                         \
    X(REPOSITORY, repository)             /* name -> state.Repository */                           \
    X(REPOSITORY_IMAGE,                                                                            \
      repository_image) /* repository, 0, "sha256:..." or tag -> state.RepositoryImage */          \
    X(TOPIC, topic)     /* name -> state.Topic */                                                  \
    X(SUBSCRIPTION, subscription)     /* topic's name, 0, id -> state.Subscription */              \
    X(TOPIC_MESSAGE, topic_message)   /* message seq -> state.TopicMessage */                      \
    X(CURSOR, cursor)                 /* topic's name, 0, subscription's id -> state.Cursor */     \
    X(BACKLOG, backlog)               /* topic's name, or "*" for all -> state.Backlog */          \
    X(LOG_GROUP, log_group)           /* name -> state.LogGroup */                                 \
    X(ALARM, alarm)                   /* composite (one byte: 0 or 1), name -> state.Alarm */      \
    X(ALARM_EVENT, alarm_event)       /* number, from 1 on -> state.AlarmEvent */                  \
    X(STATE_CHANGE, state_change)     /* number of the last entry -> a command's state changes */  \
    X(NETWORK_MEMBER, network_member) /* task seq -> network.Member */                             \
    X(NETWORK_PEER, network_peer)     /* worker seq -> network.Peer */                             \
    X(NETWORK_CHANGE, network_change) /* number, from 1 on -> network.Change */                    \
    X(NETWORK_RESOURCE, network_resource) /* id -> vpc.Resource */                                 \
    X(NETWORK_SUBNET, network_subnet)     /* a peer's subnet (u32) -> worker seq */                \
    X(PRICES, prices)                     /* "all" -> operator.GetPricesResponse */                \
    X(BACKUPS, backups)                   /* "*" -> state.Backups */                               \
    X(QUEUE, queue)                       /* name -> state.Queue */                                \
    X(QUEUE_COUNT, queue_count)           /* queue seq, or 0 for all -> state.QueueCount */        \
    X(QUEUE_MESSAGE, queue_message)       /* queue seq, message seq -> state.QueueMessage */       \
    X(QUEUE_BODY, queue_body)             /* body seq -> state.QueueBody */                        \
    X(QUEUE_READY, queue_ready)           /* queue seq, message seq -> nothing */                  \
    X(QUEUE_GROUP, queue_group)           /* queue seq, group -> state.QueueGroup */               \
    X(QUEUE_ORDER, queue_order)           /* queue seq, group, message seq -> nothing */           \
    X(QUEUE_TOKEN, queue_token)           /* digest -> state.QueueToken */                         \
    X(QUEUE_TIMER, queue_timer)           /* due_ms, kind (one byte), 16 bytes -> nothing */       \
    X(BUS, bus)                           /* "default" -> state.Bus */                             \
    X(BUS_EVENT, bus_event)               /* event seq -> state.BusEvent */                        \
    X(EVENT_RULE, event_rule)             /* name -> state.EventRule */                            \
    X(TIMER, timer)                       /* due_ms, timer seq -> state.Timer */                   \
    X(TARGET_BACKLOG, target_backlog)     /* target seq -> state.TargetBacklog */                  \
    X(INVOCATION, invocation)             /* target seq, invocation seq -> state.Invocation */     \
    X(CONNECTION, connection)             /* name -> state.EventConnection */                      \
    X(API_DESTINATION, api_destination)   /* name -> state.ApiDestination */                       \
    X(SCHEDULE, schedule)                 /* group, a space, name -> state.Schedule */             \
    X(SCHEDULE_GROUP, schedule_group)     /* name -> state.ScheduleGroup */                        \
    X(EXPERIMENT_TEMPLATE, experiment_template) /* id -> experiment.Template */                    \
    X(EXPERIMENT, experiment)                   /* id -> experiment.Experiment */                  \
    X(EXPERIMENT_TARGETS, experiment_targets)   /* id -> experiment.Targets */                     \
    X(EXPERIMENT_RUN, experiment_run)           /* id -> experiment.Run */                         \
    X(SAFETY_LEVER, safety_lever)               /* "default" -> fis.SafetyLeverState */            \
    X(INJECTION, injection)                     /* injection seq -> impair.Injection */            \
    X(DELETION, deletion)         /* table (one byte), a prefix of its keys -> nothing */          \
    X(ALARM_PARENT, alarm_parent) /* digest of a name, composite alarm's name -> nothing */        \
    X(NETWORK_NAME, network_name) /* service seq, number -> network.MemberName */                  \
    X(VOLUME, volume)             /* volume seq -> volume.Volume */                                \
    X(VOLUME_NAME, volume_name)   /* cluster seq, name -> volume seq */                            \
    X(VOLUME_COPY, volume_copy)   /* volume seq, worker seq -> volume.Copy */                      \
    X(VOLUME_OF_WORKER, volume_of_worker)     /* worker seq, volume seq -> nothing */              \
    X(MEMBER_SLOT, member_slot)               /* service seq, number -> member.Slot */             \
    X(FLOATING_ADDRESS, floating_address)     /* address -> operator.FloatingAddress */            \
    X(CERTIFICATE_ORDER, certificate_order)   /* id -> state.CertificateOrder */                   \
    X(ISSUER_KEYS, issuer_keys)               /* "*" -> state.IssuerKeys */                        \
    X(CLUSTER_SETTINGS, cluster_settings)     /* "*" -> operator.StoredSettings */                 \
    X(VIRTUAL_SERVICE, virtual_service)       /* service seq -> network.VirtualService */          \
    X(FILE_SYSTEM, file_system)               /* id -> fs.FileSystem */                            \
    X(ACCESS_POINT, access_point)             /* id -> fs.AccessPoint */                           \
    X(MOUNT_TARGET, mount_target)             /* id -> fs.MountTarget */                           \
    X(BUCKET_SETTING, bucket_setting)         /* bucket, name -> bucket.Setting */                 \
    X(DASHBOARD, dashboard)                   /* name -> state.Dashboard */                        \
    X(OIDC_PROVIDER, oidc_provider)           /* name -> state.OidcProvider */                     \
    X(DB_INSTANCE, db_instance)               /* name -> database.Instance */                      \
    X(DB_SNAPSHOT, db_snapshot)               /* name -> database.Snapshot */                      \
    X(DB_SUBNET_GROUP, db_subnet_group)       /* name -> database.Group */                         \
    X(DB_PARAMETER_GROUP, db_parameter_group) /* name -> database.Group */                         \
    X(DB_OPTION_GROUP, db_option_group)       /* name -> database.Group */                         \
    X(HOSTED_ZONE, hosted_zone)               /* id -> hosted.Zone */                              \
    X(HOSTED_ZONE_NAME, hosted_zone_name)     /* reversed name, id -> hosted.Zone without tags */  \
    X(HOSTED_NODE, hosted_node)               /* zone id, reversed name -> hosted.Node */          \
    X(HOSTED_CHECK, hosted_check)             /* id -> hosted.Check */                             \
    X(SCALING_GROUP, scaling_group)           /* name -> fleet.Group */                            \
    X(LAUNCH_CONFIGURATION, launch_configuration) /* name -> asg.LaunchConfiguration */            \
    X(TEMPLATE_VERSION, template_version)         /* id, number -> fleet.TemplateVersion */        \
    X(INSTANCE_PROFILE, instance_profile)         /* name -> fleet.InstanceProfile */              \
    X(PENDING_ALARM, pending_alarm)               /* height, name -> state.PendingAlarm */         \
    X(TASK_GROUP, task_group)                     /* group seq -> state.Task */                    \
    X(TASK_BITMAP, task_bitmap)             /* kind (one byte), seq, task seq / 64 -> bits */      \
    X(TASK_ON_WORKER, task_on_worker)       /* partition (one byte), worker, task -> nothing */    \
    X(REFERENCE, reference)                 /* what is used, by which record -> nothing */         \
    X(VOLUME_STORE, volume_store)           /* worker seq -> volume.Store */                       \
    X(VOLUME_HISTORY, volume_history)       /* worker seq, name -> volume.History */               \
    X(STANDBY_OF_WORKER, standby_of_worker) /* target's seq, volume seq -> nothing */

enum table {
#define DATABASE(NAME, name) TABLE_##NAME,
    DATABASES(DATABASE)
#undef DATABASE
        TABLE_COUNT,
};

extern const char *const table_names[TABLE_COUNT];

/* A manager commits a write before it responds, so that all its threads see it. Only the tables
 * that databases.c lists as deferred may be committed later, because they change with every task or
 * message and a commit costs two syncs. */
bool table_is_deferred(enum table table);

/* Return whether the write transaction has changed anything that is not deferred. */
bool tables_need_commit(const struct txn *txn);

/* Return whether a read transaction has read a deferred table that had uncommitted changes when it
 * began. */
bool tables_read_was_stale(const struct txn *txn);

/* The records of TABLE_META that are part of the replicated state. All others belong to the Raft
 * log (storage/log.h) and are local to each manager. */
enum meta_state {
    META_SETTINGS,
    META_LAST_CLUSTER, /* The last number assigned, for each kind. */
    META_LAST_SERVICE,
    META_LAST_DEPLOYMENT,
    META_LAST_TASK,
    META_LAST_WORKER,
    META_LAST_IDENTITY, /* Counts changes to IAM records. */
    META_LAST_MESSAGE,  /* Numbers topic and queue messages, and also subscriptions and queues. */
    META_LAST_VOLUME,
    META_STATE_COUNT,
};

/* Return whether this record is a number, such as a seq or two revisions, that reveals no more than
 * its key. Such records are not encrypted. */
bool record_is_number(enum table table, struct bytes value);

extern const char *const meta_state_names[META_STATE_COUNT];
bool meta_is_state(struct bytes name);

/* Results of record reads other than 0 and -errno. */
enum table_outcome {
    TABLE_ABSENT = 1,
    TABLE_SEVERAL = 2,
};

/* Callback for a walk over numbered records. Returns 0 to continue, 1 to stop, or -errno to
 * fail. */
typedef int (*table_each_seq)(void *context, struct txn *txn, uint64_t seq);
