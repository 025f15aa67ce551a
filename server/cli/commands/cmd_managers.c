/* `cais managers`: lists managers, and changes their roles. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"

/* ---- list */

/* "held", as in "standby, held", means that the operator set the role. */
static void add_role(struct table *table, const json_t *one)
{
    bool held = json_is_true(json_object_get(one, "held"));
    bool leads = json_is_true(json_object_get(one, "leader"));
    bool full = json_is_true(json_object_get(one, "diskFull"));
    char *role = mem_format("%s%s%s", leads ? "leader" : reply_text(one, "role"),
                            held && !leads ? ", held" : "", full ? ", disk full" : "");

    table_add(table, role);
    free(role);
}

static void add_row(struct table *table, const json_t *one)
{
    char *last_seen = mem_format("%lld ms ago", (long long)reply_number(one, "silentMs"));
    bool leads = json_is_true(json_object_get(one, "leader"));
    const char *release = reply_text(one, "release");

    table_add(table, reply_text(one, "name"));
    table_add(table, reply_text(one, "zone"));
    add_role(table, one);
    table_add(table, leads ? "now" : last_seen);
    table_add_number(table, reply_number(one, "matchIndex"));
    table_add_number(table, reply_number(one, "lag"));
    table_add(table, release ? release : "?");
    table_add(table, reply_text(one, "address"));
    table_add_time(table, json_number_value(json_object_get(one, "certificateEndsAt")));
    table_add(table, reply_text(one, "id"));
    free(last_seen);
}

static void print_differences(const json_t *manager)
{
    const json_t *names = json_object_get(manager, "differingSettings");

    if (json_array_size(names) == 0)
        return;
    printf("\n%s differs from the cluster in", reply_text(manager, "name"));
    for (size_t i = 0; i < json_array_size(names); i++)
        printf("%s %s", i ? "," : "", json_string_value(json_array_get(names, i)));
    advice_print(stdout, ": see `cais settings list`\n");
}

static void print_managers(const json_t *response)
{
    scope(table_free) struct table *table =
        table_new("MANAGER", "ZONE", "ROLE", "LAST SEEN", "INDEX", "LAG", "VERSION", "ADDRESS",
                  "CERT EXPIRES (UTC)", "ID", NULL);
    const json_t *one;
    size_t i;

    printf("leader %s, term %lld, applied %lld, level %lld\n\n", reply_text(response, "leader"),
           (long long)reply_number(response, "term"),
           (long long)reply_number(response, "appliedIndex"),
           (long long)reply_number(response, "level"));
    json_array_foreach(json_object_get(response, "managers"), i, one) add_row(table, one);
    table_print(table, stdout);
    json_array_foreach(json_object_get(response, "managers"), i, one) print_differences(one);
}

static int list_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, NULL,
                  "List the managers as the leader sees them: when each last responded, its "
                  "position in the log, and how many entries it lags behind.",
                  &operate);
    response = operate_request(argv[0], &operate, "ListManagers", json_object());
    if (response && operate.json)
        reply_print(response);
    else if (response)
        print_managers(response);
    operate_fini(&operate);
    json_decref(response);
    return response ? EXIT_DONE : EXIT_FAILED;
}

/* ---- changes */

static json_t *request_of(const struct operate *operate)
{
    json_t *request = json_object();

    if (operate->name_count > 0)
        json_object_set_new(request, "name", json_string(operate->names[0]));
    if (operate->force)
        json_object_set_new(request, "force", json_true());
    return request;
}

static int change(char **argv, struct operate *operate, const char *action, const char *done_text)
{
    json_t *response = operate_request(argv[0], operate, action, request_of(operate));

    return operate_finish(operate, response, operate->names[0], done_text);
}

static int remove_main(int argc, char **argv)
{
    struct operate operate = {0};

    operate_parse(argc, argv, OPERATE_JSON | OPERATE_FORCE, "NAME",
                  "Remove a manager permanently. It can only rejoin as a new manager.", &operate);
    return change(argv, &operate, "RemoveManager", "is removed");
}

static int promote_main(int argc, char **argv)
{
    struct operate operate = {0};

    operate_parse(argc, argv, OPERATE_JSON, "NAME",
                  "Make a standby a voter, even if it was demoted.", &operate);
    return change(argv, &operate, "PromoteManager", "votes");
}

static int demote_main(int argc, char **argv)
{
    struct operate operate = {0};

    operate_parse(argc, argv, OPERATE_JSON | OPERATE_FORCE, "NAME",
                  "Make a manager a standby. It keeps replicating the state but does not vote "
                  "until it is promoted again, even if there are too few voters.",
                  &operate);
    return change(argv, &operate, "DemoteManager", "is a standby");
}

static int transfer_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, "[NAME]",
                  "Transfer leadership to NAME, or to the manager with the longest log. Returns "
                  "once that manager leads; calls that arrive meanwhile wait.",
                  &operate);
    response = operate_request(argv[0], &operate, "TransferLeadership", request_of(&operate));
    return operate_finish(&operate, response, reply_text(response, "leader"), "leads");
}

int managers_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"list", NULL, "list the managers, their roles and log positions", list_main},
        {"remove", "NAME [--force]", "remove a manager permanently", remove_main},
        {"promote", "NAME", "make a standby a voter", promote_main},
        {"demote", "NAME [--force]", "make a voter a standby", demote_main},
        {"transfer", "[NAME]", "transfer leadership to another manager", transfer_main},
    };

    return cli_dispatch("cais managers", "Manage this cluster's managers.", commands,
                        sizeof commands / sizeof *commands, argc, argv);
}
