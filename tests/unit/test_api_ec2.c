/* Tests EC2's networking operations (server/api/ec2) as clients use them. */
#include "server/api/ec2/describe/describe.h"
#include "server/api/ec2/inventory/records.h"
#include "server/api/ec2/inventory/tombstones.h"
#include "server/api/ec2/lookup.h"
#include "server/api/ec2/map/layout.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/tables.h"
#include "server/api/state/tables_check.h"
#include "server/model/task/task_network.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"
#include "tests/unit/ec2_requests.h"

static void set_up(void)
{
    world_open();
    for (int i = 1; i <= WORLD_WORKERS; i++)
        register_worker(i);
}

static void tear_down(void)
{
    struct txn *txn;
    char *difference = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(tables_check(txn, &difference), 0);
    ck_assert_msg(!difference, "%s", difference);
    txn_abort(txn);
    world_close();
}

static void make_vpc(void)
{
    save_id("vpc", "<vpcId>", "CreateVpc&CidrBlock=10.0.0.0/16");
    save_id("subnet", "<subnetId>", "CreateSubnet&VpcId=$vpc&CidrBlock=10.0.1.0/24");
}

static void make_groups(void)
{
    make_vpc();
    save_id("web", "<groupId>", "CreateSecurityGroup&VpcId=$vpc&GroupName=web&GroupDescription=w");
    save_id("db", "<groupId>", "CreateSecurityGroup&VpcId=$vpc&GroupName=db&GroupDescription=d");
}

static void make_internet_gateway(void)
{
    save_id("igw", "<internetGatewayId>", "CreateInternetGateway");
    expect_ok("AttachInternetGateway&InternetGatewayId=$igw&VpcId=$vpc");
}

static void make_nat_gateway(void)
{
    save_id("eip", "<allocationId>", "AllocateAddress&Domain=vpc");
    save_id("nat", "<natGatewayId>", "CreateNatGateway&SubnetId=$subnet&AllocationId=$eip");
}

static void remove_worker(const char *name)
{
    Command__DeregisterContainerInstance body = COMMAND__DEREGISTER_CONTAINER_INSTANCE__INIT;
    Ecs__DeregisterContainerInstanceRequest request =
        ECS__DEREGISTER_CONTAINER_INSTANCE_REQUEST__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    body.request = &request;
    body.worker = (char *)name;
    command.body_case = COMMAND__COMMAND__BODY_DEREGISTER_CONTAINER_INSTANCE;
    command.deregister_container_instance = &body;
    world_do(&command);
}

/* ---- the layout sent to workers */

static void print_rules(const char *side, size_t count, Network__Rule *const *rules,
                        struct buffer *out)
{
    for (size_t i = 0; i < count; i++)
        buffer_append_format(out, "%s%s %d:%d-%d %s%s; ", rules[i]->deny ? "not " : "", side,
                             rules[i]->protocol, rules[i]->from_port, rules[i]->to_port,
                             rules[i]->cidr, rules[i]->group_id);
}

/* Sort by peer, because a group's rules are ordered by their ids, which are random. */
static int compare_peers(const void *one, const void *other)
{
    const Network__Rule *a = *(Network__Rule *const *)one, *b = *(Network__Rule *const *)other;
    int order = strcmp(a->group_id, b->group_id);

    return order ? order : strcmp(a->cidr, b->cidr);
}

static void print_sorted(const char *side, size_t count, Network__Rule **rules, struct buffer *out)
{
    if (count > 0)
        qsort(rules, count, sizeof(void *), compare_peers);
    print_rules(side, count, rules, out);
}

static void print_subnet(const Network__Subnet *subnet, struct buffer *out)
{
    for (size_t i = 0; i < subnet->n_routes; i++)
        buffer_append_format(out, "%s%s%s; ", subnet->routes[i]->cidr,
                             subnet->routes[i]->nat ? " nat" : "",
                             subnet->routes[i]->internet ? " internet" : "");
    if (!subnet->acl)
        return;
    buffer_append_text(out, "acl: ");
    print_rules("in", subnet->acl->n_ingress, subnet->acl->ingress, out);
    print_rules("out", subnet->acl->n_egress, subnet->acl->egress, out);
}

/* Check the routes and rules of a subnet or group in the layout. An empty name selects the unlisted
 * default subnets. */
static void expect_layout(const char *name, const char *expected)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(buffer_fini) struct buffer text = {0};
    const char *id = with_ids(name);
    Network__Layout *layout;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(layout_read(txn, &layout), 0);
    buffer_append_text(&text, "");
    if (!*id)
        print_subnet(layout->default_subnet, &text);
    for (size_t i = 0; i < layout->n_subnets; i++)
        if (strcmp(layout->subnets[i]->id, id) == 0)
            print_subnet(layout->subnets[i], &text);
    for (size_t i = 0; i < layout->n_groups; i++) {
        const Network__Group *group = layout->groups[i];

        if (strcmp(group->id, id) == 0) {
            print_sorted("in", group->n_ingress, group->ingress, &text);
            print_sorted("out", group->n_egress, group->egress, &text);
        }
    }
    network__layout__free_unpacked(layout, NULL);
    ck_assert_str_eq(buffer_text(&text), with_ids(expected));
}

static uint64_t map_number(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    Network__Version version = NETWORK__VERSION__INIT;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(map_version(txn, &version), 0);
    return version.number;
}

static int read_subnet(const char *name, struct vpc_subnet *out)
{
    scope(txn_abort) struct txn *txn = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    return vpc_subnet_read(txn, with_ids(name), out);
}

#define ALL_IN     "in -1:-1--1 0.0.0.0/0; "
#define MEMBERS_IN "in -1:-1--1 " DEFAULT_GROUP_ID "; "
#define ALL_OUT    "out -1:-1--1 0.0.0.0/0; "

/* ---- the default VPC */

