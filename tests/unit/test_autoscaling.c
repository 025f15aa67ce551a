/* Tests Auto Scaling groups and what they refer to, with the leader's decisions but no machines. */
#include "server/api/ec2/instances/user_data.h"
#include "server/base/base64.h"
#include "server/manager/core_loop.h"
#include "server/services/autoscaling/manager/group_plan.h"
#include "tests/unit/access_world.h"
#include "tests/unit/cases.h"

#define USER_DATA    "RUNTX0NMVVNURVI9c2hvcA==" /* ECS_CLUSTER=shop */
#define GROUP        "AutoScalingGroups.0."
#define VERSION      "LaunchTemplateVersionSet.0."
#define TEMPLATE_WEB "'launch_template':{'launch_template_name':'web'}"
#define CREATE       "autoscaling:CreateAutoScalingGroup"
#define UPDATE       "autoscaling:UpdateAutoScalingGroup"
#define DELETE       "autoscaling:DeleteAutoScalingGroup"
#define DESCRIBE     "autoscaling:DescribeAutoScalingGroups"

enum { MINUTE_MS = 60 * 1000, IN_AFTER_MS = 15 * MINUTE_MS, DAY_MS = 24 * 60 * MINUTE_MS };

static json_t *last; /* The last response. */

static void send_members(const char *name, const char *members)
{
    scope(text_free) char *request =
        mem_format("{'auto_scaling_group_name':'pool'%s%s}", *members ? "," : "", members);

    json_decref(last);
    last = call_as(&administrator, name, request);
}

static json_t *ok(const char *name, const char *members)
{
    send_members(name, members);
    ck_assert_msg(number_at(last, "status") == 200, "%s %s: %s", name, members, error_text(last));
    return last;
}

static void refused(const char *name, const char *members, const char *piece)
{
    send_members(name, members);
    ck_assert_msg(strstr(error_text(last), piece), "%s %s: %s", name, members, error_text(last));
}

static void save(const char *variable, const char *path)
{
    ck_assert_int_eq(json_object_set(variables, variable, at(last, path)), 0);
}

static void set_up(void)
{
    open_empty_access();
    ok("ec2:CreateLaunchTemplate",
       "'launch_template_name':'web','launch_template_data':{'instance_type':'t3.large'}");
}

static void tear_down(void)
{
    json_decref(steal(last));
    close_access();
}

#define SIZED "'min_size':0,'max_size':4,'availability_zones':['us-east-1a'],"

/* The instances are w1 to w3, one in each zone. The first is there before the group. */
static void create_group(const char *more)
{
    scope(text_free) char *members =
        mem_format(SIZED "'desired_capacity':3," TEMPLATE_WEB "%s", more);

    register_worker_of(1, "pool");
    ok(CREATE, members);
    register_worker_of(2, "pool");
    register_worker_of(3, "pool");
}

static void apply_step(Fleet__Step step)
{
    Command__ChangeScalingGroup body = COMMAND__CHANGE_SCALING_GROUP__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    if (!*step.group)
        step.group = (char *)"pool";
    body.request_case = COMMAND__CHANGE_SCALING_GROUP__REQUEST_STEP;
    body.step = &step;
    command.body_case = COMMAND__COMMAND__BODY_CHANGE_SCALING_GROUP;
    command.change_scaling_group = &body;
    world_do(&command);
}

static void remove_machine(uint64_t worker_seq)
{
    Fleet__Step step = FLEET__STEP__INIT;

    step.removed = worker_seq;
    apply_step(step);
}

/* Apply the leader's decision at this time after the last update, by managed scaling if `pool` is
 * not NULL. Return the worker that it terminates, or 0. */
static uint64_t decide(uint64_t later_ms, struct managed_pool *pool)
{
    Fleet__Step *step = (Fleet__Step *)message_new(&fleet__step__descriptor);
    struct group_view view = {.in_after_ms = IN_AFTER_MS};
    struct pool_memory memory = {.is_too_large = true};
    uint64_t seq;

    ck_assert_int_eq(group_view_read(world.env, "pool", &view), 0);
    view.wall_ms = view.group->resized_ms + later_ms;
    if (pool && !pool->resized_ms) /* It is counted now. */
        pool->resized_ms = view.group->resized_ms;
    if (pool ? group_plan_resize(&view, pool, &memory, 0, step)
             : group_plan_termination(&view, step))
        apply_step(*step);
    seq = step->n_terminate ? step->terminate[0] : 0;
    message_free(&step->base);
    group_view_fini(&view);
    return seq;
}

