#include "server/manager/dispatch/aws_start.h"

#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/api/ec2/outbound.h"
#include "server/api/ecs/definition/like_aws.h"
#include "server/api/logs/names.h"
#include "server/api/logs/tables.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/provider.h"
#include "server/model/task/secret.h"

#define CANNOT_PULL       "CannotPullContainerError"
#define CANNOT_INITIALIZE "ResourceInitializationError"

enum { SILENT_MS = 1500 }; /* Agents call every second. */

struct start {
    struct dispatch *dispatch;
    struct outbound outbound;
    Worker__AwsStart *out;
};

/* Health checks may get a task replaced before any worker counts as lost, so silence is enough. */
static bool is_zone_down(void *context, const char *zone)
{
    const struct dispatch *dispatch = context;

    for (size_t seq = 0; seq < dispatch->sessions.count; seq++) {
        const struct session *session = sessions_find(&dispatch->sessions, seq);

        if (session && session->connected && text_equals(session->zone, zone) &&
            dispatch->turn->now_ms <
                MAX(session->last_seen_ms, session->liveness.answered_ms) + SILENT_MS)
            return false;
    }
    return true;
}

/* Record the first failure. Takes ownership of `problem`, which is NULL for none. */
static void fail(struct start *start, const char *error, const char *action, const char *subject,
                 char *problem)
{
    if (problem && !*start->out->error) {
        start->out->error = mem_string(error);
        start->out->problem = mem_format("cannot %s %.200s: %s", action, subject, problem);
    }
    free(problem);
}

/* ECR stores its layers in S3. */
static char *ecr_problem(const struct outbound *outbound)
{
    static const char *const services[] = {"ecr.api", "ecr.dkr", "s3"};
    char *problem = NULL;

    for (size_t i = 0; i < sizeof services / sizeof *services && !problem; i++)
        problem = outbound_problem(outbound, services[i]);
    return problem;
}

/* An image on the machine's disk may stand for one in any registry. */
static char *image_problem(const struct start *start, const char *image)
{
    const bool is_local =
        text_starts_with(image, "oci:") || text_starts_with(image, "docker-archive:");
    scope(text_free) char *of_ecr = ecr_problem(&start->outbound);

    if (image_is_in_ecr(image, start->dispatch->config->registry))
        return steal(of_ecr);
    return !of_ecr && is_local ? NULL : outbound_problem(&start->outbound, NULL);
}

static void check_secret(struct start *start, const char *name)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};

    secret_reference_read(name, &reference);
    fail(start, CANNOT_INITIALIZE, "read the secret", name,
         outbound_problem(&start->outbound, reference.is_arn ? "secretsmanager" : "ssm"));
}

static int check_logs(struct start *start, const Ecs__LogConfiguration *logging)
{
    const char *group = log_group_of_container(logging);
    int r = 0;

    if (!group)
        return 0;
    fail(start, CANNOT_INITIALIZE, "write to the log group", group,
         outbound_problem(&start->outbound, "logs"));
    if (!text_equals(firelens_option(logging, "awslogs-create-group"), "true"))
        r = table_has(start->dispatch->turn->txn, &log_group_table, key_text(group));
    if (r > 0)
        fail(start, CANNOT_INITIALIZE, "write to the log group", group,
             mem_string("it does not exist, and awslogs-create-group is not true"));
    return r < 0 ? err_up(r) : 0;
}

static int check_container(struct start *start, const Ecs__ContainerDefinition *container)
{
    const Ecs__RepositoryCredentials *login = container->repository_credentials;

    for (size_t i = 0; i < container->n_secrets; i++)
        check_secret(start, text_or(container->secrets[i]->value_from, ""));
    if (login && login->credentials_parameter)
        check_secret(start, login->credentials_parameter);
    for (size_t i = 0; i < container->n_environment_files; i++)
        fail(start, CANNOT_INITIALIZE, "download",
             text_or(container->environment_files[i]->value, ""),
             outbound_problem(&start->outbound, "s3"));
    if (container->image && *container->image)
        fail(start, CANNOT_PULL, "pull", container->image, image_problem(start, container->image));
    return err_up(check_logs(start, container->log_configuration));
}

int aws_start_add(struct dispatch *dispatch, const State__Settings *settings,
                  const State__Worker *worker, const Ecs__RegisterTaskDefinitionRequest *definition,
                  Worker__Assignment *assignment)
{
    scope(inventory_fini) struct inventory inventory = {0};
    struct start start = {dispatch,
                          {&inventory, assignment->attachment, is_zone_down, dispatch},
                          (void *)message_new(&worker__aws_start__descriptor)};
    int r;

    assignment->aws_start = start.out;
    start.out->speed = settings->aws_speed;
    if (!provider_is_fargate(worker->capacity_provider))
        return 0;
    start.out->after_ms = cluster_policies_of(settings).fargate_start_ms;
    if (!assignment->attachment || !definition)
        return 0;
    r = inventory_read(&inventory, dispatch->turn->txn, settings);
    for (size_t i = 0; i < definition->n_container_definitions && r == 0; i++)
        r = check_container(&start, definition->container_definitions[i]);
    return err_up(r);
}