TEST(there_is_a_default_vpc)
{
    ck_assert_response(200, "DescribeVpcs&Filter.1.Name=isDefault&Filter.1.Value.1=true",
                       "<vpcId>" VPC_ID "</vpcId>");
    ck_assert_uint_eq(count_of("DescribeVpcs&Filter.1.Name=tag:a&Filter.1.Value.1=*", "<item>"), 0);
    ck_assert_response(400, "DescribeVpcs&VpcId.1=vpc-1", "<Code>InvalidVpcID.NotFound</Code>");
    ck_assert_response(200, "DescribeVpcAttribute&Attribute=enableDnsSupport&VpcId=" VPC_ID,
                       "<enableDnsSupport><value>true</value>");
    ck_assert_response(400, "DescribeVpcAttribute&Attribute=x&VpcId=" VPC_ID,
                       "InvalidParameterValue");
    ck_assert_response(400, "DescribeVpcs&NextToken=x", "The token is invalid.");
    ck_assert_response(400, "DescribeVpcs&Filter.1.Value.1=x", "The filter '' is invalid");
    ck_assert_response(412, "DescribeVpcs&DryRun=true", "<Code>DryRunOperation</Code>");
}

TEST(each_zone_has_a_subnet)
{
    static const char *const single_zone_filters[] = {
        "Filter.1.Name=availability-zone&Filter.1.Value.1=us-east-1b",
        "Filter.1.Name=availabilityZone&Filter.1.Value.1=no&Filter.1.Value.2=*1b",
        ("Filter.1.Name=vpc-id&Filter.1.Value.1=vpc-*&Filter.2.Name=availability-zone&"
         "Filter.2.Value.1=us-east-1?&SubnetId.1=")};
    char *id = subnet_id_of_zone("us-east-1b");

    ck_assert_uint_eq(count_of("DescribeSubnets", "<subnetId>"), 3);
    for (size_t i = 0; i < 3; i++) {
        char *request =
            mem_format("DescribeSubnets&%s%s", single_zone_filters[i], i == 2 ? id : "");
        char *expected = mem_format("<subnetId>%s</subnetId>", id);

        ck_assert_response(200, request, expected);
        ck_assert_uint_eq(count_of(request, "<subnetId>"), 1);
        free(request);
        free(expected);
    }
    ck_assert_response(400, "DescribeSubnets&SubnetId.1=subnet-12345678",
                       "InvalidSubnetID.NotFound");
    ck_assert_response(400, "DescribeSubnets&Filter.1.Name=x&Filter.1.Value.1=y",
                       "The filter 'x' is invalid");
    ck_assert_response(400, "DescribeSubnets&NextToken=x", "The token is invalid.");
    ck_assert_uint_eq(count_of("DescribeAvailabilityZones&ZoneName.1=us-east-1a", "<zoneName>"), 1);
    ck_assert_uint_eq(count_of("DescribeAvailabilityZones&ZoneId.1=none", "<zoneName>"), 0);
    free(id);
}

TEST(pages_follow_each_other)
{
    char *first, *token, *next;

    cluster_zones = 7;
    for (int i = 4; i <= 7; i++)
        register_worker(i);
    first = ec2(200, "DescribeSubnets&MaxResults=5");
    token = strstr(first, "<nextToken>");
    ck_assert_ptr_nonnull(token);
    token += strlen("<nextToken>");
    next =
        mem_format("DescribeSubnets&MaxResults=5&NextToken=%.*s", (int)strcspn(token, "<="), token);
    for (size_t i = strcspn(token, "<"); i > strcspn(token, "<="); i--) {
        char *longer = mem_format("%s%%3D", next);

        free(next);
        next = longer;
    }
    ck_assert_uint_eq(count_of("DescribeSubnets&MaxResults=5", "<subnetId>"), 5);
    ck_assert_uint_eq(count_of(next, "<subnetId>"), 2);
    ck_assert_uint_eq(count_of(next, "<nextToken>"), 0);
    free(first);
    free(next);
}

TEST(the_default_group_lets_only_its_members_in)
{
    ck_assert_response(200,
                       "DescribeSecurityGroups&Filter.1.Name=group-name&Filter.1.Value.1=default",
                       "<ipPermissions><item><ipProtocol>-1</ipProtocol>");
    expect_layout(DEFAULT_GROUP_ID, MEMBERS_IN ALL_OUT);
    ck_assert_response(400, "DescribeSecurityGroups&GroupId.1=sg-1", "InvalidGroup.NotFound");
    ck_assert_uint_eq(count_of("DescribeSecurityGroups&GroupName.1=other", "<groupId>"), 0);
}

TEST(the_default_vpc_stays_what_it_was_when_it_gets_records)
{
    static const char *const requests[] = {"DescribeVpcs", "DescribeRouteTables", "DescribeSubnets",
                                           "DescribeNetworkAcls", "DescribeSecurityGroupRules"};
    char *before[5];

    for (size_t i = 0; i < 5; i++)
        before[i] = ec2(200, requests[i]);
    expect_ok("AllocateAddress");
    for (size_t i = 0; i < 5; i++) {
        expect_contains(requests[i], strstr(before[i], "</requestId>"));
        free(before[i]);
    }
    expect_layout("", "0.0.0.0/0 nat internet; ");
    expect_layout(DEFAULT_GROUP_ID, MEMBERS_IN ALL_OUT);
    expect_refused("DeleteVpc&VpcId=" VPC_ID, "OperationNotPermitted");
    expect_refused("DeleteSecurityGroup&GroupName=default", "CannotDelete");
    save_id("subnet", "<subnetId>", "DescribeSubnets");
    expect_refused("DeleteSubnet&SubnetId=$subnet", "OperationNotPermitted");
}

TEST(the_default_vpc_can_be_changed)
{
    expect_ok("RevokeSecurityGroupIngress&GroupName=default&IpPermissions.1.IpProtocol=-1&"
              "IpPermissions.1.Groups.1.GroupId=" DEFAULT_GROUP_ID);
    expect_layout(DEFAULT_GROUP_ID, ALL_OUT);
    save_id("table", "<routeTableId>", "DescribeRouteTables");
    save_id("acl", "<networkAclId>", "DescribeNetworkAcls");
    save_id("igw", "<internetGatewayId>", "DescribeInternetGateways");
    save_id("subnet", "<subnetId>", "DescribeSubnets");
    save_id("empty", "<routeTableId>", "CreateRouteTable&VpcId=" VPC_ID);
    expect_refused("DeleteRoute&RouteTableId=$table&DestinationCidrBlock=0.0.0.0/0",
                   "remove outbound access");
    expect_refused("DetachInternetGateway&InternetGatewayId=$igw&VpcId=" VPC_ID,
                   "remove outbound access");
    expect_refused("AssociateRouteTable&RouteTableId=$empty&SubnetId=$subnet",
                   "remove outbound access");
    expect_ok("DeleteNetworkAclEntry&NetworkAclId=$acl&RuleNumber=100&Egress=false");
    expect_layout("", "0.0.0.0/0 nat internet; acl: " ALL_OUT);
}

