/* The work is to remove an image from the tables. Its step is the deletion from the registry, which
 * may be repeated. */
#include "tests/sim/workload_images.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/services/ecr/api/tables.h"
#include "server/services/ecr/manager/image_expiry.h"
#include "tests/sim/api_client.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/world.h"

#define IMAGE "image %" PRIu64
#define ECR   "AmazonEC2ContainerRegistry_V20150921."

enum {
    TICK_US = 5 * SIM_S,
    PUSH_PPM = 200000,         /* Per tick. */
    REQUEST_US = 300 * SIM_MS, /* To the registry, on average. */
    FAILS_PPM = 100000,        /* For a request, and again for its response. */
};

struct image_workload {
    struct workload workload;
    struct api_client client;
    uint64_t pushed;            /* Images are numbered from 1. */
    uint64_t newest, newest_ms; /* The image that the policy keeps, and the time of its push. */
    size_t records;             /* In the table of images. */
};

static const struct api_step setup[] = {
    {.action = ECR "CreateRepository", "'repositoryName':'web'"},
    {.action = ECR "PutLifecyclePolicy",
     "'repositoryName':'web','lifecyclePolicyText':'{`rules`:[{`rulePriority`:1,"
     "`action`:{`type`:`expire`},"
     "`selection`:{`tagStatus`:`any`,`countType`:`imageCountMoreThan`,`countNumber`:1}}]}'"},
};

static uint64_t number_of_digest(const char *digest)
{
    return strtoull(digest + strlen("sha256:"), NULL, 10);
}

/* ---- the registry */

static bool transmit(struct workload *workload)
{
    return sim_controller_sleep(sim_around(&workload->rng, REQUEST_US)) &&
           !workload_injects(workload, FAILS_PPM);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
__typeof__(image_registry_delete) __wrap_image_registry_delete;

char *__wrap_image_registry_delete(const struct image_registry *registry, const char *repository,
                                   const char *digest, const atomic_bool *is_cancelled)
{
    struct workload *workload = sim_controller_workload();

    (void)registry, (void)repository, (void)is_cancelled;
    if (!transmit(workload))
        return mem_string("the request is lost");
    workload_report(workload, FACT_WORK_STEP, 0, IMAGE, number_of_digest(digest));
    return transmit(workload) ? NULL : mem_string("the response is lost");
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- the workload */

/* The policy goes by the leaders' clocks, and of two images with one time keeps the lower digest.
 */
static void note_push(struct image_workload *images, uint64_t number, uint64_t time_ms)
{
    uint64_t expired = number;

    if (time_ms > images->newest_ms || (time_ms == images->newest_ms && number < images->newest)) {
        expired = images->newest;
        images->newest = number;
        images->newest_ms = time_ms;
    }
    if (expired != 0)
        workload_report(&images->workload, FACT_WORK_DUE, 0, IMAGE, expired);
}

static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    struct image_workload *images = (struct image_workload *)workload;
    const Command__ChangeRepository *change = command->change_repository;
    const size_t before = images->records;

    if (command->body_case != COMMAND__COMMAND__BODY_CHANGE_REPOSITORY)
        return;
    must_succeed(txn_count(txn, TABLE_REPOSITORY_IMAGE, &images->records));
    if (change->request_case == COMMAND__CHANGE_REPOSITORY__REQUEST_RECORD_IMAGE)
        note_push(images, number_of_digest(change->record_image->image_digest), command->time_ms);
    if (change->request_case == COMMAND__CHANGE_REPOSITORY__REQUEST_EXPIRE_IMAGE &&
        images->records < before)
        workload_report(workload, FACT_WORK_DONE, 1, IMAGE,
                        number_of_digest(change->expire_image->image_digest));
}

static uint64_t tick(struct workload *workload)
{
    static const struct api_step push = {
        .action = "RecordImage", "'repositoryName':'web','imageDigest':'sha256:$','imageTag':'$'"};
    struct image_workload *images = (struct image_workload *)workload;

    if (api_client_poll(&images->client) && workload_injects(workload, PUSH_PPM)) {
        scope(text_free) char *digits = mem_format("%064" PRIu64, ++images->pushed);

        api_client_send(&images->client, &push, digits);
    }
    return TICK_US;
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    sim_controllers_add(manager, workload, image_expiry_new(NULL));
}

struct workload *workload_images_new(struct world *world)
{
    static const struct workload_type type = {
        .tick = tick, .applied = applied, .add_controllers = add_controllers};
    struct image_workload *images = mem_new(struct image_workload);

    images->workload.type = &type;
    api_client_init(&images->client, world, "images", setup, sizeof setup / sizeof *setup);
    return &images->workload;
}
