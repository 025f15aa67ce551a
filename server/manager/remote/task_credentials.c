#include "server/manager/remote/task_credentials.h"

#include <errno.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/codec/unpacking.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/iam/names.h"
#include "server/api/state/tables.h"
#include "server/api/sts/session.h"
#include "server/base/log.h"
#include "server/base/random_bytes.h"
#include "server/manager/core_loop.h"
#include "server/manager/remote/find_task.h"
#include "server/net/tls/identity.h"

enum { LIFE_MS = 6 * 60 * 60 * 1000 }; /* As in ECS. */

/* A task that asks, and what the tables say of it. */
struct asker {
    State__Settings *settings;
    State__Task *task;
    State__Identity *role;
    char *arn;
};

static void asker_fini(struct asker *asker)
{
    settings_record_free(asker->settings);
    task_record_free(asker->task);
    identity_record_free(asker->role);
    text_free(asker->arn);
}

static void asker_fini_scoped(struct asker *asker)
{
    asker_fini(asker);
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

static void refuse(struct grpc_call *call, const char *why)
{
    Worker__CredentialsResponse response = WORKER__CREDENTIALS_RESPONSE__INIT;

    response.failure = (char *)why;
    reply(call, &response);
}

/* ---- who asks */

static int find_role(struct txn *txn, struct asker *out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_task_definition(txn, out->task->family, out->task->revision, &definition);

    if (r >= 0)
        r = task_role(txn,
                      task_role_asked(out->task->overrides, definition ? definition->spec : NULL),
                      &out->role);
    if (r == 0)
        r = table_cluster(txn, out->task->cluster_seq, &cluster);
    if (r == 0)
        out->arn = arn_task(out->settings, cluster->name, out->task->id);
    return r < 0 ? err_up(r) : r;
}

/* Fills out, on failure too. TABLE_ABSENT: gives *out_why. */
static int find(const struct core_door *door, struct env *env,
                const Worker__CredentialsRequest *asked, struct asker *out, char **out_why)
{
    const struct task_caller caller = {asked->task_id, asked->worker_id, asked->session};
    scope(txn_abort) struct txn *txn = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = task_caller_find(door, env, &caller, &txn, &out->task);

    if (r == 0)
        r = table_settings(txn, &out->settings);
    if (r == 0)
        r = table_task_status(txn, out->task->seq, &status);
    if (r == 0 && status->state == STATE__TASK_STATE__TASK_STOPPED)
        r = TABLE_ABSENT;
    if (r == TABLE_ABSENT)
        *out_why = mem_string("This worker runs no such task, as far as the managers know.");
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    r = find_role(txn, out);
    if (r == TABLE_ABSENT)
        *out_why =
            mem_string("The task's role is not there any more: `aws iam create-role` makes it.");
    return r < 0 ? err_up(r) : r;
}

/* ---- the answer */

static int issue(const struct asker *asker, struct grpc_call *call)
{
    Worker__CredentialsResponse response = WORKER__CREDENTIALS_RESPONSE__INIT;
    Sts__Session session = STS__SESSION__INIT;
    scope(text_free) char *role_arn = identity_arn(asker->settings, asker->role);
    struct session_credentials credentials;
    int r;

    session.role = asker->role->name;
    session.id = asker->role->id;
    session.name = asker->task->id;
    session.task = asker->arn;
    session.has_issued_ms = session.has_expires_ms = true;
    session.issued_ms = core_loop_wall_ms();
    session.expires_ms = session.issued_ms + LIFE_MS;
    r = session_issue(asker->settings, &session, random_bytes, &credentials);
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

static void answer(const struct core_door *door, struct env *env, struct grpc_call *call,
                   const Worker__CredentialsRequest *asked)
{
    scope(asker_fini) struct asker asker = {0};
    scope(text_free) char *why = NULL;
    int r = find(door, env, asked, &asker, &why);

    if (r == 0)
        why = task_role_refusal(asker.settings, asker.role, asker.arn);
    if (why) {
        refuse(call, why);
        return;
    }
    if (r == 0)
        r = issue(&asker, call);
    if (r == -EAGAIN) {
        grpc_fail(call, GRPC_UNAVAILABLE, "this manager cannot look up the task now");
    } else if (r < 0) {
        log_error("api.credentials_failed task=%s error=\"%s\" trace=\"%s\"", asked->task_id,
                  strerror(-r), err_trace());
        grpc_fail(call, GRPC_INTERNAL, "the manager could not read its state");
    }
}

void task_credentials_called(const struct core_door *door, struct env *env, struct grpc_call *call,
                             struct bytes message)
{
    Worker__CredentialsRequest *asked =
        worker__credentials_request__unpack(&unpacking, message.len, message.base);
    const struct identity *peer = grpc_call_peer(call);

    if (!asked)
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the message is not this call's request");
    else if (peer && strcmp(peer->worker_id, asked->worker_id) != 0)
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate is another worker's");
    else
        answer(door, env, call, asked);
    if (asked)
        worker__credentials_request__free_unpacked(asked, NULL);
}