TEST(a_default_subnet_goes_with_its_zone_unless_it_is_needed)
{
    save_id("subnet", "<subnetId>",
            "DescribeSubnets&Filter.1.Name=availability-zone&Filter.1.Value.1=us-east-1a");
    make_nat_gateway();
    remove_worker("w1");
    remove_worker("w2");
    ck_assert_uint_eq(count_matches("DescribeSubnets", "<subnetId>"), 2);
    expect_ok("DescribeSubnets&SubnetId.1=$subnet");
    expect_ok("DeleteNatGateway&NatGatewayId=$nat");
    ck_assert_uint_eq(count_matches("DescribeSubnets", "<subnetId>"), 1);
}

/* ---- VPCs and subnets */

TEST(a_vpc_comes_and_goes_with_its_defaults)
{
    make_vpc();
    ck_assert(vpc_id_is_user_created(with_ids("$vpc")));
    save_id("group", "<groupId>", "DescribeSecurityGroups" IN_VPC);
    expect_layout("$group", "in -1:-1--1 $group; " ALL_OUT);
    expect_contains("DescribeRouteTables" IN_VPC, "<main>true</main>");
    expect_contains("DescribeNetworkAcls" IN_VPC, "<subnetId>$subnet</subnetId>");
    expect_refused("DeleteVpc&VpcId=$vpc", "DependencyViolation");
    expect_ok("DeleteSubnet&SubnetId=$subnet");
    save_id("igw", "<internetGatewayId>", "CreateInternetGateway");
    expect_ok("AttachInternetGateway&InternetGatewayId=$igw&VpcId=$vpc");
    expect_refused("DeleteVpc&VpcId=$vpc", "Detach it first");
    expect_ok("DetachInternetGateway&InternetGatewayId=$igw&VpcId=$vpc");
    expect_ok("DeleteVpc&VpcId=$vpc");
    expect_refused("DescribeVpcs&VpcId.1=$vpc", "InvalidVpcID.NotFound");
    ck_assert_uint_eq(count_matches("DescribeSecurityGroupRules", "<securityGroupRuleId>"), 2);
    ck_assert_uint_eq(count_matches("DescribeRouteTables", "<ownerId>"), 1);
    ck_assert_uint_eq(count_matches("DescribeNetworkAcls", "<ownerId>"), 1);
}

TEST(subnets_are_free_parts_of_their_vpc)
{
    struct vpc_subnet subnet;

    make_vpc();
    expect_refused("CreateSubnet&VpcId=$vpc&CidrBlock=10.0.1.128/25", "InvalidSubnet.Conflict");
    expect_refused("CreateSubnet&VpcId=$vpc&CidrBlock=10.1.0.0/24", "InvalidSubnet.Range");
    expect_refused("CreateSubnet&VpcId=$vpc&CidrBlock=10.0.2.0/24&AvailabilityZone=x",
                   "no worker is in");
    expect_contains(
        "CreateSubnet&VpcId=$vpc&CidrBlock=10.0.2.9/24&AvailabilityZone=us-east-1b",
        "<cidrBlock>10.0.2.0/24</cidrBlock><availableIpAddressCount>251</availableIpAddressCount>"
        "<availabilityZone>us-east-1b<");
    save_id("other", "<subnetId>",
            "CreateSubnet&VpcId=$vpc&CidrBlock=10.0.3.0/24&AvailabilityZoneId=us-east-1c");
    ck_assert_int_eq(read_subnet("$other", &subnet), 0);
    ck_assert_str_eq(subnet.zone, "us-east-1c");
    ck_assert_str_eq(subnet.vpc_id, with_ids("$vpc"));
    ck_assert(!subnet.is_public && !subnet.has_ipv6);
    expect_ok("DeleteSubnet&SubnetId=$other");
    ck_assert_int_eq(read_subnet("$other", &subnet), TABLE_ABSENT);
    ck_assert_int_eq(read_subnet("subnet-12345678", &subnet), 0);
    ck_assert(subnet.is_public);
}

TEST(attributes_are_kept)
{
    make_vpc();
    expect_ok("ModifyVpcAttribute&VpcId=$vpc&EnableDnsHostnames.Value=true");
    expect_ok("ModifyVpcAttribute&VpcId=$vpc&EnableDnsSupport.Value=true");
    expect_refused("ModifyVpcAttribute&VpcId=$vpc&EnableDnsSupport.Value=false",
                   "not supported by Cais");
    expect_contains("DescribeVpcAttribute&VpcId=$vpc&Attribute=enableDnsHostnames",
                    "<value>true</value>");
    expect_ok("ModifySubnetAttribute&SubnetId=$subnet&MapPublicIpOnLaunch.Value=true");
    expect_contains("DescribeSubnets&SubnetId.1=$subnet", "<mapPublicIpOnLaunch>true<");
    expect_refused("ModifySubnetAttribute&SubnetId=$subnet&AssignIpv6AddressOnCreation.Value=true",
                   "has no IPv6 block");
}

