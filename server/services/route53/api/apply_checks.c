/* Applies changes to health checks, and the leader's verdicts on them. */
#include "server/api/kit/tables_write.h"
#include "server/api/state/quota.h"
#include "server/base/text.h"
#include "server/services/route53/api/apply.h"

enum { FAILURE_THRESHOLD = 3 };

static void drop_if_empty(char **text)
{
    if (text_equals(*text, ""))
        message_set_text(text, NULL);
}

static const char *config_problem(const Route53__HealthCheckConfig *config)
{
    if (!config->ip_address && !config->fully_qualified_domain_name)
        return "A health check must have an IPAddress or a FullyQualifiedDomainName.";
    if (text_equals(config->type, "TCP") && (!config->has_port || config->resource_path))
        return "A TCP health check must have a Port, and no ResourcePath.";
    if (text_ends_with(config->type, "_STR_MATCH") != (config->search_string != NULL))
        return "SearchString must be set for HTTP_STR_MATCH and HTTPS_STR_MATCH, and only for "
               "them.";
    if (text_starts_with(config->type, "HTTPS") && config->fully_qualified_domain_name &&
        config->has_enable_sni && !config->enable_sni)
        return "EnableSNI false is not supported by Cais: the FullyQualifiedDomainName is always "
               "sent.";
    return NULL;
}

/* Port and RequestInterval get no defaults, which Terraform would report as changes. */
static int complete_config(struct apply *a, Route53__HealthCheckConfig *config)
{
    const char *problem;

    drop_if_empty(&config->ip_address);
    drop_if_empty(&config->fully_qualified_domain_name);
    drop_if_empty(&config->resource_path);
    drop_if_empty(&config->search_string);
    if (!config->has_failure_threshold)
        SET(config, failure_threshold, FAILURE_THRESHOLD);
    config->has_inverted = config->has_disabled = true;
    problem = config_problem(config);
    return problem ? hosted_refuse(a, "InvalidInput", "%s", problem) : 0;
}

static void respond_created(struct apply *a, const Hosted__Check *check)
{
    Route53__CreateHealthCheckResponse *response = ROUTE53_NEW(create_health_check_response);

    response->health_check = hosted_check_describe(check);
    hosted_respond(a, &response->base);
}

static int respond_if_repeated(struct apply *a, const Hosted__Check *check)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &hosted_check_table);
    const Hosted__Check *other;

    while (scan_next(&scan, &other)) {
        if (!text_equals(other->caller_reference, check->caller_reference))
            continue;
        if (!message_equals(&other->config->base, &check->config->base))
            return hosted_refuse(a, "HealthCheckAlreadyExists",
                                 "The health check %s has this CallerReference and other settings.",
                                 other->id);
        respond_created(a, other);
        return APPLY_ANSWERED;
    }
    return err_up(scan.error);
}

int hosted_check_create(struct apply *a, const char *id,
                        const Route53__CreateHealthCheckRequest *request)
{
    scope(hosted_check_free) Hosted__Check *check = (void *)message_new(&hosted__check__descriptor);
    int r;

    if (!key_name_fits(id) || !request->health_check_config || !request->health_check_config->type)
        return hosted_refuse_malformed(a);
    text_set(&check->id, id);
    text_set(&check->caller_reference, request->caller_reference);
    check->config = (void *)message_copy(&request->health_check_config->base);
    check->version = 1;
    r = complete_config(a, check->config);
    if (r == 0)
        r = respond_if_repeated(a, check);
    if (r == 0)
        r = quota_check(a, &hosted_check_table);
    if (r != 0)
        return out_up(r);
    respond_created(a, check);
    return err_up(table_put(a->txn, &hosted_check_table, check));
}

static bool resets(const Route53__UpdateHealthCheckRequest *request, const char *member)
{
    return text_in_array(member, request->reset_elements, request->n_reset_elements);
}

static void update_text(char **field, const char *text, bool is_reset)
{
    if (text || is_reset)
        message_set_text(field, mem_string(text));
}

static void update_config(Route53__HealthCheckConfig *config,
                          const Route53__UpdateHealthCheckRequest *request)
{
    update_text(&config->ip_address, request->ip_address, false);
    update_text(&config->search_string, request->search_string, false);
    update_text(&config->resource_path, request->resource_path, resets(request, "ResourcePath"));
    update_text(&config->fully_qualified_domain_name, request->fully_qualified_domain_name,
                resets(request, "FullyQualifiedDomainName"));
    if (request->has_port)
        SET(config, port, request->port);
    if (request->has_failure_threshold)
        SET(config, failure_threshold, request->failure_threshold);
    if (request->has_inverted)
        SET(config, inverted, request->inverted);
    if (request->has_disabled)
        SET(config, disabled, request->disabled);
    if (request->has_enable_sni)
        SET(config, enable_sni, request->enable_sni);
    while (config->n_regions > 0 && (request->n_regions > 0 || resets(request, "Regions")))
        free(config->regions[--config->n_regions]);
    for (size_t i = 0; i < request->n_regions; i++)
        ADD(config, regions, mem_string(request->regions[i]));
}

int hosted_check_update(struct apply *a, const Route53__UpdateHealthCheckRequest *request)
{
    scope(hosted_check_free) Hosted__Check *check = NULL;
    Route53__UpdateHealthCheckResponse *response;
    int r = apply_find(a, &hosted_check_kind, request->health_check_id, &check);

    if (r != 0)
        return out_up(r);
    if (request->has_health_check_version && request->health_check_version != check->version)
        return hosted_refuse(a, "HealthCheckVersionMismatch",
                             "HealthCheckVersion must be the current version, %lld.",
                             (long long)check->version);
    update_config(check->config, request);
    r = complete_config(a, check->config);
    if (r != 0)
        return out_up(r);
    check->version++;
    if (check->config->disabled)
        hosted__verdict__free_unpacked(steal(check->verdict), NULL);
    response = ROUTE53_NEW(update_health_check_response);
    response->health_check = hosted_check_describe(check);
    hosted_respond(a, &response->base);
    return err_up(table_put(a->txn, &hosted_check_table, check));
}

int hosted_check_delete(struct apply *a, const Route53__DeleteHealthCheckRequest *request)
{
    scope(hosted_check_free) Hosted__Check *check = NULL;
    int r = apply_find(a, &hosted_check_kind, request->health_check_id, &check);

    return out_up(r != 0 ? r : table_del(a->txn, &hosted_check_table, check));
}

int hosted_check_record(struct apply *a, const Hosted__Verdict *verdict)
{
    scope(hosted_check_free) Hosted__Check *check = NULL;
    int r = apply_find(a, &hosted_check_kind, verdict->check_id, &check);

    if (r != 0)
        return out_up(r);
    if (verdict->version != check->version)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "The health check has changed since the probe started.");
    hosted__verdict__free_unpacked(check->verdict, NULL);
    check->verdict = (void *)message_copy(&verdict->base);
    return err_up(table_put(a->txn, &hosted_check_table, check));
}
