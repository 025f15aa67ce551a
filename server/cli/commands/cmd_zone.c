/* `cais zone`: evacuates, fences and reopens zones. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/cli/volumes/left_behind.h"
#include "server/cli/volumes/volume_calls.h"

enum {
    POLL_INTERVAL_MS = 500,
    STUCK_POLLS = 60, /* Polls without progress before a hint is printed. */
    WAITS_POLLS = 4,  /* Polls without progress between requests for the tasks that wait. */
};

/* ---- list */

static void print_zones(const json_t *zones)
{
    scope(table_free) struct table *table =
        table_new("ZONE", "STATUS", "SINCE (UTC)", "WORKERS", "CONNECTED", "TASKS", NULL);
    const json_t *one;
    size_t i;

    json_array_foreach(zones, i, one)
    {
        table_add(table, reply_text(one, "name"));
        table_add(table, reply_text(one, "status"));
        table_add_time(table, json_number_value(json_object_get(one, "since")));
        table_add_number(table, reply_number(one, "workers"));
        table_add_number(table, reply_number(one, "connectedWorkers"));
        table_add_number(table, reply_number(one, "tasks"));
    }
    table_print(table, stdout);
}

static int list_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, NULL, "List the zones that have workers.", &operate);
    response = operate_request(argv[0], &operate, "ListZones", json_object());
    if (response && operate.json)
        reply_print(response);
    else if (response)
        print_zones(json_object_get(response, "zones"));
    operate_fini(&operate);
    json_decref(response);
    return response ? EXIT_DONE : EXIT_FAILED;
}

/* ---- waiting for a zone to become empty */

struct progress {
    const struct operate *operate;
    const char *count; /* The JSON member that must reach 0. */
    long long left;
    unsigned polls; /* Polls since the last change. */
    json_t *waits;  /* Its keys are the waits that have been printed. */
};

/* Fetch the zone's current state, which the caller frees. Return NULL if there is no response, for
 * example during a leader change. */
static json_t *fetch_zone(const struct operate *operate)
{
    json_t *response = operate_try(operate, "ListZones", json_object());
    json_t *one, *found = NULL;
    size_t i;

    json_array_foreach(json_object_get(response, "zones"), i, one)
    {
        if (strcmp(reply_text(one, "name"), operate->names[0]) == 0)
            found = json_incref(one);
    }
    json_decref(response);
    return found;
}

static void print_progress(struct progress *progress, long long left)
{
    if (progress->operate->json)
        return;
    if (left != progress->left) {
        printf("%s: %lld to go\n", progress->operate->names[0], left);
        progress->polls = 0;
    } else if (++progress->polls == STUCK_POLLS) {
        printf("%s: no progress for 30 seconds. Is there spare capacity elsewhere? A service's "
               "events show what it needs; protected tasks stay until their protection ends.\n",
               progress->operate->names[0]);
    }
    if (progress->polls % WAITS_POLLS == WAITS_POLLS - 1)
        left_behind_print_waits(progress->operate, progress->operate->names[0], progress->waits);
    progress->left = left;
    fflush(stdout);
}

/* Wait until the count is 0, or until another command changes the zone's status. Takes ownership of
 * `zone`, from the response to the request. Return the zone's last state, which the caller
 * frees. */
static json_t *wait_until_empty(const struct operate *operate, const char *count, json_t *zone)
{
    const struct timespec pause = {0, POLL_INTERVAL_MS * 1000000L};
    json_auto_t *waits = json_object();
    struct progress progress = {.operate = operate, .count = count, .left = -1, .waits = waits};
    char *status = mem_string(reply_text(zone, "status"));

    while (reply_number(zone, count) > 0 && strcmp(reply_text(zone, "status"), status) == 0) {
        json_t *next;

        print_progress(&progress, reply_number(zone, count));
        nanosleep(&pause, NULL);
        next = fetch_zone(operate);
        if (!next)
            continue;
        json_decref(zone);
        zone = next;
    }
    free(status);
    return zone;
}

/* ---- evacuate, fence, return */

