/* Tests that a new hosted zone or namespace replaces no record that its creator may not change. */
#include "server/model/network/dns_view.h"
#include "server/services/route53/api/tables.h"
#include "tests/unit/access_world.h"

#define CHANGE   "route53:ChangeResourceRecordSets"
#define REGISTER "servicediscovery:RegisterInstance"
#define IN(vpc)  ",'vpc':{'vpc_id':'$" vpc "','vpc_region':'us-east-1'}"
#define CREATOR                                                                                    \
    "{'Effect':'Allow','Action':['route53:CreateHostedZone','route53:Associate*',"                 \
    "'servicediscovery:Create*'],'Resource':'*'}"

/* Store the zone's id in a variable. `vpc` is "" or IN(). */
static void create_zone(const char *variable, const char *name, const char *vpc)
{
    scope(text_free) char *request =
        mem_format("{'name':'%s','caller_reference':'%s'%s}", name, variable, vpc);

    add_fixture(&(struct fixture){"route53:CreateHostedZone", request, variable, "HostedZone.Id"});
}

static void change_record(const char *action, const char *zone, const char *name, const char *type,
                          const char *value)
{
    scope(text_free) char *request = mem_format(
        "{'hosted_zone_id':'%s','change_batch':{'changes':[{'action':'%s','resource_record_set':{"
        "'name':'%s','type':'%s','ttl':1,'resource_records':[{'value':'%s'}]}}]}}",
        zone, action, name, type, value);

    call_ok_as(&administrator, CHANGE, request);
}

static void add_address(const char *zone, const char *name)
{
    change_record("UPSERT", zone, name, "A", "192.0.2.1");
}

static void open_domains(void)
{
    open_empty_access();
    add_fixture(
        &(struct fixture){"ec2:CreateVpc", "{'cidr_block':'10.0.0.0/16'}", "one", "Vpc.VpcId"});
    add_fixture(
        &(struct fixture){"ec2:CreateVpc", "{'cidr_block':'10.1.0.0/16'}", "two", "Vpc.VpcId"});
    create_zone("parent", "p.test", "");
    add_address("$parent", "shop.apps.p.test");
}

/* ---- which zone answers */

static void expect_zone(const char *name, const char *view, const char *variable)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(hosted_zone_free) Hosted__Zone *zone = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(hosted_zone_for(txn, name, view, &zone), 0);
    ck_assert_str_eq(zone->caller_reference, variable);
}

TEST(a_child_zone_answers_while_its_parent_names_its_servers)
{
    open_domains();
    create_zone("child", "apps.p.test", "");
    create_zone("grandchild", "shop.apps.p.test", "");
    change_record("UPSERT", "$child", "shop.apps.p.test", "NS", "ns-1.shop.apps.p.test");
    expect_zone("shop.apps.p.test", NULL, "parent");
    expect_zone("shop.apps.p.test", DNS_VIEW_ALL, "parent");
    change_record("UPSERT", "$parent", "apps.p.test", "NS", "ns.elsewhere.test");
    expect_zone("apps.p.test", NULL, "parent");
    change_record("UPSERT", "$parent", "apps.p.test", "NS", "NS-4.apps.p.test.");
    expect_zone("apps.p.test", NULL, "child");
    expect_zone("www.shop.apps.p.test", NULL, "grandchild");
    change_record("DELETE", "$parent", "apps.p.test", "NS", "NS-4.apps.p.test.");
    expect_zone("shop.apps.p.test", NULL, "parent");
    create_zone("above", "test", "");
    expect_zone("p.test", NULL, "parent");
    close_access();
}

TEST(a_child_zone_of_an_earlier_level_needs_no_delegation)
{
    world_level = 3;
    open_domains();
    create_zone("child", "apps.p.test", "");
    world_upgrade();
    call_ok_as(&administrator, "route53:UpdateHostedZoneComment", "{'id':'$child','comment':'c'}");
    expect_zone("shop.apps.p.test", NULL, "child");
    close_access();
}

/* Ids are random, so several names are tried. */
TEST(bridge_tasks_get_the_oldest_private_zone_of_a_name)
{
    open_domains();
    for (int i = 0; i < 16; i++) {
        scope(text_free) char *name = mem_format("corp%d", i), *later = mem_format("later%d", i);

        create_zone(name, name, IN("one"));
        create_zone(later, name, IN("two"));
        expect_zone(name, DNS_VIEW_ALL, name);
        expect_zone(name, expanded("$two"), later);
    }
    close_access();
}

/* ---- what a creator needs */

#define ZONE(name, vpc)                                                                            \
    "route53:CreateHostedZone", "{'name':'" name "','caller_reference':'r'" vpc "}"
#define NAMESPACE(name)                                                                            \
    "servicediscovery:CreatePrivateDnsNamespace", "{'name':'" name "','vpc':'v'}"

