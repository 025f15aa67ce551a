#include "server/manager/dispatch/prefetch_calls.h"

#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/prefetch.pb-c.h"
#include "scheduler/placement/fit.h"
#include "server/api/ecs/tables.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/dispatch/assignments.h"
#include "server/manager/dispatch/secret_reads.h"

/* ---- an order */

static void add_image(Prefetch__Order *order, const Ecs__ContainerDefinition *container,
                      const State__ServiceRevision *revision)
{
    Prefetch__Image *image = (Prefetch__Image *)message_new(&prefetch__image__descriptor);
    const Ecs__RepositoryCredentials *registry = container->repository_credentials;

    ADD(order, images, image);
    image->reference = mem_string(container->image ? container->image : "");
    if (registry && registry->credentials_parameter)
        image->credentials = mem_string(registry->credentials_parameter);
    for (size_t i = 0; revision && i < revision->n_images; i++)
        if (text_equals(revision->images[i]->container, container->name))
            message_set_text(&image->digest, mem_string(revision->images[i]->digest));
}

/* The worker runs no task of the definition yet, so it gets none of its other secrets. */
static int add_logins(struct dispatch *dispatch, uint64_t worker_seq,
                      const Ecs__RegisterTaskDefinitionRequest *spec, Prefetch__Order *order)
{
    Ecs__RegisterTaskDefinitionRequest bare = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition containers[LIMIT_CONTAINERS], *pointers[LIMIT_CONTAINERS];
    const struct secrets_wanted wanted = {&bare, spec->execution_role_arn};
    Worker__PullResponse found = WORKER__PULL_RESPONSE__INIT;
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = table_settings(dispatch->turn->txn, &settings);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    bare.execution_role_arn = spec->execution_role_arn;
    bare.container_definitions = pointers;
    bare.n_container_definitions = order->n_images;
    for (size_t i = 0; i < order->n_images; i++) {
        ecs__container_definition__init(pointers[i] = &containers[i]);
        containers[i].image = spec->container_definitions[i]->image;
        containers[i].repository_credentials =
            spec->container_definitions[i]->repository_credentials;
    }
    r = dispatch_add_external_values(dispatch, settings, &wanted, &found);
    if (r == 0)
        r = secret_reads_report(dispatch, settings, worker_seq, NULL, &wanted, &found);
    MOVE_LIST(order, secrets, &found, secrets);
    return err_up(r);
}

/* It has no images if the definition no longer exists. */
static int fill_order(struct dispatch *dispatch, uint64_t worker_seq,
                      const struct fit_candidate *candidate, Prefetch__Order *order)
{
    scope(deployment_record_free) State__Deployment *deployment = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    State__ServiceRevision *revision = NULL;
    const Ecs__RegisterTaskDefinitionRequest *spec;
    int r = table_deployment(dispatch->turn->txn, candidate->service_seq, order->deployment,
                             &deployment);

    if (r == 0)
        r = table_task_definition(dispatch->turn->txn, deployment->family, deployment->revision,
                                  &definition);
    if (r != 0 || !definition->spec)
        return r < 0 ? err_up(r) : 0;
    spec = definition->spec;
    r = table_service_revision(dispatch->turn->txn, candidate->service_seq, order->deployment,
                               &revision);
    for (size_t i = 0; i < spec->n_container_definitions && i < LIMIT_CONTAINERS; i++)
        add_image(order, spec->container_definitions[i], revision);
    message_free((ProtobufCMessage *)revision);
    order->execution_role = mem_string(spec->execution_role_arn ? spec->execution_role_arn : "");
    return err_up(r < 0 ? r : add_logins(dispatch, worker_seq, spec, order));
}

/* ---- the response */

struct listing {
    struct seqmap handled;
    Prefetch__PrefetchResponse *response;
    struct fit_candidate next; /* The oldest deployment that is not handled, or zeroes. */
};

static void add_candidate(void *context, const struct fit_candidate *candidate)
{
    struct listing *listing = context;
    Prefetch__PrefetchResponse *response = listing->response;
    uint64_t seq = candidate->deployment_seq;

    response->deployments = mem_grow(response->deployments, response->n_deployments, sizeof seq);
    response->deployments[response->n_deployments++] = seq;
    if (!seqmap_get(&listing->handled, seq) &&
        (!listing->next.deployment_seq || seq < listing->next.deployment_seq))
        listing->next = *candidate;
}

int prefetch_calls_answer(struct dispatch *dispatch, uint64_t worker_seq, struct rpc *rpc)
{
    const Prefetch__PrefetchRequest *request = (const Prefetch__PrefetchRequest *)rpc->request;
    scope(message_free) ProtobufCMessage *message =
        message_new(&prefetch__prefetch_response__descriptor);
    struct listing listing = {.response = (Prefetch__PrefetchResponse *)message};
    int r = 0;

    listing.response->outcome = WORKER__OUTCOME__OK;
    for (size_t i = 0; i < request->n_handled; i++)
        if (request->handled[i] != 0 && !seqmap_get(&listing.handled, request->handled[i]))
            seqmap_add(&listing.handled, request->handled[i], &listing);
    fit_candidates(dispatch->turn->view, worker_seq, add_candidate, &listing);
    seqmap_fini(&listing.handled);
    if (listing.next.deployment_seq) {
        Prefetch__Order *order = (Prefetch__Order *)message_new(&prefetch__order__descriptor);

        listing.response->order = order;
        order->deployment = listing.next.deployment_seq;
        order->service = mem_string(listing.next.service);
        r = fill_order(dispatch, worker_seq, &listing.next, order);
    }
    if (r < 0)
        return err_up(r);
    core_answer_rpc(dispatch->core, rpc, steal(message));
    return 0;
}
