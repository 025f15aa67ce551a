#include "server/services/fis/api/catalog.h"

#include <strings.h>

#include "server/base/mem.h"
#include "server/services/fis/api/names.h"

#define PARAMETERS(...) ((const struct parameter[]){__VA_ARGS__, {0}})

/* ---- resources */

#define INSTANCE_PATHS "Placement.AvailabilityZone", "State.Name", "InstanceId", "InstanceLifecycle"

/* plan/candidates.c supplies the values of the paths in this order. */
static const struct resource_type resource_types[] = {
    {"aws:ec2:instance", RESOURCE_INSTANCE, "A worker that is connected.", "ec2", "instance/",
     .paths = {INSTANCE_PATHS}, .describe_permissions = {"ec2:DescribeInstances"}},
    {"aws:ec2:spot-instance", RESOURCE_SPOT_INSTANCE, "A worker in the FARGATE_SPOT pool.", "ec2",
     "instance/", .paths = {INSTANCE_PATHS}, .describe_permissions = {"ec2:DescribeInstances"}},
    {"aws:ec2:subnet", RESOURCE_SUBNET, "A subnet. It represents the machines in its zone.", "ec2",
     "subnet/", .paths = {"AvailabilityZone", "VpcId"},
     .parameters =
         PARAMETERS({"availabilityZoneIdentifier", PARAMETER_TEXT, "Its zone.", .fallback = ""},
                    {"vpc", PARAMETER_TEXT, "The id of its VPC.", .fallback = ""}),
     .describe_permissions = {"ec2:DescribeSubnets", "ec2:DescribeInstances"}},
    {"aws:ecs:cluster", RESOURCE_CLUSTER, "A cluster.", "ecs", "cluster/",
     .paths = {"ClusterName", "Status"},
     .describe_permissions = {"ecs:DescribeClusters", "ecs:ListContainerInstances"}},
    {"aws:ecs:task", RESOURCE_TASK, "A task that is RUNNING.", "ecs", "task/",
     .paths = {"AvailabilityZone", "LastStatus", "Group", "StartedBy", "TaskDefinitionArn",
               "CapacityProviderName"},
     .parameters =
         PARAMETERS({"cluster", PARAMETER_TEXT, "The name or ARN of its cluster.", .fallback = ""},
                    {"service", PARAMETER_TEXT, "The name or ARN of its service.", .fallback = ""}),
     .describe_permissions = {"ecs:DescribeTasks"}},
    {"aws:rds:db", RESOURCE_DATABASE, "A DB instance that is available.", "rds",
     "db:", .paths = {"AvailabilityZone", "DBInstanceIdentifier", "Engine"},
     .parameters = PARAMETERS({"availabilityZoneIdentifiers", PARAMETER_TEXT,
                               "Its possible zones, separated by commas.", .fallback = ""}),
     .describe_permissions = {"rds:DescribeDBInstances"}},

    {"aws:arc:zonal-shift-managed-resource", .kind = RESOURCE_FOREIGN},
    {"aws:ec2:autoscaling-group", .kind = RESOURCE_FOREIGN},
    {"aws:ec2:ebs-volume", .kind = RESOURCE_FOREIGN},
    {"aws:elasticache:redis-replicationgroup", .kind = RESOURCE_FOREIGN},
    {"aws:elasticache:replicationgroup", .kind = RESOURCE_FOREIGN},
    {"aws:iam:role", .kind = RESOURCE_FOREIGN},
    {"aws:rds:cluster", .kind = RESOURCE_FOREIGN},
};

/* ---- actions */

#define DURATION(name, description)                                                                \
    {                                                                                              \
        name, PARAMETER_DURATION, description, .fallback = NULL                                    \
    }
#define DURATION_PARAMETER DURATION("duration", "How long it lasts.")
#define NUMBER(name, description, fallback_, low_, high_)                                          \
    {                                                                                              \
        name, PARAMETER_NUMBER, description, fallback_, .low = (low_), .high = (high_)             \
    }
#define CHOICE(name, description, fallback_, choices_)                                             \
    {                                                                                              \
        name, PARAMETER_CHOICE, description, fallback_, .choices = (choices_)                      \
    }
#define IGNORED_FLAG(name)                                                                         \
    {                                                                                              \
        name, PARAMETER_FLAG, "Ignored by Cais: both values have the same effect.",                \
            .fallback = "false"                                                                    \
    }