/* `denied` is the action that eve lacks, or NULL. */
static void expect_claim(const char *operation, const char *request, const char *denied)
{
    scope(json_decref) json_t *response = NULL;

    world_force(CALL_NO_LEADER);
    response = call_as(&eve, operation, request);
    world_force(NO_OUTCOME);
    ck_assert_msg(denied ? is_denial(response) && strstr(error_text(response), denied)
                         : reached_core(response),
                  "%s: %s", request, error_text(response));
}

static const struct {
    const char *operation, *request, *denied;
} claims[] = {
    {ZONE("apps.p.test", ""), NULL},
    {ZONE("p.test", ""), NULL},
    {ZONE("test", ""), NULL},
    {ZONE("delegated.p.test", ""), CHANGE},
    {ZONE("Apps.P.test.", IN("two")), CHANGE},
    {ZONE("p.test", IN("two")), CHANGE},
    {ZONE("test", IN("two")), CHANGE},
    {ZONE("x.wild.p.test", IN("two")), CHANGE},
    {ZONE("x.delegated.p.test", IN("two")), CHANGE},
    {ZONE("unused.p.test", IN("two")), NULL},
    {ZONE("pps.p.test", IN("two")), NULL},
    {ZONE("db.corp", IN("one")), CHANGE},
    {ZONE("db.corp", ""), NULL},
    {ZONE("corp", IN("two")), NULL},
    {"route53:AssociateVPCWithHostedZone", "{'hosted_zone_id':'$split'" IN("two") "}", CHANGE},
    {"route53:AssociateVPCWithHostedZone", "{'hosted_zone_id':'$private'" IN("two") "}", NULL},
    {NAMESPACE("apps.p.test"), CHANGE},
    {NAMESPACE("P.test"), CHANGE},
    {NAMESPACE("corp"), CHANGE},
    {NAMESPACE("test"), NULL},
    {NAMESPACE("unused.p.test"), NULL},
    {NAMESPACE("web.town"), REGISTER},
    {NAMESPACE("task.web.town"), REGISTER},
    {NAMESPACE("other.town"), NULL},
    {ZONE("town", ""), REGISTER},
    {ZONE("web.town", IN("one")), REGISTER},
    {ZONE("town", IN("one")), NULL},
    {ZONE("db.rds.internal", ""), "rds:ModifyDBInstance"},
    {NAMESPACE("db.rds.internal"), "rds:ModifyDBInstance"},
    {ZONE("us-east-1.elb.internal", IN("one")), "iam:CreateUser"},
    {NAMESPACE("elb.internal"), "iam:CreateUser"},
    {ZONE("connect.cais.internal", ""), "iam:CreateUser"},
    {NAMESPACE("internal"), NULL},
};

static const struct fixture town_fixtures[] = {
    {NAMESPACE("town"), NULL, NULL},
    {"servicediscovery:ListNamespaces", NULL, "town", "Namespaces.0.Id"},
    {"servicediscovery:CreateService", .request = "{'name':'web','namespace_id':'$town'}"},
};

TEST(hiding_records_needs_permission_to_change_them)
{
    open_domains();
    add_address("$parent", "*.wild.p.test");
    change_record("UPSERT", "$parent", "delegated.p.test", "NS", "ns.elsewhere.test");
    create_zone("split", "p.test", IN("one"));
    create_zone("private", "corp", IN("one"));
    add_address("$private", "db.corp");
    for (size_t i = 0; i < ROWS(town_fixtures); i++)
        add_fixture(&town_fixtures[i]);
    eve_may(CREATOR);
    for (size_t i = 0; i < ROWS(claims); i++)
        expect_claim(claims[i].operation, claims[i].request, claims[i].denied);
    eve_may(ALLOW_ALL);
    for (size_t i = 0; i < ROWS(claims); i++)
        expect_claim(claims[i].operation, claims[i].request, NULL);
    close_access();
}

TEST(a_right_to_some_names_covers_only_those)
{
    open_domains();
    add_address("$parent", "a.dev.apps.p.test");
    eve_may(CREATOR ",{'Effect':'Allow','Action':'" CHANGE "','Resource':'*','Condition':{"
                    "'ForAllValues:StringLike':{'" CHANGE
                    "NormalizedRecordNames':'*.dev.apps.p.test'}}}");
    expect_claim(NAMESPACE("dev.apps.p.test"), NULL);
    expect_claim(NAMESPACE("apps.p.test"), CHANGE);
    close_access();
}

TEST(a_zone_outlives_its_parent_and_yields_to_no_stranger)
{
    open_domains();
    create_zone("child", "apps.p.test", "");
    add_address("$child", "shop.apps.p.test");
    change_record("DELETE", "$parent", "shop.apps.p.test", "A", "192.0.2.1");
    call_ok_as(&administrator, "route53:DeleteHostedZone", "{'id':'$parent'}");
    expect_zone("shop.apps.p.test", NULL, "child");
    eve_may(CREATOR);
    expect_claim(ZONE("p.test", ""), CHANGE);
    close_access();
}
