#include "server/cli/compose/read/schema.h"

#include "server/cli/compose/read/short_forms.h"

static const struct field file_reference[] = {
    {"source", .parse = parse_text, .flags = FIELD_SHORT | FIELD_REQUIRED | FIELD_IDENTIFIES},
    {"target", .parse = parse_text, .flags = FIELD_IDENTIFIES},
    {"uid", .parse = parse_text},
    {"gid", .parse = parse_text},
    {"mode", .parse = parse_mode, .flags = FIELD_KEEP_ZERO},
    {0},
};

static const struct field ulimit[] = {
    {"soft", .parse = parse_integer},
    {"hard", .parse = parse_integer},
    {0},
};

static const struct field build[] = {
    {"context", .parse = parse_context, .flags = FIELD_SHORT, .fallback = "."},
    {"dockerfile", .parse = parse_text},
    {"dockerfile_inline", .parse = parse_text},
    {"args", .parse = parse_text, .flags = FIELD_MAP | FIELD_KEEP_NULL},
    {"additional_contexts", .parse = parse_context, .flags = FIELD_MAP},
    {"cache_from", .parse = parse_text, .flags = FIELD_LIST},
    {"cache_to", .parse = parse_text, .flags = FIELD_LIST},
    {"entitlements", .parse = parse_text, .flags = FIELD_LIST},
    {"extra_hosts", .parse = parse_host, .flags = FIELD_LIST},
    {"isolation", .parse = parse_text},
    {"labels", .parse = parse_text, .flags = FIELD_MAP},
    {"network", .parse = parse_text},
    {"no_cache", .parse = parse_boolean},
    {"no_cache_filter", .parse = parse_text, .flags = FIELD_LIST},
    {"platforms", .parse = parse_text, .flags = FIELD_LIST},
    {"privileged", .parse = parse_boolean},
    {"provenance", .parse = parse_text},
    {"pull", .parse = parse_boolean},
    {"sbom", .parse = parse_text},
    {"secrets", .fields = file_reference, .flags = FIELD_LIST},
    {"shm_size", .parse = parse_bytes},
    {"ssh", .parse = parse_text, .flags = FIELD_LIST},
    {"tags", .parse = parse_text, .flags = FIELD_LIST},
    {"target", .parse = parse_text},
    {"ulimits", .parse = parse_integer, .fields = ulimit, .flags = FIELD_MAP},
    {0},
};

static const struct field dependency[] = {
    {"condition", .parse = parse_text, .fallback = "service_started"},
    {"restart", .parse = parse_boolean},
    {"required", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO, .fallback = "true"},
    {0},
};

static const struct field device[] = {
    {"source", .parse = parse_text, .flags = FIELD_REQUIRED},
    {"target", .parse = parse_text, .flags = FIELD_IDENTIFIES},
    {"permissions", .parse = parse_text},
    {0},
};

static const struct field device_request[] = {
    {"capabilities", .parse = parse_text, .flags = FIELD_LIST}, {"count", .parse = parse_count},
    {"device_ids", .parse = parse_text, .flags = FIELD_LIST},   {"driver", .parse = parse_text},
    {"options", .parse = parse_text, .flags = FIELD_MAP},       {0},
};

static const struct field amounts[] = {
    {"cpus", .parse = parse_number},
    {"memory", .parse = parse_bytes},
    {"pids", .parse = parse_integer},
    {"devices", .fields = device_request, .flags = FIELD_LIST},
    {"generic_resources", .parse = NULL},
    {0},
};

static const struct field resources[] = {
    {"limits", .fields = amounts, .flags = FIELD_KEEP_ZERO},
    {"reservations", .fields = amounts, .flags = FIELD_KEEP_ZERO},
    {0},
};

static const struct field update[] = {
    {"parallelism", .parse = parse_integer, .flags = FIELD_KEEP_ZERO},
    {"delay", .parse = parse_duration},
    {"failure_action", .parse = parse_text},
    {"monitor", .parse = parse_duration},
    {"max_failure_ratio", .parse = parse_number},
    {"order", .parse = parse_text},
    {0},
};

static const struct field restart_policy[] = {
    {"condition", .parse = parse_text},
    {"delay", .parse = parse_duration, .flags = FIELD_KEEP_ZERO},
    {"max_attempts", .parse = parse_integer, .flags = FIELD_KEEP_ZERO},
    {"window", .parse = parse_duration, .flags = FIELD_KEEP_ZERO},
    {0},
};

static const struct field preference[] = {
    {"spread", .parse = parse_text, .flags = FIELD_REQUIRED},
    {0},
};