/* ---- user data */

static const struct {
    const char *script, *cluster;
} scripts[] = {
    {"", "default"},
    {"#!/bin/bash\necho ECS_CLUSTER=a-1 >> /etc/ecs/ecs.config", "a-1"},
    {"echo ECS_CLUSTER=a>>f", "a"},
    {"echo ECS_CLUSTER=\"a\" >> f;", "a"},
    {"su -c 'echo \"ECS_CLUSTER=a\"' > f", "a"},
    {"cat <<'EOF' >> f\r\nECS_CLUSTER=a\r\nECS_LOGLEVEL=debug\r\nEOF", "a"},
    {"printf 'X=1\\nECS_CLUSTER=a\\nY=2' > f", "a"},
    {"echo ECS_CLUSTER=a > f\ngrep -q \"^ECS_CLUSTER=\" f", "a"},
    {"ECS_CLUSTER=b\nECS_CLUSTER=a # ECS_CLUSTER=c\n#ECS_CLUSTER=d\nMY_ECS_CLUSTER=e", "a"},
    {"ECS_CLUSTER=" ARN "cluster/a", "a"},
    {"name='a'\nECS_CLUSTER=$name\necho \"ECS_CLUSTER=${ECS_CLUSTER}\"", "a"},
    {"[settings.ecs]\ncluster = \"a\"", "a"},
    {"ECS_CLUSTER=$(cat name)", NULL},
    {"\nECS_CLUSTER=$unset", NULL},
    {"\nECS_CLUSTER=$", NULL},
    {"ECS_CLUSTER=\"a-\"$STAGE", NULL},
    {"ECS_CLUSTER=a-$STAGE", NULL},
    {"\x1f\x8b damaged", NULL},
};

TEST(user_data_names_the_cluster)
{
    for (size_t i = 0; i < ROWS(scripts); i++) {
        scope(buffer_fini) struct buffer encoded = {0};
        scope(text_free) char *cluster = NULL;

        base64_append((struct bytes){scripts[i].script, strlen(scripts[i].script)}, &encoded);
        cluster = user_data_cluster(buffer_text(&encoded), "default");
        ck_assert_pstr_eq(cluster, scripts[i].cluster);
    }
}

TEST(a_missing_cluster_is_created_until_it_is_taken_over)
{
    ok("autoscaling:CreateLaunchConfiguration",
       "'launch_configuration_name':'old','image_id':'ami-1','instance_type':'t2.micro','user_data'"
       ":'" USER_DATA "'");
    ok(CREATE, SIZED "'launch_configuration_name':'old'");
    refused("autoscaling:DeleteLaunchConfiguration", "'launch_configuration_name':'old'",
            "is attached");
    register_worker_of(1, "pool"); /* It is in another cluster, and so does not join. */
    ck_assert_uint_eq(count_at(ok("ecs:ListClusters", ""), "clusterArns"), 2);
    ok(DELETE, "");
    ck_assert_uint_eq(count_at(ok("ecs:ListClusters", ""), "clusterArns"), 1);
    ok(CREATE, SIZED "'launch_configuration_name':'old'");
    ok("ecs:CreateCluster", "'cluster_name':'shop','capacity_providers':['FARGATE']");
    ck_assert_str_eq(text_at(last, "cluster.capacityProviders.0"), "FARGATE");
    ok(DELETE, "");
    ck_assert_uint_eq(count_at(ok("ecs:ListClusters", ""), "clusterArns"), 2);
    ok("autoscaling:DescribeLaunchConfigurations", "'launch_configuration_names':['new']");
    ck_assert_uint_eq(count_at(last, "LaunchConfigurations"), 0);
}

/* ---- instances */

