#include "server/api/iam/paging.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/number.h"
#include "proto/base/text.h"
#include "proto/codec/message.h"
#include "server/api/iam/quotas.h"
#include "server/api/iam/request.h"

/* A list is identified by its request type. */
static const char *listing_of(const struct iam_page *page)
{
    return ((const ProtobufCMessage *)page->render->request)->descriptor->name;
}

int iam_page_begin(struct iam_page *page, struct render *render)
{
    const char *marker = iam_text(render->request, "marker");
    const ProtobufCMessage *request = render->request;
    const ProtobufCFieldDescriptor *max_items =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "max_items");
    size_t len = 0;

    *page = (struct iam_page){.render = render, .left = IAM_PAGE};
    if (message_const_member(request, protobuf_c_boolean, max_items->quantifier_offset))
        page->left = (size_t)message_const_member(request, int32_t, max_items->offset);
    if (marker && *marker &&
        (page_position(listing_of(page), marker, (uint8_t *)page->after, &len) != 0 ||
         strlen(page->after) > LIMIT_NAME_CHARS))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                             "Marker is not valid for this list.");
    return 0;
}

void iam_page_end(struct iam_page *page)
{
    iam_set_bool(page->render->response, "is_truncated", page->more);
    if (page->more)
        iam_set_text(page->render->response, "marker",
                     page_token(listing_of(page), text_bytes(page->last)));
}

bool iam_page_accept(struct iam_page *page, const char *key)
{
    if (page->left == 0) {
        page->more = true;
        return false;
    }
    page->left--;
    snprintf(page->last, sizeof page->last, "%s", key);
    return true;
}

bool iam_page_accept_sorted(struct iam_page *page, const char *key)
{
    return strcmp(key, page->after) > 0 && iam_page_accept(page, key);
}

void iam_page_range(struct iam_page *page, size_t count, size_t *out_from, size_t *out_to)
{
    size_t from = number_prefix(page->after);

    *out_from = from < count ? from : count;
    *out_to = count - *out_from > page->left ? *out_from + page->left : count;
    page->more = *out_to < count;
    snprintf(page->last, sizeof page->last, "%zu", *out_to);
}
