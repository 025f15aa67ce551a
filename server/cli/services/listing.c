#include "server/cli/services/listing.h"

#include <ctype.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/system/clock.h"

enum { TIMEOUT_MS = 10000 };

static const char *text_or_empty(const json_t *object, const char *key)
{
    const char *text = reply_text(object, key);

    return text ? text : "";
}

/* ---- reading */

static int compare(const void *a, const void *b)
{
    const json_t *first = *(json_t *const *)a, *second = *(json_t *const *)b;
    int order = strverscmp(text_or_empty(first, "name"), text_or_empty(second, "name"));

    return order ? order
                 : strcmp(text_or_empty(first, "cluster"), text_or_empty(second, "cluster"));
}

/* The caller frees the result. */
static json_t *sorted(const json_t *services)
{
    size_t count = json_array_size(services);
    json_t **items = mem_new_array(json_t *, count + 1), *out = json_array();

    for (size_t i = 0; i < count; i++)
        items[i] = json_array_get(services, i);
    qsort(items, count, sizeof(json_t *), compare);
    for (size_t i = 0; i < count; i++)
        json_array_append(out, items[i]);
    free(items);
    return out;
}

json_t *services_read(const char *program, struct contact *contact, const char *cluster,
                      const char *const *names, size_t count)
{
    json_auto_t *all = json_array(), *wanted = json_array();
    json_int_t after = 0;

    if (names && count == 0)
        return json_array();
    for (size_t i = 0; names && i < count; i++)
        json_array_append_new(wanted, reply_string(names[i]));
    do {
        json_t *request =
            json_pack("{s:o*, s:O, s:I}", "cluster", cluster ? reply_string(cluster) : NULL,
                      "names", wanted, "after", after);
        json_auto_t *page =
            contact_request(program, contact, "Cais.ListServiceConditions", request, TIMEOUT_MS);

        if (!page)
            return NULL;
        json_array_extend(all, json_object_get(page, "services"));
        after = reply_number(page, "next");
    } while (after > 0);
    return sorted(all);
}

/* ---- one service in words */

const char *service_problem(const json_t *service)
{
    return reply_text(json_array_get(json_object_get(service, "problems"), 0), "text");
}

char *service_condition_text(const json_t *service)
{
    char *text = mem_string(text_or_empty(service, "condition"));

    for (char *letter = text; *letter; letter++)
        *letter = (char)tolower((unsigned char)*letter);
    return text;
}

char *service_tasks_text(const json_t *service)
{
    const json_t *deployments = json_object_get(service, "deployments"), *one;
    scope(buffer_fini) struct buffer text = {0};
    size_t i;

    buffer_append_format(&text, "%lld of %lld running", reply_number(service, "runningCount"),
                         reply_number(service, "desiredCount"));
    if (reply_number(service, "pendingCount") > 0)
        buffer_append_format(&text, ", %lld pending", reply_number(service, "pendingCount"));
    if (reply_number(service, "completedTasks") > 0)
        buffer_append_format(&text, ", %lld completed", reply_number(service, "completedTasks"));
    json_array_foreach(deployments, i, one)
    {
        buffer_append_text(&text, i == 0 ? " (" : ", ");
        if (json_array_size(deployments) > 1)
            buffer_append_format(&text, "%lld of ", reply_number(one, "runningCount"));
        buffer_append_text(&text, text_or_empty(one, "taskDefinition"));
    }
    return mem_format("%s%s", buffer_text(&text), i > 0 ? ")" : "");
}

char *service_last_error_text(const json_t *service)
{
    static const struct {
        char letter;
        unsigned seconds;
    } units[] = {{'d', 86400}, {'h', 3600}, {'m', 60}, {'s', 1}};
    const char *error = reply_text(service, "lastError");
    double age_s =
        (double)clock_wall_ms() / 1000 - json_number_value(json_object_get(service, "lastErrorAt"));
    size_t at = 0;

    if (!error)
        return NULL;
    while (units[at].seconds > 1 && age_s < units[at].seconds)
        at++;
    return mem_format("%.0f%c ago: %s", age_s > 0 ? age_s / units[at].seconds : 0, units[at].letter,
                      error);
}

/* ---- the table */

static void add_row(struct table *table, const json_t *service)
{
    const json_t *addresses = json_object_get(service, "addresses");
    scope(text_free) char *condition = service_condition_text(service);
    scope(text_free) char *last_error = service_last_error_text(service);
    const char *error = service_problem(service) ? service_problem(service) : last_error;
    scope(text_free) char *completed = error ? advice_complete(error) : NULL;
    scope(text_free) char *tasks = mem_format("%lld/%lld", reply_number(service, "runningCount"),
                                              reply_number(service, "desiredCount"));
    const bool has_completed =
        reply_number(service, "completedTasks") > 0 && reply_number(service, "desiredCount") == 0;

    table_add(table, reply_text(service, "name"));
    table_add(table, condition);
    table_add(table, has_completed ? "completed" : tasks);
    table_add(table, json_string_value(json_array_get(addresses, 0)));
    table_add(table, completed);
}

static bool has_other_cluster(const json_t *services)
{
    for (size_t i = 0; i < json_array_size(services); i++)
        if (!text_equals(reply_text(json_array_get(services, i), "cluster"), "default"))
            return true;
    return false;
}

static void print_table(const json_t *services, bool with_cluster)
{
    static const char *const columns[] = {"CLUSTER", "NAME",    "CONDITION",
                                          "TASKS",   "ADDRESS", "LAST ERROR"};
    size_t skipped = with_cluster ? 0 : 1, i;
    scope(table_free) struct table *table =
        table_of(columns + skipped, sizeof columns / sizeof *columns - skipped);
    const json_t *service;

    json_array_foreach(services, i, service)
    {
        if (with_cluster)
            table_add(table, reply_text(service, "cluster"));
        add_row(table, service);
    }
    table_print(table, stdout);
}

int services_print(const char *program, struct contact *contact, const char *cluster,
                   const char *const *names, size_t count, bool json)
{
    json_auto_t *services = services_read(program, contact, cluster, names, count);

    if (!services)
        return EXIT_FAILED;
    if (json)
        reply_print_and_free(json_pack("{s:O}", "services", services));
    else
        print_table(services, !cluster && has_other_cluster(services));
    return EXIT_DONE;
}