TEST(surplus_instances_drain_unless_they_are_protected)
{
    create_group(
        ",'new_instances_protected_from_scale_in':true,'termination_policies':['NewestInstance']");
    refused("autoscaling:SetDesiredCapacity", "'desired_capacity':5", "max size:4");
    ok(UPDATE, "'max_size':2");
    ck_assert_uint_eq(decide(0, NULL), 0);
    ok("autoscaling:SetInstanceProtection",
       "'instance_ids':['gone','w1','w2'],'protected_from_scale_in':false");
    ck_assert_uint_eq(decide(0, NULL), 2);
    ck_assert_uint_eq(decide(0, NULL), 0);
    ck_assert_uint_eq(
        count_at(ok("ecs:ListContainerInstances", "'status':'DRAINING'"), "containerInstanceArns"),
        1);
    remove_machine(2);
    ok("autoscaling:TerminateInstanceInAutoScalingGroup",
       "'instance_id':'w3','should_decrement_desired_capacity':true");
    ck_assert_int_eq(number_at(ok(DESCRIBE, ""), GROUP "DesiredCapacity"), 1);
    refused(DELETE, "", "instances still in the group");
    ok(DELETE, "'force_delete':true");
    refused(UPDATE, "'max_size':2", "pending delete");
    ck_assert_uint_eq(decide(0, NULL), 1);
    remove_machine(1);
    remove_machine(3);
    ck_assert_uint_eq(count_at(ok(DESCRIBE, ""), "AutoScalingGroups"), 0);
    ck_assert_uint_eq(count_at(ok("ecs:ListContainerInstances", ""), "containerInstanceArns"), 0);
}

#define TERMINATE "autoscaling:TerminateInstanceInAutoScalingGroup"
#define SHRINKING ",'should_decrement_desired_capacity':true"

TEST(a_termination_shrinks_the_group_once_and_not_below_its_min_size)
{
    create_group(",'min_size':2");
    ok(TERMINATE, "'instance_id':'w3'" SHRINKING);
    refused(TERMINATE, "'instance_id':'w3'" SHRINKING, "already terminating");
    refused(TERMINATE, "'instance_id':'w2'" SHRINKING, "min size of 2");
    ck_assert_int_eq(number_at(ok(DESCRIBE, ""), GROUP "DesiredCapacity"), 2);
}

TEST(lost_and_old_instances_are_replaced)
{
    create_group(",'health_check_grace_period':3600,'max_instance_lifetime':86400");
    lose_worker(2);
    ck_assert_str_eq(text_at(ok(DESCRIBE, ""), GROUP "Instances.1.HealthStatus"), "Unhealthy");
    ck_assert_uint_eq(decide(IN_AFTER_MS + MINUTE_MS, NULL), 0);
    ok("autoscaling:SuspendProcesses", "'scaling_processes':['ReplaceUnhealthy']");
    ck_assert_uint_eq(decide(DAY_MS, NULL), 0);
    ok("autoscaling:ResumeProcesses", "");
    ck_assert_uint_eq(decide(DAY_MS, NULL), 2);
    remove_machine(2);
    ok(UPDATE, "'desired_capacity':2");
    ck_assert_uint_eq(decide(MINUTE_MS, NULL), 0);
    ck_assert_uint_eq(decide(DAY_MS, NULL), 1);
    ck_assert_uint_eq(decide(DAY_MS, NULL), 0);
}

TEST(managed_scaling_stays_within_the_sizes)
{
    struct managed_pool pool = {.cluster = "default",
                                .rules = {.target_percent = 100, .min_step = 1, .max_step = 10},
                                .reservation = {.machines = 3}};

    create_group(
        ",'min_size':2,'default_cooldown':600,'new_instances_protected_from_scale_in':true");
    ck_assert_uint_eq(decide(DAY_MS, &pool), 0);
    pool.manages_protection = true;
    ck_assert_uint_eq(decide(IN_AFTER_MS / 2, &pool), 0);
    ck_assert_uint_eq(decide(DAY_MS, &pool), 1);
    pool.reservation.machines = 2;
    ck_assert_uint_eq(decide(DAY_MS, &pool), 0);
    ck_assert_int_eq(number_at(ok(DESCRIBE, ""), GROUP "DesiredCapacity"), 2);
    pool.reservation.needed = 9;
    decide(DAY_MS, &pool);
    ck_assert_int_eq(number_at(ok(DESCRIBE, ""), GROUP "DesiredCapacity"), 4);
    pool.reservation.needed = 2; /* The machines never came, and are no longer needed. */
    decide(DAY_MS, &pool);
    ck_assert_int_eq(number_at(ok(DESCRIBE, ""), GROUP "DesiredCapacity"), 2);
}

