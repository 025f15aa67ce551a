/*
 * The policy simulator: evaluates the policies of a user, group or role, and documents in the
 * request, against actions and resources without performing anything.
 *
 * Only the request's ContextEntries supply condition keys. The response lists any other keys that
 * the policies use.
 */
#include <string.h>
#include <strings.h>

#include "proto/iam.pb-c.h"
#include "server/api/iam/api.h"
#include "server/api/iam/names.h"
#include "server/api/iam/quotas.h"
#include "server/api/iam/read.h"
#include "server/api/iam/request.h"
#include "server/api/validate_check.h"
#include "server/base/number.h"
#include "server/policy/managed.h"
#include "server/policy/policy.h"

enum {
    MISSING_MAX = 100,    /* Missing keys listed per result. */
    PAGE_WORK = 20 << 20, /* Policy characters evaluated per page. */
    ACTION_CHARS = 128,
};

/* The input common to both operations, borrowed from the request. */
struct input {
    const char *source; /* The identity whose policies are used, or NULL. */
    char **documents, **boundaries, **actions, **resources;
    size_t document_count, boundary_count, action_count, resource_count;
    const char *resource_policy, *caller;
    Iam__ContextEntry **keys;
    size_t key_count;
};

#define INPUT_OF(request, source_)                                                                 \
    (struct input)                                                                                 \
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

static struct input input_of(const void *request)
{
    const Iam__SimulatePrincipalPolicyRequest *principal = request;
    const Iam__SimulateCustomPolicyRequest *custom = request;

    if (principal->base.descriptor == &iam__simulate_principal_policy_request__descriptor)
        return INPUT_OF(principal, principal->policy_source_arn);
    return INPUT_OF(custom, NULL);
}

/* ---- validation */

#define check_input(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, __VA_ARGS__)

static void check_documents(struct check *check, const char *member, char *const *documents,
                            size_t count, enum policy_kind kind)
{
    for (size_t i = 0; i < count && !check->problem; i++) {
        scope(policy_free) struct policy *policy = NULL;
        scope(text_free) char *error = NULL;

        if (policy_parse((struct bytes){documents[i], strlen(documents[i])}, kind, &policy, &error))
            check_input(check, "%s.%zu: %s", member, i + 1, error);
    }
}

static bool is_action(const char *text)
{
    return strchr(text, ':') && !strpbrk(text, "*?") && strlen(text) <= ACTION_CHARS;
}

static void check_principals(struct check *check, const void *request)
{
    const ProtobufCMessage *message = request;
    struct input input = input_of(request);
    struct iam_arn parts;
    bool is_user = iam_arn_parse(input.source, "user", &parts);

    if (message->descriptor == &iam__simulate_principal_policy_request__descriptor && !is_user &&
        !iam_arn_parse(input.source, "group", &parts) &&
        !iam_arn_parse(input.source, "role", &parts))
        check_input(check, "PolicySourceArn must be the ARN of a user, group or role.");
    if (input.caller && !iam_arn_parse(input.caller, "user", &parts))
        check_input(check, "CallerArn must be the ARN of a user.");
    if (input.resource_policy && !input.caller && !is_user)
        check_input(check, "ResourcePolicy needs a CallerArn.");
}

static void check_policies(struct check *check, const void *request)
{
    struct input input = input_of(request);
    char *resource_policy = (char *)(uintptr_t)input.resource_policy;

    check_documents(check, "PolicyInputList", input.documents, input.document_count,
                    POLICY_IDENTITY);
    check_documents(check, "PermissionsBoundaryPolicyInputList", input.boundaries,
                    input.boundary_count, POLICY_IDENTITY);
    check_documents(check, "ResourcePolicy", &resource_policy, resource_policy != NULL,
                    POLICY_RESOURCE);
}

#define INPUT .code = COMMAND__ERROR_CODE__ERROR_INVALID_INPUT

