#include "server/worker/worker_options.h"

#include <argp.h>
#include <arpa/inet.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/base/typed.h"
#include "server/model/arn/arn.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/logs/firelens.h"
#include "server/model/network/worker_groups.h"
#include "server/model/task/attributes.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/fault_injection.h"
#include "server/model/task/quantity.h"
#include "server/model/task/secret_file.h"
#include "server/model/task/service_connect.h"
#include "server/model/task/task_network.h"
#include "server/model/task/volume.h"
#include "server/net/address.h"
#include "server/net/tls/join_token.h"
#include "server/system/settings.h"
#include "server/worker/balancer/balancer.h"
#include "server/worker/machine_access.h"
#include "server/worker/network/connect/connect_proxy.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/loopback.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/network/public/public_settings.h"
#include "server/worker/network/routes/overlay.h"
#include "server/worker/oci/oci.h"
#include "server/worker/runtime/channel_files.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/task_disk.h"

enum {
    CPU_UNITS = 1024, /* CPU units per core. */
    /* Less than these is a count of cores or of GiB that was mistaken for the unit. */
    MIN_CPU = 128,
    MIN_MEMORY = 100,
    MAX_CPU = 1024 * 1024,
    MAX_MEMORY = 1 << 30,
    ENDED_LOGS_MIB = 1024,
    MAX_ENDED_LOGS_MIB = 1 << 30,
    SHUTDOWN_TIMEOUT_S = 120,
    MAX_SHUTDOWN_TIMEOUT_S = 600, /* The whole shutdown must fit in the units' TimeoutStopSec. */
    MAX_IMAGE_PULLS = 100,
    MAX_IMAGE_GB = 1 << 20,
    PREFETCH_MB = 10240,
    MAX_PREFETCH_MB = 1 << 30,
    MAX_IMAGE_KEEP_S = 10000 * 24 * 3600,
    MAX_BUILT_IN =
        16, /* Slots that file systems and allowed items leave for built-in attributes. */
    MAX_NAME_CHARS = 128, /* Maximum length of an attribute's name and value, as in ECS. */
};

static void append_attribute(struct worker_options *out, char *name, const char *value)
{
    Ecs__Attribute *attribute = mem_new(Ecs__Attribute);

    ecs__attribute__init(attribute);
    attribute->name = name;
    attribute->value = mem_string(value);
    out->attributes[out->attribute_count++] = attribute;
}

/* Split NAME=VALUE in place, without the spaces and quotes around both. Return the name, or NULL if
 * there is no valid one. */
static const char *split_pair(char *text, const char **out_value)
{
    const char *name = typed_value(strsep(&text, "="), "");

    *out_value = text ? typed_value(text, "") : "";
    return text && attribute_name_is_valid(name) ? name : NULL;
}

static void add_attribute(struct argp_state *state, const char *text)
{
    struct worker_options *out = state->input;
    scope(text_free) char *copy = mem_string(text);
    const char *value, *name = split_pair(copy, &value);

    if (!name || strlen(value) > MAX_NAME_CHARS)
        settings_error(state,
                       "--attribute: \"%s\" is not NAME=VALUE of at most %d characters each, with "
                       "a name of letters, digits and - _ . / \\",
                       text, MAX_NAME_CHARS);
    if (strpbrk(value, "=\"") || typed_check_quotes(value))
        settings_error(state,
                       "--attribute: \"%s\" must be one NAME=VALUE, with no = or quote inside the "
                       "value; repeat the setting for each attribute",
                       text);
    for (size_t i = 0; i < out->attribute_count; i++)
        if (text_equals(out->attributes[i]->name, name) &&
            !text_equals(out->attributes[i]->value, value))
            settings_error(state, "--attribute: %s already has the value \"%s\": remove one", name,
                           out->attributes[i]->value);
    if (out->attribute_count == LIMIT_ATTRIBUTES)
        settings_error(state, "--attribute: at most %u are allowed", LIMIT_ATTRIBUTES);
    append_attribute(out, mem_string(name), value);
}

/* Add an attribute that the ECS agent would set itself. An explicit --attribute takes
 * precedence. */
static void add_built_in(struct worker_options *out, const char *name, const char *value)
{
    for (size_t i = 0; i < out->attribute_count; i++)
        if (strcmp(out->attributes[i]->name, name) == 0)
            return;
    if (out->attribute_count < LIMIT_ATTRIBUTES)
        append_attribute(out, mem_string(name), value);
    else
        buffer_append_format(&out->dropped_attributes, "%s%s",
                             out->dropped_attributes.len ? "," : "", name);
}

