#include "proto/task/capability.h"

#include <string.h>
#include <strings.h>

static const char all_keyword[] = "CAP_ALL";

static const char *const docker_defaults[] = {
    "CAP_AUDIT_WRITE", "CAP_CHOWN",   "CAP_DAC_OVERRIDE", "CAP_FOWNER",           "CAP_FSETID",
    "CAP_KILL",        "CAP_MKNOD",   "CAP_NET_RAW",      "CAP_NET_BIND_SERVICE", "CAP_SETFCAP",
    "CAP_SETGID",      "CAP_SETPCAP", "CAP_SETUID",       "CAP_SYS_CHROOT",       NULL};

/* Capabilities beyond Docker's defaults that work in a user namespace. Of the defaults, CAP_MKNOD
 * does not. */
static const char *const namespaced[] = {"CAP_DAC_READ_SEARCH", "CAP_IPC_OWNER",  "CAP_NET_ADMIN",
                                         "CAP_NET_BROADCAST",   "CAP_SYS_PTRACE", NULL};

static const char *const all[] = {
    "CAP_AUDIT_CONTROL",   "CAP_AUDIT_READ",   "CAP_AUDIT_WRITE",
    "CAP_BLOCK_SUSPEND",   "CAP_BPF",          "CAP_CHECKPOINT_RESTORE",
    "CAP_CHOWN",           "CAP_DAC_OVERRIDE", "CAP_DAC_READ_SEARCH",
    "CAP_FOWNER",          "CAP_FSETID",       "CAP_IPC_LOCK",
    "CAP_IPC_OWNER",       "CAP_KILL",         "CAP_LEASE",
    "CAP_LINUX_IMMUTABLE", "CAP_MAC_ADMIN",    "CAP_MAC_OVERRIDE",
    "CAP_MKNOD",           "CAP_NET_ADMIN",    "CAP_NET_BIND_SERVICE",
    "CAP_NET_BROADCAST",   "CAP_NET_RAW",      "CAP_PERFMON",
    "CAP_SETFCAP",         "CAP_SETGID",       "CAP_SETPCAP",
    "CAP_SETUID",          "CAP_SYSLOG",       "CAP_SYS_ADMIN",
    "CAP_SYS_BOOT",        "CAP_SYS_CHROOT",   "CAP_SYS_MODULE",
    "CAP_SYS_NICE",        "CAP_SYS_PACCT",    "CAP_SYS_PTRACE",
    "CAP_SYS_RAWIO",       "CAP_SYS_RESOURCE", "CAP_SYS_TIME",
    "CAP_SYS_TTY_CONFIG",  "CAP_WAKE_ALARM",   NULL,
};

const char *const *capability_all(void)
{
    return all;
}

/* Compare a name as in ECS, "SYS_PTRACE", with the kernel's, "CAP_SYS_PTRACE". */
static bool is_same(const char *name, const char *capability)
{
    return !strcasecmp(name, capability) || !strcasecmp(name, capability + strlen("CAP_"));
}

static bool is_in(const char *const *list, const char *name)
{
    for (; *list; list++)
        if (is_same(name, *list))
            return true;
    return false;
}

bool capability_is_known(const char *name)
{
    return is_in(all, name) || is_same(name, all_keyword);
}

static bool list_contains(char *const *list, size_t count, const char *capability)
{
    for (size_t i = 0; i < count; i++)
        if (is_same(list[i], capability))
            return true;
    return false;
}

bool capability_is_granted(const Ecs__ContainerDefinition *definition, const char *capability)
{
    const Ecs__LinuxParameters *parameters = definition->linux_parameters;
    const Ecs__KernelCapabilities *requested = parameters ? parameters->capabilities : NULL;

    if (requested && list_contains(requested->add, requested->n_add, capability))
        return true;
    if (requested && (list_contains(requested->drop, requested->n_drop, capability) ||
                      list_contains(requested->drop, requested->n_drop, all_keyword)))
        return false;
    return definition->privileged || is_in(docker_defaults, capability) ||
           (requested && list_contains(requested->add, requested->n_add, all_keyword));
}

bool capability_needs_host(const Ecs__ContainerDefinition *definition)
{
    const Ecs__LinuxParameters *parameters = definition->linux_parameters;
    const Ecs__KernelCapabilities *requested = parameters ? parameters->capabilities : NULL;

    for (size_t i = 0; requested && i < requested->n_add; i++)
        if (is_same(requested->add[i], "CAP_MKNOD") ||
            !(is_in(docker_defaults, requested->add[i]) || is_in(namespaced, requested->add[i])))
            return true;
    return false;
}

bool capability_is_added(const Ecs__ContainerDefinition *definition, const char *capability)
{
    Ecs__ContainerDefinition unprivileged = *definition;

    unprivileged.privileged = false;
    return capability_is_granted(&unprivileged, capability) && !is_in(docker_defaults, capability);
}

const char *capability_short_name(const char *name)
{
    for (const char *const *at = all; *at; at++)
        if (is_same(name, *at))
            return *at + strlen("CAP_");
    return NULL;
}
