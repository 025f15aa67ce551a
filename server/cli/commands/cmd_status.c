/*
 * `cais status`: queries each given manager for its own view and shows them all, so that
 * differences are visible.
 */
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/connection/contact.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"

enum { TIMEOUT_MS = 3000 };

static const char *error_of(const struct client_response *response)
{
    if (response->status == 200)
        return "from another machine, this needs https:// and an access key, as printed by `cais "
               "keys create NAME`";
    return reply_text(response->body, "message") ?: "the manager refused the request";
}

/* Query a manager, and add its response or the error to the list. Return whether it responded. */
static bool query_manager(struct contact *contact, size_t index, json_t *managers)
{
    struct client_response response = {0};
    int r = contact_get(contact, index, "/cais/status", TIMEOUT_MS, &response);
    json_t *endpoint = reply_string(contact_target(contact, index));

    if (r == 0 && response.status == 200 && json_object_get(response.body, "id")) {
        json_object_set_new(response.body, "endpoint", endpoint);
        json_array_append_new(managers, response.body);
        return true;
    }
    json_array_append_new(managers,
                          json_pack("{s:o, s:s}", "endpoint", endpoint, "error",
                                    r < 0 ? contact_problem(contact) : error_of(&response)));
    json_decref(response.body);
    return false;
}

/* Return whether the manager can serve requests. Followers forward them to the leader, and only the
 * leader sets `ready`. */
static bool serves(const json_t *one)
{
    const char *member = reply_text(one, "member");

    if (reply_number(one, "leader") == reply_number(one, "id"))
        return json_is_true(json_object_get(one, "ready"));
    return reply_number(one, "leader") != 0 && !(member && strcmp(member, "none") == 0);
}

static const char *ready_text(const json_t *one)
{
    if (!serves(one))
        return "no";
    return json_is_true(json_object_get(one, "disk_full")) ? "yes, disk full" : "yes";
}

/* Return the manager with the highest term, which has the most recent knowledge of the leader. */
static const json_t *best_informed(const json_t *managers)
{
    const json_t *best = NULL, *one;
    size_t i;

    json_array_foreach(managers, i, one)
    {
        if (!reply_text(one, "error") &&
            (!best || reply_number(one, "term") > reply_number(best, "term")))
            best = one;
    }
    return best;
}

static const char *leader_of(const json_t *best)
{
    const char *name = best ? reply_text(best, "leader_name") : NULL;

    return name && *name ? name : NULL;
}

static void print_json(json_t *managers)
{
    const json_t *best = best_informed(managers);
    json_t *all = json_pack("{s:s?, s:I, s:O}", "leader", leader_of(best), "term",
                            best ? reply_number(best, "term") : 0, "managers", managers);

    reply_print(all);
    json_decref(all);
}

static void print_text(const json_t *managers)
{
    scope(table_free) struct table *table =
        table_new("MANAGER", "ZONE", "ROLE", "TERM", "LEADER", "READY", "LAST", "COMMITTED",
                  "APPLIED", "ENDPOINT", NULL);
    const json_t *best = best_informed(managers), *one;
    const char *leader = leader_of(best);
    size_t i;

    if (best)
        printf("leader %s, term %" JSON_INTEGER_FORMAT "\n\n", leader ? leader : "none",
               reply_number(best, "term"));
    json_array_foreach(managers, i, one)
    {
        if (reply_text(one, "error"))
            continue;
        table_add(table, reply_text(one, "name"));
        table_add(table, reply_text(one, "zone"));
        table_add(table, reply_text(one, "role"));
        table_add_number(table, reply_number(one, "term"));
        table_add(table, reply_text(one, "leader_name"));
        table_add(table, ready_text(one));
        table_add_number(table, reply_number(one, "last_index"));
        table_add_number(table, reply_number(one, "commit_index"));
        table_add_number(table, reply_number(one, "applied_index"));
        table_add(table, reply_text(one, "endpoint"));
    }
    if (best)
        table_print(table, stdout);
}

int status_main(int argc, char **argv)
{
    struct contact_options options = {.is_status = true};
    bool json = false;
    const struct flag flags[] = {CONTACT_FLAGS(&options), reply_json_flag(&json)};
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .doc = "Show the leader, the term, and each manager's position in the log."};
    json_t *managers = json_array();
    scope(contact_free) struct contact *contact = NULL;
    bool all_responded = true;

    arguments_parse(argc, argv, &arguments);
    contact = contact_find(argv[0], &options);
    for (size_t i = 0; contact_target(contact, i); i++) {
        if (query_manager(contact, i, managers))
            continue;
        scope(text_free) char *error =
            safe_text_masked(reply_text(json_array_get(managers, i), "error"));

        all_responded = false;
        cli_failed(argv[0], "%s: %s", contact_target(contact, i), error);
    }
    if (json)
        print_json(managers);
    else
        print_text(managers);
    json_decref(managers);
    return all_responded ? EXIT_DONE : EXIT_FAILED;
}
