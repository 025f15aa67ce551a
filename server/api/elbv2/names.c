#include "server/api/elbv2/names.h"

#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/model/arn/arn.h"

enum { PARTS_MAX = 6 };

static bool is_network(const State__LoadBalancer *balancer)
{
    return balancer->spec && balancer->spec->type &&
           strcmp(balancer->spec->type, BALANCER_NETWORK) == 0;
}

static const char *name_of(const State__LoadBalancer *balancer)
{
    return balancer->spec && balancer->spec->name ? balancer->spec->name : "";
}

char *balancer_path(const State__LoadBalancer *balancer)
{
    return mem_format("%s/%s/%s", is_network(balancer) ? "net" : "app", name_of(balancer),
                      balancer->id);
}

static char *arn(const State__Settings *settings, const char *kind, const char *path)
{
    return mem_format("arn:aws:elasticloadbalancing:%s:%s:%s/%s", settings->region,
                      settings->account, kind, path);
}

char *balancer_arn(const State__Settings *settings, const State__LoadBalancer *balancer)
{
    scope(text_free) char *path = balancer_path(balancer);

    return arn(settings, "loadbalancer", path);
}

char *balancer_dns_name(const State__Settings *settings, const State__LoadBalancer *balancer)
{
    const char *scheme = balancer->spec ? balancer->spec->scheme : NULL;

    return mem_format("%s%s-%s.%s." BALANCER_DOMAIN,
                      scheme && strcmp(scheme, "internal") == 0 ? "internal-" : "",
                      name_of(balancer), balancer->id, settings->region);
}

char *listener_arn(const State__Settings *settings, const State__LoadBalancer *balancer,
                   const State__Listener *listener)
{
    scope(text_free) char *path = balancer_path(balancer);
    scope(text_free) char *full_path = mem_format("%s/%s", path, listener->id);

    return arn(settings, "listener", full_path);
}

char *rule_arn(const State__Settings *settings, const State__LoadBalancer *balancer,
               const State__Listener *listener, const char *rule_id)
{
    scope(text_free) char *path = balancer_path(balancer);
    scope(text_free) char *full_path = mem_format("%s/%s/%s", path, listener->id, rule_id);

    return arn(settings, "listener-rule", full_path);
}

static char *group_name_and_id(const State__TargetGroup *group)
{
    return mem_format("%s/%s", group->spec && group->spec->name ? group->spec->name : "",
                      group->id);
}

char *target_group_arn(const State__Settings *settings, const State__TargetGroup *group)
{
    scope(text_free) char *path = group_name_and_id(group);

    return arn(settings, "targetgroup", path);
}

char *target_group_path(const State__TargetGroup *group)
{
    scope(text_free) char *path = group_name_and_id(group);

    return mem_format("targetgroup/%s", path);
}

char *default_rule_id(const State__Listener *listener)
{
    size_t len = strlen(listener->id);
    char *id = mem_string(listener->id);

    /* Reverse the listener's id to get a distinct one. */
    for (size_t i = 0; i < len / 2; i++) {
        char first = id[i];

        id[i] = id[len - 1 - i];
        id[len - 1 - i] = first;
    }
    return id;
}

/* ---- parsing */

struct part {
    const char *at;
    size_t len;
};

/* Split at slashes and return the number of parts, or PARTS_MAX + 1 if there are too many. */
static size_t split(const char *text, struct part parts[PARTS_MAX])
{
    size_t count = 0;

    for (;;) {
        size_t len = strcspn(text, "/");

        if (count == PARTS_MAX)
            return PARTS_MAX + 1;
        parts[count++] = (struct part){text, len};
        if (text[len] == '\0')
            return count;
        text += len + 1;
    }
}

static bool part_is(struct part part, const char *word)
{
    return part.len == strlen(word) && memcmp(part.at, word, part.len) == 0;
}

static bool parse_id(struct part part, char out[BALANCING_ID_CHARS + 1])
{
    if (part.len != BALANCING_ID_CHARS ||
        strspn(part.at, "0123456789abcdef") < (size_t)BALANCING_ID_CHARS)
        return false;
    memcpy(out, part.at, part.len);
    out[part.len] = '\0';
    return true;
}

static bool parse_name(struct part part, char out[BALANCING_NAME_CHARS + 1])
{
    if (part.len == 0 || part.len > BALANCING_NAME_CHARS)
        return false;
    memcpy(out, part.at, part.len);
    out[part.len] = '\0';
    return true;
}

struct balancing_arn balancing_arn_parse(const char *text)
{
    static const struct {
        const char *word;
        enum balancing_kind kind;
        size_t parts;
    } kinds[] = {
        {"loadbalancer", BALANCING_BALANCER, 4},
        {"listener", BALANCING_LISTENER, 5},
        {"listener-rule", BALANCING_RULE, 6},
        {"targetgroup", BALANCING_GROUP, 3},
    };
    const struct balancing_arn none = {0};
    struct balancing_arn out = {0};
    const char *resource = text ? arn_resource_part(text, "elasticloadbalancing") : NULL;
    struct part parts[PARTS_MAX] = {{0}};
    size_t count = resource ? split(resource, parts) : 0, at = 1;

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (count == kinds[i].parts && part_is(parts[0], kinds[i].word))
            out.kind = kinds[i].kind;
    if (out.kind == BALANCING_NONE)
        return none;
    if (out.kind != BALANCING_GROUP) {
        out.is_network = part_is(parts[at], "net");
        if (!out.is_network && !part_is(parts[at], "app"))
            return none;
        at++;
    }
    if (!parse_name(parts[at], out.name) || !parse_id(parts[at + 1], out.id) ||
        (count > at + 2 && !parse_id(parts[at + 2], out.listener_id)) ||
        (count > at + 3 && !parse_id(parts[at + 3], out.rule_id)))
        return none;
    return out;
}

bool balancing_label_parse(const char *text, struct balancing_label *out)
{
    struct balancing_label label = {.balancer.kind = BALANCING_BALANCER,
                                    .group.kind = BALANCING_GROUP};
    struct part parts[PARTS_MAX] = {{0}};

    if (!text || split(text, parts) != PARTS_MAX || !part_is(parts[0], "app") ||
        !part_is(parts[3], "targetgroup") || !parse_name(parts[1], label.balancer.name) ||
        !parse_id(parts[2], label.balancer.id) || !parse_name(parts[4], label.group.name) ||
        !parse_id(parts[5], label.group.id))
        return false;
    *out = label;
    return true;
}