TEST(ipv6_blocks_reach_the_layout)
{
    struct vpc_subnet subnet;

    make_groups();
    save_id("whole", "<associationId>",
            "AssociateVpcCidrBlock&VpcId=$vpc&AmazonProvidedIpv6CidrBlock=true");
    save_id("block", "<ipv6CidrBlock>", "DescribeVpcs&VpcId.1=$vpc");
    expect_layout("$web", ALL_OUT "out -1:-1--1 ::/0; ");
    expect_refused("AssociateSubnetCidrBlock&SubnetId=$subnet&Ipv6CidrBlock=2001:db8::/64",
                   "Range");
    save_id("part", "<associationId>",
            "AssociateSubnetCidrBlock&SubnetId=$subnet&Ipv6CidrBlock=$block");
    ck_assert_int_eq(read_subnet("$subnet", &subnet), 0);
    ck_assert(subnet.has_ipv6);
    save_id("eigw", "<egressOnlyInternetGatewayId>", "CreateEgressOnlyInternetGateway&VpcId=$vpc");
    save_id("table", "<routeTableId>", "DescribeRouteTables" IN_VPC);
    expect_ok("CreateRoute&RouteTableId=$table&DestinationIpv6CidrBlock=::/0&"
              "EgressOnlyInternetGatewayId=$eigw");
    expect_layout("$subnet", "::/0 nat; ");
    expect_ok("DeleteEgressOnlyInternetGateway&EgressOnlyInternetGatewayId=$eigw");
    expect_layout("$subnet", "::/0; ");
    expect_refused("DisassociateVpcCidrBlock&AssociationId=$whole", "InvalidCidrBlock.InUse");
    expect_refused("DisassociateVpcCidrBlock&AssociationId=$part", "AssociationID.NotFound");
    expect_ok("DisassociateSubnetCidrBlock&AssociationId=$part");
    expect_ok("DisassociateVpcCidrBlock&AssociationId=$whole");
    ck_assert_uint_eq(count_matches("DescribeVpcs", "<ipv6CidrBlock>"), 0);
}

/* ---- gateways and routes */

#define ANYWHERE "&DestinationCidrBlock=0.0.0.0/0"

TEST(routes_determine_which_subnets_reach_the_internet)
{
    struct vpc_subnet subnet;

    make_vpc();
    make_internet_gateway();
    make_nat_gateway();
    save_id("private", "<subnetId>", "CreateSubnet&VpcId=$vpc&CidrBlock=10.0.2.0/24");
    save_id("main", "<routeTableId>", "DescribeRouteTables" IN_VPC);
    save_id("table", "<routeTableId>", "CreateRouteTable&VpcId=$vpc");
    expect_ok("CreateRoute&RouteTableId=$main&NatGatewayId=$nat" ANYWHERE);
    expect_layout("$private",
                  "0.0.0.0/0; "); /* The gateway's own subnet has no internet route yet. */
    expect_ok("CreateRoute&RouteTableId=$table&GatewayId=$igw" ANYWHERE);
    save_id("link", "<associationId>", "AssociateRouteTable&RouteTableId=$table&SubnetId=$subnet");
    expect_layout("$subnet", "0.0.0.0/0 internet; ");
    expect_layout("$private", "0.0.0.0/0 nat; ");
    ck_assert_int_eq(read_subnet("$subnet", &subnet), 0);
    ck_assert(subnet.is_public);
    expect_refused("CreateRoute&RouteTableId=$main&GatewayId=$igw" ANYWHERE, "RouteAlreadyExists");
    expect_refused("AssociateRouteTable&RouteTableId=$main&SubnetId=$subnet", "AlreadyAssociated");
    expect_refused("DeleteRouteTable&RouteTableId=$table", "DependencyViolation");
    expect_refused("DetachInternetGateway&InternetGatewayId=$igw&VpcId=$vpc",
                   "DependencyViolation");

    expect_ok("DeleteNatGateway&NatGatewayId=$nat");
    expect_layout("$private", "0.0.0.0/0; ");
    expect_contains("DescribeRouteTables&RouteTableId.1=$main", "<state>blackhole</state>");
    expect_ok("ReplaceRoute&RouteTableId=$main&GatewayId=$igw" ANYWHERE);
    expect_layout("$private", "0.0.0.0/0 internet; ");
    expect_ok("DeleteRoute&RouteTableId=$main" ANYWHERE);
    expect_ok("DisassociateRouteTable&AssociationId=$link");
    expect_layout("$subnet", "");

    save_id("link", "<routeTableAssociationId>", "DescribeRouteTables&RouteTableId.1=$main");
    expect_refused("DisassociateRouteTable&AssociationId=$link", "must have a main route table");
    expect_ok("ReplaceRouteTableAssociation&AssociationId=$link&RouteTableId=$table");
    expect_ok("DeleteRouteTable&RouteTableId=$main");
    expect_layout("$private", "0.0.0.0/0 internet; ");
    expect_refused("DeleteInternetGateway&InternetGatewayId=$igw", "DependencyViolation");
    expect_refused("DeleteInternetGateway&InternetGatewayId=$igw", "Detach it first");
    expect_ok("DetachInternetGateway&InternetGatewayId=$igw&VpcId=$vpc");
    expect_layout("$private", "0.0.0.0/0; ");
    ck_assert_int_eq(read_subnet("$private", &subnet), 0);
    ck_assert(!subnet.is_public);
    expect_ok("DeleteInternetGateway&InternetGatewayId=$igw");
}

TEST(a_vpn_gateway_is_attached_to_one_vpc_and_gets_no_routes)
{
    make_vpc();
    expect_refused("CreateVpnGateway&Type=ipsec.1&AmazonSideAsn=65535", "InvalidParameterValue");
    save_id("vpn", "<vpnGatewayId>", "CreateVpnGateway&Type=ipsec.1&AmazonSideAsn=4200000000");
    save_id("second", "<vpnGatewayId>", "CreateVpnGateway&Type=ipsec.1");
    expect_contains("AttachVpnGateway&VpnGatewayId=$vpn&VpcId=$vpc", "<state>attached<");
    expect_ok("AttachVpnGateway&VpnGatewayId=$vpn&VpcId=$vpc");
    expect_refused("AttachVpnGateway&VpnGatewayId=$second&VpcId=$vpc",
                   "VpnGatewayAttachmentLimitExceeded");
    expect_contains("DescribeVpnGateways&Filter.1.Name=attachment.vpc-id&Filter.1.Value.1=$vpc",
                    "<amazonSideAsn>4200000000<");
    save_id("routes", "<routeTableId>", "CreateRouteTable&VpcId=$vpc");
    expect_refused("CreateRoute&RouteTableId=$routes&DestinationCidrBlock=0.0.0.0/0&GatewayId=$vpn",
                   "InvalidParameterValue");
    expect_refused("DeleteVpnGateway&VpnGatewayId=$vpn", "IncorrectState");
    expect_refused("DetachVpnGateway&VpnGatewayId=$second&VpcId=$vpc",
                   "InvalidVpnGatewayAttachment.NotFound");
    expect_ok("DetachVpnGateway&VpnGatewayId=$vpn&VpcId=$vpc");
    expect_contains("DescribeVpnGateways&Filter.1.Name=attachment.vpc-id&Filter.1.Value.1=$vpc",
                    "<state>detached<");
    expect_ok("DeleteVpnGateway&VpnGatewayId=$vpn");
    expect_refused("DescribeVpnGateways&VpnGatewayId.1=$vpn", "InvalidVpnGatewayID.NotFound");
}

