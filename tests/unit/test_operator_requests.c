/* Test the results of operators' requests whose members are absent, empty, or at their limits.
 * test_requests.c only checks that such requests get a response. */
#include "server/api/operator/backups.h"
#include "server/api/volumes/departure.h"
#include "server/system/random_bytes.h"
#include "tests/unit/volume_job_world.h"

#define TOKEN                                                                                      \
    "'role':'worker','id':'01234567','secretDigest':"                                              \
    "'0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef'"

static const struct {
    const char *operation, *members;
    const char *refusal; /* NULL if it is accepted. */
} requests[] = {
    {"CreateToken", TOKEN ",'maxJoins':null", NULL},
    {"CreateToken", TOKEN ",'maxJoins':1", NULL},
    {"CreateToken", TOKEN ",'maxJoins':100", NULL},
    {"CreateToken", TOKEN ",'maxJoins':0", "maxJoins"},
    {"CreateToken", TOKEN ",'maxJoins':-1", "maxJoins"},
    {"CreateToken", TOKEN ",'maxJoins':101", "maxJoins"},
    {"CreateToken", TOKEN ",'maxJoins':2147483647", "maxJoins"},
    {"ExportRecoveryKey", "", "malformed"},
    {"ExportRecoveryKey", "'secret':''", "malformed"},
    {"ExportRecoveryKey", "'isSaved':true", "no recovery key"},
};

TEST(a_request_is_accepted_or_refused_by_name, .rows = ROWS(requests))
{
    call(requests[_i].operation, "{%s}", requests[_i].members);
    if (requests[_i].refusal)
        ck_assert_refused_with(requests[_i].refusal);
    else
        ck_assert_done();
}

static const struct {
    const char *request;
    bool is_refused;
} removals[] = {
    {"{'name':'w1'}", true},
    {"{'name':'w1','abandonVolumes':null}", true},
    {"{'name':'w1','abandonVolumes':false}", true},
    {"{'name':'w1','abandonVolumes':true}", false},
    {"{'name':'w2','abandonVolumes':false}", false},
};

TEST(volumes_are_abandoned_only_on_request, .rows = ROWS(removals))
{
    scope(problem_free) Command__Problem *problem = NULL;
    scope(message_free) ProtobufCMessage *request =
        parse_request(operation_named("RemoveWorker"), removals[_i].request, &problem);

    ck_assert_ptr_null(problem);
    ck_assert_int_eq(departure_check(w.txn, request, &problem), 0);
    ck_assert_int_eq(problem != NULL, removals[_i].is_refused);
}

/* Export the key as a client does. The caller frees the result. */
static State__Backups *export_key(const char *members)
{
    const struct operation *operation = operation_named("ExportRecoveryKey");
    scope(message_free) ProtobufCMessage *request = NULL;
    Command__ExportRecoveryKey body = COMMAND__EXPORT_RECOVERY_KEY__INIT;
    Command__Problem *problem = NULL;
    State__Backups *backups;

    request = parse_request(operation, members, &problem);
    ck_assert_ptr_null(problem);
    ck_assert_int_eq(operation->prepare(request, random_bytes, NULL), 0);
    body.request = (Operator__ExportRecoveryKeyRequest *)request;
    APPLY(EXPORT_RECOVERY_KEY, export_recovery_key, &body);
    ck_assert_done();
    ck_assert_int_eq(table_backups(w.txn, &backups), 0);
    return backups;
}

TEST(a_client_cannot_choose_or_replace_the_recovery_key)
{
    scope(backups_record_free) State__Backups *first = export_key("{'secret':'mine'}");
    scope(backups_record_free) State__Backups *saved = export_key("{'isSaved':true,'secret':''}");
    scope(backups_record_free) State__Backups *again = export_key("{'isSaved':false}");

    ck_assert_str_ne(first->recovery_key, "mine");
    ck_assert_str_eq(again->recovery_key, first->recovery_key);
    ck_assert(!first->is_key_exported && saved->is_key_exported && again->is_key_exported);
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