const struct field_rule simulation_rules[] = {
    {.check = check_principals},
    {"action_names", INPUT, .missing = "ActionNames is missing.", .valid = is_action,
     .error = "ActionNames has '{value}', which is not an action such as ecs:RunTask."},
    {"policy_input_list", .only = "SimulateCustomPolicy", INPUT, .missing = "{name} is missing."},
    {"permissions_boundary_policy_input_list", INPUT, .max = 1,
     .error = "{name} must have at most one policy."},
    {.check = check_policies},
    {"context_entries",
     .rules = RULES({"context_key_name", INPUT, .present = true,
                     .error = "Each of ContextEntries must have a ContextKeyName."})},
    {"max_items", INPUT, .min = 1, .max = INT32_MAX, .error = "{name} must be at least 1."},
    {0},
};

/* ---- the policies */

struct collected {
    struct policy_named *items;
    const char **types; /* The SourcePolicyType of each policy. */
    size_t count;
};

struct simulation {
    struct render *render;
    struct input input;
    struct collected identity, boundary, resource;
    struct policy_key *keys;
    const char *missing[MISSING_MAX]; /* Borrowed from the policies. */
    size_t missing_count;
    size_t chars; /* Total size of all policies. */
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

/* Takes ownership of `name`. */
static int collect(struct simulation *simulation, struct collected *to, const char *document,
                   enum policy_kind kind, char *name, const char *type)
{
    scope(text_free) char *owned = name, *error = NULL;
    struct policy *policy;

    if (policy_parse((struct bytes){document, strlen(document)}, kind, &policy, &error) != 0)
        return render_refuse(simulation->render, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                             "%.200s cannot be parsed: %s", name, error);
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
    const char *kind_name = identity_kind_name(record->kind);
    int r = 0;