#define SOURCES                                                                                    \
    {                                                                                              \
        "sources", PARAMETER_SOURCES, "The addresses to which packets are impaired.",              \
            .fallback = "ALL"                                                                      \
    }
#define ALL_FLOWS NUMBER("flowsPercent", "The share of flows that is impaired.", "100", 100, 100)
#define NETWORK_FLAGS                                                                              \
    IGNORED_FLAG("installDependencies"), IGNORED_FLAG("useEcsFaultInjectionEndpoints")
#define IN_TASKS(description)                                                                      \
    EFFECT_IN_TASKS, description, "Tasks", "aws:ecs:task",                                         \
        .permissions = {"ecs:DescribeTasks", "ssm:SendCommand"}
#define FOREIGN(id, type)                                                                          \
    {                                                                                              \
        id, EFFECT_FOREIGN, .resource_type = (type)                                                \
    }

static const struct action_type action_types[] = {
    {"aws:cloudwatch:assert-alarm-state", EFFECT_ASSERT_ALARMS,
     "Fails unless the alarms are in one of the states.",
     .parameters = PARAMETERS({"alarmArns", PARAMETER_ALARMS,
                               "Up to five alarms, separated by commas.", .fallback = NULL},
                              {"alarmStates", PARAMETER_CHOICES, "The states, separated by commas.",
                               .choices = "OK, ALARM, INSUFFICIENT_DATA"}),
     .permissions = {"cloudwatch:DescribeAlarms"}},
    {"aws:ec2:send-spot-instance-interruptions",
     EFFECT_INTERRUPT_SPOT,
     "Reclaims Spot workers with notice.",
     "SpotInstances",
     "aws:ec2:spot-instance",
     PARAMETERS(DURATION("durationBeforeInterruption", "The notice period.")),
     {"ec2:SendSpotInstanceInterruptions"}},
    {"aws:ec2:stop-instances",
     EFFECT_POWER_LOSS,
     "Makes machines behave as if they had lost power.",
     "Instances",
     "aws:ec2:instance",
     PARAMETERS(DURATION("startInstancesAfterDuration", "When the power comes back."),
                IGNORED_FLAG("completeIfInstancesTerminated")),
     {"ec2:StopInstances", "ec2:StartInstances"}},
    {"aws:ecs:drain-container-instances",
     EFFECT_DRAIN,
     "Drains a share of a cluster's workers, and then activates them again.",
     "Clusters",
     "aws:ecs:cluster",
     PARAMETERS(NUMBER("drainagePercentage", "The percentage of ACTIVE workers.", NULL, 1, 100),
                DURATION_PARAMETER),
     {"ecs:UpdateContainerInstancesState"}},
    {"aws:ecs:stop-task",
     EFFECT_STOP_TASKS,
     "Stops tasks.",
     "Tasks",
     "aws:ecs:task",
     NULL,
     {"ecs:StopTask"}},
    {"aws:ecs:task-cpu-stress", IN_TASKS("Stresses the CPUs of tasks."),
     .parameters =
         PARAMETERS(DURATION_PARAMETER,
                    NUMBER("percent", "The percentage of the task's CPU time.", "100", 0, 100),
                    NUMBER("workers", "The number of stressors; 0 for one per core.", "0", 0, 256),
                    IGNORED_FLAG("installDependencies"))},
    {"aws:ecs:task-io-stress", IN_TASKS("Stresses the disks of tasks."),
     .parameters =
         PARAMETERS(DURATION_PARAMETER,
                    NUMBER("percent", "The percentage of free space to use.", "80", 1, 100),
                    NUMBER("workers", "The number of stressors.", "1", 1, 256),
                    IGNORED_FLAG("installDependencies"))},
    {"aws:ecs:task-kill-process", IN_TASKS("Sends a signal to processes of tasks."),
     .parameters =
         PARAMETERS({"processName", PARAMETER_TEXT, "The name of the processes.", .fallback = NULL},
                    CHOICE("signal", "The signal.", "SIGTERM", "SIGTERM, SIGKILL"),
                    IGNORED_FLAG("installDependencies"))},
    {"aws:ecs:task-network-blackhole-port", IN_TASKS("Drops the packets of tasks for a port."),
     .parameters =
         PARAMETERS(DURATION_PARAMETER, NUMBER("port", "The port.", NULL, 1, 65535),
                    CHOICE("trafficType", "The direction.", NULL, "ingress, egress"),
                    CHOICE("protocol", "The protocol.", "tcp", "tcp, udp"), NETWORK_FLAGS)},
    {"aws:ecs:task-network-latency", IN_TASKS("Delays the packets that tasks send."),
     .parameters =
         PARAMETERS(DURATION_PARAMETER, NUMBER("delayMilliseconds", "The delay.", "200", 0, 60000),
                    NUMBER("jitterMilliseconds", "How much the delay varies.", "10", 0, 60000),
                    ALL_FLOWS, SOURCES, NETWORK_FLAGS)},
    {"aws:ecs:task-network-packet-loss", IN_TASKS("Drops a share of the packets that tasks send."),
     .parameters =
         PARAMETERS(DURATION_PARAMETER,
                    NUMBER("lossPercent", "The percentage of packets to drop.", "7", 1, 100),
                    ALL_FLOWS, SOURCES, NETWORK_FLAGS)},
    {"aws:fis:wait", EFFECT_WAIT, "Waits.", .parameters = PARAMETERS(DURATION_PARAMETER)},
    {"aws:network:disrupt-connectivity",
     EFFECT_POWER_LOSS,
     "Makes all machines of the subnets' zones behave as if they had lost power.",
     "Subnets",
     "aws:ec2:subnet",
     PARAMETERS(DURATION_PARAMETER, CHOICE("scope", "The traffic that is denied.", NULL, "all")),
     {"ec2:StopInstances", "ec2:StartInstances"}},
    {"aws:rds:reboot-db-instances",
     EFFECT_REBOOT_DATABASES,
     "Reboots DB instances.",
     "DBInstances",
     "aws:rds:db",
     PARAMETERS({"forceFailover", PARAMETER_FLAG, "Whether they move to another zone.",
                 .fallback = "false"}),
     {"rds:RebootDBInstance"}},

    FOREIGN("aws:arc:start-zonal-autoshift", "aws:arc:zonal-shift-managed-resource"),
    FOREIGN("aws:ebs:pause-volume-io", "aws:ec2:ebs-volume"),
    FOREIGN("aws:ec2:api-insufficient-instance-capacity-error", "aws:iam:role"),
    FOREIGN("aws:ec2:asg-insufficient-instance-capacity-error", "aws:ec2:autoscaling-group"),
    FOREIGN("aws:elasticache:interrupt-cluster-az-power", "aws:elasticache:redis-replicationgroup"),
    FOREIGN("aws:elasticache:replicationgroup-interrupt-az-power",
            "aws:elasticache:replicationgroup"),
    FOREIGN("aws:rds:failover-db-cluster", "aws:rds:cluster"),
};