static void add_machine(struct worker_options *out)
{
    bool has_loopback_tasks =
        strcmp(out->runtime, "process") == 0 && loopback_contains(out->address);
    struct utsname machine;

    add_built_in(out, "ecs.os-type", "linux");
    add_built_in(out, "cais.runtime", out->oci ? "runc" : out->runtime);
    if (strcmp(out->runtime, "hollow") != 0)
        add_built_in(out, "cais.volumes", NULL);
    if (out->oci || has_loopback_tasks)
        add_built_in(out, "ecs.capability.task-eni", NULL);
    if (has_loopback_tasks)
        add_built_in(out, LOOPBACK_TASKS_ATTRIBUTE, NULL);
    if (out->oci) {
        add_built_in(out, "ecs.capability.container-port-range", NULL);
        add_built_in(out, FIRELENS_FLUENTBIT_ATTRIBUTE, NULL);
        add_built_in(out, FIRELENS_FLUENTD_ATTRIBUTE, NULL);
        add_built_in(out, SECRET_FILES_ATTRIBUTE, NULL);
    }
    if (out->oci && connect_is_offered())
        add_built_in(out, CONNECT_ATTRIBUTE, NULL);
    if (out->oci && task_disk_is_offered())
        add_built_in(out, EBS_ATTRIBUTE, NULL);
    if (out->fault_injection)
        add_built_in(out, FAULT_INJECTION_ATTRIBUTE, NULL);
    if (out->oci && out->privileged)
        add_built_in(out, "cais.privileged", "true");
    add_built_in(out, "ecs.capability.secrets.asm.environment-variables", NULL);
    if (out->environment_files)
        add_built_in(out, "ecs.capability.env-files.s3", NULL);
    if (uname(&machine) == 0)
        add_built_in(out, "ecs.cpu-architecture",
                     strcmp(machine.machine, "aarch64") == 0 ? "arm64" : machine.machine);
}

static void add_filter(struct worker_options *out)
{
    if (out->oci && !out->filter_impairment)
        add_built_in(out, SECURITY_GROUPS_ATTRIBUTE, NULL);
}

static void add_balancer(struct worker_options *out)
{
    if (!out->balancer)
        return;
    add_built_in(out, BALANCER_ATTRIBUTE, out->balancer);
    add_built_in(out, BALANCER_UDP_ATTRIBUTE, NULL);
    if (out->balancer_ipv6)
        add_built_in(out, BALANCER_IPV6_ATTRIBUTE, out->balancer_ipv6);
}

/* These come last, so that they displace no other attribute at the limit. */
static void add_task_features(struct worker_options *out)
{
    char version[CHANNEL_VERSION_SIZE];

    if (!out->oci)
        return;
    channel_program_version(channel_program, version);
    add_built_in(out, SECRET_ARCHIVES_ATTRIBUTE, NULL);
    add_built_in(out, CHANNEL_ATTRIBUTE, NULL);
    add_built_in(out, CHANNEL_PROGRAM_ATTRIBUTE, version);
    add_built_in(out, DOCKER_LABELS_ATTRIBUTE, NULL);
    if (task_disk_is_offered())
        add_built_in(out, VOLUME_SIZE_ATTRIBUTE, NULL);
}

/* The counts of repeated names are added up. */
static void add_resource(struct argp_state *state, const char *text)
{
    struct worker_options *out = state->input;
    scope(text_free) char *copy = mem_string(text);
    const char *value, *name = split_pair(copy, &value);
    uint32_t count = 0;

    if (!name || !number_parse_u32(value, 0, LIMIT_RESOURCE_UNITS, &count))
        settings_error(state, "--resource: \"%s\" is not NAME=COUNT with a count of at most %u",
                       text, LIMIT_RESOURCE_UNITS);
    (void)quantity_change(&out->resources, &out->resource_count, name, count);
    if (out->resource_count >= LIMIT_RESOURCES) /* One slot is reserved for network addresses. */
        settings_error(state, "--resource: at most %u names are allowed", LIMIT_RESOURCES - 1);
}

/* Security groups are sent as an attribute. If the attribute does not fit, fail instead of silently
 * dropping them. */