TEST(managed_scaling_keeps_the_nodes_of_load_balancers)
{
    struct managed_pool pool = {.cluster = "default",
                                .rules = {.target_percent = 100, .min_step = 1, .max_step = 10},
                                .reservation = {.machines = 3}};

    cluster_balancers = "127.0.0.1";
    create_group("");
    ck_assert_uint_eq(decide(DAY_MS, &pool), 0);
    cluster_balancers = NULL;
    register_worker_of(2, "pool");
    ck_assert_uint_eq(decide(DAY_MS, &pool), 2);
}

TEST(managed_scaling_ignores_a_count_from_before_the_group)
{
    struct managed_pool pool = {.cluster = "default",
                                .rules = {.target_percent = 100, .min_step = 1, .max_step = 10},
                                .resized_ms = 1};

    ok(CREATE, SIZED TEMPLATE_WEB ",'min_size':0,'desired_capacity':3");
    decide(DAY_MS, &pool);
    ck_assert_int_eq(number_at(ok(DESCRIBE, ""), GROUP "DesiredCapacity"), 3);
    pool.resized_ms = 0;
    decide(DAY_MS, &pool);
    ck_assert_int_eq(number_at(ok(DESCRIBE, ""), GROUP "DesiredCapacity"), 0);
}

TEST(a_deleted_group_waits_for_machines_on_their_way)
{
    Fleet__Launch launch = FLEET__LAUNCH__INIT;
    Fleet__Step step = FLEET__STEP__INIT;

    ok(CREATE, SIZED TEMPLATE_WEB);
    launch.cluster = (char *)"default";
    step.launch = &launch;
    step.launching = 1;
    apply_step(step);
    refused(DELETE, "", "in progress");
    ok(DELETE, "'force_delete':true");
    register_worker_of(1, "pool");
    ck_assert_uint_eq(decide(0, NULL), 1);
    remove_machine(1);
    refused(DELETE, "", "not found");
}

TEST(a_cluster_releases_only_the_instances_of_its_providers)
{
    create_group("");
    refused("ecs:DeleteCluster", "'cluster':'default'", "Container Instances");
    ok("ecs:CreateCapacityProvider",
       "'name':'own','auto_scaling_group_provider':{'auto_scaling_group_arn':'pool'}");
    ok("ecs:PutClusterCapacityProviders",
       "'cluster':'default','capacity_providers':['own'],'default_capacity_provider_strategy':[]");
    register_worker_of(3, "other");
    refused("ecs:DeleteCluster", "'cluster':'default'", "Container Instances");
    register_worker_of(3, "pool");
    ok("ecs:DeleteCluster", "'cluster':'default'");
    ck_assert_uint_eq(decide(0, NULL), 1);
}

static size_t count_targets(void)
{
    return count_at(
        ok("elasticloadbalancing:DescribeTargetHealth", "'target_group_arn':'$targets'"),
        "TargetHealthDescriptions");
}

TEST(instances_get_security_groups_and_become_targets)
{
    ok("ec2:CreateSecurityGroup", "'group_name':'web','group_description':'d'");
    save("firewall", "GroupId");
    ok("ec2:CreateLaunchTemplateVersion",
       "'launch_template_name':'web','launch_template_data':{'network_interface':[{'security_group_"
       "id':['$firewall']}]}");
    ok("elasticloadbalancing:CreateTargetGroup", "'name':'web','protocol':'HTTP','port':80");
    save("targets", "TargetGroups.0.TargetGroupArn");
    create_group(",'target_group_arns':['$targets'],'launch_template':null,'mixed_instances_policy'"
                 ":{'launch_template':{'launch_template_specification':{'launch_template_name':'"
                 "web','version':'2'}}}");
    ok("ecs:ListAttributes", "'target_type':'container-instance','attribute_name':'security-groups'"
                             ",'attribute_value':'$firewall'");
    ck_assert_uint_eq(count_at(last, "attributes"), 3);
    ok("autoscaling:DescribeScalingActivities", "");
    ck_assert_ptr_nonnull(strstr(text_at(last, "Activities.0.Cause"), "not enforced"));
    ck_assert_uint_eq(count_targets(), 3);
    ok("autoscaling:TerminateInstanceInAutoScalingGroup", "'instance_id':'w3'");
    ck_assert_uint_eq(count_targets(), 2);
    ok("autoscaling:DetachLoadBalancerTargetGroups", "'target_group_arns':['$targets']");
    ck_assert_uint_eq(count_targets(), 0);
    ok("autoscaling:AttachLoadBalancerTargetGroups", "'target_group_arns':['$targets']");
    ck_assert_uint_eq(count_targets(), 2);
}

