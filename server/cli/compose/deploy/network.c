/* Security groups, and Cloud Map's namespace and names. */
#include "server/base/text.h"
#include "server/cli/compose/deploy/links.h"
#include "server/cli/compose/deploy/resources.h"
#include "server/model/task/task_network.h"

#define SHARED_TAG     "compose:external"
#define ALIAS_INSTANCE "alias"
#define CNAME          "AWS_INSTANCE_CNAME"

static const char *description_of(struct project *project)
{
    return pool_format(project, "Compose project %s", project->name);
}

/* ---- security groups */

static void find_groups(struct deploy *deploy, const char *pattern)
{
    json_t *groups = call_list(deploy, EC2 "DescribeSecurityGroups", "SecurityGroupInfo",
                               "{s:[{s:s, s:[s]}, {s:s, s:[s]}]}", "Filter", "Name", "group-name",
                               "Value", pattern, "Name", "vpc-id", "Value", VPC_ID);

    foreach_item (group, groups)
        resource_found(
            deploy, KIND_SECURITY_GROUP, text_at(group, "GroupName"), group, "GroupId",
            text_equals(tag_value(value_at(group, "TagSet"), PROJECT_TAG), deploy->project->name));
}

static void list_groups(struct deploy *deploy)
{
    find_groups(deploy, "compose*");
}

static void create_group(struct deploy *deploy, const char *name, json_t *wanted)
{
    call(deploy, EC2 "CreateSecurityGroup", "{s:s, s:s, s:[{s:s, s:[{s:s, s:s}]}]}", "GroupName",
         name, "GroupDescription", description_of(deploy->project), "TagSpecification",
         "ResourceType", "security-group", "Tag", "Key",
         value_at(wanted, "shared") ? SHARED_TAG : PROJECT_TAG, "Value", deploy->project->name);
    find_groups(deploy, name);
}

/* Return a group's rules in the plan's form. */
static json_t *rules_of(struct project *project, const json_t *record, const char *direction)
{
    static const char *const peers[][2] = {
        {"Groups", "GroupId"}, {"IpRanges", "CidrIp"}, {"Ipv6Ranges", "CidrIpv6"}};
    json_t *rules = pool_pack(project, "[]");

    foreach_item (permission,
                  value_at(record, strcmp(direction, "Egress") == 0 ? "IpPermissionsEgress"
                                                                    : "IpPermissions"))
        for (size_t i = 0; i < sizeof peers / sizeof *peers; i++)
            foreach_item (peer, value_at(permission, peers[i][0]))
                json_array_append_new(rules,
                                      json_pack("{s:O, s:O*, s:O*, s:[{s:O}]}", "IpProtocol",
                                                value_at(permission, "IpProtocol"), "FromPort",
                                                value_at(permission, "FromPort"), "ToPort",
                                                value_at(permission, "ToPort"), peers[i][0],
                                                peers[i][1], value_at(peer, peers[i][1])));
    return rules;
}

/* Add the rules that are missing, or revoke those that are not wanted. */
static bool change_rules(struct deploy *deploy, const json_t *record, const json_t *wanted,
                         const char *direction, bool revokes)
{
    json_t *actual = rules_of(deploy->project, record, direction),
           *planned = value_at(wanted, direction);
    json_t *rules = pool_pack(deploy->project, "[]");
    const char *target = pool_format(deploy->project, EC2 "%sSecurityGroup%s",
                                     revokes ? "Revoke" : "Authorize", direction);

    foreach_item (rule, revokes ? actual : planned)
        if (!array_contains(revokes ? planned : actual, rule))
            json_array_append(rules, rule);
    return json_array_size(rules) > 0 && call(deploy, target, "{s:s, s:O}", "GroupId",
                                              text_at(record, "id"), "IpPermissions", rules);
}

static bool update_group(struct deploy *deploy, json_t *record, json_t *wanted)
{
    bool is_changed = false;

    if (value_at(record, "owned") || tag_value(value_at(record, "TagSet"), SHARED_TAG))
        is_changed |= change_rules(deploy, record, wanted, "Ingress", false);
    if (value_at(record, "owned")) {
        is_changed |= change_rules(deploy, record, wanted, "Egress", false);
        is_changed |= change_rules(deploy, record, wanted, "Egress", true);
        is_changed |= link_admit(deploy, record, wanted);
    }
    return is_changed;
}

static bool trim_group(struct deploy *deploy, json_t *record, json_t *wanted)
{
    const bool is_changed = change_rules(deploy, record, wanted, "Ingress", true);

    return link_trim(deploy, record, wanted) || is_changed;
}

static bool remove_group(struct deploy *deploy, json_t *record)
{
    link_trim(deploy, record, NULL);
    return call_unless(deploy, "*DependencyViolation", EC2 "DeleteSecurityGroup", "{s:s}",
                       "GroupId", text_at(record, "id"));
}