static void add_groups(struct argp_state *state, struct worker_options *out)
{
    scope(text_free) char *value = NULL;
    scope(text_free) char *attribute = NULL;
    struct worker_groups groups;

    if (!out->security_groups)
        return;
    if (!worker_groups_parse(out->security_groups, &groups))
        settings_error(state,
                       "--security-groups: \"%s\" is not a list of 1 to %u security group ids of "
                       "this cluster, as shown by `aws ec2 describe-security-groups`",
                       out->security_groups, LIMIT_SECURITY_GROUPS);
    value = worker_groups_print(&groups);
    attribute = mem_format(WORKER_GROUPS_ATTRIBUTE "=%s", value);
    for (size_t i = 0; i < out->attribute_count; i++)
        if (strcmp(out->attributes[i]->name, WORKER_GROUPS_ATTRIBUTE) == 0)
            settings_error(state, "--security-groups and --attribute " WORKER_GROUPS_ATTRIBUTE
                                  ": specify only one of them");
    add_attribute(state, attribute);
}

/* Print `problem` and exit, unless it is NULL. */
static void fail_on_problem(struct argp_state *state, const char *flag, const char *problem)
{
    if (problem)
        settings_error(state, "%s: %s", flag, problem);
}

/* If the attribute does not fit, fail instead of silently dropping the file system. */
static void add_efs_attribute(struct argp_state *state, struct worker_options *out, const char *id,
                              const char *quality)
{
    char name[EFS_ATTRIBUTE_BYTES];

    if (out->attribute_count + MAX_BUILT_IN >= LIMIT_ATTRIBUTES)
        settings_error(state,
                       "--file-system: more than %u file systems, access points and attributes; "
                       "each of " EFS_ENCRYPTED " and " EFS_ANY_ROLE " counts as one more",
                       LIMIT_ATTRIBUTES - MAX_BUILT_IN);
    efs_attribute(id, quality, name);
    add_built_in(out, name, NULL);
}

static void add_file_system(struct argp_state *state, struct worker_options *out,
                            const struct file_system_setting *setting)
{
    const char *id = setting->file_system->id;

    if (file_system_is_export(setting->file_system) && !out->oci)
        settings_error(state,
                       "--file-system: %s is an NFS export, which only containers can mount "
                       "(--runtime runc): mount it on the machine and specify that directory",
                       id);
    if (file_system_is_export(setting->file_system) && access("/sbin/mount.nfs", X_OK) < 0)
        settings_error(state, "--file-system: %s needs mount.nfs (Debian package nfs-common)", id);
    add_efs_attribute(state, out, id, NULL);
    if (setting->is_encrypted)
        add_efs_attribute(state, out, id, EFS_ENCRYPTED);
    if (setting->admits_any_role)
        add_efs_attribute(state, out, id, EFS_ANY_ROLE);
    if (setting->is_encrypted_at_rest)
        add_efs_attribute(state, out, id, EFS_AT_REST);
}

static void add_lab_file_systems(struct argp_state *state, struct worker_options *out)
{
    scope(text_free) char *path = mem_string(out->file_systems.lab);

    add_built_in(out, EFS_ANY_ATTRIBUTE, NULL);
    if (!out->file_systems.pool.file_system && encrypted_disk_is_offered(dirname(path)))
        add_efs_attribute(state, out, EFS_POOL, EFS_AT_REST);
}

static void add_file_systems(struct argp_state *state, struct worker_options *out)
{
    struct file_system_settings *all = &out->file_systems;

    if (all->lab && strcmp(all->lab, "off") == 0)
        all->lab = NULL;
    if (all->lab && *all->lab != '/')
        settings_error(state, "--lab-file-systems: \"%s\" is not an absolute path", all->lab);
    if (all->lab)
        add_lab_file_systems(state, out);
    if (all->pool.file_system)
        add_file_system(state, out, &all->pool);
    for (size_t i = 0; i < all->count; i++)
        add_file_system(state, out, &all->items[i]);
    for (size_t i = 0; i < all->access_point_count; i++) {
        const Supervise__FileSystem *point = all->access_points[i];

        if (!all->lab && !file_system_settings_find(all, point->id))
            settings_error(state, "--access-point: %s is in %s, which no --file-system defines",
                           point->access_point, point->id);
        add_efs_attribute(state, out, point->access_point, NULL);
    }
}

static void clear_managers(struct worker_options *out)
{
    while (out->manager_count > 0)
        free(out->managers[--out->manager_count]);
}

/* A later setting replaces an earlier one. */
static void set_managers(struct argp_state *state, const char *list)
{
    struct worker_options *out = state->input;
    char *text = mem_string(list);
    char *rest = text, *item;

    clear_managers(out);
    while ((item = strsep(&rest, ","))) {
        char problem[ADDRESS_PROBLEM];

        item = typed_trim(item);
        if (out->manager_count == LIMIT_MANAGERS)
            settings_error(state, "--managers: at most %u are allowed", LIMIT_MANAGERS);
        if (address_parse(item, &out->addresses[out->manager_count], problem) < 0)
            settings_error(state, "--managers: %s", problem);
        out->managers[out->manager_count++] = mem_string(item);
    }
    free(text);
}

