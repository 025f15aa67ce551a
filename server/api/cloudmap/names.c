#include "server/api/cloudmap/names.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/model/arn/arn.h"

enum {
    LABEL_MAX = 63,
    DIGITS = 16,
};

static const struct {
    const char *id, *resource;
} kinds[] = {
    [DISCOVERY_NAMESPACE] = {"ns-", "namespace/"},
    [DISCOVERY_SERVICE] = {"srv-", "service/"},
};

char *discovery_id(enum discovery_kind kind, uint64_t seq)
{
    return mem_format("%s%0*" PRIx64, kinds[kind].id, DIGITS, seq);
}

char *discovery_arn(const State__Settings *settings, enum discovery_kind kind, uint64_t seq)
{
    return mem_format("arn:aws:servicediscovery:%s:%s:%s%s%0*" PRIx64, settings->region,
                      settings->account, kinds[kind].resource, kinds[kind].id, DIGITS, seq);
}

uint64_t discovery_parse_id(const char *text, enum discovery_kind kind)
{
    size_t len = strlen(kinds[kind].id);

    if (!text || strncmp(text, kinds[kind].id, len) != 0 || strlen(text + len) != DIGITS ||
        strspn(text + len, "0123456789abcdef") != DIGITS)
        return 0;
    return strtoull(text + len, NULL, 16);
}

uint64_t discovery_parse_arn(const char *text, enum discovery_kind *out_kind)
{
    const char *resource = text ? arn_resource_part(text, "servicediscovery") : NULL;

    for (size_t i = 0; resource && i < sizeof kinds / sizeof *kinds; i++) {
        size_t len = strlen(kinds[i].resource);

        *out_kind = (enum discovery_kind)i;
        if (strncmp(resource, kinds[i].resource, len) == 0)
            return discovery_parse_id(resource + len, *out_kind);
    }
    return 0;
}

static const struct {
    const char *id, *type;
    enum discovery_kind target_kind;
} operations[DISCOVERY_OPERATIONS] = {
    [DISCOVERY_CREATE_NAMESPACE] = {"create-", "CREATE_NAMESPACE", DISCOVERY_NAMESPACE},
    [DISCOVERY_UPDATE_NAMESPACE] = {"update-", "UPDATE_NAMESPACE", DISCOVERY_NAMESPACE},
    [DISCOVERY_DELETE_NAMESPACE] = {"delete-", "DELETE_NAMESPACE", DISCOVERY_NAMESPACE},
    [DISCOVERY_UPDATE_SERVICE] = {"update-", "UPDATE_SERVICE", DISCOVERY_SERVICE},
    [DISCOVERY_REGISTER_INSTANCE] = {"register-", "REGISTER_INSTANCE", DISCOVERY_SERVICE},
    [DISCOVERY_DEREGISTER_INSTANCE] = {"deregister-", "DEREGISTER_INSTANCE", DISCOVERY_SERVICE},
};

/* The format is "register-srv-ID", optionally followed by ".TIME" and ".INSTANCE". */
char *discovery_operation_id(enum discovery_operation operation, uint64_t seq, uint64_t at_ms,
                             const char *instance_id)
{
    scope(text_free) char *id = discovery_id(operations[operation].target_kind, seq);

    if (at_ms == 0)
        return mem_format("%s%s", operations[operation].id, id);
    return mem_format("%s%s.%" PRIu64 "%s%s", operations[operation].id, id, at_ms,
                      *instance_id ? "." : "", instance_id);
}

static Discovery__Operation *operation_new(const char *id, const char *type,
                                           enum discovery_kind target_kind, uint64_t seq)
{
    Discovery__Operation *operation = mem_new(Discovery__Operation);
    const char *details = strchr(id, '.');
    char *rest = NULL;
    uint64_t at_ms = details ? strtoull(details + 1, &rest, 10) : 0;

