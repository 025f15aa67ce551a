#include "server/manager/remote/task_credentials.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/iam/names.h"
#include "server/api/state/tables.h"
#include "server/api/sts/session.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/core_loop.h"
#include "server/manager/remote/find_task.h"
#include "server/model/arn/arn.h"
#include "server/net/tls/identity.h"
#include "server/system/log.h"
#include "server/system/random_bytes.h"

enum { LIFETIME_MS = 6 * 60 * 60 * 1000 }; /* As in ECS. */

/* The requesting task and its records. */
struct requester {
    State__Settings *settings;
    State__Task *task;
    State__Identity *role;
    char *arn;
};

static void asker_fini(struct requester *requester)
{
    settings_record_free(requester->settings);
    task_record_free(requester->task);
    identity_record_free(requester->role);
    text_free(requester->arn);
}

static void asker_fini_scoped(struct requester *requester)
{
    asker_fini(requester);
}

static void reply(struct grpc_call *call, const Worker__CredentialsResponse *response)
{
    struct buffer packed = {0};
    size_t len = worker__credentials_response__get_packed_size(response);

    worker__credentials_response__pack(response, buffer_extend(&packed, len));
    grpc_reply(call, (struct bytes){packed.base, len});
    explicit_bzero(packed.base, len);
    buffer_fini(&packed);
}

static void refuse(struct grpc_call *call, const char *error)
{
    Worker__CredentialsResponse response = WORKER__CREDENTIALS_RESPONSE__INIT;

    response.failure = (char *)error;
    reply(call, &response);
}

/* ---- identifying the task */

static int find_role(struct txn *txn, struct requester *out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_task_definition(txn, out->task->family, out->task->revision, &definition);

    if (r >= 0)
        r = task_role(
            txn, task_role_requested(out->task->overrides, definition ? definition->spec : NULL),
            &out->role);
    if (r == 0)
        r = table_cluster(txn, out->task->cluster_seq, &cluster);
    if (r == 0)
        out->arn = arn_task(out->settings, cluster->name, out->task->id);
    return r < 0 ? err_up(r) : r;
}

/* Fills in `out`, even on failure. On TABLE_ABSENT, the caller frees *out_error. */
static int find(const struct core_handle *handle, struct env *env,
                const Worker__CredentialsRequest *request, struct requester *out, char **out_error)
{
    const struct task_caller caller = {request->task_id, request->worker_id, request->session};
    scope(txn_abort) struct txn *txn = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = task_caller_find(handle, env, &caller, &txn, &out->task);

    if (r == 0)
        r = table_settings(txn, &out->settings);
    if (r == 0)
        r = table_task_status(txn, out->task->seq, &status);
    if (r == 0 && status->state == STATE__TASK_STATE__TASK_STOPPED)
        r = TABLE_ABSENT;
    if (r == TABLE_ABSENT)
        *out_error = mem_string("This worker runs no such task, as far as the managers know.");
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    r = find_role(txn, out);
    if (r == TABLE_ABSENT)
        *out_error =
            mem_string("The task's role no longer exists: create it with `aws iam create-role`.");
    return r < 0 ? err_up(r) : r;
}

/* ---- the response */

static int issue(const struct requester *requester, struct grpc_call *call)
{
    Worker__CredentialsResponse response = WORKER__CREDENTIALS_RESPONSE__INIT;
    Sts__Session session = STS__SESSION__INIT;
    scope(text_free) char *role_arn = identity_arn(requester->settings, requester->role);
    struct session_credentials credentials;
    int r;

    session.role = requester->role->name;
    session.id = requester->role->id;
    session.name = requester->task->id;
    session.task = requester->arn;
    session.has_issued_ms = session.has_expires_ms = true;
    session.issued_ms = core_loop_wall_ms();
    session.expires_ms = session.issued_ms + LIFETIME_MS;
    r = session_issue(requester->settings, &session, random_bytes, &credentials);
    if (r < 0)
        return err_up(r);
    response.role_arn = role_arn;
    response.access_key_id = credentials.key;
    response.secret_access_key = credentials.secret;
    response.session_token = credentials.token;
    response.expires_ms = session.expires_ms;
    reply(call, &response);
    session_credentials_fini(&credentials);
    return 0;
}

static void answer(const struct core_handle *handle, struct env *env, struct grpc_call *call,
                   const Worker__CredentialsRequest *request)
{
    scope(asker_fini) struct requester requester = {0};
    scope(text_free) char *error = NULL;
    int r = find(handle, env, request, &requester, &error);

    if (r == 0)
        error = task_role_refusal(requester.settings, requester.role, requester.arn);
    if (error) {
        refuse(call, error);
        return;
    }
    if (r == 0)
        r = issue(&requester, call);
    if (r == -EAGAIN) {
        grpc_fail(call, GRPC_UNAVAILABLE, "this manager cannot look up the task now");
    } else if (r < 0) {
        log_error("api.credentials_failed task=%s error=\"%s\" trace=\"%s\"", request->task_id,
                  strerror(-r), err_trace());
        grpc_fail(call, GRPC_INTERNAL, "the manager could not read its state");
    }
}

void task_credentials_handle(const struct core_handle *handle, struct env *env,
                             struct grpc_call *call, struct bytes message)
{
    Worker__CredentialsRequest *request =
        worker__credentials_request__unpack(&unpacking, message.len, message.base);
    const struct identity *peer = grpc_call_peer(call);

    if (!request)
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the request message is invalid");
    else if (peer && strcmp(peer->worker_id, request->worker_id) != 0)
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate belongs to another worker");
    else
        answer(handle, env, call, request);
    if (request)
        worker__credentials_request__free_unpacked(request, NULL);
}