static bool is_either(const char *text, const char *a, const char *b)
{
    return !strcmp(text, a) || !strcmp(text, b);
}

static void add_host_attribute(struct argp_state *state, struct worker_options *out,
                               enum host_kind kind, const char *name, const char *value)
{
    scope(text_free) char *attribute = host_access_attribute(kind, name);

    if (out->attribute_count + MAX_BUILT_IN >= LIMIT_ATTRIBUTES)
        settings_error(state, "--%s: more than %u allowed items, file systems and attributes",
                       host_access_setting(kind), LIMIT_ATTRIBUTES - MAX_BUILT_IN);
    add_built_in(out, attribute, value);
}

static void restrict_host(struct argp_state *state, struct worker_options *out, enum host_kind kind)
{
    scope(text_free) char *flag = mem_format("--%s", host_access_setting(kind));
    scope(text_free) char *problem = host_policy_set(&out->host_policy, kind, out->allow[kind]);

    fail_on_problem(state, flag, problem);
    if (!out->host_policy.restricts[kind])
        return;
    if (strcmp(out->runtime, "process") == 0)
        fail_on_problem(
            state, flag,
            "plain processes cannot be confined: use --runtime runc, or set this to all");
    add_host_attribute(state, out, kind, NULL, NULL);
}

/* If two attributes have the same name the first wins, so read-write items are added first. */
static void add_host_policy(struct argp_state *state, struct worker_options *out)
{
    const struct host_items *allowed = &out->host_policy.allowed;

    for (enum host_kind kind = 0; kind < HOST_KINDS; kind++)
        if (out->allow[kind])
            restrict_host(state, out, kind);
    for (int read_only = 0; read_only < 2; read_only++)
        for (size_t i = 0; i < allowed->count; i++)
            if (allowed->items[i].read_only == read_only)
                add_host_attribute(state, out, allowed->items[i].kind, allowed->items[i].name,
                                   read_only ? "ro" : "rw");
}

static bool runs_containers(const char *runtime)
{
    return is_either(runtime, "runc", "mixed");
}

static void clear_oci(struct worker_options *out)
{
    free(out->oci);
    out->oci = NULL;
}

/* Set how many addresses tasks can get: all of them, unless --resource specifies fewer. */
static void count_addresses(struct argp_state *state, struct worker_options *out)
{
    uint32_t requested = quantity_of(out->resources, out->resource_count, QUANTITY_ENI);

    if (requested > WORKER_NET_ADDRESSES)
        settings_error(state, "--resource: a worker can have at most %d " QUANTITY_ENI,
                       WORKER_NET_ADDRESSES);
    if (requested == 0)
        (void)quantity_change(&out->resources, &out->resource_count, QUANTITY_ENI,
                              WORKER_NET_ADDRESSES);
}

static void check_containers(struct argp_state *state, struct worker_options *out)
{
    const char *installed[OCI_PROGRAMS];
    char *reason = NULL;

    if (geteuid() != 0)
        settings_error(state, "--runtime: containers need a worker that runs as root, at least "
                              "within deploy/rootless; --runtime process runs tasks without "
                              "containers (docs/reference/containers.md)");
    if (!out->cgroups)
        settings_error(state, "--runtime: containers need control groups (--cgroup auto)");
    if (out->oci && (*out->oci != '/' || access(out->oci, X_OK) < 0))
        settings_error(state, "--oci-runtime: %s is not the absolute path of a program", out->oci);
    if (!out->oci && oci_find(installed) > 0)
        out->oci = mem_string(installed[0]);
    if (!out->oci)
        settings_error(state, "--runtime: neither crun nor runc is installed; --runtime process "
                              "runs tasks without containers");
    if (!network_offers(ECS__NETWORK_MODE__VALUE__awsvpc, &reason))
        settings_error(state, "--runtime: %s", reason);
    count_addresses(state, out);
}

/* Check only the token's format, without contacting a manager. */
static void check_token(struct argp_state *state, const struct worker_options *out)
{
    struct token token;

    if (out->token && out->token_file)
        settings_error(state, "--token and --token-file: specify only one of them");
    if (out->token && token_parse(out->token, &token) != 0)
        settings_error(state, "--token: invalid token: expected CAIS1-worker-...");
    if (out->token && token.role != TOKEN_WORKER)
        settings_error(state, "--token: this is a manager token, but a worker token is required");
}

