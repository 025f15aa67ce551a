#include "server/model/task/capability.h"

#include <linux/capability.h>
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

/* clang-format off */
#define EACH_CAPABILITY(X) \
    X(CAP_AUDIT_CONTROL) X(CAP_AUDIT_READ) X(CAP_AUDIT_WRITE) \
    X(CAP_BLOCK_SUSPEND) X(CAP_BPF) X(CAP_CHECKPOINT_RESTORE) \
    X(CAP_CHOWN) X(CAP_DAC_OVERRIDE) X(CAP_DAC_READ_SEARCH) \
    X(CAP_FOWNER) X(CAP_FSETID) X(CAP_IPC_LOCK) \
    X(CAP_IPC_OWNER) X(CAP_KILL) X(CAP_LEASE) \
    X(CAP_LINUX_IMMUTABLE) X(CAP_MAC_ADMIN) X(CAP_MAC_OVERRIDE) \
    X(CAP_MKNOD) X(CAP_NET_ADMIN) X(CAP_NET_BIND_SERVICE) \
    X(CAP_NET_BROADCAST) X(CAP_NET_RAW) X(CAP_PERFMON) \
    X(CAP_SETFCAP) X(CAP_SETGID) X(CAP_SETPCAP) \
    X(CAP_SETUID) X(CAP_SYSLOG) X(CAP_SYS_ADMIN) \
    X(CAP_SYS_BOOT) X(CAP_SYS_CHROOT) X(CAP_SYS_MODULE) \
    X(CAP_SYS_NICE) X(CAP_SYS_PACCT) X(CAP_SYS_PTRACE) \
    X(CAP_SYS_RAWIO) X(CAP_SYS_RESOURCE) X(CAP_SYS_TIME) \
    X(CAP_SYS_TTY_CONFIG) X(CAP_WAKE_ALARM)
/* clang-format on */
#define NAME_OF(capability)   #capability,
#define NUMBER_OF(capability) capability,

static const char *const all[] = {EACH_CAPABILITY(NAME_OF) NULL};
static const unsigned char numbers[] = {EACH_CAPABILITY(NUMBER_OF)};

const char *const *capability_all(void)
{
    return all;
}

unsigned capability_number(size_t index)
{
    return numbers[index];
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
