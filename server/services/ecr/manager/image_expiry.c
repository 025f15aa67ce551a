#include "server/services/ecr/manager/image_expiry.h"

#include "server/api/operation.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/services/ecr/api/lifecycle.h"
#include "server/services/ecr/api/tables.h"
#include "server/system/log.h"

enum {
    PASS_PAUSE_MS = 3000, /* Between two passes over all repositories. */
    FAILED_PASS_PAUSE_MS = 60000,
    RECORD_PAUSE_MS = 10, /* For each record that a step has read, which bounds the CPU time. */
    SCANNED_MAX = 1000,   /* Repositories per step. */
    DELETED_MAX = 100,    /* Images per evaluation. */
};

struct image_expiry {
    struct controller controller;
    const struct image_registry *registry;
    struct key position; /* The last repository of this pass; empty at its start. */
    bool has_failed;     /* In this pass. */
};

/* One step's copy of a repository. No transaction is open while the registry is called. */
struct step {
    State__Repository *repository; /* NULL if none with a policy was found. */
    State__RepositoryImage **images;
    size_t n_images, records;
};

/* Internal operation: clients cannot call it. */
static const struct operation expire_image = {
    .name = "ExpireImage",
    .request = &ecr__expire_image_request__descriptor,
    .kind = OPERATION_CHANGES,
};

static int read_images(struct txn *txn, struct step *step)
{
    scope(scan_fini) struct scan scan = scan_images(txn, step->repository->name);
    State__RepositoryImage *image;

    for (; scan_next(&scan, &image); step->records++)
        if (reference_is_digest(scanned_reference(&scan)))
            ADD(step, images, scan_take(&scan));
    return err_up(scan.error);
}

static int read_next(struct image_expiry *expiry, struct step *step)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(scan_fini) struct scan scan = {0};
    State__Repository *repository;
    int r = read_stale(expiry->controller.host.env, &txn);

    if (r < 0)
        return err_up(r);
    scan = scan_all(txn, &repository_table);
    scan.key = expiry->position;
    while (scan_next(&scan, &repository)) {
        expiry->position = scan.key;
        if (*repository->lifecycle_policy) {
            step->repository = scan_take(&scan);
            return err_up(read_images(txn, step));
        }
        if (++step->records == SCANNED_MAX)
            return 0;
    }
    expiry->position.len = 0;
    return err_up(scan.error);
}

/* During earlier deletions the policy may have changed, or the image may have got a new tag. */
static bool is_unchanged(struct env *env, const State__Repository *repository,
                         const State__RepositoryImage *image)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(repository_record_free) State__Repository *repository_now = NULL;
    scope(repository_image_record_free) State__RepositoryImage *image_now = NULL;

    return read_stale(env, &txn) == 0 &&
           table_get(txn, &repository_table, key_text(repository->name), &repository_now) == 0 &&
           table_repository_image(txn, repository->name, image->digest, &image_now) == 0 &&
           message_equals(&repository->base, &repository_now->base) &&
           message_equals(&image->base, &image_now->base);
}

/* Return whether the image is gone. */
static bool expire(struct image_expiry *expiry, const State__Repository *repository,
                   const State__RepositoryImage *image)
{
    struct controller *controller = &expiry->controller;
    Ecr__ExpireImageRequest request = ECR__EXPIRE_IMAGE_REQUEST__INIT;
    scope(text_free) char *error = NULL;

    if (!controller_leads(controller) || !is_unchanged(controller->host.env, repository, image))
        return false;
    error = image_registry_delete(expiry->registry, repository->name, image->digest,
                                  &controller->is_stopping);
    if (error) {
        log_warning("registry.expiry_failed repository=%s error=\"%s\"", repository->name, error);
        expiry->has_failed = true;
        return false;
    }
    log_info("registry.image_expired repository=%s digest=%s", repository->name, image->digest);
    request.repository_name = repository->name;
    request.image_digest = image->digest;
    return controller_call(controller, &expire_image, &request.base);
}

static void apply_policy(struct image_expiry *expiry, struct step *step)
{
    scope(lifecycle_free) struct lifecycle *lifecycle = NULL;
    scope(text_free) char *error = lifecycle_parse(step->repository->lifecycle_policy, &lifecycle);
    size_t count = error ? 0
                         : lifecycle_select(lifecycle, expiry->controller.wall_ms, step->images,
                                            step->n_images);

    for (size_t i = 0; i < count && i < DELETED_MAX; i++)
        if (!expire(expiry, step->repository, step->images[count - 1 - i]))
            break;
}

static uint64_t image_expiry_run(struct controller *controller)
{
    struct image_expiry *expiry = list_entry(controller, struct image_expiry, controller);
    struct step step = {0};
    int r = read_next(expiry, &step);
    uint64_t pause_ms = (step.records + 1) * RECORD_PAUSE_MS;

    if (r < 0)
        log_error("registry.read_failed error=\"%s\"", strerror(-r));
    else if (step.images)
        apply_policy(expiry, &step);
    for (size_t i = 0; i < step.n_images; i++)
        repository_image_record_free(step.images[i]);
    free(step.images);
    repository_record_free(step.repository);
    if (r < 0 || expiry->position.len == 0) {
        pause_ms += r < 0 || expiry->has_failed ? FAILED_PASS_PAUSE_MS : PASS_PAUSE_MS;
        expiry->has_failed = false;
    }
    return controller->now_ms + pause_ms;
}

static void image_expiry_free(struct controller *controller)
{
    free(list_entry(controller, struct image_expiry, controller));
}

struct controller *image_expiry_new(const struct image_registry *registry)
{
    static const struct controller_type type = {
        .name = IMAGE_EXPIRY_CONTROLLER,
        .run = image_expiry_run,
        .free = image_expiry_free,
    };
    struct image_expiry *expiry = mem_new(struct image_expiry);

    expiry->controller.type = &type;
    expiry->registry = registry;
    return &expiry->controller;
}
