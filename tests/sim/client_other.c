#include "tests/sim/client_other.h"

#include "proto/codec/json.h"
#include "proto/codec/problem.h"
#include "proto/codec/unpacking.h"
#include "proto/discovery.pb-c.h"
#include "proto/limits/ecs.h"
#include "proto/scaling.pb-c.h"
#include "proto/secrets.pb-c.h"
#include "server/api/cloudmap/names.h"
#include "server/api/operation.h"
#include "tests/unit/request_begins.h"
#include "tests/unit/request_make.h"

enum {
    DUE_PPM = 80000, /* Of what clients do. */
    MAKES = 4,       /* So much more often than others. */
    TRIES = 8,       /* For a request that is valid. */
};

struct others {
    struct maker maker;
};

/* Those of other services have a name with a dot. Rather one that makes what others change. */
static const char *any_action(struct rng *rng)
{
    const struct operation *operation;
    const char *found = NULL;
    uint64_t met = 0;

    for (size_t i = 0; (operation = operation_at(i)); i++) {
        const char *dot = operation->way == OPERATION_CHANGES ? strchr(operation->name, '.') : NULL;
        bool makes = dot && (strncmp(dot, ".Create", 7) == 0 || strncmp(dot, ".Put", 4) == 0 ||
                             strncmp(dot, ".Register", 9) == 0);
        uint64_t weight = makes ? MAKES : dot != NULL;

        met += weight;
        if (weight > 0 && rng_below(rng, met) < weight)
            found = operation->name;
    }
    return found;
}

static const char *beginning(struct rng *rng, const char *type)
{
    const char *found = "{}";
    uint64_t met = 0;

    for (size_t i = 0; i < sizeof begins / sizeof *begins; i++)
        if (strncmp(type, begins[i].type, strlen(begins[i].type)) == 0 &&
            strcmp(type + strlen(begins[i].type), "Request") == 0 && rng_below(rng, ++met) == 0)
            found = begins[i].json;
    return found;
}

/* Gives a valid request, or NULL. */
static ProtobufCMessage *make_valid(struct maker *maker, const ProtobufCMessageDescriptor *type,
                                    unsigned changes)
{
    char *body = make_request(maker, type, beginning(&maker->rng, type->name), changes);
    scope(problem_free) Command__Problem *problem = NULL;
    scope(message_free) ProtobufCMessage *request = NULL;
    bool is_valid = json_parse(type, (struct bytes){body, strlen(body)}, &request, &problem) == 0 &&
                    validate_request(request, &problem) == 0;

    free(body);
    return is_valid ? steal(request) : NULL;
}

/* Its service is one of those that there are, and keeps its desired count. */
static void set_target(struct rng *rng, ProtobufCMessage *request, size_t services)
{
    const ProtobufCFieldDescriptor *id =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "resource_id");
    Scaling__RegisterScalableTargetRequest *target =
        (Scaling__RegisterScalableTargetRequest *)request;

    if (!id || strcmp(request->descriptor->package_name, "scaling") != 0)
        return;
    message_set_text(&message_member(request, char *, id->offset),
                     mem_format("service/default/s%u", (unsigned)rng_below(rng, services) + 1));
    if (request->descriptor != &scaling__register_scalable_target_request__descriptor)
        return;
    target->has_min_capacity = target->has_max_capacity = true;
    target->min_capacity = 0;
    target->max_capacity = LIMIT_DESIRED_COUNT;
}

bool others_are_due(struct others *others)
{
    return sim_chance(&others->maker.rng, DUE_PPM);
}

struct ask *others_ask(struct others *others, size_t services)
{
    struct rng *rng = &others->maker.rng;
    struct ask *ask = mem_new(struct ask);

    ask->write = true;
    while (!ask->request) {
        ask->action = any_action(rng);
        for (unsigned tries = TRIES; tries > 0 && !ask->request; tries--)
            ask->request =
                make_valid(&others->maker, operation_named(ask->action)->request, tries / 3);
    }
    set_target(rng, ask->request, services);
    return ask;
}

/* Changes of Cloud Map's are answered by the id of an operation, which says what was changed. */
static void learn_operation(struct pool *pool, const ProtobufCBinaryData *answer)
{
    const struct noun within = {"namespace", "_id"}, registry = {"registry", "_id"};
    Discovery__UpdateServiceResponse *response =
        discovery__update_service_response__unpack(&unpacking, answer->len, answer->data);
    Discovery__Operation *operation =
        response && response->operation_id ? discovery_operation(response->operation_id) : NULL;

    for (size_t i = 0; operation && i < operation->n_targets; i++)
        pool_add(pool, operation->targets[i]->value[0] == 'n' ? within : registry,
                 operation->targets[i]->value);
    if (operation)
        discovery__operation__free_unpacked(operation, NULL);
    if (response)
        discovery__update_service_response__free_unpacked(response, NULL);
}

static void learn_as(struct pool *pool, const ProtobufCMessageDescriptor *type,
                     const ProtobufCBinaryData *answer)
{
    scope(message_free) ProtobufCMessage *response =
        protobuf_c_message_unpack(type, &unpacking, answer->len, answer->data);

    if (response)
        pool_learn(pool, response);
}

void others_learn(struct others *others, const ProtobufCMessageDescriptor *asked,
                  const Command__CommandResult *result)
{
    struct pool *pool = &others->maker.pool;

    if (!result || result->problem)
        return;
    if (asked == &discovery__create_service_request__descriptor)
        learn_as(pool, &discovery__create_service_response__descriptor, &result->answer);
    else if (strcmp(asked->package_name, "discovery") == 0)
        learn_operation(pool, &result->answer);
    else if (strcmp(asked->package_name, "secrets") == 0)
        learn_as(pool, &secrets__create_secret_response__descriptor, &result->answer);
}

struct others *others_new(const struct sim *sim)
{
    struct others *others = mem_new(struct others);

    sim_stream(sim, SIM_OTHERS, 0, &others->maker.rng);
    return others;
}

void others_free(struct others *others)
{
    if (!others)
        return;
    pool_fini(&others->maker.pool);
    free(others);
}
