/* Applies changes to load balancers. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/apply.h"
#include "server/api/elbv2/balancer/own_group.h"
#include "server/api/elbv2/nodes.h"

/* ---- settings */

static void strings_free(char **texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(texts[i]);
    free(texts);
}

/* Replace a list with a sorted copy of `texts`, without duplicates. */
static void set_strings(char ***list, size_t *count, char *const *texts, size_t text_count)
{
    char **sorted = mem_new_array(char *, text_count + 1);
    size_t kept = 0;

    for (size_t i = 0; i < text_count; i++)
        sorted[i] = mem_string(texts[i] ? texts[i] : "");
    qsort(sorted, text_count, sizeof *sorted, text_compare_indirect);
    for (size_t i = 0; i < text_count; i++) {
        if (kept > 0 && strcmp(sorted[kept - 1], sorted[i]) == 0)
            free(sorted[i]);
        else
            sorted[kept++] = sorted[i];
    }
    strings_free(*list, *count);
    *list = sorted;
    *count = kept;
}

/* Set the subnets, given either directly or as mappings. Only the subnet id of a mapping is
 * used. */
static void set_subnets(Elbv2__CreateLoadBalancerRequest *spec, char *const *subnets, size_t count,
                        Elbv2__SubnetMapping *const *mappings, size_t mapping_count)
{
    char **named = mem_new_array(char *, mapping_count + 1);

    for (size_t i = 0; i < mapping_count; i++)
        named[i] = mappings[i]->subnet_id;
    if (mapping_count > 0)
        set_strings(&spec->subnets, &spec->n_subnets, named, mapping_count);
    else
        set_strings(&spec->subnets, &spec->n_subnets, subnets, count);
    free(named);
}

static void set_default(char **text, const char *value)
{
    if (!*text)
        *text = mem_string(value);
}

/* Return a copy of the request with all defaults filled in, except the security group. */
static Elbv2__CreateLoadBalancerRequest *
spec_with_defaults(const Elbv2__CreateLoadBalancerRequest *request)
{
    Elbv2__CreateLoadBalancerRequest *spec =
        (Elbv2__CreateLoadBalancerRequest *)message_copy(&request->base);

    set_default(&spec->type, BALANCER_APPLICATION);
    set_default(&spec->scheme, "internet-facing");
    set_default(&spec->ip_address_type, "ipv4");
    set_subnets(spec, request->subnets, request->n_subnets, request->subnet_mappings,
                request->n_subnet_mappings);
    for (size_t i = 0; i < spec->n_subnet_mappings; i++)
        elbv2__subnet_mapping__free_unpacked(spec->subnet_mappings[i], NULL);
    spec->n_subnet_mappings = 0;
    set_strings(&spec->security_groups, &spec->n_security_groups, request->security_groups,
                request->n_security_groups);
    return spec;
}

/* ---- CreateLoadBalancer */

/* A load balancer's place (its address slot on the nodes) is a number below LOAD_BALANCERS_MAX. */
static int choose_place(struct apply *a, uint32_t *out)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &load_balancer_table);
    const State__LoadBalancer *record;
    bool taken[LOAD_BALANCERS_MAX] = {false};
    size_t count = 0;

    for (; scan_next(&scan, &record); count++)
        if (record->place < LOAD_BALANCERS_MAX)
            taken[record->place] = true;
    if (scan.error < 0)
        return err_up(scan.error);
    if (count >= LOAD_BALANCERS_MAX)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "The limit of %d load balancers has been reached.", LOAD_BALANCERS_MAX);
    for (*out = 0; taken[*out];)
        ++*out;
    return 0;
}

/* Handle an existing load balancer with this name. Identical settings succeed, because the request
 * may be a retry after a lost response. */
static int check_duplicate(struct apply *a, const State__LoadBalancer *existing,
                           Elbv2__CreateLoadBalancerRequest *spec, bool needs_own_group)
{
    if (needs_own_group && existing->spec && balancer_has_own_group(existing))
        set_strings(&spec->security_groups, &spec->n_security_groups,
                    existing->spec->security_groups, existing->spec->n_security_groups);
    return existing->spec && message_equals(&existing->spec->base, &spec->base)
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DUPLICATE_LOAD_BALANCER,
                              "A load balancer with the same name '%s' exists, but with different "
                              "settings",
                              spec->name);
}

static bool has_name(const char *name)
{
    size_t len = name ? strlen(name) : 0;

    return len > 0 && len <= BALANCING_NAME_CHARS;
}

int change_create_load_balancer(struct apply *a, const char *id,
                                const Elbv2__CreateLoadBalancerRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *record = mem_new(State__LoadBalancer);
    scope(load_balancer_record_free) State__LoadBalancer *existing = NULL;
    const State__Settings *settings = NULL;
    bool needs_own_group;
    int r = check_new_id(a, id);

    state__load_balancer__init(record);
    if (r == 0)
        r = apply_settings(a, &settings);
    if (r == 0 && !has_name(request->name))
        r = apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, "Name is missing.");
    if (r != 0)
        return out_up(r);
    record->spec = spec_with_defaults(request);
    r = balancer_resolve_network(a, record);
    if (r != 0)
        return out_up(r);
    needs_own_group = request->n_security_groups == 0 && balancer_needs_own_group(settings, record);
    r = table_load_balancer_by_name(a->txn, request->name, &existing);
    if (r <= 0)
        return out_up(r < 0 ? r : check_duplicate(a, existing, record->spec, needs_own_group));
    r = choose_place(a, &record->place);
    if (r != 0)
        return out_up(r);
    record->avoids_floating_addresses =
        apply_marks(a, LEVEL_FLOATING_TAG) && balancer_is_internal(record);
    record->seq = new_balancing_seq(a);
    record->id = mem_string(id);
    record->created_ms = a->now_ms;
    r = needs_own_group ? balancer_join_own_group(a, record, false) : 0;
    return out_up(r != 0 ? r : table_put_load_balancer(a->txn, record));
}