static const struct field placement[] = {
    {"constraints", .parse = parse_text, .flags = FIELD_LIST},
    {"preferences", .fields = preference, .flags = FIELD_LIST},
    {"max_replicas_per_node", .parse = parse_integer},
    {0},
};

static const struct field deploy[] = {
    {"mode", .parse = parse_text},
    {"replicas", .parse = parse_integer, .flags = FIELD_KEEP_ZERO},
    {"endpoint_mode", .parse = parse_text},
    {"labels", .parse = parse_text, .flags = FIELD_MAP},
    {"placement", .fields = placement},
    {"resources", .fields = resources},
    {"restart_policy", .fields = restart_policy, .flags = FIELD_KEEP_ZERO},
    {"rollback_config", .fields = update, .flags = FIELD_KEEP_ZERO},
    {"update_config", .fields = update, .flags = FIELD_KEEP_ZERO},
    {0},
};

static const struct field env_file[] = {
    {"path", .parse = parse_path, .flags = FIELD_SHORT | FIELD_REQUIRED | FIELD_IDENTIFIES},
    {"required", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO, .fallback = "true"},
    {"format", .parse = parse_text},
    {0},
};

static const struct field extension[] = {
    {"service", .parse = parse_text, .flags = FIELD_SHORT | FIELD_REQUIRED},
    {"file", .parse = parse_text},
    {0},
};

static const struct field healthcheck[] = {
    {"test", .parse = parse_health_command, .flags = FIELD_WORDS},
    {"interval", .parse = parse_duration, .flags = FIELD_KEEP_ZERO},
    {"timeout", .parse = parse_duration, .flags = FIELD_KEEP_ZERO},
    {"retries", .parse = parse_integer, .flags = FIELD_KEEP_ZERO},
    {"start_period", .parse = parse_duration, .flags = FIELD_KEEP_ZERO},
    {"start_interval", .parse = parse_duration, .flags = FIELD_KEEP_ZERO},
    {"disable", .parse = parse_boolean},
    {0},
};

static const struct field hook[] = {
    {"command", .parse = parse_command, .flags = FIELD_WORDS},
    {"environment", .parse = parse_text, .flags = FIELD_MAP | FIELD_KEEP_NULL},
    {"privileged", .parse = parse_boolean},
    {"user", .parse = parse_text},
    {"working_dir", .parse = parse_text},
    {0},
};

static const struct field logging[] = {
    {"driver", .parse = parse_text},
    {"options", .parse = parse_text, .flags = FIELD_MAP},
    {0},
};

static const struct field attachment[] = {
    {"aliases", .parse = parse_text, .flags = FIELD_LIST},
    {"driver_opts", .parse = parse_text, .flags = FIELD_MAP},
    {"gw_priority", .parse = parse_integer},
    {"interface_name", .parse = parse_text},
    {"ipv4_address", .parse = parse_text},
    {"ipv6_address", .parse = parse_text},
    {"link_local_ips", .parse = parse_text, .flags = FIELD_LIST},
    {"mac_address", .parse = parse_text},
    {"priority", .parse = parse_integer},
    {0},
};

static const struct field port[] = {
    {"name", .parse = parse_text},
    {"mode", .parse = parse_text, .fallback = "ingress"},
    {"host_ip", .parse = parse_text, .flags = FIELD_IDENTIFIES},
    {"target", .parse = parse_integer, .flags = FIELD_REQUIRED | FIELD_IDENTIFIES},
    {"published", .parse = parse_text, .flags = FIELD_IDENTIFIES},
    {"protocol", .parse = parse_text, .flags = FIELD_IDENTIFIES, .fallback = "tcp"},
    {"app_protocol", .parse = parse_text},
    {0},
};

static const struct field bind_options[] = {
    {"create_host_path", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"propagation", .parse = parse_text},
    {"recursive", .parse = parse_text},
    {"selinux", .parse = parse_text},
    {0},
};

static const struct field volume_options[] = {
    {"labels", .parse = parse_text, .flags = FIELD_MAP},
    {"nocopy", .parse = parse_boolean},
    {"subpath", .parse = parse_text},
    {0},
};

static const struct field tmpfs_options[] = {
    {"size", .parse = parse_bytes},
    {"mode", .parse = parse_integer},
    {0},
};

