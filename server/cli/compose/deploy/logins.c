/*
 * Gives workers the user's logins for registries. Each is a secret that is updated in place, so a
 * new password or token restarts nothing.
 */
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/pins.h"
#include "server/cli/compose/read/docker_login.h"
#include "server/cli/reply.h"

#define DOCKER_HUB "docker.io"

/* Return "HOST/REPOSITORY" for an image in a registry, or NULL for a file on the workers. */
static const char *repository_of(struct project *project, const char *image)
{
    const char *slash, *first;
    bool has_host;

    if (!image || text_starts_with(image, "oci:/") || text_starts_with(image, "docker-archive:/"))
        return NULL;
    slash = strchr(image, '/');
    first = pool_format(project, "%.*s", slash ? (int)(slash - image) : 0, image);
    has_host = slash && (strpbrk(first, ".:") || text_equals(first, "localhost"));
    if (has_host)
        image = slash + 1;
    first = has_host ? docker_registry_host(project, first) : DOCKER_HUB;
    return pool_format(project, "%s/%s%.*s", first,
                       text_equals(first, DOCKER_HUB) && !strchr(image, '/') ? "library/" : "",
                       (int)strcspn(image, ":@"), image);
}

/* Workers get their own logins for the cluster's registry, and the user's would expire. */
static bool is_in_cluster(struct deploy *deploy, const char *host, const char *repository)
{
    const char *uri = text_at(call_unless(deploy, "*", ECR "DescribeRepositories", "{s:[s]}",
                                          "repositoryNames", repository + strlen(host) + 1),
                              "repositories.0.repositoryUri");

    return uri && (text_equals(uri, repository) || !text_ends_with(host, ".amazonaws.com"));
}

/* Return whether the service has pulled from this repository without a login. Adding one would
 * restart it, or repeat its job, for nothing. */
static bool needs_no_login(struct deploy *deploy, const struct plan_service *service,
                           const char *repository)
{
    const json_t *running = json_object_get(deploy->services, service->ecs_name),
                 *described = definition_find(deploy, running ? text_at(running, "taskDefinition")
                                                              : service->ecs_name),
                 *container = value_at(described, "taskDefinition.containerDefinitions.0");

    return !deploy->options.recreates && !value_at(container, "repositoryCredentials") &&
           text_equals(repository_of(deploy->project, text_at(container, "image")), repository) &&
           (pin_of_definition(described) || reply_number(running, "runningCount") > 0);
}

/* Store `login` unless it is NULL. Return the secret's ARN, or NULL if the project has none. */
static const char *ensure_login(struct deploy *deploy, const char *host, const json_t *login)
{
    struct project *project = deploy->project;
    const char *name = pool_format(project, "compose/%s/login-%s", project->name,
                                   pool_digest(project, pool_pack(project, "s", host), 12));
    const json_t *stored = call_unless(deploy, "*NotFoundException", SECRETS "GetSecretValue",
                                       "{s:s}", "SecretId", name);
    scope(text_free) char *text = login ? json_dumps(login, JSON_COMPACT) : NULL;

    if (!text || text_equals(text_at(stored, "SecretString"), text))
        return text_at(stored, "ARN");
    stored = stored ? call(deploy, SECRETS "PutSecretValue", "{s:s, s:s}", "SecretId", name,
                           "SecretString", text)
                    : call(deploy, SECRETS "CreateSecret", "{s:s, s:s, s:s+, s:O}", "Name", name,
                           "SecretString", text, "Description", "The login for ", host, "Tags",
                           plan_tags(project, false));
    deploy_changed(deploy, host,
                   pool_format(project, "your login is stored in the secret %s", name));
    return text_at(stored, "ARN");
}

void logins_apply(struct deploy *deploy)
{
    struct project *project = deploy->project;
    json_t *logins = pool_pack(project, "{}"); /* Host -> [] or [login]. */

    foreach_service (service, deploy->plan) {
        const char *repository = repository_of(project, text_at(service->container, "image")),
                   *host, *arn;
        const json_t *login;

        /* Docker's official images are never private. */
        if (service->database || !repository ||
            text_starts_with(repository, DOCKER_HUB "/library/"))
            continue;
        host = text_at(pool_split(project, repository, '/'), "0");
        if (!json_object_get(logins, host))
            json_object_set_new(logins, host, json_pack("[O*]", docker_login_find(project, host)));
        login = json_array_get(json_object_get(logins, host), 0);
        if (text_equals(text_at(login, "username"), "AWS")) {
            if (is_in_cluster(deploy, host, repository))
                continue;
            project_warn(project, host,
                         "the login expires within 12 hours. Workers then cannot pull, until you "
                         "log in and deploy again");
        }
        arn =
            needs_no_login(deploy, service, repository) ? NULL : ensure_login(deploy, host, login);
        if (arn)
            set_text(ensure_object(service->container, "repositoryCredentials"),
                     "credentialsParameter", arn);
    }
}
