#include "server/services/events/api/names.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/model/arn/arn.h"

#define NAME_CHARSET "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-_"

bool events_name_is_valid(const char *name)
{
    size_t len = name ? strspn(name, NAME_CHARSET) : 0;

    return len > 0 && len <= EVENTS_NAME_CHARS && !name[len];
}

bool bus_is_default(const char *text)
{
    return text_same(text_or(text, DEFAULT_BUS), DEFAULT_BUS) ||
           text_same(arn_resource_part(text, "events"), "event-bus/" DEFAULT_BUS);
}

char *bus_arn(const State__Settings *settings)
{
    return mem_format("arn:aws:events:%s:%s:event-bus/" DEFAULT_BUS, settings->region,
                      settings->account);
}

char *event_rule_arn(const State__Settings *settings, const char *name)
{
    return mem_format("arn:aws:events:%s:%s:rule/%s", settings->region, settings->account, name);
}

char *connection_arn(const State__Settings *settings, const State__EventConnection *record)
{
    return mem_format("arn:aws:events:%s:%s:connection/%s/%s", settings->region, settings->account,
                      record->spec->name, record->id);
}

char *api_destination_arn(const State__Settings *settings, const State__ApiDestination *record)
{
    return mem_format("arn:aws:events:%s:%s:api-destination/%s/%s", settings->region,
                      settings->account, record->spec->name, record->id);
}

char *schedule_arn(const State__Settings *settings, const char *group, const char *name)
{
    return mem_format("arn:aws:scheduler:%s:%s:schedule/%s/%s", settings->region, settings->account,
                      group, name);
}

char *schedule_group_arn(const State__Settings *settings, const char *name)
{
    return mem_format("arn:aws:scheduler:%s:%s:schedule-group/%s", settings->region,
                      settings->account, name);
}

bool events_arn_name(const char *arn, const char *service, const char *kind,
                     char out[EVENTS_NAME_CHARS + 1])
{
    const char *name = arn ? arn_resource_part(arn, service) : NULL;
    bool has_id = text_same(kind, "connection") || text_same(kind, "api-destination");
    size_t len = strlen(kind);

    if (!name || strncmp(name, kind, len) != 0 || name[len] != '/')
        return false;
    name += len + 1;
    len = strspn(name, NAME_CHARSET);
    if (len == 0 || len > EVENTS_NAME_CHARS || name[len] != (has_id ? '/' : '\0'))
        return false;
    memcpy(out, name, len);
    out[len] = '\0';
    return true;
}

bool source_is_schedule(const char *source_arn)
{
    return arn_resource_part(source_arn, "scheduler") != NULL;
}

const char *source_service(const char *source_arn)
{
    return source_is_schedule(source_arn) ? SCHEDULER_PRINCIPAL : EVENTS_PRINCIPAL;
}

const char *source_name(const char *source_arn)
{
    const char *slash = strrchr(source_arn, '/');

    return slash ? slash + 1 : source_arn;
}
