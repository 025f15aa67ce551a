#include "server/cli/compose/deploy/definitions.h"

#include <sys/param.h>

#include "server/base/hex.h"
#include "server/base/text.h"
#include "server/cli/compose/deploy/copies.h"
#include "server/cli/compose/deploy/pins.h"
#include "server/cli/compose/deploy/sidecars.h"
#include "server/cli/compose/deploy/store.h"
#include "server/model/task/docker_labels.h"
#include "server/system/random_bytes.h"

#define DIGEST_TAG "compose:digest"

enum { REVISIONS_KEPT = 3, SALT_BYTES = 16, DIGEST_DIGITS = 20 };

/* ---- secrets */

static const char *secret_name(struct project *project, const char *last)
{
    return pool_format(project, "compose/%s/%s", project->name, last);
}

static json_t *list_secrets(struct deploy *deploy)
{
    return call_list(deploy, SECRETS "ListSecrets", "SecretList", "{s:[{s:s, s:[s]}]}", "Filters",
                     "Key", "name", "Values", secret_name(deploy->project, ""));
}

/* Return the secret's ARN. */
static const char *ensure_secret(struct deploy *deploy, json_t *existing, const char *name,
                                 json_t *content)
{
    json_t *request = pool_pack(deploy->project, "{s:s, s:O}", "Name", name, "Tags",
                                plan_tags(deploy->project, false));

    json_object_update(request, content);
    if (!array_find(existing, "Name", name))
        json_array_append(existing, call(deploy, SECRETS "CreateSecret", "O", request));
    return text_at(array_find(existing, "Name", name), "ARN");
}

/* Names are hashes of the contents. The salt keeps those who see a name from guessing a password.
 */
static const char *ensure_salt(struct deploy *deploy, json_t *existing)
{
    uint8_t bytes[SALT_BYTES];
    char text[2 * SALT_BYTES + 1];
    const char *arn;

    if (random_bytes(bytes, sizeof bytes) < 0)
        return project_error(deploy->project, NULL, "the kernel provides no random bytes");
    arn = ensure_secret(
        deploy, existing, secret_name(deploy->project, "salt"),
        pool_pack(deploy->project, "{s:s}", "SecretString", hex_put(bytes, sizeof bytes, text)));
    return text_at(call(deploy, SECRETS "GetSecretValue", "{s:s}", "SecretId", arn),
                   "SecretString");
}

const char *secret_ensure(struct deploy *deploy, json_t *content)
{
    struct project *project = deploy->project;
    const char *digest =
        pool_digest(project, pool_pack(project, "[s?, O]", deploy->salt, content), DIGEST_DIGITS);

    return ensure_secret(deploy, deploy->secrets, secret_name(project, digest), content);
}

void secrets_apply(struct deploy *deploy)
{
    json_t *planned = deploy->plan->resources[KIND_SECRET];
    size_t count = json_object_size(planned);

    logins_apply(deploy);
    foreach_service (service, deploy->plan)
        count += json_array_size(service->copies);
    if (count == 0)
        return;
    deploy->secrets = list_secrets(deploy);
    deploy->salt = ensure_salt(deploy, deploy->secrets);
    foreach_member (secret, planned)
        set_text(deploy->ids, plan_key(deploy->project, KIND_SECRET, secret.key),
                 secret_ensure(deploy, secret.value));
}

static void prune_secrets(struct deploy *deploy, const json_t *used)
{
    const char *salt = secret_name(deploy->project, "salt");

    foreach_item (secret, list_secrets(deploy)) {
        const bool is_used = text_equals(text_at(secret, "Name"), salt)
                                 ? json_object_size(used) > 0
                                 : json_object_get(used, text_at(secret, "ARN")) != NULL;

        if (!is_used &&
            text_equals(tag_value(value_at(secret, "Tags"), PROJECT_TAG), deploy->project->name))
            call(deploy, SECRETS "DeleteSecret", "{s:s, s:b}", "SecretId", text_at(secret, "ARN"),
                 "ForceDeleteWithoutRecovery", true);
    }
}

/* ---- definitions */