static void check_balancer(struct argp_state *state, const struct worker_options *out)
{
    scope(text_free) char *reason = out->balancer ? balancer_impaired() : NULL;

    if (out->balancer &&
        (strlen(out->balancer) > MAX_NAME_CHARS || !node_addresses_are_valid(out->balancer)))
        settings_error(state,
                       "--balancer: \"%s\" is not a list of IPv4 addresses and ranges, such as "
                       "10.0.0.5,10.0.0.8-10.0.0.12, of at most %d characters",
                       out->balancer, MAX_NAME_CHARS);
    if (out->balancer_ipv6 && !node_ipv6_is_valid(out->balancer_ipv6))
        settings_error(state,
                       "--balancer-ipv6: \"%s\" must be a unicast IPv6 address that is not "
                       "link-local, such as 2001:db8::5",
                       out->balancer_ipv6);
    if (out->balancer_ipv6 && !out->balancer)
        settings_error(state, "--balancer-ipv6 needs --balancer");
    if (reason)
        settings_error(state, "--balancer: %s", reason);
}

static void check_public(struct argp_state *state, const struct worker_options *out)
{
    scope(text_free) char *problem =
        out->public_addresses ? public_pool_problem(out->public_addresses, out->address) : NULL;

    if (problem)
        settings_error(state, "--public-addresses: %s", problem);
    if (out->public_addresses && !out->oci)
        settings_error(state, "--public-addresses: requires containers (--runtime runc)");
}

static void check_overlay(struct argp_state *state, const struct worker_options *out)
{
    scope(text_free) char *reason =
        out->overlay == NETWORK__OVERLAY__OVERLAY_ALWAYS && (out->oci || out->balancer)
            ? overlay_unavailable_reason()
            : NULL;

    if (reason)
        settings_error(state, "--overlay always: %s", reason);
}

static void check_names(struct argp_state *state, const struct worker_options *out)
{
    uint8_t numeric[16];

    if (out->name && !name_is_valid(out->name))
        settings_error(state, "--name: \"%s\" is not a valid name (letters, digits, - and _)",
                       out->name);
    if (out->zone && !name_is_valid(out->zone))
        settings_error(state, "--zone: \"%s\" is not a valid zone (letters, digits, - and _)",
                       out->zone);
    if (!name_is_valid(out->cluster))
        settings_error(state, "--cluster: \"%s\" is not a valid name (letters, digits, - and _)",
                       out->cluster);
    if (*out->capacity_provider && !name_is_valid(out->capacity_provider))
        settings_error(state,
                       "--capacity-provider: \"%s\" is not a valid name (letters, digits, - and _)",
                       out->capacity_provider);
    if (out->address && inet_pton(AF_INET, out->address, numeric) != 1 &&
        inet_pton(AF_INET6, out->address, numeric) != 1)
        settings_error(state, "--address: \"%s\" is not a numeric address", out->address);
    if (!is_either(out->runtime, "process", "hollow") && !runs_containers(out->runtime))
        settings_error(state, "--runtime: \"%s\" is not process, runc, mixed or hollow",
                       out->runtime);
}

static void check(struct argp_state *state, struct worker_options *out)
{
    if (!out->dir)
        settings_error(state, "--dir is missing");
    if (!out->name)
        settings_error(state, "--name is missing");
    if (!out->zone)
        settings_error(state, "--zone is missing");
    if (!out->address)
        settings_error(state, "--address is missing");
    if (!out->manager_count)
        settings_error(state, "--managers is missing");
    check_names(state, out);
    if (runs_containers(out->runtime))
        check_containers(state, out);
    else
        clear_oci(out);
    disk_options_check(state, &out->disk);
    check_token(state, out);
    check_balancer(state, out);
    check_public(state, out);
    check_overlay(state, out);
}

static void parse_file_system(struct argp_state *state, const char *value)
{
    struct worker_options *out = state->input;

    fail_on_problem(state, "--file-system", file_system_settings_add(&out->file_systems, value));
}

static void parse_file_system_pool(struct argp_state *state, const char *value)
{
    struct worker_options *out = state->input;

    fail_on_problem(state, "--file-system-pool",
                    file_system_settings_set_pool(&out->file_systems, value));
}

static void parse_access_point(struct argp_state *state, const char *value)
{
    struct worker_options *out = state->input;

    fail_on_problem(state, "--access-point",
                    file_system_settings_add_access_point(&out->file_systems, value));
}

static void set_oci(struct argp_state *state, const char *value)
{
    struct worker_options *out = state->input;

    clear_oci(out);
    out->oci = mem_string(value);
    out->is_oci_fixed = true;
}

static void set_image_pull(struct argp_state *state, const char *value)
{
    struct worker_options *out = state->input;

    image_options_set_behavior(state, &out->images, value);
}

