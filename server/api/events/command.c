/* Builds the ChangeRules command on the leader, and prepares PutEvents requests beforehand. */
#include "server/api/events/api.h"
#include "server/api/events/content/document.h"

void build_change_rules(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    command_wrap_request(out, request, rng);
    out->change_rules->seed = rng_next(rng);
}

int prepare_put_events(ProtobufCMessage *message, random_source *random_fill,
                       char secret[TOKEN_SECRET_TEXT])
{
    const Events__PutEventsRequest *request = (const Events__PutEventsRequest *)message;

    (void)random_fill, (void)secret;
    for (size_t i = 0; i < request->n_entries; i++) {
        char *detail = request->entries[i]->detail;
        scope(document_free) json_t *parsed = document_parse(detail);

        if (document_is_detail(parsed))
            document_minify(detail);
        else if (detail && *detail)
            *detail = '\0';
    }
    return 0;
}