static void print_end(const struct operate *operate, const json_t *zone, const char *done_text)
{
    const char *status = reply_text(zone, "status");
    long long tasks = reply_number(zone, "tasks");

    if (operate->json) {
        reply_print(zone);
        return;
    }
    printf("%s %s", reply_text(zone, "name"), done_text);
    if (tasks > 0 && strcmp(status, "EVACUATING") == 0 && reply_number(zone, "serviceTasks") == 0)
        printf("; %lld standalone tasks remain there", tasks);
    putchar('\n');
}

static void print_held(const struct operate *operate, const json_t *volumes)
{
    FILE *to = operate->json ? stderr : stdout;

    if (left_behind_print(to, volumes, (struct copy_place){"zone", operate->names[0]}))
        fprintf(to, "A held task stays until its volumes move: cais volumes move NAME%s\n",
                contact_flags_text(operate->contact));
    fflush(to);
}

static int set_status(char **argv, struct operate *operate, const char *status,
                      const char *done_text)
{
    bool opens = strcmp(status, "OPEN") == 0, evacuates = strcmp(status, "EVACUATING") == 0;
    json_auto_t *volumes = evacuates ? volumes_fetch(NULL, operate, NULL, NULL) : NULL;
    json_t *response =
        operate_request(argv[0], operate, "SetZone",
                        json_pack("{s:s, s:s}", "name", operate->names[0], "status", status));
    json_t *zone = json_incref(json_object_get(response, "zone"));
    bool done = zone != NULL;

    if (zone)
        print_held(operate, volumes);
    if (zone && !opens && !operate->no_wait) {
        zone = wait_until_empty(operate, evacuates ? "serviceTasks" : "tasks", zone);
        done = strcmp(reply_text(zone, "status"), status) == 0;
    }
    if (done)
        print_end(operate, zone, operate->no_wait ? "is being emptied" : done_text);
    else if (zone)
        cli_failed(argv[0], "%s has changed to %s in the meantime", reply_text(zone, "name"),
                   reply_text(zone, "status"));
    json_decref(zone);
    json_decref(response);
    operate_fini(operate);
    return done ? EXIT_DONE : EXIT_FAILED;
}

static int evacuate_main(int argc, char **argv)
{
    struct operate operate = {0};

    operate_parse(argc, argv, OPERATE_JSON | OPERATE_NO_WAIT, "ZONE",
                  "Move all services out of a zone. Each task is replaced elsewhere and then "
                  "stopped, as its service's deployment configuration allows. The zone gets no new "
                  "tasks until `cais zone return`. The evacuation continues even if this command "
                  "is interrupted; run it again to see the progress.",
                  &operate);
    return set_status(argv, &operate, "EVACUATING", "is evacuated");
}

static int fence_main(int argc, char **argv)
{
    struct operate operate = {0};

    operate_parse(
        argc, argv, OPERATE_JSON | OPERATE_NO_WAIT, "ZONE",
        "Stop all tasks in a zone immediately, and place none there until `cais zone return`. "
        "Services replace the tasks they lose. Workers that reconnect later are fenced too.",
        &operate);
    return set_status(argv, &operate, "FENCED", "is fenced and empty");
}

static int return_main(int argc, char **argv)
{
    struct operate operate = {0};

    operate_parse(argc, argv, OPERATE_JSON, "ZONE",
                  "Reopen a zone. Services with zone rebalancing move tasks back to it.", &operate);
    return set_status(argv, &operate, "OPEN", "is open");
}

int zone_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"list", NULL, "list the zones with their workers and tasks", list_main},
        {"evacuate", "ZONE [--no-wait]", "replace a zone's tasks elsewhere, then stop them",
         evacuate_main},
        {"fence", "ZONE [--no-wait]", "stop all tasks in a zone immediately", fence_main},
        {"return", "ZONE", "reopen a zone", return_main},
    };

    return cli_dispatch("cais zone",
                        "Manage availability zones, the groups of machines that fail together.",
                        commands, sizeof commands / sizeof *commands, argc, argv);
}
