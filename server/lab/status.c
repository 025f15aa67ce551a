#include "server/lab/status.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/cli/advice.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/lab/daemon.h"
#include "server/lab/machine.h"
#include "server/lab/spares.h"

static const char *state_of(const struct daemon *daemon, size_t node)
{
    switch (supervisor_state(daemon->supervisor, node)) {
    case PROC_RUNNING:
        return "running";
    case PROC_STOPPED:
        return "stopped";
    default:
        return "dead";
    }
}

static json_t *pid_of(const struct daemon *daemon, size_t node)
{
    pid_t pid = supervisor_pid(daemon->supervisor, node);

    return pid > 0 ? json_integer(pid) : json_null();
}

/* Return the manager's last reported role, or "unknown" if it is not running. */
static const char *role_of(const struct daemon *daemon, size_t node)
{
    const struct health *health = front_health(daemon->front, node);
    bool runs = supervisor_state(daemon->supervisor, node) == PROC_RUNNING;

    return runs && health->answering ? health->role : "unknown";
}

/* Return its last reported membership in the same way. */
static const char *member_of(const struct daemon *daemon, size_t node)
{
    const struct health *health = front_health(daemon->front, node);
    bool runs = supervisor_state(daemon->supervisor, node) == PROC_RUNNING;

    return runs && health->answering && *health->member ? health->member : "unknown";
}

static void add_power(const struct daemon *daemon, size_t node, json_t *one)
{
    if (!faults_has_power(daemon->faults, node))
        json_object_set_new(one, "off", json_true());
}

static json_t *manager_json(const struct daemon *daemon, size_t node)
{
    const struct layout *layout = daemon->layout;
    char host[INET_ADDRSTRLEN];
    char *api;
    json_t *one;

    inet_ntop(AF_INET, &layout->nodes[node].real, host, sizeof host);
    api = mem_format("%s:%u", host, layout->options.api_port);
    one = json_pack("{s:s, s:s, s:o, s:s, s:s, s:s, s:s}", "name", layout->nodes[node].name, "zone",
                    layout_zone_of(layout, node), "pid", pid_of(daemon, node), "state",
                    state_of(daemon, node), "api", api, "role", role_of(daemon, node), "member",
                    member_of(daemon, node));
    add_power(daemon, node, one);
    free(api);
    return one;
}

static json_t *worker_json(const struct daemon *daemon, size_t node)
{
    const struct layout *layout = daemon->layout;
    char *dir = daemon_node_dir(daemon, node);
    json_t *one = json_pack("{s:s, s:s, s:o, s:s, s:I}", "name", layout->nodes[node].name, "zone",
                            layout_zone_of(layout, node), "pid", pid_of(daemon, node), "state",
                            state_of(daemon, node), "tasks", (json_int_t)machine_task_count(dir));

    if (layout->nodes[node].spare)
        json_object_set_new(one, "pool", json_string(record_spare(daemon->record, node)->name));
    add_power(daemon, node, one);
    free(dir);
    return one;
}

static void add_regions(const struct daemon *daemon, json_t *status)
{
    json_object_set_new(status, "region", json_string(daemon->layout->options.region));
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        const char *other =
            daemon->layout->nodes[i].manager ? front_health(daemon->front, i)->other_region : "";

        if (*other)
            json_object_set_new(status, "other_region", json_string(other));
    }
}

json_t *status_of(const struct daemon *daemon)
{
    const struct layout *layout = daemon->layout;
    char *endpoint = mem_format("http://%s:%u", layout->options.api_host, layout->options.api_port);
    int leader = front_leader(daemon->front);
    json_t *managers = json_array();
    json_t *workers = json_array();
    json_t *faults = faults_describe(daemon->faults);
    json_t *status;

    if (daemon->active_faults)
        active_faults_describe(daemon->active_faults, faults);
    for (size_t i = 0; i < layout->node_count; i++) {
        if (layout->nodes[i].manager)
            json_array_append_new(managers, manager_json(daemon, i));
        else if (!spare_is_unused(daemon, i))
            json_array_append_new(workers, worker_json(daemon, i));
    }
    status = json_pack("{s:s, s:s?, s:I, s:o, s:o, s:o}", "endpoint", endpoint, "leader",
                       leader == FRONT_NONE ? NULL : layout->nodes[leader].name, "term",
                       (json_int_t)front_term(daemon->front), "managers", managers, "workers",
                       workers, "faults", faults);
    must(status);
    add_regions(daemon, status);
    if (leader != FRONT_NONE)
        json_object_set_new(
            status, "workers_awaited",
            json_integer((json_int_t)front_health(daemon->front, (size_t)leader)->workers_awaited));
    free(endpoint);
    return status;
}

