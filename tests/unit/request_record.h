/*
 * Checks the audit record of any request: its resources are identified, and the record is a single
 * line that a lookup finds.
 */
#pragma once

#include <check.h>
#include <string.h>

#include "server/api/cloudtrail/lookup.h"
#include "server/api/operation.h"
#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/manager/features/audit/audit_record.h"

enum { RECORD_MAX_BYTES = 64 << 10 };

/* Record the permissions that the request needs, as if its caller had policies. */
static inline void record_needs(struct audit_record *record, const struct operation *operation,
                                const ProtobufCMessage *request, struct txn *txn)
{
    const struct caller caller = {.kind = CALLER_USER, .key = "KEY", .name = "ann"};
    scope(settings_record_free) State__Settings *settings = NULL;
    struct access access = {.operation = operation, .request = request, .txn = txn};

    ck_assert_int_eq(table_settings(txn, &settings), 0);
    access.settings = settings;
    ck_assert_int_eq(access_collect(&access), 0);
    ck_assert_msg(access.needs || operation_access(operation) == access_unrestricted,
                  "%s needs nothing", operation->name);
    audit_record_caller(record, settings, &caller, "arn:aws:iam::0:user/ann", NULL, NULL);
    for (const struct access_need *need = access.needs; need; need = need->next)
        audit_record_need(record, need, NULL);
    access_fini(&access);
}

static inline void check_line(const struct operation *operation, struct buffer *line)
{
    const Cloudtrail__LookupEventsRequest request = CLOUDTRAIL__LOOKUP_EVENTS_REQUEST__INIT;
    Cloudtrail__LookupEventsResponse response = CLOUDTRAIL__LOOKUP_EVENTS_RESPONSE__INIT;
    struct lookup lookup;

    ck_assert_uint_le(line->len, RECORD_MAX_BYTES);
    ck_assert_ptr_null(memchr(line->base, '\n', line->len));
    lookup_begin(&lookup, &request);
    lookup_add_line(&lookup, (struct bytes){line->base, line->len});
    lookup_end(&lookup, &response);
    ck_assert_msg(response.n_events == 1, "%s: %s", operation->name, buffer_text(line));
    ck_assert_str_eq(response.events[0]->username, "ann");
    message_free(&response.events[0]->base);
    free(response.events);
}

/* Check the audit record. The messages are unusable afterwards. `response` is NULL if the request
 * was refused. */
static inline void check_record(const struct operation *operation, ProtobufCMessage *request,
                                ProtobufCMessage *response, struct txn *txn)
{
    struct audit_record *record = audit_record_new();
    const struct audit_call call = {.operation = operation,
                                    .now_ms = 1700000000000,
                                    .request_id = "00000000-0000-4000-8000-000000000000",
                                    .error = response ? NULL : "Refused"};
    scope(buffer_fini) struct buffer line = {0};

    record_needs(record, operation, request, txn);
    audit_record_request(record, request);
    if (response)
        audit_record_response(record, response);
    audit_record_print(record, &call, &line);
    check_line(operation, &line);
    audit_record_free(record);
}
