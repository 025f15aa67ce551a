/* Test which load balancers are served at floating addresses, and what `cais doctor` reports about
 * load balancers and roles that earlier releases stored. */
#include "server/api/ec2/map/map.h"
#include "server/api/elbv2/configuration.h"
#include "server/api/elbv2/group/local_targets.h"
#include "server/api/iam/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/doctor/exposure.h"
#include "server/api/operator/services/service_addresses.h"
#include "server/api/state/tables_write.h"
#include "server/model/balancing/node_addresses.h"
#include "tests/unit/volume_job_world.h"

#define ELB        "elasticloadbalancing."
#define FLOATING   "10.0.0.100"
#define INTERNAL   ",'Scheme':'internal'"
#define TAG(value) "'Tags':[{'Key':'cais:floating-addresses','Value':'" value "'}]"

static void add_node(const char *addresses)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    Ecs__Attribute *attribute = (void *)message_new(&ecs__attribute__descriptor);

    rejoin(W1);
    ck_assert_int_eq(table_worker(w.txn, W1, &worker), 0);
    attribute->name = mem_string(BALANCER_ATTRIBUTE);
    attribute->value = mem_string(addresses);
    ADD(worker, attributes, attribute);
    ck_assert_int_eq(table_put_worker(w.txn, worker), 0);
}

/* The caller frees the result. */
static char *arn_of(const char *name)
{
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;

    ck_assert_int_eq(table_load_balancer_by_name(w.txn, name, &record), 0);
    return balancer_arn(&w.settings, record);
}

static const struct {
    const char *protocol, *type;
    size_t sockets; /* For each address. */
} kinds[] = {
    {"HTTP", "application", 1},
    {"TCP", "network", 1},
    {"UDP", "network", 1},
    {"TCP_UDP", "network", 2},
};

/* Create a load balancer with a listener at port 80. `more` is further members of the request. */
static void create(const char *name, int kind, const char *more)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(text_free) char *arn = NULL;
    scope(text_free) char *group_arn = NULL;

    call(ELB "CreateLoadBalancer", "{'Name':'%s','Type':'%s'%s}", name, kinds[kind].type, more);
    arn = arn_of(name);
    call(ELB "CreateTargetGroup", "{'Name':'%s','Protocol':'%s','Port':80}", name,
         kinds[kind].protocol);
    ck_assert_int_eq(table_target_group_by_name(w.txn, name, &group), 0);
    group_arn = target_group_arn(&w.settings, group);
    call(ELB "CreateListener",
         "{'LoadBalancerArn':'%s','Protocol':'%s','Port':80,'DefaultActions':[{'Type':'forward',"
         "'TargetGroupArn':'%s'}]}",
         arn, kinds[kind].protocol, group_arn);
    ck_assert_msg(!w.result->problem, "%s", w.result->problem->text);
}

static void tag(const char *name, const char *tags)
{
    scope(text_free) char *arn = arn_of(name);

    call(ELB "AddTags", "{'ResourceArns':['%s'],%s}", arn, tags);
}

/* Return at how many floating and shared sockets the node is told to serve a load balancer. */
static size_t floating_sockets(const char *name)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(text_free) char *part = mem_format("/%s/", name);
    Balancer__Configuration *all;
    size_t own = 0, count = 0;

    ck_assert_int_eq(table_worker(w.txn, W1, &worker), 0);
    ck_assert_int_eq(configuration_read_listeners(w.txn, worker, &all), 0);
    for (size_t i = 0; i < all->n_listeners + all->n_udp_listeners; i++) {
        const Balancer__Listener *listener =
            i < all->n_listeners ? all->listeners[i] : all->udp_listeners[i - all->n_listeners];

        if (strstr(listener->load_balancer, part)) {
            own++;
            count += listener->n_floating_addresses + (*listener->shared_address != '\0');
        }
    }
    ck_assert_uint_gt(own, 0);
    ck_assert_str_eq(all->missing_listener, "");
    message_free(&all->base);
    return count;
}

/* Return the findings as JSON, which is valid until the next call. */
static const char *findings(size_t expected_count)
{
    static struct buffer text;
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    const struct render render = {.txn = w.txn, .settings = &w.settings};

    ck_assert_int_eq(inspect_exposure(&render, inspection), 0);
    buffer_clear(&text);
    json_print(&inspection->base, &text);
    ck_assert_msg(inspection->n_findings == expected_count, "%s", buffer_text(&text));
    return buffer_text(&text);
}

static void add_both_addresses(void)
{
    add_node("10.0.0.1-10.0.0.4+10.0.0.99");
    call("AddAddress", "{'address':'" FLOATING "'}");
}

TEST(a_new_internal_balancer_floats_only_on_request, .rows = ROWS(kinds))
{
    const size_t both = 2 * kinds[_i].sockets;

    add_both_addresses();
    create("inner", _i, INTERNAL);
    ck_assert_uint_eq(floating_sockets("inner"), 0);
    create("outer", _i, "");
    ck_assert_uint_eq(floating_sockets("outer"), both);
    tag("inner", TAG("on"));
    ck_assert_uint_eq(floating_sockets("inner"), both);
    ck_assert_uint_eq(floating_sockets("outer"), 0);
    findings(0);
}

/* Return the address that `cais services` shows for a service in this group. The caller frees it.
 */
