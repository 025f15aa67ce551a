/*
 * Says what would be allowed: the policies of a user, group or role, and documents that come with
 * the request, are asked about actions and resources, and nothing is done.
 *
 * What the request does not say is not known: its ContextEntries are all the condition keys there
 * are, and an answer lists those that the policies look for beside.
 */
#include <string.h>
#include <strings.h>

#include "proto/iam.pb-c.h"
#include "server/api/iam/api.h"
#include "server/api/iam/names.h"
#include "server/api/iam/paging.h"
#include "server/api/iam/quotas.h"
#include "server/api/iam/read.h"
#include "server/api/iam/request.h"
#include "server/api/validate_check.h"
#include "server/policy/managed.h"
#include "server/policy/policy.h"

enum {
    MISSING_MAX = 100,    /* Keys in an answer. */
    PAGE_WORK = 20 << 20, /* Characters of policies that a page may go through. */
    ACTION_CHARS = 128,
};

/* What both operations ask for. Borrowed from the request. */
struct asked {
    const char *source; /* Whose policies; NULL: nobody's. */
    char **documents, **boundaries, **actions, **resources;
    size_t document_count, boundary_count, action_count, resource_count;
    const char *resource_policy, *caller;
    Iam__ContextEntry **keys;
    size_t key_count;
};

#define ASKED(request, source_)                                                                    \
    (struct asked)                                                                                 \
    {                                                                                              \
        .source = (source_), .documents = (request)->policy_input_list,                            \
        .document_count = (request)->n_policy_input_list,                                          \
        .boundaries = (request)->permissions_boundary_policy_input_list,                           \
        .boundary_count = (request)->n_permissions_boundary_policy_input_list,                     \
        .actions = (request)->action_names, .action_count = (request)->n_action_names,             \
        .resources = (request)->resource_arns, .resource_count = (request)->n_resource_arns,       \
        .resource_policy = (request)->resource_policy, .caller = (request)->caller_arn,            \
        .keys = (request)->context_entries, .key_count = (request)->n_context_entries,             \
    }

static struct asked asked_of(const void *request)
{
    const Iam__SimulatePrincipalPolicyRequest *principal = request;
    const Iam__SimulateCustomPolicyRequest *custom = request;

    if (principal->base.descriptor == &iam__simulate_principal_policy_request__descriptor)
        return ASKED(principal, principal->policy_source_arn);
    return ASKED(custom, NULL);
}

/* ---- the request's form */

#define check_input(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, __VA_ARGS__)

static void check_documents(struct check *check, const char *member, char *const *documents,
                            size_t count, enum policy_kind kind)
{
    for (size_t i = 0; i < count && !check->problem; i++) {
        scope(policy_free) struct policy *policy = NULL;
        scope(text_free) char *why = NULL;

        if (policy_parse((struct bytes){documents[i], strlen(documents[i])}, kind, &policy, &why))
            check_input(check, "%s.%zu: %s", member, i + 1, why);
    }
}

static void check_actions(struct check *check, const struct asked *asked)
{
    if (asked->action_count == 0)
        check_input(check, "ActionNames is missing.");
    for (size_t i = 0; i < asked->action_count; i++)
        if (!strchr(asked->actions[i], ':') || strpbrk(asked->actions[i], "*?") ||
            strlen(asked->actions[i]) > ACTION_CHARS)
            check_input(check, "ActionNames has '" QUOTED "', which is not like ecs:RunTask.",
                        asked->actions[i]);
}

static void check_people(struct check *check, const void *request, const struct asked *asked)
{
    const ProtobufCMessage *message = request;
    struct iam_arn parts;
    bool is_user = iam_arn_read(asked->source, "user", &parts);

    if (message->descriptor == &iam__simulate_principal_policy_request__descriptor && !is_user &&
        !iam_arn_read(asked->source, "group", &parts) &&
        !iam_arn_read(asked->source, "role", &parts))
        check_input(check, "PolicySourceArn is the ARN of a user, group or role.");
    if (asked->caller && !iam_arn_read(asked->caller, "user", &parts))
        check_input(check, "CallerArn is the ARN of a user.");
    if (asked->resource_policy && !asked->caller && !is_user)
        check_input(check, "ResourcePolicy needs a CallerArn.");
}