/* ---- DeleteLoadBalancer */

static int delete_listeners(struct apply *a, const State__LoadBalancer *balancer)
{
    scope(scan_fini) struct scan scan = scan_listeners(a->txn, balancer->seq);
    const State__Listener *listener;

    while (scan_next(&scan, &listener)) {
        int r = table_del(a->txn, &listener_table, listener);

        scan.error = r < 0 ? r : forwards_changed(a, balancer, listener, NULL);
    }
    return err_up(scan.error);
}

/* Deleting a load balancer that does not exist succeeds, as in AWS. */
int change_delete_load_balancer(struct apply *a, const char *id,
                                const Elbv2__DeleteLoadBalancerRequest *request)
{
    struct balancing_arn arn = balancing_arn_parse(request->load_balancer_arn);
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = arn.kind == BALANCING_BALANCER ? table_load_balancer_by_arn(a->txn, &arn, &record)
                                           : TABLE_ABSENT;

    (void)id;
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (attribute_is_on(attributes_of_balancer(record->spec->type), record->attributes,
                        record->n_attributes, "deletion_protection.enabled"))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_OPERATION_NOT_PERMITTED,
                            "Load balancer '%s' cannot be deleted because deletion protection is "
                            "enabled",
                            request->load_balancer_arn);
    r = delete_listeners(a, record);
    if (r >= 0)
        r = table_del_load_balancer(a->txn, record);
    return err_up(r < 0 ? r : balancer_release_own_group(a, record));
}

/* ---- other operations */

static bool bucket_is_missing(const State__LoadBalancer *record)
{
    enum attribute_owner owner = attributes_of_balancer(record->spec->type);

    return attribute_is_on(owner, record->attributes, record->n_attributes, ACCESS_LOGS_ENABLED) &&
           !*attribute_value(owner, record->attributes, record->n_attributes, ACCESS_LOGS_BUCKET);
}

int change_modify_load_balancer_attributes(
    struct apply *a, const char *id, const Elbv2__ModifyLoadBalancerAttributesRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = find_load_balancer(a, request->load_balancer_arn, &record);

    (void)id;
    if (r == 0)
        r = attributes_change(a, attributes_of_balancer(record->spec->type), "Load balancer",
                              request->attributes, request->n_attributes, &record->attributes,
                              &record->n_attributes);
    if (r != 0)
        return out_up(r);
    if (bucket_is_missing(record))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "The value of '" ACCESS_LOGS_BUCKET "' cannot be empty while access "
                            "logs are enabled: it names their log group");
    return err_up(table_put_load_balancer(a->txn, record));
}

static int put_network(struct apply *a, State__LoadBalancer *record)
{
    int r = balancer_resolve_network(a, record);

    return out_up(r != 0 ? r : table_put_load_balancer(a->txn, record));
}

/* Set the IP address type. A NULL `type` leaves it unchanged. */
static int set_address_type(struct apply *a, State__LoadBalancer *record, const char *type)
{
    bool has_udp = false;
    int r = text_equals(type, BALANCER_DUALSTACK) ? balancer_has_udp(a->txn, record, &has_udp) : 0;

    if (r < 0)
        return err_up(r);
    if (has_udp)
        return refuse_dualstack_udp(a);
    if (type)
        message_set_text(&record->spec->ip_address_type, mem_string(type));
    return 0;
}

int change_set_subnets(struct apply *a, const char *id, const Elbv2__SetSubnetsRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = find_load_balancer(a, request->load_balancer_arn, &record);

    (void)id;
    if (r == 0)
        r = set_address_type(a, record, request->ip_address_type);
    if (r != 0)
        return out_up(r);
    set_subnets(record->spec, request->subnets, request->n_subnets, request->subnet_mappings,
                request->n_subnet_mappings);
    return out_up(put_network(a, record));
}

int change_set_security_groups(struct apply *a, const char *id,
                               const Elbv2__SetSecurityGroupsRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = find_load_balancer(a, request->load_balancer_arn, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    set_strings(&record->spec->security_groups, &record->spec->n_security_groups,
                request->security_groups, request->n_security_groups);
    r = put_network(a, record);
    return out_up(r != 0 ? r : balancer_release_own_group(a, record));
}

int change_set_ip_address_type(struct apply *a, const char *id,
                               const Elbv2__SetIpAddressTypeRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = find_load_balancer(a, request->load_balancer_arn, &record);

    (void)id;
    if (r != 0 || text_equals(request->ip_address_type, record->spec->ip_address_type))
        return out_up(r);
    r = set_address_type(a, record, request->ip_address_type);
    return out_up(r != 0 ? r : table_put_load_balancer(a->txn, record));
}
