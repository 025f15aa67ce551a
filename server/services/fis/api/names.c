#include "server/services/fis/api/names.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"

/* In ASCII order. */
static const char digits[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

enum { PREFIX_CHARS = 3, TIME_CHARS = 8, BASE = sizeof digits - 1 };

static void put_digits(char *out, size_t count, uint64_t number)
{
    for (; count > 0; number /= BASE)
        out[--count] = digits[number % BASE];
}

void fis_id_generate(const char *prefix, uint64_t now_ms, uint64_t seed, char out[FIS_ID_CHARS + 1])
{
    memcpy(out, prefix, PREFIX_CHARS);
    put_digits(out + PREFIX_CHARS, TIME_CHARS, now_ms);
    put_digits(out + PREFIX_CHARS + TIME_CHARS, FIS_ID_CHARS - PREFIX_CHARS - TIME_CHARS, seed);
    out[FIS_ID_CHARS] = '\0';
}

bool fis_id_is_valid(const char *id, const char *prefix)
{
    return id && strncmp(id, prefix, PREFIX_CHARS) == 0 && strspn(id, digits) == FIS_ID_CHARS &&
           !id[FIS_ID_CHARS];
}

char *fis_arn(const State__Settings *settings, const char *kind, const char *id)
{
    return mem_format("arn:aws:fis:%s:%s:%s/%s", settings->region, settings->account, kind, id);
}

const char *fis_id_from_arn(const char *arn, const char *kind)
{
    const char *resource = arn ? arn_resource_part(arn, "fis") : NULL;
    size_t len = strlen(kind);

    return resource && strncmp(resource, kind, len) == 0 && resource[len] == '/'
               ? resource + len + 1
               : NULL;
}

const char *status_name(Fis__Status__Value status)
{
    const ProtobufCEnumValue *value =
        protobuf_c_enum_descriptor_get_value(&fis__status__value__descriptor, (int)status);

    return value ? value->name : "unknown";
}

bool status_is_final(Fis__Status__Value status)
{
    return status != STATUS(pending) && status != STATUS(running);
}

const char *map_value(Ecs__MapEntry *const *entries, size_t count, const char *key)
{
    for (size_t i = 0; i < count; i++)
        if (text_same(entries[i]->key, key))
            return entries[i]->value;
    return NULL;
}

Ecs__MapEntry *map_entry_new(const char *key, const char *value)
{
    Ecs__MapEntry *entry = (Ecs__MapEntry *)message_new(&ecs__map_entry__descriptor);

    entry->key = mem_string(key);
    entry->value = mem_string(value);
    return entry;
}

const Fis__Target *target_named(Fis__NamedTarget *const *targets, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (text_same(targets[i]->name, name))
            return targets[i]->value;
    return NULL;
}
