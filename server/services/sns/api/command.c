/* Builds the ChangeTopic command on the leader, and prepares requests on the manager that receives
 * them. */
#include <string.h>

#include "proto/codec/message.h"
#include "proto/sns.pb-c.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/services/sns/api/api.h"

enum { TOKEN_BYTES = 32 };

/* Return how many ids a request needs: one per message, and for Subscribe one more for the
 * subscription. */
static size_t id_count(const ProtobufCMessage *request)
{
    if (request->descriptor == &sns__subscribe_request__descriptor)
        return 2;
    if (request->descriptor == &sns__publish_batch_request__descriptor)
        return ((const Sns__PublishBatchRequest *)request)->n_publish_batch_request_entries;
    return request->descriptor == &sns__publish_request__descriptor;
}

void build_change_topic(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    size_t count = id_count(request);
    Command__ChangeTopic *body;

    command_wrap_request(out, request, rng);
    body = out->change_topic;
    body->ids = count > 0 ? mem_new_array(char *, count) : NULL;
    for (; body->n_ids < count; body->n_ids++) {
        char id[37];

        rng_uuid(rng, id);
        body->ids[body->n_ids] = mem_string(id);
    }
}

int prepare_subscribe(ProtobufCMessage *message, random_source *random_fill,
                      char secret[TOKEN_SECRET_TEXT])
{
    Sns__SubscribeRequest *request = (Sns__SubscribeRequest *)message;
    uint8_t random[TOKEN_BYTES];
    char text[2 * TOKEN_BYTES + 1];
    int r = random_fill(random, sizeof random);

    (void)secret; /* Only used for join tokens. */
    if (r < 0)
        return err_up(r);
    hex_put(random, sizeof random, text);
    message_set_text(&request->token, mem_string(text));
    return 0;
}

void request_set_unsigned(ProtobufCMessage *request, const struct caller *caller)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "unsigned_request");
    bool is_unsigned = caller->kind == CALLER_ANONYMOUS;

    if (!field)
        return;
    message_member(request, protobuf_c_boolean, field->quantifier_offset) = is_unsigned;
    message_member(request, protobuf_c_boolean, field->offset) = is_unsigned;
}