/* ---- records */

TEST(a_group_checks_what_it_refers_to)
{
    refused(CREATE, SIZED "'launch_template':{'launch_template_id':'lt-1'}", "does not exist");
    refused(CREATE, SIZED "'desired_capacity':1", "must have a LaunchTemplate");
    refused(CREATE, SIZED TEMPLATE_WEB ",'auto_scaling_group_name':'FARGATE'", "names a pool");
    refused(CREATE, SIZED TEMPLATE_WEB ",'vpc_zone_identifier':'subnet-1'", "does not exist");
    ok("autoscaling:CreateLaunchConfiguration",
       "'launch_configuration_name':'old','image_id':'ami-1','instance_type':'t2.micro','security_"
       "groups':['sg-0ca16000000000000']");
    refused(CREATE, SIZED "'launch_configuration_name':'old'", "security group");
    ok("ec2:DescribeSubnets", "'filter':[{'name':'availability-zone','value':['us-east-1b']}]");
    save("subnet", "SubnetSet.0.SubnetId");
    json_object_set_new(variables, "list", json_sprintf(",,%s", expanded("$subnet")));
    ok(CREATE, SIZED TEMPLATE_WEB ",'vpc_zone_identifier':'$list'");
    ck_assert_str_eq(text_at(ok(DESCRIBE, ""), GROUP "AvailabilityZones.0"), "us-east-1b");
    ck_assert_str_eq(text_at(last, GROUP "VPCZoneIdentifier"), expanded("$subnet"));
    ok("ec2:DeleteLaunchTemplate", "'launch_template_name':'web'");
    ok(UPDATE, "'max_size':0");
}

TEST(groups_and_activities_are_listed)
{
    create_group(",'tags':[{'key':'a','value':'1'}]");
    ok("autoscaling:CreateOrUpdateTags", "'tags':[{'resource_id':'pool','key':'a','value':'2'}]");
    ck_assert_uint_eq(
        count_at(ok(DESCRIBE, "'filters':[{'name':'tag:a','values':['2']}]"), GROUP "Tags"), 1);
    ok("autoscaling:DeleteTags", "'tags':[{'resource_id':'pool','key':'a'}]");
    ck_assert_ptr_null(
        at(ok(DESCRIBE, "'filters':[{'name':'tag-key','values':['a']}]"), GROUP "MinSize"));
    ck_assert_ptr_null(at(ok(DESCRIBE, "'auto_scaling_group_names':['other']"), GROUP "MinSize"));
    ok("autoscaling:DescribeScalingActivities", "'max_records':2");
    save("token", "NextToken");
    ok("autoscaling:DescribeScalingActivities", "'next_token':'$token'");
    ck_assert_str_eq(text_at(last, "Activities.0.Description"), "Launching a new instance: w1");
}

TEST(a_template_has_versions)
{
    for (int i = 0; i < 2; i++)
        ok("ec2:CreateLaunchTemplateVersion",
           "'launch_template_name':'web','client_token':'t','source_version':'1','version_"
           "description':'new','launch_template_data':{'image_id':'ami-2'}");
    refused("ec2:DeleteLaunchTemplate", "'launch_template_name':'web','dry_run':true", "DryRun");
    refused("ec2:ModifyLaunchTemplate", "'launch_template_name':'web','set_default_version':'3'",
            "no version");
    ok("ec2:ModifyLaunchTemplate", "'launch_template_name':'web','set_default_version':'2'");
    save("id", "LaunchTemplate.LaunchTemplateId");
    ok("ec2:DescribeLaunchTemplateVersions", "'launch_template_id':'$id','max_results':1");
    ck_assert(json_is_true(at(last, VERSION "DefaultVersion")));
    ck_assert_str_eq(text_at(last, VERSION "VersionDescription"), "new");
    ck_assert_str_eq(text_at(last, VERSION "LaunchTemplateData.ImageId"), "ami-2");
    ck_assert_str_eq(text_at(last, VERSION "LaunchTemplateData.InstanceType"), "t3.large");
    ok("ec2:DescribeLaunchTemplateVersions",
       "'launch_template_id':'$id','launch_template_version':['1']");
    ck_assert_int_eq(number_at(last, VERSION "VersionNumber"), 1);
    refused("ec2:DescribeLaunchTemplates", "'launch_template_name':['db']", "does not exist");
}