/* Several steps read the same revisions. A family's name is not cached, as its meaning changes. */
static json_t *describe(struct deploy *deploy, const char *name)
{
    json_t *described = json_object_get(deploy->definitions, name);

    if (described)
        return described;
    if (!deploy->definitions)
        deploy->definitions = pool_pack(deploy->project, "{}");
    described = call_unless(deploy, "*ClientException", ECS "DescribeTaskDefinition",
                            "{s:s, s:[s]}", "taskDefinition", name, "include", "TAGS");
    name = text_at(described, "taskDefinition.taskDefinitionArn");
    if (!json_object_get(deploy->definitions, name))
        json_object_set(deploy->definitions, name, described);
    return json_object_get(deploy->definitions, name);
}

static bool is_own(const struct deploy *deploy, const json_t *described)
{
    return text_equals(tag_value(value_at(described, "tags"), PROJECT_TAG), deploy->project->name);
}

json_t *definition_find(struct deploy *deploy, const char *name)
{
    json_t *described = name ? describe(deploy, name) : NULL;

    return is_own(deploy, described) &&
                   text_equals(text_at(described, "taskDefinition.status"), "ACTIVE")
               ? described
               : NULL;
}

json_t *definition_in_use(struct deploy *deploy, const struct plan_service *service)
{
    const char *arn =
        text_at(json_object_get(deploy->services, service->ecs_name), "taskDefinition");
    json_t *described = arn ? describe(deploy, arn) : NULL;

    return is_own(deploy, described) ? described : NULL;
}

json_t *definition_current(struct deploy *deploy, const struct plan_service *service)
{
    json_t *described = definition_in_use(deploy, service);

    return described ? described : definition_find(deploy, service->ecs_name);
}

static json_t *list_families(struct deploy *deploy)
{
    return call_list(deploy, ECS "ListTaskDefinitionFamilies", "families", "{s:s}", "familyPrefix",
                     plan_ecs_name(deploy->project, ""));
}

static json_t *list_revisions(struct deploy *deploy, const char *family, const char *status)
{
    return call_list(deploy, ECS "ListTaskDefinitions", "taskDefinitionArns", "{s:s, s:s, s:s}",
                     "familyPrefix", family, "status", status, "sort", "DESC");
}

json_t *definition_newest(struct deploy *deploy, const struct plan_service *service)
{
    const char *arn;
    json_t *described;

    if (!deploy->families)
        deploy->families = list_families(deploy);
    if (!array_contains(deploy->families, pool_pack(deploy->project, "s", service->ecs_name)))
        return NULL;
    described = definition_find(deploy, service->ecs_name);
    arn = described ? NULL : text_at(list_revisions(deploy, service->ecs_name, "INACTIVE"), "0");
    if (arn)
        described = describe(deploy, arn);
    return is_own(deploy, described) ? described : NULL;
}

/* Each `run` may mount other volumes, so no revision of its family replaces another. */
static bool is_one_off(const char *family)
{
    return text_ends_with(family, ONE_OFF_SUFFIX) || text_ends_with(family, NAMED_SUFFIX);
}

json_t *definitions_newest(struct deploy *deploy, const char *prefix)
{
    json_t *all = pool_pack(deploy->project, "[]");

    foreach_item (item, call_list(deploy, ECS "ListTaskDefinitionFamilies", "families", "{s:s*}",
                                  "familyPrefix", prefix)) {
        const char *family = json_string_value(item);
        json_t *arns = list_revisions(deploy, family, "ACTIVE");

        if (json_array_size(arns) == 0 || is_one_off(family))
            json_array_extend(arns, list_revisions(deploy, family, "INACTIVE"));
        foreach_item (arn, arns)
            if (arn_index == 0 || is_one_off(family))
                json_array_append(all, call_unless(deploy, "*@(ClientException|AccessDenied*)",
                                                   ECS "DescribeTaskDefinition", "{s:O, s:[s]}",
                                                   "taskDefinition", arn, "include", "TAGS"));
    }
    return all;
}

const char *definition_label(const json_t *described, const char *key)
{
    return json_string_value(json_object_get(
        value_at(described, "taskDefinition.containerDefinitions.0.dockerLabels"), key));
}