void validate_simulation(struct check *check, const void *request)
{
    struct asked asked = asked_of(request);
    char *resource_policy = (char *)(uintptr_t)asked.resource_policy;

    check_people(check, request, &asked);
    check_actions(check, &asked);
    if (!asked.source && asked.document_count == 0)
        check_input(check, "PolicyInputList is missing.");
    if (asked.boundary_count > 1)
        check_input(check, "PermissionsBoundaryPolicyInputList has one policy at most.");
    check_documents(check, "PolicyInputList", asked.documents, asked.document_count,
                    POLICY_IDENTITY);
    check_documents(check, "PermissionsBoundaryPolicyInputList", asked.boundaries,
                    asked.boundary_count, POLICY_IDENTITY);
    check_documents(check, "ResourcePolicy", &resource_policy, resource_policy != NULL,
                    POLICY_RESOURCE);
    for (size_t i = 0; i < asked.key_count; i++)
        if (!asked.keys[i]->context_key_name)
            check_input(check, "ContextEntries has one without a ContextKeyName.");
}

/* ---- the policies */

struct collected {
    struct policy_named *items;
    const char **types; /* Of each, in IAM's words. */
    size_t count;
};

struct simulation {
    struct render *render;
    struct asked asked;
    struct collected identity, boundary, resource;
    struct policy_key *keys;
    const char *missing[MISSING_MAX]; /* Borrowed from the policies. */
    size_t missing_count;
    size_t chars; /* Of all policies. */
};

static void collected_fini(struct collected *collected)
{
    for (size_t i = 0; i < collected->count; i++) {
        policy_free((struct policy *)(uintptr_t)collected->items[i].policy);
        free((char *)(uintptr_t)collected->items[i].name);
    }
    free(collected->items);
    free(collected->types);
}

static void simulation_fini(struct simulation *simulation)
{
    collected_fini(&simulation->identity);
    collected_fini(&simulation->boundary);
    collected_fini(&simulation->resource);
    free(simulation->keys);
}

static inline void simulation_fini_scoped(struct simulation *simulation)
{
    simulation_fini(simulation);
}

/* Takes name. */
static int collect(struct simulation *simulation, struct collected *to, const char *document,
                   enum policy_kind kind, char *name, const char *type)
{
    scope(text_free) char *owned = name, *why = NULL;
    struct policy *policy;

    if (policy_parse((struct bytes){document, strlen(document)}, kind, &policy, &why) != 0)
        return render_refuse(simulation->render, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                             "%.200s is not understood: %s", name, why);
    to->items = mem_resize(to->items, to->count + 1, sizeof *to->items);
    to->types = mem_resize(to->types, to->count + 1, sizeof *to->types);
    to->items[to->count] = (struct policy_named){policy, steal(owned)};
    to->types[to->count++] = type;
    simulation->chars += policy_chars(policy);
    return 0;
}

static int collect_managed(struct simulation *simulation, struct collected *to, const char *arn)
{
    const struct managed_policy *aws = managed_policy_find(arn);
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    size_t at = 0;
    int r;

    if (aws)
        return render_up(collect(simulation, to, aws->document, POLICY_IDENTITY,
                                 mem_string(aws->name), "aws-managed"));
    r = table_managed_policy_by_arn(simulation->render->txn, arn, &record);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    while (at < record->n_versions && record->versions[at]->number != record->default_version)
        at++;
    if (at == record->n_versions)
        return 0;
    return render_up(collect(simulation, to, record->versions[at]->document, POLICY_IDENTITY,
                             mem_string(record->name), "user-managed"));
}