TEST(images_and_key_pairs_are_found)
{
    ok("ec2:DescribeImages",
       "'owner':['amazon'],'filter':[{'name':'name','value':['amzn-ami-*-amazon-ecs-optimized']}]");
    ck_assert_uint_eq(count_at(last, "ImagesSet"), 1);
    ck_assert_uint_eq(count_at(ok("ec2:DescribeImages", "'owner':['self']"), "ImagesSet"), 0);
    ck_assert_str_eq(
        text_at(ok("ec2:DescribeImages", "'image_id':['ami-1']"), "ImagesSet.0.ImageId"), "ami-1");
    refused("ec2:ImportKeyPair", "'key_name':'ann','public_key_material':'" CERTIFICATE_KEY "'",
            "public key");
    ok("ec2:ImportKeyPair", "'key_name':'ann','public_key_material':'" SSH_PUBLIC_KEY "'");
    save("id", "KeyPairId");
    ck_assert_str_eq(text_at(ok("ec2:DescribeKeyPairs", "'key_name':['ann']"), "KeySet.0.KeyType"),
                     "rsa");
    ok("ec2:DeleteKeyPair", "'key_pair_id':'$id'");
    refused("ec2:DescribeKeyPairs", "'key_name':['ann']", "does not exist");
}

TEST(an_instance_profile_holds_its_role)
{
    const char *both = "'instance_profile_name':'web','role_name':'WEB'";

    ok("iam:CreateRole", "'role_name':'web','assume_role_policy_document':'$trust'");
    ok("iam:CreateInstanceProfile", both);
    ok("iam:AddRoleToInstanceProfile", both);
    refused("iam:AddRoleToInstanceProfile", both, "quota");
    ck_assert_str_eq(
        text_at(ok("iam:ListInstanceProfilesForRole", both), "InstanceProfiles.0.Roles.0.RoleName"),
        "web");
    refused("iam:DeleteRole", both, "instance profile");
    refused("iam:DeleteInstanceProfile", both, "remove roles");
    ok("iam:RemoveRoleFromInstanceProfile", both);
    ok("iam:DeleteRole", both);
}

/* ---- EC2 instances */

#define RUN          "ec2:RunInstances"
#define ONE          "'min_count':1,'max_count':1,'image_id':'ami-1',"
#define THE_INSTANCE "'instance_id':['$id']"
#define INSTANCE     "ReservationSet.0.InstancesSet.0."

/* Return an empty step of the new instance's group. */
static Fleet__Step run_instance(const char *members)
{
    Fleet__Step step = FLEET__STEP__INIT;

    world.time_ms = core_loop_wall_ms(); /* Reads expire tombstones by the real clock. */
    ok(RUN, members);
    save("id", "InstancesSet.0.InstanceId");
    step.group = (char *)text_at(variables, "id");
    return step;
}

static void expect_state(const char *state)
{
    ck_assert_str_eq(
        text_at(ok("ec2:DescribeInstances", THE_INSTANCE), INSTANCE "InstanceState.Name"), state);
}

