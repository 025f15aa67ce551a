#include "server/cli/compose/read/short_forms.h"

#include <arpa/inet.h>
#include <ctype.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/base/url.h"

enum { PORT_BYTES = 256 }; /* Roughly the memory of a port in the model. */

/* ---- ports */

struct range {
    uint64_t first, last;
};

static bool range_parse(const char *text, struct range *out)
{
    const char *rest = number_scan(text, 0, UINT16_MAX, &out->first);

    out->last = out->first;
    return rest &&
           (!*rest || (*rest == '-' && number_parse(rest + 1, out->first, UINT16_MAX, &out->last)));
}

/* Remove the part after the last colon from `text`, and return it. */
static const char *pop_part(struct project *project, char *text)
{
    char *colon = strrchr(text, ':');
    const char *part = pool_format(project, "%s", colon ? colon + 1 : text);

    *(colon ? colon : text) = '\0';
    return part;
}

static const char *without_brackets(struct project *project, const char *address)
{
    if (*address != '[' || !text_ends_with(address, "]"))
        return address;
    return pool_format(project, "%.*s", (int)strlen(address) - 2, address + 1);
}

static bool is_address(const char *text)
{
    struct in6_addr address;

    return inet_pton(strchr(text, ':') ? AF_INET6 : AF_INET, text, &address) == 1;
}

static const char *protocol_of(const char *suffix)
{
    static const char *const protocols[] = {"tcp", "udp", "sctp"};

    for (size_t i = 0; i < sizeof protocols / sizeof *protocols; i++)
        if (!suffix || strcasecmp(suffix + 1, protocols[i]) == 0)
            return protocols[i];
    return NULL;
}

json_t *parse_ports(struct project *project, const char *origin, const char *text)
{
    scope(text_free) char *rest = mem_format("%.*s", (int)strcspn(text, "/"), text);
    const char *protocol = protocol_of(strchr(text, '/'));
    const char *target = pop_part(project, rest);
    const char *published = pop_part(project, rest);
    const char *address = without_brackets(project, rest);
    json_t *ports = pool_pack(project, "[]");
    struct range inner = {0}, outer = {0};
    uint64_t span;

    if (!protocol || !range_parse(target, &inner) ||
        (*published && !range_parse(published, &outer)) || (*address && !is_address(address)))
        return project_error(project, origin,
                             "must be [[ADDRESS:]PUBLISHED:]PORT[/PROTOCOL], not \"%.80s\"", text);
    span = inner.last - inner.first;
    if (*published && span > 0 && outer.last - outer.first != span)
        return project_error(project, origin, "the ranges in %s must be equally long", text);
    for (uint64_t i = 0; i <= span && project_expand(project, origin, PORT_BYTES); i++) {
        if (*published && (span > 0 || outer.first == outer.last))
            published = pool_format(project, "%d", (int)(outer.first + i));
        json_array_append_new(
            ports, json_pack("{s:s*, s:i, s:s*, s:s}", "host_ip", *address ? address : NULL,
                             "target", (int)(inner.first + i), "published",
                             *published ? published : NULL, "protocol", protocol));
    }
    return ports;
}

/* ---- mounts */

static void set_mount_option(struct project *project, const char *origin, json_t *mount,
                             const char *option)
{
    static const char *const propagations[] = {"private", "shared", "slave", NULL};

    if (strcmp(option, "ro") == 0)
        set_add(mount, "read_only");
    else if (strcmp(option, "rw") == 0)
        json_object_del(mount, "read_only");
    else if (strcmp(option, "nocopy") == 0)
        set_add(ensure_object(mount, "volume"), "nocopy");
    else if (strcasecmp(option, "z") == 0)
        set_text(ensure_object(mount, "bind"), "selinux", option);
    else if (text_in_list(option + (*option == 'r'), propagations))
        set_text(ensure_object(mount, "bind"), "propagation", option);
    else
        project_note(project, origin, "the option %s has no effect, as in Docker", option);
}

