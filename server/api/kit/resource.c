#include "server/api/kit/resource.h"

#include "proto/codec/message.h"
#include "server/api/kit/fields.h"
#include "server/api/kit/tag_list.h"
#include "server/api/operation.h"

enum { QUOTED_ID_CHARS = 255 };

int resource_find(struct txn *txn, const struct api_resource *resource, const char *id, void *out,
                  Command__Problem **out_problem)
{
    scope(text_free) char *text = NULL;
    int r = id ? resource->find(txn, id, out) : TABLE_ABSENT;

    if (r <= 0)
        return err_up(r);
    text =
        placeholder_fill(resource->not_found_text, "{id}", "%.*s", QUOTED_ID_CHARS, id ? id : "");
    *out_problem = problem_new(resource->not_found, "%s", text);
    return TABLE_ABSENT;
}

int render_find(struct render *render, const struct api_resource *resource, const char *id,
                void *out)
{
    int r = resource_find(render->txn, resource, id, out, &render->problem);

    return r > 0 ? RENDER_PROBLEM : err_up(r);
}

int render_resource_tags(struct render *render)
{
    const ProtobufCMessage *request = render->request;
    const struct api_resource *resource = operation_of_request(request->descriptor)->resource;
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = render_find(render, resource, field_text(request, resource->tag_id), &record);

    if (r == 0)
        tags_move(render->response, record);
    return render_up(r);
}
