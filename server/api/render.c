#include "server/api/render.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"

Ecs__MapEntry *render_entry(const char *key, char *value)
{
    Ecs__MapEntry *entry = (Ecs__MapEntry *)message_new(&ecs__map_entry__descriptor);

    entry->key = mem_string(key);
    entry->value = value;
    return entry;
}

int render_gone(struct render *render)
{
    return render_refuse(
        render, COMMAND__ERROR_CODE__ERROR_SERVER,
        "The request succeeded, but the resource that it created no longer exists.");
}

/* Unpack the response that apply or the leader built into render->response. */
int render_managed(struct render *render)
{
    ProtobufCMessage *response = render->response;
    const ProtobufCMessageDescriptor *type = response->descriptor;
    const ProtobufCBinaryData *answer = &render->result->answer;
    ProtobufCMessage *unpacked =
        protobuf_c_message_unpack(type, &unpacking, answer->len, answer->data);

    if (!unpacked)
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_SERVER,
            "The leader's response cannot be parsed. The leader may be running another version.");
    memcpy(response, unpacked, type->sizeof_message);
    free(unpacked);
    return 0;
}