static void add_insecure_registry(struct argp_state *state, const char *value)
{
    struct worker_options *out = state->input;

    image_options_add_insecure(state, &out->images, value);
}

#define FIELD(member) FLAG_FIELD(struct worker_options, member)

const struct flag worker_flags[] = {
    FLAG_CONFIG,
    {"dir", "DIR", "directory for this worker's state and tasks (created if missing)", FIELD(dir),
     .letter = 'd'},
    {"name", "NAME", "the worker's name", FIELD(name), .letter = 'n'},
    {"zone", "ZONE", "the worker's availability zone", FIELD(zone), .letter = 'z'},
    {"address", "ADDRESS",
     "numeric address at which its tasks are reached (their HOST), and source address of its "
     "connections",
     FIELD(address), .letter = 'a'},
    {"managers", "HOST:PORT,…",
     "worker RPC addresses of the managers; one reachable manager is enough", .set = set_managers,
     .letter = 'm'},
    {"token", "TOKEN",
     "token for the first join: `cais token create worker` creates one, and the first manager "
     "writes one to DIR/worker.token",
     FIELD(token)},
    {"token-file", "FILE", "read the join token from a file; waits for the file if it is missing",
     FIELD(token_file)},
    {"cluster", "NAME", "the cluster that the worker belongs to [default]", FIELD(cluster)},
    {"cpu", "UNITS", "CPU to offer, 1024 units per core [all of this machine's]", FIELD(cpu),
     MIN_CPU, MAX_CPU},
    {"memory", "MIB", "memory to offer [all of this machine's]", FIELD(memory), MIN_MEMORY,
     MAX_MEMORY},
    {"runtime", "process|runc|mixed|hollow",
     "process: run tasks as processes; runc: as containers (with crun or runc, as root); mixed: as "
     "containers, except those without an image; hollow: only simulate tasks, for scale tests "
     "[runc]",
     FIELD(runtime), .letter = 'r'},
    {"process-user", "USER",
     "with --runtime process or mixed: the user who runs plain processes; only with root may a "
     "task choose its user [nobody, if the worker runs as root]",
     FIELD(process_user)},
    {"oci-runtime", "PROGRAM",
     "with --runtime runc: absolute path of the program that starts containers [crun, or else "
     "runc]",
     .set = set_oci},
    {"fault-injection", NULL,
     "allow experiments to inject faults into its tasks, and to kill them all to simulate a power "
     "loss",
     FIELD(fault_injection)},
    {"watchdog", "DEVICE",
     "let this watchdog, such as /dev/watchdog, reset the machine if an exclusive task would "
     "outlive its lease [none]",
     FIELD(watchdog)},
    {"shutdown-timeout", "TIME",
     "when the machine shuts down: how long tasks may take to move or finish before they are "
     "stopped; at most 10m [2m]",
     FIELD(shutdown_timeout_s), 1, MAX_SHUTDOWN_TIMEOUT_S},
    {"reboot-command", "COMMAND",
     "the shell command with which `cais machines reboot` starts an orderly reboot, such as "
     "`systemctl reboot` [none]",
     FIELD(reboot_command)},
    {"privileged", NULL,
     "with --runtime runc: accept tasks with privileged containers, which can do everything that "
     "root can",
     FIELD(privileged)},
    {"allow-host-paths", "PATH[:ro],…",
     "with --runtime runc: host paths (including everything below them) that tasks may mount as "
     "volumes, or all [none]",
     FIELD(allow[HOST_PATH])},
    {"allow-host-namespaces", "NAME,…",
     "with --runtime runc: which of the network, pid and ipc namespaces tasks may share with the "
     "host, or all [none]",
     FIELD(allow[HOST_NAMESPACE])},
    {"allow-devices", "PATH,…",
     "with --runtime runc: devices, or directories in /dev, that tasks may use, or all [none]",
     FIELD(allow[HOST_DEVICE])},
    {"allow-capabilities", "NAME,…",
     "with --runtime runc: capabilities that tasks may add to Docker's default 14, or all [none]",
     FIELD(allow[HOST_CAPABILITY])},
    {"allow-image-paths", "PATHS",
     "with --runtime runc: paths (including everything below them) of oci: and docker-archive: "
     "images that tasks may use although not every user may read them, or all [none]",
     FIELD(images.allowed_paths)},
    {"user-namespaces", "auto|off",
     "with --runtime runc: run containers in user namespaces if available, so that root in a "
     "container is unprivileged on the machine [auto]",
     FIELD(own_users)},
    {"secrets", "DIR",
     "directory of local secrets, one per file; they take precedence over the managers' secrets "
     "[none]",
     FIELD(secrets)},
    {"environment-files", "DIR",
     "directory of local environmentFiles: DIR/BUCKET/KEY is arn:aws:s3:::BUCKET/KEY [none]",
     FIELD(environment_files)},
    {"file-system", "fs-ID=SOURCE",
     "map an EFS fileSystemId to an NFS HOST:/EXPORT, or to a directory where a shared file system "
     "is mounted; options follow after commas; may be repeated",
     .set = parse_file_system},
    {"file-system-pool", "SOURCE",
     "where file systems of the EFS API are stored, each in a directory; the same on all workers, "
     "and written as for --file-system [none]",
     .set = parse_file_system_pool},
    {"access-point", "fsap-ID=fs-ID:/PATH",
     "map an accessPointId to a path; user=UID:GID, create=MODE and owner=UID:GID follow after "
     "commas; may be repeated",
     .set = parse_access_point},
    {"lab-power", "DIR",
     "for a lab's workers: let the lab in DIR silence this machine when an experiment cuts its "
     "power",
     FIELD(lab_power)},
    {"lab-file-systems", "DIR|off",
     "for workers that share one machine: map any other fileSystemId to a directory in DIR, "
     "created on first use [off]",
     FIELD(file_systems.lab)},
    {"cgroup", "auto|off",
     "limit tasks with control groups if available; otherwise memory is limited per process by "
     "RLIMIT_DATA, and CPU is not limited [auto]",
     FIELD(cgroups)},
    {"ended-logs", "MIB",
     "total disk space for the logs of stopped tasks; the oldest are deleted first, and at most "
     "100 tasks are kept; 0 for no size limit [1024]",
     FIELD(ended_logs_mib), 0, MAX_ENDED_LOGS_MIB},
    {"balancer", "ADDRESS,…",
     "serve load balancers at these IPv4 addresses of this machine, or ranges of them: "
     "10.0.0.5,10.0.0.8-10.0.0.12; needs haproxy [none]",
     FIELD(balancer)},
    {"balancer-ipv6", "ADDRESS",
     "also serve dualstack load balancers at this IPv6 address; if --balancer has several "
     "addresses, at as many consecutive addresses starting here [none]",
     FIELD(balancer_ipv6)},
    {"security-groups", "ID,…",
     "security groups of this machine, which protect the ports of its bridge and host tasks [the "
     "default group]",
     FIELD(security_groups)},
    {"require-filter", "on|off",
     "serve no listeners and start no containers with a network if this machine cannot enforce "
     "security groups; a worker at a loopback address never requires that [on]",
     FIELD(require_filter)},
    {"network-exceptions", "NAME,…",
     "protections to omit: further-addresses, nfs, routing (docs/reference/networks.md) [none]",
     FIELD(exceptions)},
    {"public-addresses", "ADDRESS,…",
     "with --runtime runc: unused IPv4 addresses, or ranges such as 192.0.2.100-192.0.2.120, for "
     "tasks with assignPublicIp; without them, such tasks get ports on --address [none]",
     FIELD(public_addresses)},
    {"overlay", "auto|always|never",
     "use WireGuard between machines: if task-encryption is on or they are on different "
     "segments (auto), always or never [auto]",
     FIELD(overlay_mode)},
    {"overlay-port", "PORT", "WireGuard's UDP port; if it is in use, one of the next 15 [4514]",
     FIELD(overlay_port)},
    {"capacity-provider", "NAME",
     "the worker's capacity pool: FARGATE, FARGATE_SPOT, or the Auto Scaling group of a capacity "
     "provider [none]",
     FIELD(capacity_provider)},
    {"attribute", "NAME=VALUE", "an attribute for placement constraints; may be repeated",
     .set = add_attribute, .letter = 'A'},
    {"resource", "NAME=COUNT",
     "a countable resource for resourceRequirements, such as GPU=2; may be repeated",
     .set = add_resource},
    {"check", NULL,
     "report which worker requirements this machine meets and how to fix the rest, then exit",
     .set = NULL /* See check.h. */},
    {"image-pull", "default|always|once|prefer-cached",
     "when to query the registry for an image that is already cached, like ECS_IMAGE_PULL_BEHAVIOR "
     "[default]",
     .set = set_image_pull},
    {"image-pulls", "COUNT", "maximum concurrent image pulls [3]", FIELD(images.pulls), 1,
     MAX_IMAGE_PULLS},
    {"insecure-registry", "HOST:PORT",
     "a registry that may use plain HTTP or any certificate; may be repeated",
     .set = add_insecure_registry},
    {"registry-auth", "FILE", "registry credentials, as written by `skopeo login --authfile`",
     FIELD(images.auth_file)},
    PROXY_FLAGS(struct worker_options),
    {"image-limit-gb", "GIB", "maximum unpacked size of one image [32]", FIELD(images.limit_gb), 1,
     MAX_IMAGE_GB},
    {"image-free", "PERCENT",
     "remove unused images when less than this share of the disk is free [10]",
     FIELD(images.free_percent), 1, 99},
    {"image-keep", "TIME", "remove an image that has been unused for this long [7d]",
     FIELD(images.keep_s), 1, MAX_IMAGE_KEEP_S},
    {"prefetch-mb", "MIB",
     "space for the images of services that may move here, so that they start without their "
     "registry; 0 pulls none ahead [10240]",
     FIELD(images.prefetch_mb), 0, MAX_PREFETCH_MB},
    DISK_FLAGS(struct worker_options),
    {0},
};
FLAGS_ARE_SETTINGS(worker_flags, "worker");