static const struct field mount[] = {
    {"type", .parse = parse_text, .flags = FIELD_REQUIRED},
    {"source", .parse = parse_text},
    {"target", .parse = parse_text, .flags = FIELD_REQUIRED | FIELD_IDENTIFIES},
    {"read_only", .parse = parse_boolean},
    {"consistency", .parse = parse_text},
    {"bind", .fields = bind_options, .flags = FIELD_KEEP_ZERO},
    {"volume", .fields = volume_options, .flags = FIELD_KEEP_ZERO},
    {"tmpfs", .fields = tmpfs_options, .flags = FIELD_KEEP_ZERO},
    {"image", .parse = NULL},
    {0},
};

static const struct field service[] = {
    {"annotations", .parse = parse_text, .flags = FIELD_MAP},
    {"attach", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"blkio_config", .parse = NULL},
    {"build", .fields = build},
    {"cap_add", .parse = parse_text, .flags = FIELD_LIST},
    {"cap_drop", .parse = parse_text, .flags = FIELD_LIST},
    {"cgroup", .parse = parse_text},
    {"cgroup_parent", .parse = parse_text},
    {"command", .parse = parse_command, .flags = FIELD_WORDS | FIELD_KEEP_ZERO},
    {"configs", .fields = file_reference, .flags = FIELD_LIST},
    {"container_name", .parse = parse_text},
    {"cpu_count", .parse = parse_integer},
    {"cpu_percent", .parse = parse_number},
    {"cpu_period", .parse = parse_integer},
    {"cpu_quota", .parse = parse_integer},
    {"cpu_rt_period", .parse = parse_integer},
    {"cpu_rt_runtime", .parse = parse_integer},
    {"cpu_shares", .parse = parse_integer},
    {"cpus", .parse = parse_number},
    {"cpuset", .parse = parse_text},
    {"credential_spec", .parse = NULL},
    {"depends_on", .fields = dependency, .flags = FIELD_MAP},
    {"deploy", .fields = deploy, .flags = FIELD_KEEP_ZERO},
    {"develop", .parse = NULL},
    {"device_cgroup_rules", .parse = parse_text, .flags = FIELD_LIST},
    {"devices", .parse = parse_device, .fields = device, .flags = FIELD_LIST},
    {"x-cais-failover", .parse = parse_duration, .flags = FIELD_KEEP_ZERO},
    {"x-cais-replicated", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"x-cais-stateless", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"dns", .parse = parse_text, .flags = FIELD_LIST},
    {"dns_opt", .parse = parse_text, .flags = FIELD_LIST},
    {"dns_search", .parse = parse_text, .flags = FIELD_LIST},
    {"domainname", .parse = parse_text},
    {"entrypoint", .parse = parse_command, .flags = FIELD_WORDS | FIELD_KEEP_ZERO},
    {"env_file", .fields = env_file, .flags = FIELD_LIST},
    {"environment", .parse = parse_text, .flags = FIELD_MAP | FIELD_KEEP_NULL},
    {"expose", .parse = parse_text, .flags = FIELD_LIST},
    {"extends", .fields = extension},
    {"external_links", .parse = parse_text, .flags = FIELD_LIST},
    {"extra_hosts", .parse = parse_host, .flags = FIELD_LIST},
    {"gpus", .parse = parse_gpus, .fields = device_request, .flags = FIELD_LIST},
    {"group_add", .parse = parse_text, .flags = FIELD_LIST},
    {"healthcheck", .fields = healthcheck, .flags = FIELD_KEEP_ZERO},
    {"hostname", .parse = parse_text},
    {"image", .parse = parse_text},
    {"init", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"ipc", .parse = parse_text},
    {"isolation", .parse = parse_text},
    {"label_file", .parse = parse_path, .flags = FIELD_LIST},
    {"labels", .parse = parse_text, .flags = FIELD_MAP},
    {"links", .parse = parse_text, .flags = FIELD_LIST},
    {"logging", .fields = logging, .flags = FIELD_KEEP_ZERO},
    {"mac_address", .parse = parse_text},
    {"mem_limit", .parse = parse_bytes},
    {"mem_reservation", .parse = parse_bytes},
    {"mem_swappiness", .parse = parse_bytes},
    {"memswap_limit", .parse = parse_bytes},
    {"models", .parse = NULL},
    {"network_mode", .parse = parse_text},
    {"networks", .fields = attachment, .flags = FIELD_MAP | FIELD_KEEP_NULL},
    {"oom_kill_disable", .parse = parse_boolean},
    {"oom_score_adj", .parse = parse_integer},
    {"pid", .parse = parse_text},
    {"pids_limit", .parse = parse_integer},
    {"platform", .parse = parse_text},
    {"ports", .parse = parse_ports, .fields = port, .flags = FIELD_LIST},
    {"post_start", .fields = hook, .flags = FIELD_LIST},
    {"pre_start", .parse = NULL},
    {"pre_stop", .fields = hook, .flags = FIELD_LIST},
    {"privileged", .parse = parse_boolean},
    {"profiles", .parse = parse_text, .flags = FIELD_LIST},
    {"provider", .parse = NULL},
    {"pull_policy", .parse = parse_text},
    {"pull_refresh_after", .parse = parse_text},
    {"read_only", .parse = parse_boolean},
    {"restart", .parse = parse_text},
    {"runtime", .parse = parse_text},
    {"scale", .parse = parse_integer, .flags = FIELD_KEEP_ZERO},
    {"secrets", .fields = file_reference, .flags = FIELD_LIST},
    {"security_opt", .parse = parse_text, .flags = FIELD_LIST},
    {"shm_size", .parse = parse_bytes},
    {"stdin_open", .parse = parse_boolean},
    {"stop_grace_period", .parse = parse_duration, .flags = FIELD_KEEP_ZERO},
    {"stop_signal", .parse = parse_text},
    {"storage_opt", .parse = parse_text, .flags = FIELD_MAP},
    {"sysctls", .parse = parse_text, .flags = FIELD_MAP},
    {"tmpfs", .parse = parse_text, .flags = FIELD_LIST},
    {"tty", .parse = parse_boolean},
    {"ulimits", .parse = parse_integer, .fields = ulimit, .flags = FIELD_MAP},
    {"use_api_socket", .parse = parse_boolean},
    {"user", .parse = parse_text},
    {"userns_mode", .parse = parse_text},
    {"uts", .parse = parse_text},
    {"volumes", .parse = parse_mount, .fields = mount, .flags = FIELD_LIST},
    {"volumes_from", .parse = parse_text, .flags = FIELD_LIST},
    {"working_dir", .parse = parse_text},
    {0},
};

