/* `cais settings`: the settings that all managers share. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/system/clock.h"

enum {
    POLL_US = 200000,
    WAIT_MS = 30000,  /* For the managers to apply a change. */
    SILENT_MS = 5000, /* A manager that the leader has not heard for this long is not waited for. */
};

static json_t *find(const json_t *list, const char *key, const char *value)
{
    for (size_t i = 0; value && i < json_array_size(list); i++)
        if (text_equals(reply_text(json_array_get(list, i), key), value))
            return json_array_get(list, i);
    return NULL;
}

/* Return the response of ListSettings with an entry in "managers" for every member, or NULL after
 * printing an error. The caller frees it. */
static json_t *fetch(const char *program, const struct operate *operate)
{
    json_auto_t *listed = operate_request(program, operate, "ListSettings", json_object());
    json_auto_t *members =
        listed ? operate_request(program, operate, "ListManagers", json_object()) : NULL;
    json_t *managers, *member;
    size_t i;

    if (!members)
        return NULL;
    managers = json_array();
    json_array_foreach(json_object_get(members, "managers"), i, member)
    {
        json_t *report = find(json_object_get(listed, "managers"), "id", reply_text(member, "id"));
        json_t *manager =
            json_pack("{s:s?,s:b,s:b}", "name", reply_text(member, "name"), "reported",
                      report != NULL, "reachable", reply_number(member, "silentMs") < SILENT_MS);

        json_object_update(manager, report);
        json_array_append_new(managers, manager);
    }
    json_object_set_new(listed, "managers", managers);
    return json_incref(listed);
}

static bool is_true(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

/* ---- differences */

static const char *advice(const json_t *manager, const char *reason)
{
    if (text_equals(reason, "flag"))
        return "its own flag: remove that, or use `cais settings set`";
    if (text_equals(reason, "ignored-flag"))
        return "this flag is ignored: remove it";
    if (text_equals(reason, "no-flag"))
        return "it lacks the flag, which is not inherited";
    if (text_equals(reason, "restart"))
        return "restart it to use the cluster's value";
    if (reply_text(manager, "problem"))
        return reply_text(manager, "problem");
    return is_true(manager, "reachable") ? "not applied" : "it is down or cut off";
}

struct summary {
    struct table *table;
    size_t row_count;
    bool is_incomplete; /* A manager does not use a value, and a restart would not change that. */
    bool may_change;    /* Such a manager may still be applying it. */
};

/* `difference` is NULL if the manager has not reported. */
static void add_row(struct summary *summary, const json_t *manager, const json_t *difference)
{
    const char *reason = reply_text(difference, "reason");
    bool is_pending = !difference || text_equals(reason, "pending");
    scope(text_free) char *note =
        advice_complete(difference ? advice(manager, reason) : "it has not reported yet");

    table_add(summary->table, reply_text(manager, "name"));
    table_add(summary->table, reply_text(difference, "name"));
    table_add(summary->table, reply_text(difference, "value"));
    table_add(summary->table, note);
    summary->row_count++;
    summary->is_incomplete |= is_pending || text_equals(reason, "flag");
    summary->may_change |= is_pending && is_true(manager, "reachable");
}

/* Collect the differences in the settings that are keys of `names`, or in all if it is NULL. The
 * caller frees the table. */
static struct summary summarize(const json_t *listed, const json_t *names)
{
    struct summary summary = {.table = table_new("MANAGER", "DIFFERS IN", "VALUE", "NOTE", NULL)};
    const json_t *manager, *difference;
    size_t i, j;

    json_array_foreach(json_object_get(listed, "managers"), i, manager)
    {
        if (!is_true(manager, "reported"))
            add_row(&summary, manager, NULL);
        json_array_foreach(json_object_get(manager, "differences"), j, difference)
        {
            if (!names || json_object_get(names, reply_text(difference, "name")))
                add_row(&summary, manager, difference);
        }
    }
    return summary;
}

/* `names` is as for summarize(). */
static void print_settings(const json_t *listed, const json_t *names)
{
    scope(table_free) struct table *table = table_new("SETTING", "SOURCE", "VALUE", NULL);
    struct summary summary = summarize(listed, names);
    const json_t *setting;
    size_t i;

    json_array_foreach(json_object_get(listed, "settings"), i, setting)
    {
        if (names && !json_object_get(names, reply_text(setting, "name")))
            continue;
        table_add(table, reply_text(setting, "name"));
        table_add(table, reply_text(setting, "source"));
        table_add(table, reply_text(setting, "value"));
    }
    table_print(table, stdout);
    if (summary.row_count > 0) {
        putchar('\n');
        table_print(summary.table, stdout);
    }
    table_free(summary.table);
}

/* Takes ownership of `listed`, which is NULL after a failure. Returns the exit code. */
static int finish(struct operate *operate, json_t *listed, const json_t *names)
{
    int code = listed ? EXIT_DONE : EXIT_FAILED;

    if (listed && operate->json)
        reply_print(listed);
    else if (listed)
        print_settings(listed, names);
    operate_fini(operate);
    json_decref(listed);
    return code;
}

/* ---- reading */

static int list_main(int argc, char **argv)
{
    struct operate operate = {0};

    operate_parse(argc, argv, OPERATE_JSON, NULL,
                  "List the cluster's settings, and the managers that differ from them. Each is a "
                  "flag of `cais manager`, whose help explains it.",
                  &operate);
    return finish(&operate, fetch(argv[0], &operate), NULL);
}

static int get_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_auto_t *listed = NULL;
    const json_t *setting;

    operate_parse(argc, argv, OPERATE_JSON, "NAME",
                  "Print the cluster's value of a setting, or nothing if it has no value.",
                  &operate);
    listed = operate_request(argv[0], &operate, "ListSettings", json_object());
    setting = find(json_object_get(listed, "settings"), "name", operate.names[0]);
    if (listed && !setting) {
        cli_failed(argv[0], "\"%s\" is not a setting of the cluster: see `cais settings list`",
                   operate.names[0]);
    } else if (setting && operate.json) {
        reply_print(setting);
    } else if (reply_text(setting, "value")) {
        reply_print_text(reply_text(setting, "value"));
        putchar('\n');
    }
    operate_fini(&operate);
    return setting ? EXIT_DONE : EXIT_FAILED;
}

