/* Tests which DNS names belong to the cluster, from applied namespaces to what a worker reads. */
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/api/ec2/map/map.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/names/name_sources.h"
#include "server/worker/runtime/tree.h"
#include "tests/unit/apply_world.h"

#define MADE_VPC "vpc-" VPC_USER_PREFIX "000000000001"

/* Create the VPC with id MADE_VPC. */
static void create_vpc(void)
{
    Ec2__CreateVpcRequest request = EC2__CREATE_VPC_REQUEST__INIT;
    Command__ChangeNetwork body = COMMAND__CHANGE_NETWORK__INIT;

    request.cidr_block = "10.0.0.0/16";
    body.request_case = COMMAND__CHANGE_NETWORK__REQUEST_CREATE_VPC;
    body.create_vpc = &request;
    body.first_id = 1;
    APPLY(CHANGE_NETWORK, change_network, &body);
    ck_assert_done();
}

static void try_create_namespace(const char *name, const char *vpc)
{
    Discovery__CreatePrivateDnsNamespaceRequest request =
        DISCOVERY__CREATE_PRIVATE_DNS_NAMESPACE_REQUEST__INIT;
    Command__ChangeDiscovery body = COMMAND__CHANGE_DISCOVERY__INIT;

    request.name = (char *)name;
    request.vpc = (char *)vpc;
    body.request_case = COMMAND__CHANGE_DISCOVERY__REQUEST_CREATE_PRIVATE_DNS_NAMESPACE;
    body.create_private_dns_namespace = &request;
    APPLY(CHANGE_DISCOVERY, change_discovery, &body);
}

static void create_namespace(const char *name, const char *vpc)
{
    try_create_namespace(name, vpc);
    ck_assert_done();
}

/* Return whether a worker with the current layout queries the managers for this name. `labels` is
 * in DNS wire format. */
static bool is_ours(const char *labels, const char *vpc_id)
{
    struct dns_query query = {.name_len = strlen(labels) + 1};
    char dir[] = "/tmp/cais-domains-XXXXXX";
    struct name_sources *sources;
    Network__Layout *layout;
    bool is_in;

    memcpy(query.name, labels, query.name_len);
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(layout_read(w.txn, &layout), 0);
    ck_assert_int_eq(name_sources_save(dir, layout), 0);
    sources = name_sources_new(dir, "/dev/null");
    is_in = name_sources_is_ours(sources, &query, vpc_id);
    name_sources_free(sources);
    message_free(&layout->base);
    ck_assert_int_eq(tree_remove(dir), 0);
    return is_in;
}

TEST(a_namespace_is_of_the_vpc_that_it_names)
{
    create_vpc();
    create_namespace("made", MADE_VPC);
    create_namespace("usual", VPC_ID);
    create_namespace("shared", "vpc-0a1b2c3d4e5f60718");
    ck_assert(is_ours("\1x\4made", MADE_VPC) && !is_ours("\1x\4made", VPC_ID));
    ck_assert(is_ours("\1x\5usual", VPC_ID) && !is_ours("\1x\5usual", MADE_VPC));
    ck_assert(is_ours("\1x\6shared", VPC_ID) && is_ours("\1x\6shared", MADE_VPC));
    ck_assert(is_ours("\1x\4made", NULL) && is_ours("\1x\5usual", NULL));
    ck_assert(is_ours("\1x\3elb\10internal", MADE_VPC) && !is_ours("\1x\10internal", NULL));
}

TEST(a_made_vpc_that_is_not_there_is_refused)
{
    try_create_namespace("made", MADE_VPC);
    ck_assert_ptr_nonnull(w.result->problem);
    ck_assert_ptr_nonnull(strstr(w.result->problem->text, MADE_VPC " does not exist"));
}

TEST(a_namespace_of_the_first_level_is_of_every_vpc)
{
    world_reopen_at(1);
    create_namespace("old", VPC_ID);
    create_namespace("unchecked", MADE_VPC);
    world_upgrade();
    ck_assert(is_ours("\3old", VPC_ID) && is_ours("\3old", MADE_VPC));
}

SUITE(.set_up = world_open, .tear_down = world_close);