static char *shown_address(const char *name)
{
    const struct render render = {.txn = w.txn, .settings = &w.settings};
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(entrances_free) struct entrances *entrances = NULL;
    scope(message_free) ProtobufCMessage *message =
        message_new(&operator__service_condition__descriptor);
    Operator__ServiceCondition *report = (void *)message;
    State__Service service = STATE__SERVICE__INIT;

    ck_assert_int_eq(table_target_group_by_name(w.txn, name, &group), 0);
    service.target_group_seqs = &group->seq;
    service.n_target_group_seqs = 1;
    ck_assert_int_eq(entrances_read(w.txn, &entrances), 0);
    ck_assert_int_eq(service_add_addresses(&render, entrances, &service, report), 0);
    ck_assert_uint_eq(report->n_addresses, 1);
    return mem_string(report->addresses[0]);
}

TEST(a_service_is_shown_at_the_address_that_serves_it)
{
    scope(text_free) char *inner = NULL;
    scope(text_free) char *outer = NULL;

    add_both_addresses();
    create("inner", 0, INTERNAL);
    create("outer", 0, "");
    inner = shown_address("inner");
    outer = shown_address("outer");
    ck_assert_contains(inner, "http://internal-inner");
    ck_assert_str_eq(outer, "http://" FLOATING ":80");
}

TEST(one_that_owns_no_port_is_not_reported)
{
    add_both_addresses();
    create("outer", 0, "");
    create("inner", 0, INTERNAL);
    findings(0);
}

TEST(the_tag_acts_at_creation_and_on_public_balancers)
{
    add_both_addresses();
    create("outer", 0, "," TAG("off"));
    create("inner", 0, INTERNAL "," TAG("on"));
    ck_assert_uint_eq(floating_sockets("outer"), 0);
    ck_assert_uint_eq(floating_sockets("inner"), 2);
}

TEST(the_map_has_the_port_of_a_listener_without_groups_for_the_overlay, .rows = 2)
{
    scope(message_free) ProtobufCMessage *message = message_new(&network__layout__descriptor);
    Network__Layout *layout = (void *)message;
    scope(text_free) char *arn = NULL;

    add_node("10.0.0.1");
    create("outer", 1, "");
    arn = arn_of("outer");
    call(ELB "SetSecurityGroups", "{'LoadBalancerArn':'%s','SecurityGroups':[]}", arn);
    layout->task_encryption =
        _i ? NETWORK__TASK_ENCRYPTION__ENCRYPTION_ON : NETWORK__TASK_ENCRYPTION__ENCRYPTION_OFF;
    ck_assert_int_eq(map_add_nodes(w.txn, layout), 0);
    ck_assert_uint_eq(layout->nodes[0]->listeners[0]->port, 0);
    ck_assert_uint_eq(layout->nodes[0]->listeners[0]->open_port, _i ? 80 : 0);
}

TEST(a_stored_loopback_target_is_reported)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("cluster");
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(text_free) char *arn = NULL;

    call(ELB "CreateTargetGroup", "{'Name':'old','Protocol':'HTTP','Port':80,'TargetType':'ip'}");
    ck_assert_int_eq(table_target_group_by_name(w.txn, "old", &group), 0);
    arn = target_group_arn(&w.settings, group);
    call(ELB "RegisterTargets",
         "{'TargetGroupArn':'%s','Targets':[{'Id':'127.0.0.1'},{'Id':'192.0.2.1'}]}", arn);
    ck_assert_int_eq(inspect_local_targets(w.txn, inspection), 0);
    ck_assert_uint_eq(inspection->n_findings, 1);
    ck_assert_ptr_nonnull(strstr(inspection->findings[0]->text, "127.0.0.1:80"));
}

TEST(the_shared_address_of_a_lab_serves_all)
{
    add_node("127.0.0.2+127.0.0.1");
    create("inner", 0, INTERNAL);
    ck_assert_uint_eq(floating_sockets("inner"), 1);
}

TEST(a_tag_that_would_not_act_is_refused)
{
    create("inner", 0, INTERNAL);
    tag("inner", TAG("true"));
    ck_assert_refused_with("must be on or off");
    call(ELB "CreateTargetGroup", "{'Name':'web','Protocol':'HTTP','Port':80," TAG("on") "}");
    ck_assert_refused_with("only to load balancers");
    call(ELB "AddTags", "{'ResourceArns':['" WEB_ARN "']," TAG("on") "}");
    ck_assert_refused_with("only to load balancers");
}

static void store_role(const char *name, const char *subject)
{
    State__Identity role = STATE__IDENTITY__INIT;
    scope(text_free) char *trust = mem_format(
        "{\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"sts:AssumeRoleWithWebIdentity\","
        "\"Principal\":{\"Federated\":\"arn:aws:iam::000000000000:oidc-provider/gitlab.com\"},"
        "\"Condition\":{\"StringLike\":{\"gitlab.com:sub\":\"%s\"}}}}",
        subject);

    role.kind = STATE__IDENTITY_KIND__IDENTITY_ROLE;
    role.name = (char *)name;
    role.trust_policy = trust;
    ck_assert_int_eq(table_put(w.txn, &identity_table, &role), 0);
}

TEST(a_stored_role_that_trusts_all_customers_is_reported)
{
    store_role("narrow", "project_path:shop/*");
    store_role("wide", "*");
    ck_assert_contains(findings(1), "role wide");
}

SUITE(.set_up = world_open, .tear_down = world_close);