enum {
    RESOURCE_TYPES = sizeof resource_types / sizeof *resource_types,
    ACTION_TYPES = sizeof action_types / sizeof *action_types,
};

const struct resource_type *resource_type_named(const char *name)
{
    for (size_t i = 0; i < RESOURCE_TYPES; i++)
        if (text_same(name, resource_types[i].name))
            return &resource_types[i];
    return NULL;
}

const struct action_type *action_type_named(const char *id)
{
    for (size_t i = 0; i < ACTION_TYPES; i++)
        if (text_same(id, action_types[i].id))
            return &action_types[i];
    return NULL;
}

const struct resource_type *resource_type_at(size_t index)
{
    return index < RESOURCE_TYPES && resource_types[index].kind != RESOURCE_FOREIGN
               ? &resource_types[index]
               : NULL;
}

const struct action_type *action_type_at(size_t index)
{
    return index < ACTION_TYPES && action_types[index].effect != EFFECT_FOREIGN
               ? &action_types[index]
               : NULL;
}

int resource_type_path(const struct resource_type *type, const char *path)
{
    for (int i = 0; path && type->paths[i]; i++)
        if (strcasecmp(type->paths[i], path) == 0)
            return i;
    return -1;
}

char *resource_type_describe_permissions(const struct resource_type *type)
{
    return type->describe_permissions[1] ? mem_format("%s and %s", type->describe_permissions[0],
                                                      type->describe_permissions[1])
                                         : mem_string(type->describe_permissions[0]);
}

const char *action_parameter(const Fis__ExperimentAction *action, const char *name)
{
    const struct parameter *known =
        parameter_named(action_type_named(action->action_id)->parameters, name);

    return known
               ? text_or(map_value(action->parameters, action->n_parameters, name), known->fallback)
               : NULL;
}
