#include "server/services/ecr/manager/logins.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/iam/service_role.h"
#include "server/api/render.h"
#include "server/api/sts/session.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/secret_file.h"
#include "server/services/ecr/api/names.h"
#include "server/services/ecr/api/tables.h"
#include "server/system/random_bytes.h"

static bool is_host(const char *image, const char *host)
{
    size_t len = strlen(host);

    return strncmp(image, host, len) == 0 && image[len] == '/';
}

/* Return the repository in "HOST/REPOSITORY:TAG" or "...@DIGEST". The caller frees the result. */
static char *repository_of(const char *image)
{
    const char *path = strchr(image, '/') + 1;

    return mem_format("%.*s", (int)strcspn(path, ":@"), path);
}

/* The ECR host name is also Amazon's, so it means this cluster only if the repository exists
 * here. */
static int is_own_ecr(struct txn *txn, const State__Settings *settings, const char *image,
                      bool *out)
{
    scope(text_free) char *host = registry_host(settings, NULL), *repository = NULL;
    scope(repository_record_free) State__Repository *record = NULL;
    int r;

    if (!is_host(image, host))
        return 0;
    repository = repository_of(image);
    r = table_get(txn, &repository_table, key_text(repository), &record);
    *out = r == 0;
    return r < 0 ? err_up(r) : 0;
}

static int is_own(struct txn *txn, const State__Settings *settings,
                  const struct registry_hosts *hosts, const char *image, bool *out)
{
    *out = hosts->name && is_host(image, hosts->name);
    for (size_t i = 0; i < hosts->address_count && !*out; i++)
        *out = is_host(image, hosts->addresses[i]);
    return *out ? 0 : err_up(is_own_ecr(txn, settings, image, out));
}

static bool has_login(const Worker__PullResponse *response, const char *host, const char *role)
{
    for (size_t i = 0; i < response->n_secrets; i++)
        if (strcmp(response->secrets[i]->registry, host) == 0 &&
            strcmp(response->secrets[i]->execution_role, role) == 0)
            return true;
    return false;
}

/* `role` is NULL if no such role exists. */
static int issue(const State__Settings *settings, const struct principal *role, uint64_t now_ms,
                 char **out)
{
    Sts__Session session = STS__SESSION__INIT;

    session.name = (char *)"image-pull";
    if (role) {
        session.role = role->record->name;
        session.id = role->record->id;
    }
    SET(&session, issued_ms, now_ms);
    SET(&session, expires_ms, now_ms + LOGIN_S * UINT64_C(1000));
    return err_up(login_issue(settings, &session, random_bytes, out));
}

static int add_login(struct txn *txn, const State__Settings *settings, const char *image,
                     const struct secrets_wanted *wanted, uint64_t now_ms,
                     Worker__PullResponse *response)
{
    scope(principal_free) struct principal *role = NULL;
    scope(text_free) char *host = mem_format("%.*s", (int)strcspn(image, "/"), image);
    scope(text_free) char *password = NULL;
    const char *role_arn = "";
    Worker__Secret *login;
    int r = dispatch_find_role(txn, settings, wanted, &role);

    if (r < 0)
        return err_up(r);
    if (role && wanted->execution_role)
        role_arn = wanted->execution_role;
    if (has_login(response, host, role_arn))
        return 0;
    r = issue(settings, role, now_ms, &password);
    if (r < 0)
        return err_up(r);
    login = mem_new(Worker__Secret);
    worker__secret__init(login);
    login->value_from = mem_string("");
    login->value = steal(password);
    login->problem = mem_string("");
    login->execution_role = mem_string(role_arn);
    login->registry = steal(host);
    ADD(response, secrets, login);
    return 0;
}

/* `image` may be NULL. */
static int add_login_if_own(struct txn *txn, const State__Settings *settings,
                            const struct registry_hosts *hosts, const char *image,
                            const struct secrets_wanted *wanted, uint64_t now_ms,
                            Worker__PullResponse *response)
{
    bool own = false;
    int r = image && strchr(image, '/') ? is_own(txn, settings, hosts, image, &own) : 0;

    return err_up(r == 0 && own ? add_login(txn, settings, image, wanted, now_ms, response) : r);
}

int dispatch_add_logins(struct txn *txn, const State__Settings *settings,
                        const struct registry_hosts *hosts, const struct secrets_wanted *wanted,
                        uint64_t now_ms, Worker__PullResponse *response)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = wanted->definition;
    int r = 0;

    for (size_t i = 0; i < definition->n_container_definitions && r == 0; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];

        if (!container->repository_credentials)
            r = add_login_if_own(txn, settings, hosts, container->image, wanted, now_ms, response);
        for (size_t j = 0; j < container->n_secrets && r == 0; j++)
            r = add_login_if_own(txn, settings, hosts, secret_file_image(container->secrets[j]),
                                 wanted, now_ms, response);
    }
    return err_up(r);
}
