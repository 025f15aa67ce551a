#include "server/manager/dispatch/environment_files.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/api/iam/service_role.h"
#include "server/api/sts/session.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/task_requires.h"
#include "server/sigv4/canonical.h"
#include "server/sigv4/signature.h"
#include "server/system/random_bytes.h"

enum { DATE_BYTES = sizeof "20260801T120000Z", DAY_CHARS = 8, LINK_S = 12 * 60 * 60 };

static const char *host_of(const void *context, const char *name, size_t index)
{
    (void)context;
    return index == 0 && strcmp(name, "host") == 0 ? "cais" : NULL;
}

/* Return the path and query of a GET for this object, signed with these credentials. The caller
 * frees the result. */
static char *presign_link(const State__Settings *settings, const char *object,
                          const struct session_credentials *credentials, uint64_t now_ms)
{
    static const char service[] = "s3", covered[] = "host";
    scope(buffer_fini) struct buffer uri = {0};
    char date[DATE_BYTES], signature[SIGNATURE_CHARS + 1];
    const struct sigv4 parts = {.date = {date, DAY_CHARS},
                                .region = {settings->region, strlen(settings->region)},
                                .service = {service, strlen(service)},
                                .signed_headers = {covered, strlen(covered)}};
    struct http_request request = {.method = "GET", .header = host_of};
    time_t now = (time_t)(now_ms / 1000);
    struct tm tm;

    strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
    buffer_append_text(&uri, "/");
    canonical_encode(object, true, &uri);
    buffer_append_format(&uri,
                         "?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=%s%%2F%.*s%%2F%s%%2F"
                         "s3%%2Faws4_request&X-Amz-Date=%s&X-Amz-Expires=%d&X-Amz-SignedHeaders="
                         "host&X-Amz-Security-Token=",
                         credentials->key, DAY_CHARS, date, settings->region, date, LINK_S);
    canonical_encode(credentials->token, false, &uri);
    request.uri = buffer_text(&uri);
    signature_make(&parts, &request, date, credentials->secret, signature);
    return mem_format("%s&X-Amz-Signature=%s", buffer_text(&uri), signature);
}

/* `role` is NULL if no such role exists; the session then has read access. */
static int issue(const State__Settings *settings, const struct principal *role, uint64_t now_ms,
                 struct session_credentials *out)
{
    Sts__Session session = STS__SESSION__INIT;

    session.name = (char *)"environment-file";
    if (role) {
        session.role = role->record->name;
        session.id = role->record->id;
    }
    SET(&session, issued_ms, now_ms);
    SET(&session, expires_ms, now_ms + LINK_S * UINT64_C(1000));
    return err_up(session_issue(settings, &session, random_bytes, out));
}

/* The identity under which files are fetched. */
struct fetch_identity {
    const State__Settings *settings;
    const char *role_arn; /* As in the task; "" without a role. */
    struct session_credentials credentials;
    uint64_t now_ms;
};

static bool has_link(const Worker__PullResponse *response, const char *arn, const char *role)
{
    for (size_t i = 0; i < response->n_secrets; i++)
        if (*response->secrets[i]->link && strcmp(response->secrets[i]->value_from, arn) == 0 &&
            strcmp(response->secrets[i]->execution_role, role) == 0)
            return true;
    return false;
}

static void add_file(const struct fetch_identity *identity, const char *arn,
                     Worker__PullResponse *response)
{
    const char *object = arn ? arn_resource_part(arn, "s3") : NULL;
    Worker__Secret *file;

    if (!object || has_link(response, arn, identity->role_arn))
        return;
    file = mem_new(Worker__Secret);
    worker__secret__init(file);
    file->value_from = mem_string(arn);
    file->value = mem_string("");
    file->problem = mem_string("");
    file->execution_role = mem_string(identity->role_arn);
    file->link = presign_link(identity->settings, object, &identity->credentials, identity->now_ms);
    ADD(response, secrets, file);
}

int dispatch_add_files(struct txn *txn, const State__Settings *settings,
                       const struct secrets_wanted *wanted, uint64_t now_ms,
                       Worker__PullResponse *response)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = wanted->definition;
    scope(principal_free) struct principal *role = NULL;
    struct fetch_identity identity = {.settings = settings, .role_arn = "", .now_ms = now_ms};
    int r;

    if (!task_definition_uses_files(definition))
        return 0;
    r = dispatch_find_role(txn, settings, wanted, &role);
    if (r == 0)
        r = issue(settings, role, now_ms, &identity.credentials);
    if (r < 0)
        return err_up(r);
    if (role && wanted->execution_role)
        identity.role_arn = wanted->execution_role;
    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];

        for (size_t j = 0; j < container->n_environment_files; j++)
            add_file(&identity, container->environment_files[j]->value, response);
        add_file(&identity, firelens_object(container), response);
    }
    session_credentials_fini(&identity.credentials);
    return 0;
}