TEST(an_ec2_instance_is_one_worker)
{
    const char *request =
        ONE "'client_token':'t','disable_api_termination':true,"
            "'network_interface':[{'subnet_id':'$subnet','security_group_id':['$sg']}],"
            "'tag_specification':[{'resource_type':'volume'},"
            "{'resource_type':'instance','tag':[{'key':'Name','value':'a'}]}]";
    Fleet__Step step;

    ok("ec2:CreateVpc", "'cidr_block':'10.0.0.0/16'");
    save("vpc", "Vpc.VpcId");
    ok("ec2:CreateSubnet",
       "'vpc_id':'$vpc','cidr_block':'10.0.0.0/24','availability_zone':'us-east-1a'");
    save("subnet", "Subnet.SubnetId");
    ok("ec2:CreateSecurityGroup", "'vpc_id':'$vpc','group_name':'a','group_description':'d'");
    save("sg", "GroupId");
    step = run_instance(request);
    ck_assert_str_eq(text_at(ok(RUN, request), "InstancesSet.0.InstanceId"), step.group);
    expect_state("pending");
    refused("ec2:DeleteSecurityGroup", "'group_id':'$sg'", step.group);
    refused("ec2:DeleteSubnet", "'subnet_id':'$subnet'", step.group);

    register_worker_of(1, step.group);
    expect_state("running");
    ck_assert_str_eq(text_at(last, INSTANCE "TagSet.0.Value"), "a");
    ck_assert_ptr_nonnull(strstr(text_at(last, INSTANCE "StateReason.Message"), "not enforced"));
    ck_assert_uint_eq(count_at(ok(DESCRIBE, ""), "AutoScalingGroups"), 0);
    refused(DELETE, "'auto_scaling_group_name':'$id','force_delete':true", "not found");
    refused("ec2:TerminateInstances", THE_INSTANCE, "may not be terminated");

    ok("ec2:ModifyInstanceAttribute",
       "'instance_id':'$id','disable_api_termination':{'value':false}");
    ok("ec2:TerminateInstances", "'instance_id':['$id','$id']");
    expect_state("shutting-down");
    step.removed = 1;
    step.terminate = &step.removed;
    step.n_terminate = 1;
    apply_step(step);
    expect_state("terminated");
    ok("ec2:TerminateInstances", THE_INSTANCE);
    ck_assert_uint_eq(count_at(ok("ec2:DescribeInstances", ""), "ReservationSet"), 0);
    ok("ec2:DeleteSecurityGroup", "'group_id':'$sg'");
    ok("ec2:DeleteSubnet", "'subnet_id':'$subnet'");
    ok("ec2:DeleteVpc", "'vpc_id':'$vpc'");
}

TEST(an_ec2_instance_ends_if_its_launch_fails)
{
    Fleet__Step step;

    register_worker_of(1, "");
    register_worker_of(2, "");
    step = run_instance(ONE "'security_group':['default'],'user_data':'" USER_DATA "',"
                            "'placement':{'availability_zone':'us-east-1b'}");
    ck_assert_str_eq(text_at(last, "InstancesSet.0.Placement.AvailabilityZone"), "us-east-1b");
    ck_assert_uint_eq(count_at(ok("ecs:ListClusters", ""), "clusterArns"), 2);
    step.failure = (char *)"No machine.";
    apply_step(step);
    expect_state("terminated");
    ck_assert_str_eq(text_at(last, INSTANCE "StateReason.Message"), "No machine.");
    ck_assert_uint_eq(count_at(ok("ecs:ListClusters", ""), "clusterArns"), 1);
}

TEST(an_ec2_instance_refuses_what_it_cannot_have)
{
    static const char *const rows[][2] = {
        {ONE "'max_count':2", "MaxCount"},
        {ONE "'user_data':'bW9uZ29k'", "ECS_CLUSTER"}, /* mongod */
        {ONE "'hibernation_options':{'configured':true}", "Hibernation"},
        {ONE "'block_device_mapping':[{'device_name':'/dev/sdf'}]", "DeviceName"},
        {ONE "'placement':{'tenancy':'dedicated'}", "Tenancy"},
        {ONE "'placement':{'availability_zone':'us-east-1f'}", "default subnet"},
        {ONE "'security_group':['none']", "does not exist"},
        {ONE "'subnet_id':'subnet-1'", "does not exist"},
        {ONE "'dry_run':true", "DryRun"},
    };

    register_worker_of(1, "");
    for (size_t i = 0; i < ROWS(rows); i++)
        refused(RUN, rows[i][0], rows[i][1]);
    ck_assert_uint_eq(count_at(ok("ec2:DescribeInstances", ""), "ReservationSet"), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