    discovery__operation__init(operation);
    operation->id = mem_string(id);
    operation->type = mem_string(type);
    operation->status = mem_string("SUCCESS");
    SET_TIME(operation, create_date, at_ms);
    SET_TIME(operation, update_date, at_ms);
    ADD(operation, targets,
        render_entry(target_kind == DISCOVERY_NAMESPACE ? "NAMESPACE" : "SERVICE",
                     discovery_id(target_kind, seq)));
    if (rest && *rest == '.')
        ADD(operation, targets, render_entry("INSTANCE", mem_string(rest + 1)));
    return operation;
}

Discovery__Operation *discovery_operation(const char *id)
{
    scope(text_free) char *head = id ? mem_format("%.*s", (int)strcspn(id, "."), id) : NULL;

    for (size_t i = 0; head && i < DISCOVERY_OPERATIONS; i++) {
        size_t len = strlen(operations[i].id);
        uint64_t seq = strncmp(head, operations[i].id, len) == 0
                           ? discovery_parse_id(head + len, operations[i].target_kind)
                           : 0;

        if (seq != 0)
            return operation_new(id, operations[i].type, operations[i].target_kind, seq);
    }
    return NULL;
}

Discovery__Service *discovery_service(const State__Settings *settings,
                                      const State__Registry *record)
{
    Discovery__Service *service = mem_new(Discovery__Service);

    discovery__service__init(service);
    service->id = discovery_id(DISCOVERY_SERVICE, record->seq);
    service->arn = discovery_arn(settings, DISCOVERY_SERVICE, record->seq);
    service->name = mem_string(record->name);
    service->namespace_id = discovery_id(DISCOVERY_NAMESPACE, record->namespace_seq);
    service->type = mem_string(record->dns ? "DNS_HTTP" : "HTTP");
    if (*record->description)
        service->description = mem_string(record->description);
    if (*record->creator_request_id)
        service->creator_request_id = mem_string(record->creator_request_id);
    if (record->dns)
        service->dns_config = (Discovery__DnsConfig *)message_copy(&record->dns->base);
    if (record->health)
        service->health_check_custom_config =
            (Discovery__HealthCheckCustomConfig *)message_copy(&record->health->base);
    service->has_create_date = 1;
    service->create_date = (int64_t)record->created_ms;
    return service;
}

bool discovery_name_is_valid(const char *name)
{
    size_t label = 0;

    if (!name)
        return false;
    for (const char *at = name; *at; at++) {
        if (*at == '.' && (label == 0 || at[1] == '\0'))
            return false;
        label = *at == '.' ? 0 : label + 1;
        if (label > LABEL_MAX)
            return false;
        if (*at != '.' && *at != '-' && *at != '_' && !isalnum((unsigned char)*at))
            return false;
    }
    return label > 0;
}

bool discovery_name_is_in(const char *name, const char *domain)
{
    size_t len = strlen(name), end = strlen(domain);

    return len >= end && strcasecmp(name + len - end, domain) == 0 &&
           (len == end || name[len - end - 1] == '.');
}

const Discovery__DnsRecord *discovery_record(const Discovery__DnsConfig *dns, const char *type)
{
    for (size_t i = 0; dns && i < dns->n_dns_records; i++)
        if (dns->dns_records[i]->type && strcmp(dns->dns_records[i]->type, type) == 0)
            return dns->dns_records[i];
    return NULL;
}

const char *discovery_attribute(const Discovery__Instance *instance, const char *name)
{
    for (size_t i = 0; i < instance->n_attributes; i++)
        if (instance->attributes[i]->key && strcmp(instance->attributes[i]->key, name) == 0)
            return instance->attributes[i]->value;
    return NULL;
}

uint16_t discovery_port(const Discovery__Instance *instance)
{
    const char *text = discovery_attribute(instance, DISCOVERY_PORT);
    uint32_t port;

    return text && number_parse_u32(text, 1, UINT16_MAX, &port) ? (uint16_t)port : 0;
}