static void deregister(struct deploy *deploy, const char *arn)
{
    call(deploy, ECS "DeregisterTaskDefinition", "{s:s}", "taskDefinition", arn);
    json_object_del(deploy->definitions, arn);
}

void definition_delete(struct deploy *deploy, const char *arn)
{
    deregister(deploy, arn);
    call(deploy, ECS "DeleteTaskDefinitions", "{s:[s]}", "taskDefinitions", arn);
}

/* Return the set of a described definition's shared volumes. */
static json_t *shared_volumes(struct project *project, const json_t *described)
{
    json_t *names = pool_pack(project, "{}");

    foreach_item (volume, value_at(described, "taskDefinition.volumes"))
        if (text_equals(text_at(volume, "dockerVolumeConfiguration.scope"), "shared"))
            set_add(names, text_at(volume, "name"));
    return names;
}

/* Return whether the revision has a shared volume that no finished `run` of the project has. */
static bool has_new_volume(struct deploy *deploy, const char *arn)
{
    json_t *names = shared_volumes(deploy->project, describe(deploy, arn));

    foreach_item (item, json_object_size(names) > 0 ? list_families(deploy) : NULL) {
        const char *family = json_string_value(item);

        foreach_item (other,
                      is_one_off(family) ? list_revisions(deploy, family, "INACTIVE") : NULL) {
            const json_t *described = describe(deploy, json_string_value(other));

            if (is_own(deploy, described) && !text_equals(json_string_value(other), arn))
                foreach_member (name, shared_volumes(deploy->project, described))
                    json_object_del(names, name.key);
        }
    }
    return json_object_size(names) > 0;
}

void definition_discard(struct deploy *deploy, const char *arn)
{
    json_t *errors = deploy->project->errors;

    deploy->project->errors = pool_pack(deploy->project, "{}");
    if (has_new_volume(deploy, arn))
        deregister(deploy, arn);
    else
        definition_delete(deploy, arn);
    deploy->project->errors = errors;
}

/* Return whether a revision that matches the plan also has the right image. One that has never run
 * would resolve the tag by itself, so it is withdrawn if the digest is known by now. */
static bool accept_image(struct deploy *deploy, const struct plan_service *service,
                         const json_t *described, bool needs_label)
{
    const char *pin = pin_of(deploy, service), *runs = pin_of_definition(described);

    if (!pin ||
        json_equal(value_at(service->request, "desiredCount"), pool_pack(deploy->project, "i", 0)))
        return true;
    if (!runs && !service->is_job)
        deregister(deploy, text_at(described, "taskDefinition.taskDefinitionArn"));
    if (needs_label)
        return text_equals(definition_label(described, IMAGE_DIGEST_LABEL), pin);
    return runs ? text_equals(runs, pin) : service->is_job;
}

/* The pin is not part of the digest, because a first revision runs the same image without it. */
static json_t *ensure(struct deploy *deploy, const struct plan_service *service, bool needs_label)
{
    struct project *project = deploy->project;
    const char *candidates[] = {
        text_at(json_object_get(deploy->services, service->ecs_name), "taskDefinition"),
        service->ecs_name};
    json_t *request = plan_resolve(project, service->definition, deploy->ids),
           *tags = plan_tags(project, true);
    const char *digest;

    if (json_array_size(service->copies) > 0)
        copies_attach(deploy, service, definition_current(deploy, service), request);
    if (!service->is_job)
        sidecars_attach(deploy, service, request);
    if (service->build)
        json_array_append_new(tags,
                              json_pack("{s:s, s:s}", "key", BUILD_TAG, "value", service->build));
    json_array_append_new(tags, json_pack("{s:s, s:s}", "key", RULES_TAG, "value", RULES));
    json_object_set(request, "tags", tags);
    digest = pool_digest(project, request, DIGEST_DIGITS);
    for (size_t i = 0; i < sizeof candidates / sizeof *candidates; i++) {
        json_t *described = definition_find(deploy, candidates[i]);

        if (text_equals(tag_value(value_at(described, "tags"), DIGEST_TAG), digest) &&
            accept_image(deploy, service, described, needs_label))
            return described;
    }
    json_array_append_new(tags, json_pack("{s:s, s:s}", "key", DIGEST_TAG, "value", digest));
    pin_request(deploy, service, request);
    deploy->families = NULL;
    return call(deploy, ECS "RegisterTaskDefinition", "O", request);
}

