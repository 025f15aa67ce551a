#include "server/api/ecs/service/cleared_fields.h"

#include "server/base/mem.h"

void cleared_fields_mark(Ecs__UpdateServiceRequest *request)
{
    if (request->placement_constraints && request->n_placement_constraints == 0) {
        request->placement_constraints =
            mem_resize(request->placement_constraints, 1, sizeof *request->placement_constraints);
        request->placement_constraints[0] = mem_new(Ecs__PlacementConstraint);
        ecs__placement_constraint__init(request->placement_constraints[0]);
        request->n_placement_constraints = 1;
    }
    if (request->placement_strategy && request->n_placement_strategy == 0) {
        request->placement_strategy =
            mem_resize(request->placement_strategy, 1, sizeof *request->placement_strategy);
        request->placement_strategy[0] = mem_new(Ecs__PlacementStrategy);
        ecs__placement_strategy__init(request->placement_strategy[0]);
        request->n_placement_strategy = 1;
    }
    if (request->capacity_provider_strategy && request->n_capacity_provider_strategy == 0) {
        request->capacity_provider_strategy = mem_resize(
            request->capacity_provider_strategy, 1, sizeof *request->capacity_provider_strategy);
        request->capacity_provider_strategy[0] = mem_new(Ecs__CapacityProviderStrategyItem);
        ecs__capacity_provider_strategy_item__init(request->capacity_provider_strategy[0]);
        request->n_capacity_provider_strategy = 1;
    }
    if (request->load_balancers && request->n_load_balancers == 0) {
        request->load_balancers =
            mem_resize(request->load_balancers, 1, sizeof *request->load_balancers);
        request->load_balancers[0] = mem_new(Ecs__LoadBalancer);
        ecs__load_balancer__init(request->load_balancers[0]);
        request->n_load_balancers = 1;
    }
}

bool cleared_fields_is(size_t count, const ProtobufCMessage *first)
{
    return count == 1 && protobuf_c_message_get_packed_size(first) == 0;
}

#define UNMARK(request, list)                                                                      \
    if ((request).n_##list > 0 && cleared_fields_is((request).n_##list, &(request).list[0]->base)) \
    (request).n_##list = 0

Ecs__UpdateServiceRequest cleared_fields_unmarked(const Ecs__UpdateServiceRequest *request)
{
    Ecs__UpdateServiceRequest copy = *request;

    UNMARK(copy, placement_constraints);
    UNMARK(copy, placement_strategy);
    UNMARK(copy, capacity_provider_strategy);
    UNMARK(copy, load_balancers);
    UNMARK(copy, volume_configurations);
    return copy;
}
