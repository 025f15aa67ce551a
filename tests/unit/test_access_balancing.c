/* Tests the cost of collecting ELBv2's permissions, by counting the listeners that are unpacked. */
#include <stdatomic.h>

#include "server/api/access.h"
#include "server/api/operation.h"
#include "tests/unit/balancing_calls.h"
#include "tests/unit/cases.h"

SUITE(.set_up = world_open, .tear_down = world_close);

static atomic_size_t listeners_unpacked;

__typeof__(protobuf_c_message_unpack) __wrap_protobuf_c_message_unpack,
    __real_protobuf_c_message_unpack;

ProtobufCMessage *__wrap_protobuf_c_message_unpack(const ProtobufCMessageDescriptor *type,
                                                   ProtobufCAllocator *memory, size_t len,
                                                   const uint8_t *packed)
{
    listeners_unpacked += type == &state__listener__descriptor;
    return __real_protobuf_c_message_unpack(type, memory, len, packed);
}

TEST(a_listener_is_read_once_for_all_its_rules)
{
    enum { ENTRIES = 200 };
    scope(text_free) char *balancer = make_balancer("web", ""), *group = make_group("web", "");
    scope(text_free) char *listener = make_listener(balancer, 80, group);
    scope(text_free) char *rule = make_rule(listener, 1, FIXED);
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    Elbv2__SetRulePrioritiesRequest request = ELBV2__SET_RULE_PRIORITIES_REQUEST__INIT;
    Elbv2__RulePriorityPair pair = ELBV2__RULE_PRIORITY_PAIR__INIT, *pairs[ENTRIES];
    struct access access = {.operation = operation_of_request(request.base.descriptor),
                            .request = &request.base};

    pair.rule_arn = rule;
    for (size_t i = 0; i < ENTRIES; i++)
        pairs[i] = &pair;
    request.rule_priorities = pairs;
    request.n_rule_priorities = ENTRIES;
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    access.txn = txn;
    access.settings = settings;
    listeners_unpacked = 0;
    ck_assert_int_eq(access_collect(&access), 0);
    ck_assert_uint_eq(listeners_unpacked, 1);
    access_fini(&access);
}