static void refuse_argument(struct argp_state *state, char *text)
{
    argp_error(state,
               "this command runs a worker and takes only flags. Did you mean `cais workers %s`?",
               text);
}

static void on_end(struct argp_state *state)
{
    struct worker_options *out = state->input;

    settings_refuse(state, machine_access_set_defaults(out));
    check(state, out);
    settings_refuse(state, proxy_options_check(&out->proxy));
    add_groups(state, out);
    add_file_systems(state, out);
    add_host_policy(state, out);
    if (out->oci || out->balancer)
        out->filter_impairment = filter_impaired();
    settings_refuse(state, machine_access_set_network(out));
}

static uint32_t machine_cpu(void)
{
    long cores = sysconf(_SC_NPROCESSORS_ONLN);

    return (uint32_t)(cores > 0 ? cores : 1) * CPU_UNITS;
}

static uint32_t machine_memory(void)
{
    struct sysinfo info;

    if (sysinfo(&info) < 0)
        return 1;
    return (uint32_t)(info.totalram * info.mem_unit >> 20);
}

void worker_options_parse(int argc, char **argv, struct worker_options *out)
{
    static const struct syntax syntax = {
        .flags = worker_flags,
        .on_argument = refuse_argument,
        .on_end = on_end,
        .doc = "Run a worker, which runs the tasks that the managers assign to it. Tasks outlive "
               "the worker: the next worker on the same directory adopts them.\vEach flag can also "
               "be set by a line `flag = value` in " SETTINGS_FILE
               " or in the --config file, or by an environment variable CAIS_FLAG. Flags take "
               "precedence, then variables.",
    };

    *out = (struct worker_options){
        .cluster = "default",
        .capacity_provider = "",
        .reboot_command = "",
        .shutdown_timeout_s = SHUTDOWN_TIMEOUT_S,
        .cgroups = true,
        .own_users = true,
        .cpu = machine_cpu(),
        .memory = machine_memory(),
        .ended_logs_mib = ENDED_LOGS_MIB,
        .images.prefetch_mb = PREFETCH_MB,
        .overlay_port = OVERLAY_PORT,
    };
    out->arguments = flags_parse_settings(&syntax, SETTINGS_FILE, argc, argv, out);
    add_machine(out);
    add_balancer(out);
    add_filter(out);
    add_task_features(out);
}

