/* `cais services show`: a service's condition, the reasons for it, its tasks and its targets. */
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"
#include "server/cli/services/named.h"
#include "server/cli/table.h"
#include "server/model/task/short_id.h"

/* ---- reading */

static bool add_tasks(const struct named_service *named, json_t *service)
{
    json_t *tasks = json_array();
    json_int_t before = INT64_MAX;

    json_object_set_new(service, "tasks", tasks);
    while (before > 0) {
        json_auto_t *page = named_request(named, "Cais.ListTaskSummaries",
                                          json_pack("{s:s, s:s, s:I}", "cluster", named->cluster,
                                                    "service", named->name, "before", before));

        if (!page)
            return false;
        json_array_extend(tasks, json_object_get(page, "tasks"));
        before = reply_number(page, "next");
    }
    return true;
}

static bool add_targets(const struct named_service *named, json_t *service)
{
    json_t *targets = json_array(), *arn;
    size_t i;

    json_object_set_new(service, "targets", targets);
    json_array_foreach(json_object_get(service, "targetGroupArns"), i, arn)
    {
        json_auto_t *response =
            named_request(named, "ElasticLoadBalancing_v10.DescribeTargetHealth",
                          json_pack("{s:O}", "TargetGroupArn", arn));

        if (!response)
            return false;
        json_array_extend(targets, json_object_get(response, "TargetHealthDescriptions"));
    }
    return true;
}

/* Return which errors the condition misses, or NULL if every listener speaks HTTP. */
static const char *uncounted_errors(const json_t *service)
{
    const char *text = "not counted: no HTTP or TCP listener leads to this service";
    const json_t *address;
    size_t i;

    json_array_foreach(json_object_get(service, "addresses"), i, address)
    {
        const char *url = json_string_value(address);

        if (!url || !url_has_scheme(url) || text_starts_with(url, "udp"))
            continue;
        if (!text_starts_with(url, "http"))
            return "counted only in the first response of each plain HTTP/1 connection";
        text = NULL;
    }
    return text;
}

/* ---- printing */

static void print_fact(const char *label, const char *text)
{
    if (!text)
        return;
    printf("  %-12s", label);
    reply_print_message(text);
    putchar('\n');
}

static void print_replication(const json_t *replication)
{
    const json_t *primary = json_object_get(replication, "primary");
    scope(text_free) char *member =
        primary ? mem_format("member %lld", json_integer_value(primary)) : NULL;

    print_fact("primary", member ? member : "none");
    if (json_is_true(json_object_get(replication, "survivesFailure")))
        print_fact("survives", "the loss of any one zone");
}

static void print_facts(const struct named_service *named, const json_t *service)
{
    scope(text_free) char *condition = service_condition_text(service);
    scope(text_free) char *tasks = service_tasks_text(service);
    scope(text_free) char *last_error = service_last_error_text(service);
    const char *problem = service_problem(service);
    const json_t *one;
    size_t i;

    printf("%s is %s\n", named->name, condition);
    json_array_foreach(json_object_get(service, "problems"), i, one)
    {
        print_fact("problem", reply_text(one, "text"));
    }
    if (last_error && !(problem && strstr(problem, reply_text(service, "lastError"))))
        print_fact("last error", last_error);
    print_fact("tasks", tasks);
    if (json_object_get(service, "replication"))
        print_replication(json_object_get(service, "replication"));
    json_array_foreach(json_object_get(service, "addresses"), i, one)
    {
        print_fact("address", json_string_value(one));
    }
    print_fact("errors", reply_text(service, "errorCounting"));
    json_array_foreach(json_object_get(service, "alarms"), i, one)
    {
        scope(text_free) char *alarm =
            mem_format("%s: %s", reply_text(one, "name"), reply_text(one, "state"));

        print_fact("alarm", alarm);
    }
}

static const char *status_of(const json_t *task)
{
    if (json_is_true(json_object_get(task, "silent")))
        return "WORKER LOST";
    return json_is_true(json_object_get(task, "unhealthy")) ? "UNHEALTHY"
                                                            : reply_text(task, "lastStatus");
}

static void print_tasks(const json_t *tasks)
{
    scope(table_free) struct table *table =
        table_new("TASK", "DEFINITION", "STATUS", "WORKER", "ZONE", "CREATED (UTC)", NULL);
    const json_t *task;
    size_t i;

    json_array_foreach(tasks, i, task)
    {
        const char *id = reply_text(task, "id");

        table_add(table, id ? short_id(id) : NULL);
        table_add(table, reply_text(task, "taskDefinition"));
        table_add(table, status_of(task));
        table_add(table, reply_text(task, "worker"));
        table_add(table, reply_text(task, "zone"));
        table_add_time(table, json_number_value(json_object_get(task, "createdAt")));
    }
    putchar('\n');
    table_print(table, stdout);
}

static void add_if_known(struct table *table, const json_t *object, const char *key)
{
    if (json_object_get(object, key))
        table_add_number(table, reply_number(object, key));
    else
        table_add(table, NULL);
}

static void print_replicas(const json_t *replicas)
{
    scope(table_free) struct table *table =
        table_new("MEMBER", "STATE", "WORKER", "ZONE", "LAG (BYTES)", "DISK (%)", "PROBLEM", NULL);
    const json_t *one;
    size_t i;

    json_array_foreach(replicas, i, one)
    {
        table_add_number(table, reply_number(one, "member"));
        table_add(table, reply_text(one, "state"));
        table_add(table, reply_text(one, "worker"));
        table_add(table, reply_text(one, "zone"));
        add_if_known(table, one, "lagBytes");
        add_if_known(table, one, "diskPercent");
        table_add(table, reply_text(one, "problem"));
    }
    putchar('\n');
    table_print(table, stdout);
}

static void print_targets(const json_t *targets)
{
    scope(table_free) struct table *table = table_new("TARGET", "PORT", "HEALTH", "REASON", NULL);
    const json_t *one;
    size_t i;

    json_array_foreach(targets, i, one)
    {
        const json_t *target = json_object_get(one, "Target");
        const json_t *health = json_object_get(one, "TargetHealth");

        table_add(table, reply_text(target, "Id"));
        table_add_number(table, reply_number(target, "Port"));
        table_add(table, reply_text(health, "State"));
        table_add(table, reply_text(health, "Description"));
    }
    putchar('\n');
    table_print(table, stdout);
}

static void print_service(const struct named_service *named, const json_t *service)
{
    const json_t *tasks = json_object_get(service, "tasks");
    const json_t *targets = json_object_get(service, "targets");
    const json_t *replicas = json_object_get(json_object_get(service, "replication"), "replicas");
    scope(text_free) char *arguments = named_arguments(named);

    print_facts(named, service);
    if (replicas)
        print_replicas(replicas);
    if (json_array_size(tasks) > 0)
        print_tasks(tasks);
    if (json_array_size(targets) > 0)
        print_targets(targets);
    if (service_problem(service) && !text_equals(reply_text(service, "condition"), "WAITING"))
        printf("\n`cais logs %s` shows its output\n", arguments);
}

int service_show(const struct named_service *named)
{
    json_auto_t *service = named_read(named);
    bool is_complete;

    if (!service)
        return EXIT_FAILED;
    is_complete = add_tasks(named, service) && add_targets(named, service);
    json_object_set_new(service, "errorCounting", json_string(uncounted_errors(service)));
    if (named->json)
        reply_print(service);
    else
        print_service(named, service);
    return is_complete ? EXIT_DONE : EXIT_FAILED;
}