TEST(an_address_stays_with_its_nat_gateway)
{
    make_vpc();
    make_nat_gateway();
    expect_contains("AllocateAddress", "<publicIp>203.0.113.2</publicIp>");
    ck_assert_uint_eq(count_matches("DescribeAddresses&PublicIp.1=203.0.113.2", "<allocationId>"),
                      1);
    expect_contains("DescribeAddressesAttribute&AllocationId.1=$eip&Attribute=domain-name",
                    "203.0.113.1");
    save_id("link", "<associationId>", "DescribeAddresses&AllocationId.1=$eip");
    expect_refused("CreateNatGateway&SubnetId=$subnet&AllocationId=$eip",
                   "Resource.AlreadyAssociated");
    expect_refused("ReleaseAddress&AllocationId=$eip", "InvalidIPAddress.InUse");
    expect_refused("DisassociateAddress&AssociationId=$link", "OperationNotPermitted");
    expect_refused("DeleteSubnet&SubnetId=$subnet", "DependencyViolation");
    expect_ok("DeleteNatGateway&NatGatewayId=$nat");
    expect_refused("DisassociateAddress&AssociationId=$link", "InvalidAssociationID.NotFound");
    expect_refused("ReleaseAddress&AllocationId=$eip&NetworkBorderGroup=x",
                   "InvalidAddress.NotFound");
    expect_ok("ReleaseAddress&AllocationId=$eip&NetworkBorderGroup=us-east-1");
    expect_refused("DescribeAddresses&PublicIp.1=203.0.113.1", "InvalidAddress.NotFound");
}

TEST(a_deleted_nat_gateway_is_described_by_id_and_holds_nothing)
{
    world.time_ms = (uint64_t)time(NULL) * 1000; /* Reads use the real clock. */
    make_vpc();
    make_nat_gateway();
    expect_ok("DeleteNatGateway&NatGatewayId=$nat");
    expect_refused("DeleteNatGateway&NatGatewayId=$nat", "NotFound");
    expect_refused("CreateTags&ResourceId.1=deleted-$nat&Tag.1.Key=a", "InvalidID");
    expect_ok("ReleaseAddress&AllocationId=$eip");
    expect_ok("DeleteSubnet&SubnetId=$subnet");
    expect_ok("DeleteVpc&VpcId=$vpc");
    expect_contains("DescribeNatGateways&NatGatewayId.1=$nat&NatGatewayId.2=$nat" IN_VPC,
                    "<state>deleted</state>");
    ck_assert_uint_eq(count_matches("DescribeNatGateways", "<natGatewayId>"), 0);
}

TEST(tombstones_are_limited_in_number_and_age)
{
    scope(inventory_fini) struct inventory inventory = {0};
    Vpc__Resource gateway = VPC__RESOURCE__INIT;

    for (unsigned ms = 0; ms <= TOMBSTONES_MAX; ms++) {
        gateway.id = inventory_text(&inventory, "nat-%u", ms);
        tombstone_add(&inventory, &gateway, ms);
    }
    tombstone_reveal(&inventory, "nat-0", TOMBSTONES_MAX);
    tombstone_reveal(&inventory, "nat-1", TOMBSTONE_LIFETIME_MS + 1);
    ck_assert_uint_eq(inventory.count, TOMBSTONES_MAX);
    tombstone_add(&inventory, &gateway, TOMBSTONE_LIFETIME_MS + TOMBSTONES_MAX - 1);
    ck_assert_uint_eq(inventory.count, 1);
}

/* ---- security groups and ACLs */

#define P    "&IpPermissions.1."
#define HTTP P "IpProtocol=tcp" P "FromPort=80" P "ToPort=81"

TEST(rules_reach_the_layout)
{
    make_groups();
    expect_ok("AuthorizeSecurityGroupIngress&GroupId=$db" HTTP P "Groups.1.GroupId=$web" P
              "IpRanges.1.CidrIp=192.168.1.7/24" P "Ipv6Ranges.1.CidrIpv6=2001:DB8::/32");
    expect_layout("$db",
                  "in 6:80-81 192.168.1.0/24; in 6:80-81 2001:db8::/32; in 6:80-81 $web; " ALL_OUT);
    ck_assert_uint_eq(count_matches("DescribeSecurityGroups&GroupId.1=$db", "<fromPort>80<"), 1);
    /* One duplicate rule makes the whole request fail. */
    expect_refused("AuthorizeSecurityGroupIngress&GroupId=$db" HTTP P
                   "IpRanges.1.CidrIp=1.0.0.0/8" P "Groups.1.GroupName=web",
                   "InvalidPermission.Duplicate");
    expect_refused("AuthorizeSecurityGroupEgress&GroupId=$db" HTTP P
                   "Groups.1.GroupId=" DEFAULT_GROUP_ID,
                   "different networks");
    expect_refused("DeleteSecurityGroup&GroupId=$web", "DependencyViolation");
    expect_refused("RevokeSecurityGroupEgress&GroupId=$db" HTTP P "Groups.1.GroupId=$web",
                   "InvalidPermission.NotFound");
    expect_ok("RevokeSecurityGroupIngress&GroupId=$db" HTTP P "Groups.1.GroupId=$web" P
              "Ipv6Ranges.1.CidrIpv6=2001:db8::/32");
    expect_ok("RevokeSecurityGroupEgress&GroupId=$db" P "IpProtocol=-1" P "FromPort=0" P
              "ToPort=0" P "IpRanges.1.CidrIp=0.0.0.0/0");
    expect_ok("AuthorizeSecurityGroupEgress&GroupId=$db" P "IpProtocol=1" P "FromPort=8" P
              "ToPort=-1" P "Groups.1.GroupId=$db");
    expect_layout("$db", "in 6:80-81 192.168.1.0/24; out 1:8--1 $db; ");
    expect_ok("DeleteSecurityGroup&GroupId=$web");
    expect_ok(
        "DeleteSecurityGroup&GroupId=$db"); /* A reference to itself does not block deletion. */
}