json_t *definition_ensure(struct deploy *deploy, const struct plan_service *service)
{
    return ensure(deploy, service, service->owner != NULL);
}

json_t *definition_ensure_pinned(struct deploy *deploy, const struct plan_service *service)
{
    return ensure(deploy, service, true);
}

/* Add the images and secrets of a definition to a set. */
static void add_uses(struct project *project, const json_t *described, json_t *used)
{
    foreach_item (container, value_at(described, "taskDefinition.containerDefinitions")) {
        set_add(used, text_at(container, "image"));
        set_add(used, text_at(container, "repositoryCredentials.credentialsParameter"));
        foreach_item (secret, value_at(container, "secrets")) {
            const char *from = text_at(secret, "valueFrom"),
                       *name = from ? strstr(from, "compose/") : NULL;

            if (from && strstr(from, "@sha256:")) /* A copy that is stored as an image. */
                set_add(used, from);
            else if (name)
                set_add(used,
                        pool_format(project, "%.*s", (int)(strchrnul(name, ':') - from), from));
        }
    }
}

/* Return the revision that is to keep the family's pin, or NULL. After a rollback, the one that its
 * service had is not the newest. */
static const char *find_pinned(struct deploy *deploy, const char *family, json_t *arns)
{
    const json_t *last_used = json_object_get(deploy->last_used, family);
    const char *found = NULL;

    foreach_item (item, arns) {
        const json_t *described = describe(deploy, json_string_value(item));

        if (is_own(deploy, described) && pin_of_definition(described) &&
            (!found || json_equal(item, last_used)))
            found = json_string_value(item);
    }
    return found;
}

static bool has_shared_volume(const json_t *described)
{
    return array_find(value_at(described, "taskDefinition.volumes"),
                      "dockerVolumeConfiguration.scope", "shared") != NULL;
}

/* Return the newest revision that mounts a shared volume, or NULL. */
static const char *find_with_volume(struct deploy *deploy, json_t *arns)
{
    foreach_item (item, arns) {
        const json_t *described = describe(deploy, json_string_value(item));

        if (is_own(deploy, described) && has_shared_volume(described))
            return json_string_value(item);
    }
    return NULL;
}

static void prune_family(struct deploy *deploy, const char *family, bool keeps_pin, json_t *used)
{
    const json_t *service = json_object_get(deploy->services, family);
    json_t *arns = list_revisions(deploy, family, "ACTIVE");
    const size_t active_count = json_array_size(arns);
    const size_t kept = service || json_object_get(deploy->databases, family) ||
                                plan_find_ecs(deploy->plan, family) ||
                                json_object_get(deploy->plan->omitted, family)
                            ? MIN(active_count, REVISIONS_KEPT)
                            : 0;
    const char *pinned;

    json_array_extend(arns, list_revisions(deploy, family, "INACTIVE"));
    pinned = keeps_pin && kept == 0 ? find_pinned(deploy, family, arns) : NULL;
    if (keeps_pin && kept == 0 && !pinned)
        pinned = find_with_volume(deploy, arns);
    foreach_item (item, arns) {
        const char *arn = json_string_value(item);
        const json_t *described = describe(deploy, arn);

        if (item_index < kept ||
            array_find(value_at(service, "deployments"), "taskDefinition", arn))
            add_uses(deploy->project, described, used);
        else if (!is_own(deploy, described))
            continue;
        else if (!text_equals(pinned, arn) &&
                 !(keeps_pin && is_one_off(family) && has_shared_volume(described)))
            definition_delete(deploy, arn);
        else if (item_index < active_count)
            deregister(deploy, arn);
    }
}

void definitions_prune(struct deploy *deploy, bool keeps_pins)
{
    json_t *used = pool_pack(deploy->project, "{}");

    foreach_item (family, list_families(deploy))
        prune_family(deploy, json_string_value(family), keeps_pins, used);
    prune_secrets(deploy, used);
    if (!project_failed(deploy->project))
        store_prune(deploy, used);
}