static int collect_own(struct simulation *simulation, const State__Identity *record)
{
    const char *word = identity_word(record->kind);
    int r = 0;

    for (size_t i = 0; i < record->n_policies && r == 0; i++)
        r = collect(simulation, &simulation->identity, record->policies[i]->document,
                    POLICY_IDENTITY,
                    mem_format("%s_%s_%s", word, record->name, record->policies[i]->name), word);
    for (size_t i = 0; i < record->n_attached_policies && r == 0; i++)
        r = collect_managed(simulation, &simulation->identity, record->attached_policies[i]);
    return render_up(r);
}

/* Those of the user, group or role that the request names, and of a user's groups. */
static int collect_source(struct simulation *simulation)
{
    scope(identity_record_free) State__Identity *record = NULL;
    struct txn *txn = simulation->render->txn;
    int r = table_identity_by_arn(txn, simulation->asked.source, &record);

    if (r > 0)
        return render_refuse(simulation->render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             "%.300s cannot be found.", simulation->asked.source);
    if (r == 0)
        r = collect_own(simulation, record);
    for (size_t i = 0; r == 0 && i < record->n_groups; i++) {
        scope(identity_record_free) State__Identity *group = NULL;

        r = table_identity(txn, STATE__IDENTITY_KIND__IDENTITY_GROUP, record->groups[i], &group);
        r = r > 0 ? 0 : r < 0 ? r : collect_own(simulation, group);
    }
    if (r == 0 && *record->boundary && simulation->asked.boundary_count == 0)
        r = collect_managed(simulation, &simulation->boundary, record->boundary);
    return render_up(r);
}

static int collect_given(struct simulation *simulation)
{
    const struct asked *asked = &simulation->asked;
    int r = 0;

    for (size_t i = 0; i < asked->document_count && r == 0; i++)
        r = collect(simulation, &simulation->identity, asked->documents[i], POLICY_IDENTITY,
                    mem_format("PolicyInputList.%zu", i + 1), "none");
    if (r == 0 && asked->boundary_count > 0)
        r = collect(simulation, &simulation->boundary, asked->boundaries[0], POLICY_IDENTITY,
                    mem_string("PermissionsBoundaryPolicyInputList.1"), "none");
    if (r == 0 && asked->resource_policy)
        r = collect(simulation, &simulation->resource, asked->resource_policy, POLICY_RESOURCE,
                    mem_string("ResourcePolicy"), "resource");
    return render_up(r);
}

/* ---- condition keys */

static void read_keys(struct simulation *simulation)
{
    const struct asked *asked = &simulation->asked;

    simulation->keys = mem_new_array(struct policy_key, asked->key_count + 1);
    for (size_t i = 0; i < asked->key_count; i++)
        simulation->keys[i] =
            (struct policy_key){asked->keys[i]->context_key_name,
                                (const char *const *)asked->keys[i]->context_key_values,
                                asked->keys[i]->n_context_key_values};
}

static void note_missing(void *context, const char *key)
{
    struct simulation *simulation = context;

    for (size_t i = 0; i < simulation->asked.key_count; i++)
        if (strcasecmp(simulation->keys[i].name, key) == 0)
            return;
    for (size_t i = 0; i < simulation->missing_count; i++)
        if (strcasecmp(simulation->missing[i], key) == 0)
            return;
    if (simulation->missing_count < MISSING_MAX)
        simulation->missing[simulation->missing_count++] = key;
}

static void find_missing(struct simulation *simulation)
{
    const struct collected *all[] = {&simulation->identity, &simulation->boundary,
                                     &simulation->resource};

    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        for (size_t n = 0; n < all[i]->count; n++)
            policy_each_key(all[i]->items[n].policy, note_missing, simulation);
}

/* ---- answers */

static const char *word_of(const struct policy_decision *decision)
{
    return decision->verdict == POLICY_ALLOWED  ? "allowed"
           : decision->verdict == POLICY_DENIED ? "explicitDeny"
                                                : "implicitDeny";
}