#define UPDATE "&SecurityGroupRule.1.SecurityGroupRuleId=$rule"
#define TERMS  "&SecurityGroupRule.1.SecurityGroupRule."

TEST(rules_are_named_in_other_ways_too)
{
    save_id("group", "<groupId>", "CreateSecurityGroup&GroupName=g&GroupDescription=the+first");
    expect_contains("DescribeSecurityGroups&GroupName.1=g", "<groupDescription>the first<");
    expect_refused("CreateSecurityGroup&GroupName=G&GroupDescription=d", "InvalidGroup.Duplicate");
    save_id("rule", "<securityGroupRuleId>",
            "AuthorizeSecurityGroupIngress&GroupName=g&IpProtocol=udp&FromPort=1&ToPort=2&"
            "CidrIp=1.0.0.0/8");
    expect_ok("AuthorizeSecurityGroupIngress&GroupName=g&SourceSecurityGroupName=default");
    expect_layout("$group", "in 17:1-2 1.0.0.0/8; in -1:-1--1 " DEFAULT_GROUP_ID "; " ALL_OUT);
    expect_ok(
        "UpdateSecurityGroupRuleDescriptionsIngress&GroupName=g&SecurityGroupRuleDescription.1."
        "SecurityGroupRuleId=$rule&SecurityGroupRuleDescription.1.Description=one");
    expect_contains("DescribeSecurityGroupRules&SecurityGroupRuleId.1=$rule", "<description>one<");
    expect_ok("UpdateSecurityGroupRuleDescriptionsEgress&GroupName=g" P "IpProtocol=-1" P
              "IpRanges.1.CidrIp=0.0.0.0/0" P "IpRanges.1.Description=out");
    expect_contains("DescribeSecurityGroups&GroupName.1=g", "<description>out<");
    expect_refused("ModifySecurityGroupRules&GroupId=$group" UPDATE TERMS "IpProtocol=-1" TERMS
                   "ReferencedGroupId=" DEFAULT_GROUP_ID,
                   "InvalidPermission.Duplicate");
    expect_ok("ModifySecurityGroupRules&GroupId=$group" UPDATE TERMS "IpProtocol=47" TERMS
              "CidrIpv4=2.0.0.0/8");
    expect_ok("RevokeSecurityGroupIngress&GroupName=g&SourceSecurityGroupName=default");
    expect_layout("$group", "in 47:-1--1 2.0.0.0/8; " ALL_OUT);
    expect_refused("RevokeSecurityGroupIngress&GroupName=default&SecurityGroupRuleId.1=$rule",
                   "NotFound");
    expect_ok("RevokeSecurityGroupIngress&GroupId=$group&SecurityGroupRuleId.1=$rule");
    expect_layout("$group", ALL_OUT);
}

#define ENTRY "NetworkAclEntry&NetworkAclId=$acl&CidrBlock=1.0.0.0/8&RuleNumber="

TEST(acls_reach_the_layout_in_order)
{
    make_vpc();
    save_id("link", "<networkAclAssociationId>", "DescribeNetworkAcls" IN_VPC);
    save_id("acl", "<networkAclId>", "CreateNetworkAcl&VpcId=$vpc");
    expect_ok("ReplaceNetworkAclAssociation&AssociationId=$link&NetworkAclId=$acl");
    expect_layout("$subnet", "acl: ");
    expect_ok("Create" ENTRY "20&Egress=false&RuleAction=allow&Protocol=-1");
    expect_ok("Create" ENTRY "20&Egress=true&RuleAction=allow&Protocol=1&Icmp.Type=3&Icmp.Code=4");
    expect_ok("Create" ENTRY "10&Egress=false&RuleAction=deny&Protocol=6&PortRange.From=22&"
              "PortRange.To=23");
    expect_refused("Create" ENTRY "20&Egress=true&RuleAction=deny&Protocol=-1",
                   "EntryAlreadyExists");
    expect_ok("Replace" ENTRY "20&Egress=false&RuleAction=allow&Protocol=47");
    expect_layout("$subnet",
                  "acl: not in 6:22-23 1.0.0.0/8; in 47:-1--1 1.0.0.0/8; out 1:3-4 1.0.0.0/8; ");
    ck_assert_uint_eq(
        count_matches("DescribeNetworkAcls&NetworkAclId.1=$acl", "<ruleNumber>32767<"), 2);
    expect_refused("DeleteNetworkAclEntry&NetworkAclId=$acl&RuleNumber=10&Egress=true",
                   "Entry.NotFound");
    expect_refused("DeleteNetworkAcl&NetworkAclId=$acl", "DependencyViolation");
    expect_ok("DeleteSubnet&SubnetId=$subnet");
    expect_ok("DeleteNetworkAcl&NetworkAclId=$acl");
}

/* ---- features common to all operations */

