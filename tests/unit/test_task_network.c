#include <check.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/manager/planning/task_needs.h"
#include "server/model/task/task_network.h"
#include "tests/unit/cases.h"

static Ecs__RegisterTaskDefinitionRequest spec;
static Ecs__AwsVpcConfiguration vpc;
static Ecs__NetworkConfiguration network;

static void set_up(void)
{
    static char *subnets[] = {"subnet-eu-1a", "subnet-eu-1b"};

    ecs__register_task_definition_request__init(&spec);
    ecs__aws_vpc_configuration__init(&vpc);
    ecs__network_configuration__init(&network);
    spec.has_network_mode = true;
    spec.network_mode = ECS__NETWORK_MODE__VALUE__awsvpc;
    vpc.subnets = subnets;
    vpc.n_subnets = 2;
    network.awsvpc_configuration = &vpc;
}

TEST(a_subnet_is_named_after_its_zone)
{
    char *subnet = subnet_of_zone("eu-1a");

    ck_assert_str_eq(subnet, "subnet-eu-1a");
    ck_assert_str_eq(subnet_zone(subnet), "eu-1a");
    ck_assert_ptr_null(subnet_zone("subnet-"));
    ck_assert_ptr_null(subnet_zone("eu-1a"));
    ck_assert_ptr_null(subnet_zone("subnet-a] || true"));
    free(subnet);
}

TEST(a_subnet_of_aws_is_one_that_cais_did_not_give)
{
    ck_assert(subnet_is_aws_id("subnet-0a1b2c3d4e5f60718"));
    ck_assert(subnet_is_aws_id("subnet-1a2b3c4d"));
    ck_assert(!subnet_is_aws_id("subnet-1a2b3c4"));
    ck_assert(!subnet_is_aws_id("subnet-eu-1a2b3c4d"));
    ck_assert(!subnet_is_aws_id("subnet-" VPC_USER_PREFIX "000000000001"));
}

/* The ID has AWS's format, yet still names one zone. */
TEST(a_subnet_has_an_id_of_awss_form)
{
    scope(text_free) char *id = subnet_id_of_zone("eu-1b");

    ck_assert(!subnet_is_aws_id(id));
    ck_assert(subnet_is_of_zone(id, "eu-1b"));
    ck_assert(!subnet_is_of_zone(id, "eu-1a"));
    ck_assert(subnet_is_of_zone("subnet-eu-1a", "eu-1a"));
}

TEST(a_network_is_for_tasks_with_an_address_and_only_for_them)
{
    Ecs__NetworkConfiguration empty = ECS__NETWORK_CONFIGURATION__INIT;

    ck_assert_ptr_null(network_config_error(&spec, &network));
    ck_assert_ptr_nonnull(network_config_error(&spec, NULL));
    ck_assert_ptr_nonnull(network_config_error(&spec, &empty));
    spec.network_mode = ECS__NETWORK_MODE__VALUE__bridge;
    ck_assert_ptr_nonnull(network_config_error(&spec, &network));
    ck_assert_ptr_null(network_config_error(&spec, &empty));
}

static const struct {
    const char *why;
    bool has_mode;
    Ecs__NetworkMode__Value mode;
    uint32_t addresses;
} modes[] = {
    {"one for all three", true, ECS__NETWORK_MODE__VALUE__awsvpc, 1},
    {"the machine's", true, ECS__NETWORK_MODE__VALUE__host, 0},
    {"no network", true, ECS__NETWORK_MODE__VALUE__none, 0},
    {"one has no network", true, ECS__NETWORK_MODE__VALUE__bridge, 2},
    {"bridge is usual", false, ECS__NETWORK_MODE__VALUE__bridge, 2},
};

TEST(a_task_needs_as_many_addresses_as_it_has_networks, .rows = ROWS(modes))
{
    Ecs__ContainerDefinition plain = ECS__CONTAINER_DEFINITION__INIT, apart = plain;
    Ecs__ContainerDefinition *containers[] = {&plain, &apart, &plain};

    apart.disable_networking = true;
    spec.container_definitions = containers;
    spec.n_container_definitions = 3;
    spec.has_network_mode = modes[_i].has_mode;
    spec.network_mode = modes[_i].mode;
    ck_assert_msg(task_addresses(&spec) == modes[_i].addresses, "%s: %u", modes[_i].why,
                  task_addresses(&spec));
}

/* Return the member-of constraint for these two subnets, or NULL if there is none. The caller frees
 * the result. */
static char *constraint_of(const char *one, const char *other)
{
    State__TaskDefinition definition = STATE__TASK_DEFINITION__INIT;
    struct chosen_subnet subnets[] = {{.name = one}, {.name = other}};
    const struct vpc_choice choice = {.subnets = subnets, .subnet_count = 2};
    struct task_needs needs;
    char *text;

    definition.spec = &spec;
    task_needs_init(&needs, &definition, &(struct task_rules){.network = &choice});
    text = needs.rules.member_count > 0 ? mem_string(needs.rules.members[0]) : NULL;
    task_needs_fini(&needs);
    return text;
}

TEST(subnets_bind_tasks_to_their_zones)
{
    scope(text_free) char *id = subnet_id_of_zone("eu-1b");
    scope(text_free) char *by_names = constraint_of("subnet-eu-1a", "subnet-eu-1b");
    scope(text_free) char *by_both = constraint_of("subnet-eu-1a", id);
    scope(text_free) char *expected = mem_format(
        "attribute:ecs.availability-zone in [eu-1a] or attribute:" SUBNET_ATTRIBUTE " in [%s]", id);

    ck_assert_str_eq(by_names, "attribute:ecs.availability-zone in [eu-1a, eu-1b]");
    ck_assert_str_eq(by_both, expected);
    ck_assert_ptr_null(constraint_of("subnet-eu-1a", "subnet-0a1b2c3d4e5f60718"));
    ck_assert(subnets_include(&network, "eu-1b"));
    ck_assert(!subnets_include(&network, "eu-1c"));
    ck_assert(subnets_include(NULL, "eu-1c"));
}

TEST(a_custom_subnet_needs_a_worker_that_supports_security_groups)
{
    State__TaskDefinition definition = STATE__TASK_DEFINITION__INIT;
    struct chosen_subnet subnet = {.name = "subnet-" VPC_USER_PREFIX "000000000001",
                                   .zone = "eu-1a"};
    const struct vpc_choice choice = {
        .subnets = &subnet, .subnet_count = 1, .has_custom_subnet = true};
    struct task_needs needs;

    definition.spec = &spec;
    task_needs_init(&needs, &definition, &(struct task_rules){.network = &choice});
    ck_assert_str_eq(
        needs.rules.platform,
        "attribute:ecs.capability.task-eni exists && (attribute:" SECURITY_GROUPS_ATTRIBUTE
        " exists || attribute:" LOOPBACK_TASKS_ATTRIBUTE " exists) && "
        "(attribute:ecs.availability-zone in [eu-1a])");
    task_needs_fini(&needs);
}

SUITE(.set_up = set_up);