static void add_statement(const struct simulation *simulation,
                          const struct policy_decision *decision, Iam__EvaluationResult *result)
{
    const struct collected *from = decision->part == POLICY_OF_BOUNDARY   ? &simulation->boundary
                                   : decision->part == POLICY_OF_RESOURCE ? &simulation->resource
                                                                          : &simulation->identity;
    Iam__Statement *statement = mem_new(Iam__Statement);

    iam__statement__init(statement);
    statement->source_policy_id = mem_string(decision->by->name);
    statement->source_policy_type = mem_string(from->types[decision->by - from->items]);
    ADD(result, matched_statements, statement);
}

static void add_boundary(const struct simulation *simulation,
                         const struct policy_question *question, Iam__EvaluationResult *result)
{
    const struct policy_set alone = {.identity = simulation->boundary.items, .identity_count = 1};
    Iam__PermissionsBoundaryDecisionDetail *detail =
        mem_new(Iam__PermissionsBoundaryDecisionDetail);
    struct policy_decision decision;

    policy_decide(&alone, question, &decision);
    iam__permissions_boundary_decision_detail__init(detail);
    SET(detail, allowed_by_permissions_boundary, decision.verdict == POLICY_ALLOWED);
    result->permissions_boundary_decision_detail = detail;
}

static Iam__EvaluationResult *simulate(const struct simulation *simulation, const char *action,
                                       const char *resource)
{
    const struct asked *asked = &simulation->asked;
    const struct policy_set set = {
        .identity = simulation->identity.items,
        .identity_count = simulation->identity.count,
        .boundary = simulation->boundary.items,
        .resource = simulation->resource.items,
    };
    const struct policy_question question = {
        .principal = {.arn = asked->caller ? asked->caller : asked->source},
        .action = action,
        .resource = resource,
        .keys = simulation->keys,
        .key_count = asked->key_count,
    };
    Iam__EvaluationResult *result = mem_new(Iam__EvaluationResult);
    struct policy_decision decision;

    policy_decide(&set, &question, &decision);
    iam__evaluation_result__init(result);
    result->eval_action_name = mem_string(action);
    result->eval_resource_name = mem_string(resource);
    result->eval_decision = mem_string(word_of(&decision));
    if (decision.by)
        add_statement(simulation, &decision, result);
    if (set.boundary)
        add_boundary(simulation, &question, result);
    for (size_t i = 0; i < simulation->missing_count; i++)
        ADD(result, missing_context_values, mem_string(simulation->missing[i]));
    return result;
}

/* A page of the combinations: each action with each resource. It ends early if the policies are
 * long. */
static int render_page(struct simulation *simulation)
{
    static char all[] = "*";
    static char *const any[] = {all};
    const struct asked *asked = &simulation->asked;
    char *const *resources = asked->resource_count > 0 ? asked->resources : any;
    size_t resource_count = asked->resource_count > 0 ? asked->resource_count : 1;
    size_t most = PAGE_WORK / (simulation->chars + 1) + 1, from, to;
    struct iam_page page;
    int r = iam_page_begin(&page, simulation->render);

    if (r != 0)
        return render_up(r);
    page.left = page.left < most ? page.left : most;
    iam_page_range(&page, asked->action_count * resource_count, &from, &to);
    for (; from < to; from++)
        iam_add(simulation->render->response, "evaluation_results",
                simulate(simulation, asked->actions[from / resource_count],
                         resources[from % resource_count]));
    iam_page_end(&page);
    return 0;
}

int render_simulation(struct render *render)
{
    scope(simulation_fini) struct simulation simulation = {.render = render,
                                                           .asked = asked_of(render->request)};
    int r = simulation.asked.source ? collect_source(&simulation) : 0;

    if (r == 0)
        r = collect_given(&simulation);
    if (r != 0)
        return render_up(r);
    read_keys(&simulation);
    find_missing(&simulation);
    return render_up(render_page(&simulation));
}