static const struct field external[] = {
    {"name", .parse = parse_text, .flags = FIELD_REQUIRED},
    {0},
};

static const struct field network[] = {
    {"name", .parse = parse_text},
    {"attachable", .parse = parse_boolean},
    {"driver", .parse = parse_text},
    {"driver_opts", .parse = parse_text, .flags = FIELD_MAP},
    {"enable_ipv4", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"enable_ipv6", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"external", .parse = parse_boolean, .fields = external},
    {"internal", .parse = parse_boolean},
    {"ipam", .parse = NULL},
    {"labels", .parse = parse_text, .flags = FIELD_MAP},
    {0},
};

static const struct field volume[] = {
    {"x-cais-cache", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"x-cais-size", .parse = parse_bytes, .flags = FIELD_KEEP_ZERO},
    {"x-cais-pool", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"name", .parse = parse_text},
    {"driver", .parse = parse_text},
    {"driver_opts", .parse = parse_text, .flags = FIELD_MAP},
    {"external", .parse = parse_boolean, .fields = external},
    {"labels", .parse = parse_text, .flags = FIELD_MAP},
    {0},
};

static const struct field file[] = {
    {"name", .parse = parse_text},
    {"content", .parse = parse_text, .flags = FIELD_KEEP_ZERO},
    {"driver", .parse = parse_text},
    {"driver_opts", .parse = parse_text, .flags = FIELD_MAP},
    {"environment", .parse = parse_text},
    {"external", .parse = parse_boolean, .fields = external},
    {"file", .parse = parse_path},
    {"labels", .parse = parse_text, .flags = FIELD_MAP},
    {"template_driver", .parse = parse_text},
    {0},
};

static const struct field inclusion[] = {
    {"path", .parse = parse_text, .flags = FIELD_SHORT | FIELD_REQUIRED | FIELD_LIST},
    {"env_file", .parse = parse_text, .flags = FIELD_LIST},
    {"project_directory", .parse = parse_text},
    {0},
};

static const struct field root[] = {
    {"name", .parse = parse_text},
    {"version", .parse = parse_text},
    {"include", .fields = inclusion, .flags = FIELD_LIST},
    {"models", .parse = NULL},
    {"x-cais-pool", .parse = parse_boolean, .flags = FIELD_KEEP_ZERO},
    {"services", .fields = service, .flags = FIELD_MAP},
    {"networks", .fields = network, .flags = FIELD_MAP},
    {"volumes", .fields = volume, .flags = FIELD_MAP},
    {"secrets", .fields = file, .flags = FIELD_MAP},
    {"configs", .fields = file, .flags = FIELD_MAP},
    {0},
};

const struct field schema_root = {.fields = root};
