#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "server/api/ecs/service/cleared_fields.h"
#include "tests/unit/cases.h"

/* Expected number of constraints and strategies after a request is parsed, marked, packed and
 * unpacked. */
static const struct {
    const char *json;
    size_t constraints, strategies;
    bool emptied;
} cases[] = {
    {"{\"service\":\"web\"}", 0, 0, false},
    {"{\"placementConstraints\":[],\"placementStrategy\":[]}", 1, 1, true},
    {"{\"placementConstraints\":[{\"type\":\"distinctInstance\"}]}", 1, 0, false},
};

TEST(an_empty_list_arrives, .rows = ROWS(cases))
{
    scope(problem_free) Command__Problem *problem = NULL;
    ProtobufCMessage *message = NULL;
    Ecs__UpdateServiceRequest *request, *received;
    uint8_t packed[256];
    size_t len;

    ck_assert_int_eq(json_parse(&ecs__update_service_request__descriptor,
                                (struct bytes){cases[_i].json, strlen(cases[_i].json)}, &message,
                                &problem),
                     0);
    request = (Ecs__UpdateServiceRequest *)message;
    cleared_fields_mark(request);
    len = ecs__update_service_request__pack(request, packed);
    received = ecs__update_service_request__unpack(NULL, len, packed);
    ck_assert_uint_eq(received->n_placement_constraints, cases[_i].constraints);
    ck_assert_uint_eq(received->n_placement_strategy, cases[_i].strategies);
    if (cases[_i].constraints)
        ck_assert_int_eq(cleared_fields_is(received->n_placement_constraints,
                                           &received->placement_constraints[0]->base),
                         cases[_i].emptied);
    ecs__update_service_request__free_unpacked(received, NULL);
    ecs__update_service_request__free_unpacked(request, NULL);
}