TEST(tags_are_kept_and_found)
{
    uint64_t number;

    save_id("vpc", "<vpcId>",
            "CreateVpc&CidrBlock=10.0.0.0/16&TagSpecification.1.ResourceType=vpc&"
            "TagSpecification.1.Tag.1.Key=team&TagSpecification.1.Tag.1.Value=a");
    save_id("subnet", "<subnetId>", "DescribeSubnets");
    number = map_number();
    expect_ok(
        "CreateTags&ResourceId.1=$vpc&ResourceId.2=$subnet&Tag.1.Key=Name&Tag.1.Value=%3Cx%3E");
    ck_assert_uint_eq(map_number(), number); /* Workers are not woken for tags. */
    expect_contains("DescribeSubnets&Filter.1.Name=tag:Name&Filter.1.Value.1=*x*",
                    "<value>&lt;x&gt;<");
    ck_assert_uint_eq(
        count_matches("DescribeVpcs&Filter.1.Name=tag-key&Filter.1.Value.1=team", "<vpcId>"), 1);
    ck_assert_uint_eq(
        count_matches("DescribeTags&Filter.1.Name=resource-type&Filter.1.Value.1=vpc", "<key>"), 2);
    expect_ok("DeleteTags&ResourceId.1=$vpc&Tag.1.Key=team&Tag.1.Value=b&Tag.2.Key=Name");
    expect_ok("DeleteTags&ResourceId.1=$subnet");
    ck_assert_uint_eq(count_matches("DescribeTags", "<key>"), 1);
    expect_contains("DescribeTags", "<key>team</key><value>a</value>");
}

TEST(filters_match_nested_members_of_resources)
{
    make_groups();
    make_internet_gateway();
    expect_ok("AuthorizeSecurityGroupIngress&GroupId=$db" HTTP P "Groups.1.GroupId=$web");
    expect_contains(
        "DescribeSecurityGroups&Filter.1.Name=ip-permission.from-port&Filter.1.Value.1=80",
        "<securityGroupInfo><item><groupId>$db<");
    expect_contains(
        "DescribeInternetGateways&Filter.1.Name=attachment.vpc-id&Filter.1.Value.1=$vpc",
        "<internetGatewaySet><item><internetGatewayId>$igw<");
    ck_assert_uint_eq(count_matches("DescribeNetworkAcls" IN_VPC
                                    "&Filter.2.Name=default&Filter.2.Value.1=false",
                                    "<ownerId>"),
                      0);
}

/* A path that names no member would abort the program. */
TEST(every_filter_has_a_member)
{
    for (const struct listing_row *row = listings; row->request; row++) {
        for (const struct filter_path *filter = row->filters; filter->name; filter++) {
            const ProtobufCMessageDescriptor *type =
                operation_of_request(row->request)->response->fields[0].descriptor;
            scope(text_free) char *path = mem_string(filter->path);

            if (type == &ec2__address_attribute__descriptor) /* Its request has no filters. */
                break;
            for (char *rest = path, *name; (name = strsep(&rest, "."));) {
                const ProtobufCFieldDescriptor *field =
                    type ? protobuf_c_message_descriptor_get_field_by_name(type, name) : NULL;

                ck_assert_msg(field != NULL, "%s: %s", row->request->name, filter->path);
                type = field->descriptor;
            }
            ck_assert_msg(!type, "%s: %s", row->request->name, filter->path);
        }
    }
}

TEST(a_dry_run_changes_nothing)
{
    make_vpc();
    ck_assert_response(412, with_ids("DeleteSubnet&SubnetId=$subnet&DryRun=true"),
                       "<Code>DryRunOperation</Code>");
    expect_ok("DescribeSubnets&SubnetId.1=$subnet");
    expect_refused("DeleteVpc&VpcId=$vpc&DryRun=true", "DependencyViolation");
    ck_assert_response(412, "DescribeAvailabilityZones&DryRun=true", "DryRunOperation");
}

TEST(a_client_token_makes_one_resource)
{
    make_vpc();
    save_id("table", "<routeTableId>", "CreateRouteTable&VpcId=$vpc&ClientToken=t");
    expect_contains("CreateRouteTable&VpcId=$vpc&ClientToken=t", "<routeTableId>$table<");
    expect_refused("CreateRouteTable&ClientToken=t&VpcId=" VPC_ID, "IdempotentParameterMismatch");
    ck_assert_uint_eq(count_matches("DescribeRouteTables", "<ownerId>"), 3);
}

TEST(quotas_hold)
{
    scope(buffer_fini) struct buffer request = {0};

    make_groups();
    for (unsigned i = 2; i < kinds[KIND_VPC].quota; i++)
        expect_ok("CreateVpc&CidrBlock=10.0.0.0/16");
    expect_refused("CreateVpc&CidrBlock=10.0.0.0/16", "VpcLimitExceeded");
    buffer_append_text(&request, with_ids("AuthorizeSecurityGroupIngress&GroupId=$db" HTTP));
    for (int i = 1; i <= 120; i++)
        buffer_append_format(&request, P "IpRanges.%d.CidrIp=%d.0.0.0/8", i, i);
    free(ec2(200, buffer_text(&request)));
    expect_refused("AuthorizeSecurityGroupIngress&GroupId=$db" HTTP P "Groups.1.GroupId=$web",
                   "RulesPerSecurityGroupLimitExceeded");
}

static bool group_is_open(const char *name, bool egress)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(arena_fini) struct arena arena = {0};
    Vpc__Resource *group;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_resource(txn, &arena, with_ids(name), &group), 0);
    return egress ? group->open_out : group->open_in;
}

#define ALL P "IpProtocol=-1" P "IpRanges.1.CidrIp=0.0.0.0/0"

TEST(a_change_of_a_group_leaves_the_others_as_they_are)
{
    make_groups();
    save_id("rule", "<securityGroupRuleId>", "AuthorizeSecurityGroupIngress&GroupId=$web" ALL);
    expect_ok("RevokeSecurityGroupEgress&GroupId=$db" ALL);
    expect_ok("CreateTags&ResourceId.1=$rule&Tag.1.Key=a&Tag.1.Value=b");
    ck_assert(group_is_open("$web", false) && group_is_open("$web", true));
    ck_assert(!group_is_open("$db", false) && !group_is_open("$db", true));
    expect_layout("$web", ALL_IN ALL_OUT);
    expect_contains("DescribeTags", "<resourceId>$rule<");
    expect_contains("DescribeTags&Filter.1.Name=resource-id&Filter.1.Value.1=$rule", "<value>b<");
    ck_assert_uint_eq(
        count_matches("DescribeSecurityGroupRules&Filter.1.Name=group-id&Filter.1.Value.1=$web",
                      "<isEgress>"),
        2);
}

