#include <string.h>

#include "server/worker/oci/oci_config.h"

#if defined(__x86_64__)
static const char architecture[] = "amd64", kernel_name[] = "SCMP_ARCH_X86_64";
#elif defined(__aarch64__)
static const char architecture[] = "arm64", kernel_name[] = "SCMP_ARCH_AARCH64";
#elif defined(__riscv)
static const char architecture[] = "riscv64", kernel_name[] = "SCMP_ARCH_RISCV64";
#else
#error "name this processor as seccomp profiles and libseccomp do"
#endif

static bool list_contains(const json_t *list, const char *text)
{
    size_t at;
    json_t *item;

    json_array_foreach(list, at, item) if (json_is_string(item) &&
                                           !strcmp(json_string_value(item), text)) return true;
    return false;
}

static size_t count_shared(const json_t *a, const json_t *b)
{
    size_t at, count = 0;
    json_t *item;

    json_array_foreach(a, at, item) count +=
        json_is_string(item) && list_contains(b, json_string_value(item));
    return count;
}

/* Return whether a rule applies. A rule may require an architecture and a set of capabilities, and
 * exclude others. */
static bool rule_applies(const json_t *rule, const json_t *capabilities)
{
    const json_t *includes = json_object_get(rule, "includes");
    const json_t *excludes = json_object_get(rule, "excludes");
    const json_t *needed = json_object_get(includes, "caps");
    const json_t *architectures = json_object_get(includes, "arches");

    return count_shared(needed, capabilities) == json_array_size(needed) &&
           (json_array_size(architectures) == 0 || list_contains(architectures, architecture)) &&
           count_shared(json_object_get(excludes, "caps"), capabilities) == 0 &&
           !list_contains(json_object_get(excludes, "arches"), architecture);
}

static void copy_member(json_t *to, const json_t *from, const char *name)
{
    json_t *value = json_object_get(from, name);

    if (value && !json_is_null(value))
        json_object_set(to, name, value);
}

static json_t *new_rule(const json_t *from)
{
    static const char *const members[] = {"names", "action", "args", "errnoRet"};
    json_t *rule = json_object();

    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        copy_member(rule, from, members[i]);
    return rule;
}

json_t *oci_seccomp_new(const json_t *profile, const json_t *capabilities)
{
    json_t *seccomp = json_pack("{s:[s]}", "architectures", kernel_name);
    json_t *rules = json_array();
    json_t *rule;
    size_t at;

    copy_member(seccomp, profile, "defaultAction");
    copy_member(seccomp, profile, "defaultErrnoRet");
    json_array_foreach(json_object_get(profile, "syscalls"), at,
                       rule) if (rule_applies(rule, capabilities))
        json_array_append_new(rules, new_rule(rule));
    json_object_set_new(seccomp, "syscalls", rules);
    return seccomp;
}