json_t *parse_mount(struct project *project, const char *origin, const char *text)
{
    json_t *parts = pool_split(project, text, ':'), *mount;
    const size_t count = json_array_size(parts);
    const char *type = count > 1 && strchr("./~", *text) ? "bind" : "volume";

    if (count > 3 || array_contains(parts, pool_pack(project, "s", "")))
        return project_error(project, origin, "must be [SOURCE:]TARGET[:OPTIONS], not \"%.200s\"",
                             text);
    mount = pool_pack(project, "{s:s, s:s*, s:O, s:{}}", "type", type, "source",
                      count > 1 ? text_at(parts, "0") : NULL, "target",
                      json_array_get(parts, count > 1), type);
    if (strlen(text) <= 2) /* Docker does not parse these. */
        json_object_del(mount, "volume");
    if (count == 3)
        foreach_item (option, pool_split(project, text_at(parts, "2"), ','))
            set_mount_option(project, origin, mount, json_string_value(option));
    return mount;
}

json_t *parse_device(struct project *project, const char *origin, const char *text)
{
    json_t *parts = pool_split(project, text, ':');
    const size_t count = json_array_size(parts);

    if (count > 3)
        return project_error(project, origin, "must be SOURCE[:TARGET[:PERMISSIONS]]");
    return pool_pack(project, "{s:s, s:O, s:s}", "source", text_at(parts, "0"), "target",
                     json_array_get(parts, count > 1), "permissions",
                     count > 2 ? text_at(parts, "2") : "rwm");
}

/* ---- commands */

/* Append the word at `at`, without its quotes. Return its end, or NULL if it is incomplete. */
static const char *read_word(const char *at, struct buffer *out)
{
    char quote = 0;

    for (; *at && (quote || !strchr(" \t\r\n;&|<>", *at)); at++) {
        if (*at == '\\' && quote != '\'') {
            if (!*++at)
                return NULL;
            buffer_append(out, *at == 'n' ? "\n" : *at == 't' ? "\t" : at, 1);
        } else if (*at == quote || (!quote && strchr("'\"", *at))) {
            quote ^= *at;
        } else {
            buffer_append(out, at, 1);
        }
    }
    return quote ? NULL : at;
}

json_t *parse_command(struct project *project, const char *origin, const char *text)
{
    json_t *words = pool_pack(project, "[]");

    while (*(text += strspn(text, " \t\r\n"))) {
        scope(buffer_fini) struct buffer word = {0};
        const char *end = read_word(text, &word);

        if (!end)
            return project_error(project, origin, "a quote or backslash is incomplete");
        if (end == text || (*end == '>' && isdigit((unsigned char)*text))) {
            project_warn(project, origin,
                         "no shell runs the command, so as in Docker it ends before \"%.20s\"; "
                         "use sh -c '...'",
                         text);
            break;
        }
        json_array_append_new(words, json_string(buffer_text(&word)));
        text = end;
    }
    return words;
}

json_t *parse_health_command(struct project *project, const char *origin, const char *text)
{
    return pool_pack(project, "[s, O]", "CMD-SHELL", parse_text(project, origin, text));
}

/* ---- others */

json_t *parse_host(struct project *project, const char *origin, const char *text)
{
    const size_t len = strcspn(text, strchr(text, '=') ? "=" : ":");

    if (len == 0 || !text[len])
        return project_error(project, origin, "must be NAME=ADDRESS, not \"%.80s\"", text);
    return pool_pack(project, "s%++", text, len, "=", without_brackets(project, text + len + 1));
}

json_t *parse_context(struct project *project, const char *origin, const char *text)
{
    const bool is_remote = url_has_scheme(text) || text_starts_with(text, "git@") ||
                           text_starts_with(text, "github.com/") ||
                           text_starts_with(text, "service:");

    return (is_remote ? parse_text : parse_path)(project, origin, text);
}

json_t *parse_count(struct project *project, const char *origin, const char *text)
{
    return parse_integer(project, origin, strcmp(text, "all") == 0 ? "-1" : text);
}

json_t *parse_gpus(struct project *project, const char *origin, const char *text)
{
    return pool_pack(project, "{s:O}", "count", parse_count(project, origin, text));
}
