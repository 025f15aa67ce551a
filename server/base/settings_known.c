/* The names of all settings. All programs share one file and one environment. */
#include <ctype.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "server/base/settings.h"

/* Settings of cais manager, cais worker and the operator commands. */
static const char *const names[] = {
    "access-point",
    "account",
    "address",
    "advertise",
    "allow-capabilities",
    "allow-devices",
    "allow-host-namespaces",
    "allow-host-paths",
    "any-key",
    "api-certificate",
    "api-key",
    "api-names",
    "api-port",
    "attribute",
    "audit-mb",
    "authority",
    "backup-copy",
    "backup-copy-timeout",
    "backup-dir",
    "backup-keep",
    "backup-key",
    "backup-rclone-config",
    "backup-schedule",
    "balancer",
    "balancer-ipv6",
    "bind",
    "bootstrap",
    "capacity-command",
    "capacity-in-after-ms",
    "capacity-provider",
    "capacity-timeout-ms",
    "certificate-life",
    "cgroup",
    "check",
    "cluster",
    "config",
    "cpu",
    "decipher",
    "dir",
    "disk-key",
    "disk-key-command",
    "dns-port",
    "election-timeout-ms",
    "ended-logs",
    "endpoint",
    "environment-files",
    "experiment-limit",
    "fault-injection",
    "file-system",
    "healthy-after-ms",
    "heartbeat-ms",
    "https-only",
    "image-free",
    "image-keep",
    "image-limit-gb",
    "image-pull",
    "image-pulls",
    "insecure-registry",
    "join",
    "lab-file-systems",
    "lab-panel",
    "logs-mb",
    "manager-lost-ms",
    "managers",
    "map-mb",
    "max-level",
    "memory",
    "metrics-every-ms",
    "metrics-mb",
    "name",
    "new-authority",
    "notify",
    "notify-url",
    "oci-runtime",
    "old-disk-key",
    "overlay",
    "overlay-port",
    "peer-port",
    "privileged",
    "profile",
    "prometheus",
    "prometheus-authority",
    "prometheus-job",
    "prometheus-login",
    "prometheus-token",
    "public-addresses",
    "recover",
    "region",
    "registry",
    "registry-auth",
    "registry-authority",
    "registry-login",
    "registry-name",
    "resource",
    "rpc-port",
    "runtime",
    "s3",
    "s3-authority",
    "s3-keys",
    "scale-in-after-ms",
    "scale-out-after-ms",
    "secrets",
    "security-groups",
    "smtp",
    "smtp-from",
    "smtp-login",
    "test-commit-delay-ms",
    "token",
    "token-file",
    "user-namespaces",
    "voters",
    "worker-lost-ms",
    "zone",
    NULL,
};

/* Other CAIS_* variables, used by tasks, the lab and the project's tests. */
static const char *const variables[] = {
    "CAIS_BROWSER_TOOLS",
    "CAIS_CLOCK_AHEAD_S",
    "CAIS_CONTAINER",
    "CAIS_ENDPOINT",
    "CAIS_HISTORIES",
    "CAIS_INJECT",
    "CAIS_INJECT_ON",
    "CAIS_INJECT_TOLD",
    "CAIS_INJECT_UNDER",
    "CAIS_INJECT_WHEN",
    "CAIS_JAVASCRIPT",
    "CAIS_KILL_ROUNDS",
    "CAIS_LAB_DIR",
    "CAIS_LAB_MEMBER",
    "CAIS_LOGS",
    "CAIS_MODE",
    "CAIS_NEW_PYTHON",
    "CAIS_PATIENCE",
    "CAIS_RECORD_TO",
    "CAIS_RECORD_UNDER",
    "CAIS_REQUESTS",
    "CAIS_REQUESTS_OF",
    "CAIS_REQUESTS_TRANSCRIPT",
    "CAIS_REQUESTS_TOLD",
    "CAIS_SEAWEEDFS",
    "CAIS_SEED",
    "CAIS_SERVICE",
    "CAIS_SIM_BUILD",
    "CAIS_TASK_ARN",
    "CAIS_TASK_ID",
    "CAIS_TERRAFORM",
    "CAIS_USER",
    "CAIS_VM_ALONE",
    NULL,
};

bool settings_is_known(const char *name)
{
    return text_in_list(name, names);
}

char *settings_variable(const char *name)
{
    char *variable = mem_format("CAIS_%s", name);

    for (char *c = variable; *c; c++)
        *c = *c == '-' ? '_' : (char)toupper((unsigned char)*c);
    return variable;
}

bool settings_is_known_variable(const char *variable)
{
    for (size_t i = 0; names[i]; i++) {
        scope(text_free) char *known = settings_variable(names[i]);

        if (strcmp(known, variable) == 0)
            return true;
    }
    return text_in_list(variable, variables);
}