/* ---- human-readable output */

static void add_number(struct table *table, const json_t *object, const char *key)
{
    const json_t *number = json_object_get(object, key);

    if (json_is_integer(number))
        table_add_number(table, json_integer_value(number));
    else
        table_add(table, NULL);
}

/* Return one word for a manager's role: leader, voter or standby. */
static const char *role_label(const json_t *manager)
{
    const char *role = reply_text(manager, "role"), *member = reply_text(manager, "member");

    if (strcmp(role, "leader") == 0 || !member)
        return role;
    return strcmp(member, "standby") == 0 ? "standby" : member;
}

static void print_managers(const json_t *managers, FILE *to)
{
    scope(table_free) struct table *table =
        table_new("MANAGER", "ZONE", "STATE", "ROLE", "PID", "API", NULL);
    const json_t *one;
    size_t i;

    json_array_foreach(managers, i, one)
    {
        table_add(table, reply_text(one, "name"));
        table_add(table, reply_text(one, "zone"));
        table_add(table, reply_text(one, "state"));
        table_add(table, role_label(one));
        add_number(table, one, "pid");
        table_add(table, reply_text(one, "api"));
    }
    table_print(table, to);
}

static void print_workers(const json_t *workers, FILE *to)
{
    bool has_spares = reply_text(json_array_get(workers, json_array_size(workers) - 1), "pool");
    scope(table_free) struct table *table = table_new("WORKER", "ZONE", "STATE", "TASKS", "PID",
                                                      has_spares ? "STARTED FOR" : NULL, NULL);
    const json_t *one;
    size_t i;

    json_array_foreach(workers, i, one)
    {
        table_add(table, reply_text(one, "name"));
        table_add(table, reply_text(one, "zone"));
        table_add(table, reply_text(one, "state"));
        add_number(table, one, "tasks");
        add_number(table, one, "pid");
        if (has_spares)
            table_add(table, reply_text(one, "pool"));
    }
    table_print(table, to);
}

static void print_fault(const json_t *fault, FILE *to)
{
    const char *kind = reply_text(fault, "kind");
    bool one_way = json_is_true(json_object_get(fault, "one_way"));

    if (reply_text(fault, "statement")) {
        fprintf(to, "  %s%s\n", reply_text(fault, "statement"),
                reply_number(fault, "part_of") ? " (part of the next fault)" : "");
        return;
    }
    if (reply_text(fault, "zone")) {
        fprintf(to, "  %s %s\n", kind, reply_text(fault, "zone"));
        return;
    }
    fprintf(to, "  %s %s %s", kind, reply_text(fault, "a"), reply_text(fault, "b"));
    if (json_object_get(fault, "delay_ms"))
        fprintf(to, " %" JSON_INTEGER_FORMAT " %" JSON_INTEGER_FORMAT,
                reply_number(fault, "delay_ms"), reply_number(fault, "jitter_ms"));
    fprintf(to, "%s\n", one_way ? " (one way)" : "");
}

void status_print(const json_t *status, FILE *to)
{
    const json_t *faults = json_object_get(status, "faults"), *fault;
    const char *leader = reply_text(status, "leader");
    const char *other = reply_text(status, "other_region");
    size_t i;

    fprintf(to, "%s: leader %s, term %" JSON_INTEGER_FORMAT "\n\n", reply_text(status, "endpoint"),
            leader ? leader : "none", reply_number(status, "term"));
    print_managers(json_object_get(status, "managers"), to);
    if (json_array_size(json_object_get(status, "workers")) > 0) {
        fputc('\n', to);
        print_workers(json_object_get(status, "workers"), to);
    }
    if (json_array_size(faults) > 0)
        fputs("\nfaults\n", to);
    json_array_foreach(faults, i, fault) print_fault(fault, to);
    if (other)
        advice_print(
            to,
            "\nA client has signed requests for %s, but this lab's zones and ARNs are in %s.\n"
            "Use that region (`cais lab env`), or start a new lab with --region %s.\n",
            other, reply_text(status, "region"), other);
}
