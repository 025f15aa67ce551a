#include "server/api/fis/creation.h"

int refuse_checked(struct apply *a, struct check *check)
{
    scope(message_free) ProtobufCMessage *problem = (ProtobufCMessage *)check->problem;

    return problem ? refuse(a, INVALID_PARAMETER, "%s", steal(check->problem)->text) : 0;
}

struct token_search {
    const char *token;
    ProtobufCBinaryData digest;
    ProtobufCMessage *found;
    bool differs;
};

static int compare_token(void *context, const char *id, const void *record)
{
    const Experiment__Template *template = record;
    const Experiment__Experiment *experiment = record;
    bool is_template = fis_id_is_valid(id, TEMPLATE_PREFIX);
    struct token_search *search = context;

    if (!text_same(search->token, is_template ? template->client_token : experiment->client_token))
        return WALK_CONTINUE;
    search->differs =
        !digest_equal(search->digest, is_template ? template->digest : experiment->digest);
    search->found = search->differs ? NULL : message_copy(record);
    return WALK_STOP;
}

int creation_find_repeated(struct apply *a, enum table table, const char *token,
                           ProtobufCBinaryData digest, ProtobufCMessage **out)
{
    struct token_search search = {.token = token, .digest = digest};
    int r = text_or(token, NULL) ? table_named(a->txn, table, "", "", compare_token, &search) : 0;

    if (search.differs)
        return refuse(a, CONFLICT, "This clientToken was used for another request.");
    *out = search.found;
    return err_up(r);
}

ProtobufCBinaryData digest_copy(ProtobufCBinaryData digest)
{
    return (ProtobufCBinaryData){digest.len,
                                 digest.len > 0 ? mem_copy(digest.data, digest.len) : NULL};
}
