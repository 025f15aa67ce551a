#include "server/model/task/container_names.h"

#include <ctype.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"

const char *container_names_label(const Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < container->n_docker_labels; i++)
        if (text_equals(container->docker_labels[i]->key, CONTAINER_NAMES_LABEL))
            return container->docker_labels[i]->value ? container->docker_labels[i]->value : "";
    return NULL;
}

bool container_names_are_valid(const char *label)
{
    for (const char *at = label; *at; at++)
        if (!isalnum((unsigned char)*at) && !strchr("-_.,", *at))
            return false;
    return *label && *label != ',' && !strstr(label, ",,") && !text_ends_with(label, ",") &&
           strlen(label) <= CONTAINER_NAMES_CHARS;
}

static bool is_in_block(uint32_t address, uint32_t first, unsigned prefix)
{
    return (address ^ first) >> (32 - prefix) == 0;
}

bool address_can_be_fixed(uint32_t address)
{
    return (is_in_block(address, 0x0a000000, 8) && !is_in_block(address, 0x0a400000, 10)) ||
           is_in_block(address, 0xac100000, 12) || is_in_block(address, 0xc0a80000, 16);
}

bool container_name_is_fixed_address(const char *name, uint32_t *out)
{
    return isdigit((unsigned char)*name) && ipv4_parse(name, out) && address_can_be_fixed(*out);
}

static size_t split(const char *label, char ***out)
{
    scope(text_free) char *list = mem_string(label);
    size_t count = 0;

    for (char *rest = list, *name; (name = strsep(&rest, ","));) {
        *out = mem_resize(*out, count + 1, sizeof **out);
        (*out)[count++] = mem_string(name);
    }
    return count;
}

size_t container_names_of(Ecs__ContainerDefinition *const *containers, size_t count, char ***out)
{
    *out = NULL;
    for (size_t i = 0; i < count; i++) {
        const char *label = container_names_label(containers[i]);

        if (label && container_names_are_valid(label))
            return split(label, out);
    }
    return 0;
}
