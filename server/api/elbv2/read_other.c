/* Renders the responses that span resource types: tags, security policies and quotas. */
#include <string.h>

#include "server/api/elbv2/api.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/find.h"
#include "server/api/elbv2/quotas.h"
#include "server/api/kit/paging.h"
#include "server/model/balancing/ssl_policies.h"

/* ---- DescribeTags */

static int tags_of_balancer(struct render *render, const char *arn, Elbv2__TagDescription *out)
{
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = render_find_balancer(render, arn, &record);

    if (r == 0)
        MOVE_LIST(out, tags, record->spec, tags);
    return render_up(r);
}

static int tags_of_group(struct render *render, const char *arn, Elbv2__TagDescription *out)
{
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    int r = render_find_group(render, arn, &record);

    if (r == 0)
        MOVE_LIST(out, tags, record->spec, tags);
    return render_up(r);
}

/* A default rule has no tags of its own. */
static int tags_of_rule(struct render *render, const char *arn, const State__Listener *listener,
                        Elbv2__TagDescription *out)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    scope(text_free) char *default_id = default_rule_id(listener);

    for (size_t i = 0; i < listener->n_rules; i++)
        if (strcmp(listener->rules[i]->id, parsed.rule_id) == 0) {
            MOVE_LIST(out, tags, listener->rules[i]->spec, tags);
            return 0;
        }
    return strcmp(parsed.rule_id, default_id) == 0 ? 0 : render_refuse_rule_not_found(render, arn);
}

static int tags_of_listener(struct render *render, const char *arn, Elbv2__TagDescription *out)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    int r = render_find_listener(render, arn, &balancer, &record);

    if (r != 0)
        return render_up(r);
    if (balancing_arn_parse(arn).kind == BALANCING_RULE)
        return tags_of_rule(render, arn, record, out);
    MOVE_LIST(out, tags, record->spec, tags);
    return 0;
}

int render_balancing_tags(struct render *render)
{
    const Elbv2__DescribeTagsRequest *request = render->request;
    Elbv2__DescribeTagsResponse *response = render->response;
    int r = 0;

    for (size_t i = 0; i < request->n_resource_arns && r == 0; i++) {
        const char *arn = request->resource_arns[i];
        Elbv2__TagDescription *item = mem_new(Elbv2__TagDescription);

        elbv2__tag_description__init(item);
        item->resource_arn = mem_string(arn);
        ADD(response, tag_descriptions, item);
        switch (balancing_arn_parse(arn).kind) {
        case BALANCING_GROUP:
            r = tags_of_group(render, arn, item);
            break;
        case BALANCING_BALANCER:
            r = tags_of_balancer(render, arn, item);
            break;
        default:
            r = tags_of_listener(render, arn, item);
        }
    }
    return render_up(r);
}

/* ---- DescribeSSLPolicies */

static void add_words(const char *words, void (*add)(Elbv2__SslPolicy *to, char *word),
                      Elbv2__SslPolicy *to)
{
    while (*words) {
        size_t len = strcspn(words, " ");

        add(to, mem_format("%.*s", (int)len, words));
        words += len + (words[len] == ' ');
    }
}

static void add_protocol(Elbv2__SslPolicy *to, char *word)
{
    ADD(to, ssl_protocols, word);
}

static void add_cipher(Elbv2__SslPolicy *to, char *word)
{
    Elbv2__Cipher *cipher = mem_new(Elbv2__Cipher);

    elbv2__cipher__init(cipher);
    cipher->name = word;
    SET(cipher, priority, (int32_t)to->n_ciphers + 1);
    ADD(to, ciphers, cipher);
}

static Elbv2__SslPolicy *policy_of(const struct ssl_policy *policy)
{
    Elbv2__SslPolicy *item = mem_new(Elbv2__SslPolicy);

    elbv2__ssl_policy__init(item);
    item->name = mem_string(policy->name);
    add_words(policy->protocols, add_protocol, item);
    add_words(policy->ciphers, add_cipher, item);
    ADD(item, supported_load_balancer_types, mem_string(BALANCER_APPLICATION));
    ADD(item, supported_load_balancer_types, mem_string(BALANCER_NETWORK));
    return item;
}

int render_describe_ssl_policies(struct render *render)
{
    const Elbv2__DescribeSslPoliciesRequest *request = render->request;
    Elbv2__DescribeSslPoliciesResponse *response = render->response;
    struct page page;
    int r =
        page_open(&page, render, &page_by_number, request->marker, BALANCING_PAGE_SIZE(request));

    for (size_t i = 0; i < request->n_names && r == 0; i++) {
        const struct ssl_policy *policy = ssl_policy_named(request->names[i]);

        if (!policy)
            return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SSL_POLICY_NOT_FOUND,
                                 "SSL policy '%.64s' not found", request->names[i]);
        ADD(response, ssl_policies, policy_of(policy));
    }
    if (r != 0 || request->n_names > 0)
        return render_up(r);
    for (size_t i = page_after_number(&page);
         i < ssl_policy_count && page_accept(&page, key_number(i + 1)); i++)
        ADD(response, ssl_policies, policy_of(&ssl_policies[i]));
    return page_end(&page, &response->next_marker);
}

/* ---- DescribeAccountLimits */

int render_describe_account_limits(struct render *render)
{
    static const struct {
        const char *name;
        int max;
    } limits[] = {
        {"application-load-balancers", LOAD_BALANCERS_MAX},
        {"network-load-balancers", LOAD_BALANCERS_MAX},
        {"target-groups", TARGET_GROUPS_MAX},
        {"targets-per-application-load-balancer", GROUP_TARGETS_MAX},
        {"targets-per-network-load-balancer", GROUP_TARGETS_MAX},
        {"listeners-per-application-load-balancer", BALANCER_LISTENERS_MAX},
        {"listeners-per-network-load-balancer", BALANCER_LISTENERS_MAX},
        {"rules-per-application-load-balancer", BALANCER_RULES_MAX},
        {"certificates-per-application-load-balancer", LISTENER_CERTIFICATES_MAX},
        {"certificates-per-network-load-balancer", LISTENER_CERTIFICATES_MAX},
        {"condition-values-per-alb-rule", CONDITION_VALUES_MAX},
        {"condition-wildcards-per-alb-rule", CONDITION_WILDCARDS_MAX},
        {"target-groups-per-action-on-application-load-balancer", ACTION_TARGET_GROUPS_MAX},
        {"target-groups-per-action-on-network-load-balancer", 1},
    };
    const size_t count = sizeof limits / sizeof *limits;
    const Elbv2__DescribeAccountLimitsRequest *request = render->request;
    Elbv2__DescribeAccountLimitsResponse *response = render->response;
    struct page page;
    int r =
        page_open(&page, render, &page_by_number, request->marker, BALANCING_PAGE_SIZE(request));

    for (size_t i = page_after_number(&page);
         r == 0 && i < count && page_accept(&page, key_number(i + 1)); i++) {
        Elbv2__Limit *limit = mem_new(Elbv2__Limit);

        elbv2__limit__init(limit);
        limit->name = mem_string(limits[i].name);
        limit->max = mem_format("%d", limits[i].max);
        ADD(response, limits, limit);
    }
    return r != 0 ? render_up(r) : page_end(&page, &response->next_marker);
}