/* ---- changing */

/* Send the request, of which this takes ownership, and wait until the managers have applied the
 * settings that are keys of `names`. Returns the exit code. */
static int update(const char *program, struct operate *operate, json_t *request,
                  const json_t *names)
{
    json_t *response = operate_request(program, operate, "UpdateSettings", request);
    uint64_t deadline_ms = clock_steady_ms() + (operate->no_wait ? 0 : WAIT_MS);
    struct summary summary;
    int code;

    if (!response)
        return finish(operate, NULL, NULL);
    do {
        usleep(POLL_US);
        json_decref(response);
        response = fetch(program, operate);
        summary = summarize(response, names);
        table_free(summary.table);
    } while (summary.may_change && clock_steady_ms() < deadline_ms);
    summary.is_incomplete &= !operate->no_wait;
    code = finish(operate, response, names);
    fflush(stdout);
    if (code != EXIT_DONE || summary.is_incomplete)
        return cli_failed(program, "the change is stored, but not every manager has confirmed it");
    return EXIT_DONE;
}

static int set_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_auto_t *names = NULL;
    json_t *settings;

    operate_parse(argc, argv, OPERATE_JSON | OPERATE_NO_WAIT, "NAME=VALUE...",
                  "Change settings on all managers, whatever their flags are, and wait until they "
                  "have applied them. Either all of the values are stored or none. `NAME VALUE` "
                  "works too. Boolean settings take `on` or `off`.",
                  &operate);
    names = json_object();
    settings = json_array();
    for (size_t i = 0; i < operate.name_count; i++) {
        const char *word = operate.names[i], *equals = strchr(word, '=');
        json_t *name = reply_bytes((struct bytes){word, strcspn(word, "=")});
        const char *value = equals ? equals + 1 : "";

        if (!equals && i + 1 < operate.name_count)
            value = operate.names[++i];
        json_object_set_new(names, json_string_value(name), json_true());
        json_array_append_new(settings,
                              json_pack("{s:o,s:o}", "name", name, "value", reply_string(value)));
    }
    return update(argv[0], &operate, json_pack("{s:o}", "set", settings), names);
}

static int unset_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_auto_t *names = NULL;
    json_t *list;

    operate_parse(argc, argv, OPERATE_JSON | OPERATE_NO_WAIT, "NAME...",
                  "Remove settings. Each manager then uses its own flag, or the default.",
                  &operate);
    names = json_object();
    list = json_array();
    for (size_t i = 0; i < operate.name_count; i++) {
        json_object_set_new(names, operate.names[i], json_true());
        json_array_append_new(list, reply_string(operate.names[i]));
    }
    return update(argv[0], &operate, json_pack("{s:o}", "unset", list), names);
}

int settings_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"list", NULL, "show all settings, and the managers that differ", list_main},
        {"get", "NAME", "print one value", get_main},
        {"set", "NAME=VALUE …", "change settings on all managers", set_main},
        {"unset", "NAME …", "return to the managers' flags or the defaults", unset_main},
    };

    return cli_dispatch("cais settings", "Manage the settings that all managers share.", commands,
                        sizeof commands / sizeof *commands, argc, argv);
}
