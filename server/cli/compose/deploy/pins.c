#include "server/cli/compose/deploy/pins.h"

#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/model/task/docker_labels.h"
#include "server/system/clock.h"

#define RUNS_TAG   "compose:image"  /* The digest that a revision has run first. */
#define PULLED_TAG "compose:pulled" /* "DIGEST SECONDS": the last pull of its image, and when. */
#define IMAGE_PATH "taskDefinition.containerDefinitions.0.image"

bool pin_applies(const struct plan_service *service)
{
    const char *image = text_at(service->container, "image");

    return !service->database && image && !strstr(image, "@sha256:");
}

static const char *image_of(const struct plan_service *service)
{
    return text_at(service->container, "image");
}

/* ---- the records */

const char *pin_of_definition(const json_t *described)
{
    const char *label = definition_label(described, IMAGE_DIGEST_LABEL);

    return label && text_starts_with(label, "sha256:")
               ? label
               : tag_value(value_at(described, "tags"), RUNS_TAG);
}

static void set_tag(struct deploy *deploy, json_t *described, const char *key, const char *value)
{
    json_t *tag = pool_pack(deploy->project, "{s:s, s:s}", "key", key, "value", value);

    if (!deploy->options.is_dry_run)
        call(deploy, ECS "TagResource", "{s:s, s:[O]}", "resourceArn",
             text_at(described, "taskDefinition.taskDefinitionArn"), "tags", tag);
    json_array_insert(ensure_array(described, "tags"), 0, tag); /* It hides an older value. */
}

/* Return the digest that one of the revision's tasks has reported, or NULL. */
static const char *find_reported(struct deploy *deploy, const json_t *described, const char *status)
{
    json_t *arns =
        value_at(call(deploy, ECS "ListTasks", "{s:s, s:s}", "family",
                      text_at(described, "taskDefinition.family"), "desiredStatus", status),
                 "taskArns");

    if (json_array_size(arns) == 0)
        return NULL;
    foreach_item (task,
                  value_at(call(deploy, ECS "DescribeTasks", "{s:O}", "tasks", arns), "tasks"))
        if (json_equal(value_at(task, "taskDefinitionArn"),
                       value_at(described, "taskDefinition.taskDefinitionArn")) &&
            text_at(task, "containers.0.imageDigest"))
            return text_at(task, "containers.0.imageDigest");
    return NULL;
}

static void record_first_run(struct deploy *deploy, json_t *described)
{
    const char *digest = find_reported(deploy, described, "RUNNING");

    if (!digest)
        digest = find_reported(deploy, described, "STOPPED");
    if (digest)
        set_tag(deploy, described, RUNS_TAG, digest);
}

/* Return the service's last revision with the image that it is to have, or NULL. */
static json_t *last_with_image(struct deploy *deploy, const struct plan_service *service)
{
    json_t *described = definition_in_use(deploy, service);

    if (!text_equals(text_at(described, IMAGE_PATH), image_of(service)))
        described = definition_newest(deploy, service);
    return text_equals(text_at(described, IMAGE_PATH), image_of(service)) ? described : NULL;
}

/* A pin is a list: the digest, and when it was pulled, in seconds. */
static json_t *new_pin(struct project *project, const char *digest, size_t len, uint64_t seconds)
{
    return pool_pack(project, "[s%, I]", digest, len, (json_int_t)seconds);
}

static json_t *read_pin(struct deploy *deploy, json_t *described)
{
    const char *pulled = tag_value(value_at(described, "tags"), PULLED_TAG);
    const char *space = pulled ? strchr(pulled, ' ') : NULL, *digest;

    if (described && !pin_of_definition(described))
        record_first_run(deploy, described);
    if (space)
        return new_pin(deploy->project, pulled, (size_t)(space - pulled), number_prefix(space + 1));
    digest = pin_of_definition(described);
    if (!digest)
        return NULL;
    return new_pin(deploy->project, digest, strlen(digest),
                   (uint64_t)json_number_value(value_at(described, "taskDefinition.registeredAt")));
}

/* Search the project's services that are not in the plan, as with `up SERVICE`. */
static json_t *read_omitted_pin(struct deploy *deploy, const char *image)
{
    foreach_member (actual, deploy->services) {
        json_t *described = plan_find_ecs(deploy->plan, actual.key)
                                ? NULL
                                : definition_find(deploy, text_at(actual.value, "taskDefinition"));
        json_t *pin =
            text_equals(text_at(described, IMAGE_PATH), image) ? read_pin(deploy, described) : NULL;

        if (pin)
            return pin;
    }
    return NULL;
}

void pins_read(struct deploy *deploy)
{
    json_t *by_image = pool_pack(deploy->project, "{}");

    deploy->pins = pool_pack(deploy->project, "{}");
    foreach_service (service, deploy->plan) {
        json_t *pin =
            pin_applies(service) ? read_pin(deploy, last_with_image(deploy, service)) : NULL;

        json_object_set(deploy->pins, service->name, pin);
        json_object_set(by_image, image_of(service), pin);
    }
    foreach_service (service, deploy->plan) {
        json_t *shared = json_object_get(by_image, image_of(service));

        if (pin_applies(service) && !json_object_get(deploy->pins, service->name))
            json_object_set(deploy->pins, service->name,
                            shared ? shared : read_omitted_pin(deploy, image_of(service)));
    }
}