/* The quotas count rules without unpacking them. */
TEST(packed_rules_have_their_size_in_the_layout)
{
    scope(inventory_fini) struct inventory inventory = {0};
    scope(buffer_fini) struct buffer request = {0};
    scope(txn_abort) struct txn *txn = NULL;
    const Network__Layout *layout;
    size_t size;

    make_groups();
    buffer_append_text(&request, with_ids("AuthorizeSecurityGroupIngress&GroupId=$db" HTTP));
    for (int i = 1; i <= 20; i++)
        buffer_append_format(&request, P "IpRanges.%d.CidrIp=%d.0.0.0/8", i, i);
    free(ec2(200, buffer_text(&request)));
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(inventory_read_records(&inventory, txn, NULL), 0);
    layout = layout_of(&inventory);
    size = network__layout__get_packed_size(layout) + layout_size_of_packed(&inventory, layout);
    inventory_unpack_all(&inventory);
    ck_assert_uint_eq(size, network__layout__get_packed_size(layout_of(&inventory)));
}

TEST(the_rules_of_all_groups_have_a_quota)
{
    unsigned left = kinds[KIND_RULE].quota - 2; /* The default group has two. */

    for (unsigned n = 0; left > 0; n++) {
        scope(buffer_fini) struct buffer request = {0};

        buffer_append_format(&request, "CreateSecurityGroup&GroupDescription=d&GroupName=g%u", n);
        save_id("db", "<groupId>", buffer_text(&request));
        left--;
        buffer_clear(&request);
        buffer_append_text(&request, with_ids("AuthorizeSecurityGroupIngress&GroupId=$db" HTTP));
        for (int i = 1; i <= 100 && left > 0; i++, left--)
            buffer_append_format(&request, P "IpRanges.%d.CidrIp=%d.0.0.0/8", i, i);
        free(ec2(200, buffer_text(&request)));
    }
    expect_refused("AuthorizeSecurityGroupIngress&GroupId=$db" ALL, "At most 5000 resources");
}

#define INGRESS "AuthorizeSecurityGroupIngress&GroupName=default"
#define ROUTE   "CreateRoute&RouteTableId=$table"

static const struct {
    const char *request, *answer;
} refusals[] = {
    {"CreateVpc", "MissingParameter"},
    {"CreateVpc&CidrBlock=10.0.0.0/8", "InvalidVpc.Range"},
    {"CreateVpc&CidrBlock=::/16", "not a valid IPv4 CIDR block"},
    {"CreateVpc&CidrBlock=10.0.0.0/16&InstanceTenancy=dedicated", "InstanceTenancy other than"},
    {"CreateVpc&CidrBlock=10.0.0.0/16&TagSpecification.1.ResourceType=subnet", "must be vpc"},
    {"AssociateVpcCidrBlock&VpcId=$vpc&CidrBlock=10.1.0.0/16", "CidrBlock is not supported"},
    {"DeleteVpc", "MissingParameter"},
    {"DeleteVpc&VpcId=$subnet", "InvalidVpcID.NotFound"},
    {"CreateNatGateway&SubnetId=$subnet&ConnectivityType=private", "ConnectivityType other than"},
    {"AssociateAddress&AllocationId=x", "AssociateAddress"},
    {ROUTE ANYWHERE, "exactly one of"},
    {ROUTE ANYWHERE "&TransitGatewayId=tgw-1", "TransitGatewayId is not supported by Cais"},
    {ROUTE ANYWHERE "&GatewayId=vgw-1", "other than an internet gateway is not supported by Cais"},
    {ROUTE ANYWHERE "&GatewayId=igw-1", "InvalidGatewayID.NotFound"},
    {ROUTE ANYWHERE "&NatGatewayId=$subnet", "NotFound"},
    {ROUTE "&DestinationIpv6CidrBlock=::/0&NatGatewayId=nat-1", "NAT64"},
    {ROUTE "&DestinationCidrBlock=10.0.1.0/24&GatewayId=igw-1", "whose local route"},
    {"DeleteRoute&RouteTableId=$table" ANYWHERE, "InvalidRoute.NotFound"},
    {"CreateSecurityGroup&GroupName=default&GroupDescription=d", "InvalidGroup.Reserved"},
    {"CreateSecurityGroup&GroupName=a%22&GroupDescription=d",
     "GroupName must contain only letters"},
    {INGRESS, "must name a rule"},
    {INGRESS HTTP, "exactly one of"},
    {INGRESS HTTP P "PrefixListIds.1.PrefixListId=pl-1", "InvalidPrefixListId.NotFound"},
    {INGRESS HTTP P "Groups.1.GroupName=default" P "Groups.1.UserId=1", "another account"},
    {INGRESS HTTP P "Groups.1.GroupId=sg-12345678", "InvalidGroup.NotFound"},
    {INGRESS "&CidrIp=0.0.0.0/0&IpProtocol=tcp", "both from and to ports"},
    {INGRESS "&CidrIp=0.0.0.0/0&IpProtocol=tcp&FromPort=2&ToPort=1", "port range"},
    {INGRESS "&CidrIp=0.0.0.0/0&IpProtocol=icmp&FromPort=-1&ToPort=1", "ICMP code must be -1"},
    {INGRESS "&CidrIp=0.0.0.0/0&IpProtocol=256", "Unknown protocol"},
    {"ModifySecurityGroupRules&GroupId=x&SecurityGroupRule.1.SecurityGroupRuleId=x", "Missing"},
    {"DeleteNetworkAclEntry&NetworkAclId=x&RuleNumber=32767&Egress=true", "RuleNumber"},
    {"CreateTags&ResourceId.1=i-1&Tag.1.Key=a", "InvalidInstanceID"},
    {"CreateTags&ResourceId.1=$vpc&Tag.1.Key=aws:a", "reserved"},
};

TEST(invalid_ec2_requests_are_refused)
{
    make_vpc();
    save_id("table", "<routeTableId>", "DescribeRouteTables" IN_VPC);
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
        expect_refused(refusals[i].request, refusals[i].answer);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
