/*
 * Image digests of deployments (ECS's version consistency). A deployment keeps running the same
 * images even if a tag is moved: the digests of its first task apply to all later tasks, and to a
 * rollback to that deployment.
 */
#include <string.h>

#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/apply.h"
#include "server/api/kit/tables_write.h"
#include "server/api/render.h"
#include "server/api/state/tables_write.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/task_phase.h"

static const State__ImageDigest *find_image(const State__ServiceRevision *revision,
                                            const char *container)
{
    for (size_t i = 0; i < revision->n_images; i++)
        if (strcmp(revision->images[i]->container, container) == 0)
            return revision->images[i];
    return NULL;
}

static void add_image(State__ServiceRevision *revision, const State__Container *container)
{
    State__ImageDigest *image = mem_new(State__ImageDigest);

    state__image_digest__init(image);
    image->container = mem_string(container->name);
    image->digest = mem_string(container->image_digest);
    revision->images =
        mem_resize(revision->images, revision->n_images + 1, sizeof *revision->images);
    revision->images[revision->n_images++] = image;
}

/* Check whether the container is pinned to the deployment's digest. Its definition may instead ask
 * for the tag to be resolved at each start. */
static int is_pinned(struct apply *a, const State__Task *task, const char *container, bool *out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = table_task_definition(a->txn, task->family, task->revision, &definition);

    *out = false;
    for (size_t i = 0; r == 0 && i < definition->spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *candidate = definition->spec->container_definitions[i];

        if (candidate->name && strcmp(candidate->name, container) == 0)
            *out = candidate->version_consistency != ECS__VERSION_CONSISTENCY__VALUE__disabled;
    }
    return r < 0 ? err_up(r) : 0;
}

/* Mark the task for replacement: it started before the digests were known, and its worker resolved
 * a different image. A task that was given the digest and still runs a different image is on a
 * worker of an older version. */
static int mark_for_replacement(struct apply *a, const State__Task *task, State__TaskStatus *after)
{
    scope(text_free) char *text = NULL;
    struct loaded *service;
    int r = load_service(a, task->service_seq, &service);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    text =
        mem_format("(service %s) (task %s) is replaced: its image's tag was moved, and others of "
                   "its deployment run what it meant before.",
                   service->service->name, task->id);
    after->leaving = true;
    r = service_add_event(a, service, "", text);
    return r < 0 ? err_up(r) : err_up(service_leave_steady_state(a, service->seq));
}

static int record_digests(struct apply *a, const State__Task *task, State__TaskStatus *after,
                          State__ServiceRevision *revision)
{
    size_t count_before = revision->n_images;
    bool differs = false;
    int r = 0;

    for (size_t i = 0; i < after->n_containers && r == 0 && !differs; i++) {
        const State__Container *container = after->containers[i];
        const State__ImageDigest *image = find_image(revision, container->name);

        if (*container->image_digest && !image)
            add_image(revision, container);
        else if (*container->image_digest && strcmp(image->digest, container->image_digest) != 0)
            r = is_pinned(a, task, container->name, &differs);
    }
    if (r == 0 && revision->n_images > count_before) {
        revision->images_ms = a->now_ms;
        r = table_put(a->txn, &service_revision_table, revision);
    }
    if (r == 0 && differs && task_is_wanted(after) && task->created_ms <= revision->images_ms)
        r = mark_for_replacement(a, task, after);
    return err_up(r);
}

static bool has_images(const State__TaskStatus *status)
{
    for (size_t i = 0; i < status->n_containers; i++)
        if (*status->containers[i]->image_digest)
            return true;
    return false;
}

int images_pin(struct apply *a, const struct task_pair *pair, State__TaskStatus *after)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    const State__Task *task = pair->task;
    int r;

    if (task->service_seq == 0 || pair->status->state >= STATE__TASK_STATE__TASK_RUNNING ||
        !has_images(after) || apply_is_before(a, LEVEL_IMAGES))
        return 0;
    r = table_service_revision(a->txn, task->service_seq, task->deployment_seq, &revision);
    if (r < 0 || !revision)
        return r < 0 ? err_up(r) : 0;
    return err_up(record_digests(a, task, after, revision));
}

int images_inherit(struct apply *a, State__ServiceRevision *revision)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(scan_fini) struct scan scan =
        scan_rollouts(a->txn, &service_revision_table, revision->service_seq);
    const State__ServiceRevision *earlier;
    int r = 0;

    if (!apply_is_before(a, LEVEL_INHERITED_IMAGES))
        r = table_task_definition(a->txn, revision->family, revision->revision, &definition);
    if (!definition || !docker_label_of_first(definition->spec, IMAGE_DIGEST_LABEL))
        return r < 0 ? err_up(r) : 0;
    while (revision->n_images == 0 && scan_next(&scan, &earlier))
        if (earlier->revision == revision->revision &&
            text_equals(earlier->family, revision->family))
            for (size_t i = 0; i < earlier->n_images; i++)
                ADD(revision, images,
                    (State__ImageDigest *)message_copy(&earlier->images[i]->base));
    return err_up(scan.error);
}