    for (size_t i = 0; i < record->n_policies && r == 0; i++)
        r = collect(
            simulation, &simulation->identity, record->policies[i]->document, POLICY_IDENTITY,
            mem_format("%s_%s_%s", kind_name, record->name, record->policies[i]->name), kind_name);
    for (size_t i = 0; i < record->n_attached_policies && r == 0; i++)
        r = collect_managed(simulation, &simulation->identity, record->attached_policies[i]);
    return render_up(r);
}

/* Collect the policies of the user, group or role that the request names, and of a user's
 * groups. */
static int collect_source(struct simulation *simulation)
{
    scope(identity_record_free) State__Identity *record = NULL;
    struct txn *txn = simulation->render->txn;
    int r = table_identity_by_arn(txn, simulation->input.source, &record);

    if (r > 0)
        return render_refuse(simulation->render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             "%.300s cannot be found.", simulation->input.source);
    if (r == 0)
        r = collect_own(simulation, record);
    for (size_t i = 0; r == 0 && i < record->n_groups; i++) {
        scope(identity_record_free) State__Identity *group = NULL;

        r = table_get(txn, &identity_table,
                      identity_key(STATE__IDENTITY_KIND__IDENTITY_GROUP, record->groups[i]),
                      &group);
        r = r > 0 ? 0 : r < 0 ? r : collect_own(simulation, group);
    }
    if (r == 0 && *record->boundary && simulation->input.boundary_count == 0)
        r = collect_managed(simulation, &simulation->boundary, record->boundary);
    return render_up(r);
}

static int collect_given(struct simulation *simulation)
{
    const struct input *input = &simulation->input;
    int r = 0;

    for (size_t i = 0; i < input->document_count && r == 0; i++)
        r = collect(simulation, &simulation->identity, input->documents[i], POLICY_IDENTITY,
                    mem_format("PolicyInputList.%zu", i + 1), "none");
    if (r == 0 && input->boundary_count > 0)
        r = collect(simulation, &simulation->boundary, input->boundaries[0], POLICY_IDENTITY,
                    mem_string("PermissionsBoundaryPolicyInputList.1"), "none");
    if (r == 0 && input->resource_policy)
        r = collect(simulation, &simulation->resource, input->resource_policy, POLICY_RESOURCE,
                    mem_string("ResourcePolicy"), "resource");
    return render_up(r);
}

/* ---- condition keys */

static void read_keys(struct simulation *simulation)
{
    const struct input *input = &simulation->input;

    simulation->keys = mem_new_array(struct policy_key, input->key_count + 1);
    for (size_t i = 0; i < input->key_count; i++)
        simulation->keys[i] =
            (struct policy_key){input->keys[i]->context_key_name,
                                (const char *const *)input->keys[i]->context_key_values,
                                input->keys[i]->n_context_key_values};
}

static void note_missing(void *context, const char *key)
{
    struct simulation *simulation = context;

    for (size_t i = 0; i < simulation->input.key_count; i++)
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

/* ---- results */

static const char *decision_name(const struct policy_decision *decision)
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

static void add_boundary(const struct simulation *simulation, const struct policy_request *query,
                         Iam__EvaluationResult *result)
{
    const struct policy_set boundary_only = {.identity = simulation->boundary.items,
                                             .identity_count = 1};
    Iam__PermissionsBoundaryDecisionDetail *detail =
        mem_new(Iam__PermissionsBoundaryDecisionDetail);
    struct policy_decision decision;

    policy_decide(&boundary_only, query, &decision);
    iam__permissions_boundary_decision_detail__init(detail);
    SET(detail, allowed_by_permissions_boundary, decision.verdict == POLICY_ALLOWED);
    result->permissions_boundary_decision_detail = detail;
}

static Iam__EvaluationResult *simulate(const struct simulation *simulation, const char *action,
                                       const char *resource)
{
    const struct input *input = &simulation->input;
    const struct policy_set set = {
        .identity = simulation->identity.items,
        .identity_count = simulation->identity.count,
        .boundary = simulation->boundary.items,
        .resource = simulation->resource.items,
    };
    const struct policy_request query = {
        .principal = {.arn = input->caller ? input->caller : input->source},
        .action = action,
        .resource = resource,
        .keys = simulation->keys,
        .key_count = input->key_count,
    };
    Iam__EvaluationResult *result = mem_new(Iam__EvaluationResult);
    struct policy_decision decision;

    policy_decide(&set, &query, &decision);
    iam__evaluation_result__init(result);
    result->eval_action_name = mem_string(action);
    result->eval_resource_name = mem_string(resource);
    result->eval_decision = mem_string(decision_name(&decision));
    if (decision.by)
        add_statement(simulation, &decision, result);
    if (set.boundary)
        add_boundary(simulation, &query, result);
    for (size_t i = 0; i < simulation->missing_count; i++)
        ADD(result, missing_context_values, mem_string(simulation->missing[i]));
    return result;
}

/* Render a page of all action and resource combinations. The page is shorter if the policies are
 * long. */
static int render_page(struct simulation *simulation)
{
    static char all[] = "*";
    static char *const any[] = {all};
    const struct input *input = &simulation->input;
    char *const *resources = input->resource_count > 0 ? input->resources : any;
    size_t resource_count = input->resource_count > 0 ? input->resource_count : 1;
    size_t max_results = PAGE_WORK / (simulation->chars + 1) + 1;
    struct page page;
    int r = iam_page_open(&page, simulation->render);

    if (r != 0)
        return render_up(r);
    page.size = page.size < max_results ? page.size : max_results;
    for (size_t i = number_prefix(page_after_text(&page));
         i < input->action_count * resource_count && !page.more; i++) {
        scope(text_free) char *position = mem_format("%zu", i + 1);

        if (page_accept_text(&page, position))
            iam_add(simulation->render->response, "evaluation_results",
                    simulate(simulation, input->actions[i / resource_count],
                             resources[i % resource_count]));
    }
    iam_page_end(&page);
    return 0;
}

int render_simulation(struct render *render)
{
    scope(simulation_fini) struct simulation simulation = {.render = render,
                                                           .input = input_of(render->request)};
    int r = simulation.input.source ? collect_source(&simulation) : 0;

    if (r == 0)
        r = collect_given(&simulation);
    if (r != 0)
        return render_up(r);
    read_keys(&simulation);
    find_missing(&simulation);
    return render_up(render_page(&simulation));
}