static void on_file_end(struct argp_state *state)
{
    struct worker_options *out = state->input;

    check_names(state, out);
    settings_refuse(state, proxy_options_check(&out->proxy));
    add_host_policy(state, out);
}

void worker_options_check_file(char *program, const char *file)
{
    static const struct syntax syntax = {.flags = worker_flags, .on_end = on_file_end};
    struct worker_options options = {
        .cluster = "default", .runtime = "runc", .capacity_provider = ""};
    char *argv[] = {program, "--config", (char *)file, NULL};

    options.arguments = flags_parse_settings(&syntax, file, 3, argv, &options);
    worker_options_fini(&options);
}

void worker_options_fini(struct worker_options *out)
{
    clear_managers(out);
    for (size_t i = 0; i < out->attribute_count; i++)
        ecs__attribute__free_unpacked(out->attributes[i], NULL);
    quantities_free(out->resources, out->resource_count);
    file_system_settings_fini(&out->file_systems);
    host_policy_fini(&out->host_policy);
    buffer_fini(&out->kept_settings);
    for (size_t i = 0; i < out->kept_count; i++)
        free(out->kept_values[i]);
    free(out->oci);
    free(out->filter_impairment);
    buffer_fini(&out->dropped_attributes);
    settings_free(out->arguments);
}