const struct resource_type security_group_type = {
    .noun = "security group",
    .list = list_groups,
    .create = create_group,
    .update = update_group,
    .trim = trim_group,
    .remove = remove_group,
};

/* ---- the namespace */

static const char *namespace_id(struct deploy *deploy)
{
    return resource_id(deploy, KIND_NAMESPACE, plan_domain(deploy->project));
}

static bool is_own(struct deploy *deploy, const json_t *described)
{
    return text_equals(text_at(described, "Description"), description_of(deploy->project));
}

static void list_namespace(struct deploy *deploy)
{
    const char *domain = plan_domain(deploy->project);
    json_t *found = array_find(call_list(deploy, CLOUD_MAP "ListNamespaces", "Namespaces", "{}"),
                               "Name", domain);

    resource_found(deploy, KIND_NAMESPACE, domain, found, "Id", is_own(deploy, found));
}

static void create_namespace(struct deploy *deploy, const char *name, json_t *wanted)
{
    (void)wanted;
    call(deploy, CLOUD_MAP "CreatePrivateDnsNamespace", "{s:s, s:s, s:s, s:O}", "Name", name, "Vpc",
         VPC_ID, "Description", description_of(deploy->project), "Tags",
         plan_tags(deploy->project, false));
    list_namespace(deploy);
}

static bool remove_namespace(struct deploy *deploy, json_t *record)
{
    return call_unless(deploy, "*ResourceInUse", CLOUD_MAP "DeleteNamespace", "{s:s}", "Id",
                       text_at(record, "id"));
}

const struct resource_type namespace_type = {
    .noun = "namespace",
    .list = list_namespace,
    .create = create_namespace,
    .remove = remove_namespace,
};

/* ---- names */

static bool is_alias(const json_t *record)
{
    return text_equals(text_at(record, "DnsConfig.DnsRecords.0.Type"), "CNAME");
}

static void list_names(struct deploy *deploy)
{
    if (!namespace_id(deploy))
        return;
    foreach_item (name,
                  call_list(deploy, CLOUD_MAP "ListServices", "Services", "{s:[{s:s, s:[s]}]}",
                            "Filters", "Name", "NAMESPACE_ID", "Values", namespace_id(deploy))) {
        resource_found(deploy, KIND_NAME, text_at(name, "Name"), name, "Arn", is_own(deploy, name));
        if (is_alias(name))
            set_text(name, "mark", ALIAS_MARK);
    }
}

static void create_name(struct deploy *deploy, const char *name, json_t *wanted)
{
    const json_t *response =
        call(deploy, CLOUD_MAP "CreateService", "{s:s, s:s, s:s, s:O, s:{s:s, s:[{s:s, s:i}]}}",
             "Name", name, "NamespaceId", namespace_id(deploy), "Description",
             description_of(deploy->project), "Tags", plan_tags(deploy->project, false),
             "DnsConfig", "RoutingPolicy", value_at(wanted, "target") ? "WEIGHTED" : "MULTIVALUE",
             "DnsRecords", "Type", text_at(wanted, "type"), "TTL", 1);

    resource_found(deploy, KIND_NAME, name, value_at(response, "Service"), "Arn", true);
}

static bool remove_name(struct deploy *deploy, json_t *record)
{
    if (is_alias(record))
        call_unless(deploy, "*InstanceNotFound", CLOUD_MAP "DeregisterInstance", "{s:s, s:s}",
                    "ServiceId", text_at(record, "Id"), "InstanceId", ALIAS_INSTANCE);
    return call_unless(deploy, "*ResourceInUse", CLOUD_MAP "DeleteService", "{s:s}", "Id",
                       text_at(record, "Id"));
}

static bool update_name(struct deploy *deploy, json_t *record, json_t *wanted)
{
    const char *target = text_at(wanted, "target"), *name = text_at(record, "Name");
    const json_t *instances;

    if (is_alias(record) != (target != NULL)) {
        if (!remove_name(deploy, record))
            project_error(deploy->project, name,
                          "is still the name of another service: add --remove-orphans");
        create_name(deploy, name, wanted);
        record = json_object_get(deploy->found[KIND_NAME], name);
    }
    if (!target)
        return false;
    instances =
        call(deploy, CLOUD_MAP "ListInstances", "{s:s}", "ServiceId", text_at(record, "Id"));
    return !text_equals(text_at(instances, "Instances.0.Attributes." CNAME), target) &&
           call(deploy, CLOUD_MAP "RegisterInstance", "{s:s, s:s, s:{s:s}}", "ServiceId",
                text_at(record, "Id"), "InstanceId", ALIAS_INSTANCE, "Attributes", CNAME, target);
}

const struct resource_type name_type = {
    .list = list_names,
    .create = create_name,
    .update = update_name,
    .remove = remove_name,
};
