/*
 * Checks that a listing returns the same items in small pages as in one large page.
 */
#pragma once

#include <check.h>
#include <jansson.h>

#include "proto/codec/json.h"
#include "server/api/kit/rules.h"
#include "server/base/text.h"
#include "server/manager/http/http_internal.h"

enum { LARGE_PAGE = 100, PAGES_MAX = 1000 };

static inline const ProtobufCFieldDescriptor *first_field(const ProtobufCMessageDescriptor *type,
                                                          const char *const *names)
{
    const ProtobufCFieldDescriptor *field = NULL;

    while (!field && *names)
        field = protobuf_c_message_descriptor_get_field_by_name(type, *names++);
    return field;
}

static inline const ProtobufCFieldDescriptor *token_field(const ProtobufCMessageDescriptor *type)
{
    return first_field(type, CHOICES("next_token", "next_marker", "marker"));
}

static inline const ProtobufCFieldDescriptor *size_field(const ProtobufCMessageDescriptor *type)
{
    return first_field(type,
                       CHOICES("max_results", "max_items", "max_records", "page_size", "limit"));
}

static inline bool is_paged(const struct operation *operation)
{
    const ProtobufCFieldDescriptor *size = size_field(operation->request);

    return operation->kind == OPERATION_READS && size && size->type == PROTOBUF_C_TYPE_INT32 &&
           token_field(operation->request) && token_field(operation->response);
}

/* Count how often each item occurs in the response's lists. */
static inline void count_items(const ProtobufCMessage *response, bool print, json_t *counts)
{
    scope(buffer_fini) struct buffer text = {0};
    json_t *json, *list;
    const char *name;

    json_print(response, &text);
    if (print)
        printf("  page %s %s\n", response->descriptor->name, buffer_text(&text));
    json = json_loads(buffer_text(&text), 0, NULL);
    json_object_foreach(json, name, list)
    {
        for (size_t i = 0; i < json_array_size(list); i++) {
            scope(text_free) char *item = json_dumps(json_array_get(list, i), JSON_ENCODE_ANY);

            json_object_set_new(
                counts, item, json_integer(json_integer_value(json_object_get(counts, item)) + 1));
        }
    }
    json_decref(json);
}

/* Follow the tokens to the last page. The caller frees the result. */
static inline json_t *read_pages(struct txn *txn, ProtobufCMessage *request, int32_t size,
                                 bool print)
{
    const struct operation *operation = operation_of_request(request->descriptor);
    char **token = &message_member(request, char *, token_field(operation->request)->offset);
    json_t *counts = json_object();

    message_member(request, protobuf_c_boolean, size_field(operation->request)->quantifier_offset) =
        1;
    message_member(request, int32_t, size_field(operation->request)->offset) = size;
    free(steal(*token));
    for (int page = 0; page == 0 || *token; page++) {
        struct pending_call waiting = {.operation = operation,
                                       .request = request,
                                       .call = {.operation = operation, .request = request}};

        pending_call_collect(&waiting.call, NULL, txn);
        ck_assert_msg(page < PAGES_MAX && (page == 0 || waiting.rendered == 0),
                      "%s fails on page %d", operation->name, page);
        free(steal(*token));
        if (waiting.rendered == 0) {
            count_items(waiting.response, print, counts);
            *token = mem_string(
                message_member(waiting.response, char *, token_field(operation->response)->offset));
        }
        message_free(waiting.response);
        problem_free(waiting.problem);
    }
    return counts;
}

/* Overwrites the request's token and page size. */
static inline void check_pages(struct txn *txn, ProtobufCMessage *request, bool print)
{
    json_t *whole = read_pages(txn, request, LARGE_PAGE, print);

    for (int32_t size = 1; size <= 2; size++) {
        json_t *paged = read_pages(txn, request, size, print);

        ck_assert_msg(json_equal(whole, paged), "%s has other items in pages of %d",
                      request->descriptor->name, size);
        json_decref(paged);
    }
    json_decref(whole);
}