static const json_t *find_pin(struct deploy *deploy, const struct plan_service *service)
{
    if (!deploy->pins)
        pins_read(deploy);
    return json_object_get(deploy->pins, service->name);
}

const char *pin_of(struct deploy *deploy, const struct plan_service *service)
{
    return text_at(find_pin(deploy, service), "0");
}

static const char *pulled_text(struct project *project, const json_t *pin)
{
    return pool_format(project, "%s %lld", text_at(pin, "0"),
                       json_integer_value(value_at(pin, "1")));
}

void pin_request(struct deploy *deploy, const struct plan_service *service, json_t *request)
{
    const json_t *pin = find_pin(deploy, service);

    if (!pin)
        return;
    set_text(ensure_object(value_at(request, "containerDefinitions.0"), "dockerLabels"),
             IMAGE_DIGEST_LABEL, text_at(pin, "0"));
    json_array_append_new(
        value_at(request, "tags"),
        json_pack("{s:s, s:s}", "key", PULLED_TAG, "value", pulled_text(deploy->project, pin)));
}

/* ---- pulling */

/* Start a task that only resolves the service's image, and return its description. */
static const json_t *start_resolving(struct deploy *deploy, const struct plan_service *service)
{
    enum { RESERVATION_MIB = 16 };
    struct project *project = deploy->project;
    const json_t *planned = plan_resolve(project, service->definition, deploy->ids);
    json_t *container =
        pool_pack(project, "{s:s, s:s, s:O*, s:i, s:[s], s:{s:s}}", "name", "pull", "image",
                  image_of(service), "repositoryCredentials",
                  value_at(planned, "containerDefinitions.0.repositoryCredentials"),
                  "memoryReservation", RESERVATION_MIB, "entryPoint", "/.cais-no-program",
                  "dockerLabels", IMAGE_DIGEST_LABEL, IMAGE_DIGEST_RESOLVE);
    const char *arn =
        text_at(call(deploy, ECS "RegisterTaskDefinition", "{s:s+, s:s, s:[O], s:O*, s:O}",
                     "family", service->ecs_name, "--pull", "networkMode", "none",
                     "containerDefinitions", container, "runtimePlatform",
                     value_at(planned, "runtimePlatform"), "tags", plan_tags(project, true)),
                "taskDefinition.taskDefinitionArn");
    const json_t *response = call(deploy, ECS "RunTask", "{s:s, s:O, s:O}", "taskDefinition", arn,
                                  "tags", plan_tags(project, true), "placementConstraints",
                                  value_at(service->request, "placementConstraints"));

    definition_delete(deploy, arn);
    if (text_at(response, "failures.0.reason"))
        project_error(project, service->name, "no worker can pull its image: %s",
                      text_at(response, "failures.0.reason"));
    return value_at(response, "tasks.0");
}

static const char *await_digest(struct deploy *deploy, const char *image, const char *arn)
{
    const json_t *task = task_await_end(deploy, arn);
    const char *digest = text_at(task, "containers.0.imageDigest"),
               *reason = text_at(task, "stoppedReason");

    if (digest || project_failed(deploy->project))
        return digest;
    return project_error(deploy->project, NULL, "cannot pull %s: %s", image,
                         reason ? reason : "the task is gone");
}

static void record_pull(struct deploy *deploy, const char *image, const char *digest)
{
    json_t *pin = new_pin(deploy->project, digest, strlen(digest), clock_wall_ms() / 1000);

    foreach_service (service, deploy->plan) {
        json_t *described;

        if (!pin_applies(service) || !text_equals(image_of(service), image))
            continue;
        described = last_with_image(deploy, service);
        deploy_report(service->name,
                      text_equals(pin_of_definition(described), digest)
                          ? "its image is up to date"
                          : pool_format(deploy->project, "pulled %s (%s)", image, digest));
        if (described)
            set_tag(deploy, described, PULLED_TAG, pulled_text(deploy->project, pin));
        json_object_set(deploy->pins, service->name, pin);
    }
}

void pins_pull(struct deploy *deploy, json_t *names)
{
    json_t *tasks = pool_pack(deploy->project, "{}");

    if (!deploy->pins)
        pins_read(deploy);
    foreach_service (service, deploy->plan)
        if (pin_applies(service) && (!names || json_object_get(names, service->name)) &&
            !json_object_get(tasks, image_of(service)))
            set_text(tasks, image_of(service),
                     text_at(start_resolving(deploy, service), "taskArn"));
    foreach_member (task, tasks) {
        const char *digest = await_digest(deploy, task.key, json_string_value(task.value));

        if (digest)
            record_pull(deploy, task.key, digest);
    }
}

void pins_pull_due(struct deploy *deploy)
{
    json_t *names = pool_pack(deploy->project, "{}");
    const json_int_t now_s = (json_int_t)(clock_wall_ms() / 1000);

    foreach_service (service, deploy->plan) {
        const json_t *pin = find_pin(deploy, service);
        const json_int_t after_s = deploy->options.pull_policy
                                       ? plan_pull_period(deploy->options.pull_policy)
                                       : service->pull_period_s;

        if (!pin && service->owner) /* No task of its own definition will report the digest. */
            set_add(names, service->name);
        if (pin && (after_s == 0 ||
                    (after_s > 0 && now_s - json_integer_value(value_at(pin, "1")) >= after_s)))
            set_add(names, service->name);
    }
    pins_pull(deploy, names);
}
