/* `cais backups`: lists the scheduled backups and recent failures. */
#include <stdio.h>
#include <time.h>

#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"

static void print_backups(const json_t *backups)
{
    scope(table_free) struct table *table = table_new("CREATED (UTC)", "BYTES", "ENCRYPTED",
                                                      "MANAGER", "DIRECTORY", "COPY", "NAME", NULL);
    const json_t *one;
    size_t i;

    json_array_foreach(backups, i, one)
    {
        table_add_time(table, json_number_value(json_object_get(one, "createdAt")));
        table_add_number(table, reply_number(one, "bytes"));
        table_add(table, json_is_true(json_object_get(one, "enciphered")) ? "yes" : "no");
        table_add(table, reply_text(one, "manager"));
        table_add(table, reply_text(one, "directory"));
        table_add(table, reply_text(one, "copy"));
        table_add(table, reply_text(one, "name"));
    }
    table_print(table, stdout);
}

/* Print " at TIME" if the object has this member. */
static void print_at(const json_t *object, const char *key)
{
    time_t at_s = (time_t)json_number_value(json_object_get(object, key));
    char text[sizeof "2026-12-26 12:00:00"];
    struct tm utc;

    if (at_s > 0 && gmtime_r(&at_s, &utc) && strftime(text, sizeof text, "%F %T", &utc) > 0)
        printf(" at %s UTC", text);
}

static void print_failure(const char *what, const json_t *failure)
{
    if (!reply_text(failure, "manager") || !reply_text(failure, "reason"))
        return;
    printf("The last %s failed on %s", what, reply_text(failure, "manager"));
    print_at(failure, "failedAt");
    fputs(": ", stdout);
    reply_print_text(reply_text(failure, "reason"));
    putchar('\n');
}

static void print_list(const json_t *response)
{
    const char *schedule = reply_text(response, "schedule");

    if (json_array_size(json_object_get(response, "backups")) > 0)
        print_backups(json_object_get(response, "backups"));
    else
        printf("There are no scheduled backups yet.\n");
    if (schedule) {
        printf("The schedule is %s and keeps %lld backups; the next is due", schedule,
               reply_number(response, "keep"));
        if (!json_object_get(response, "nextDueAt"))
            printf(" never");
        print_at(response, "nextDueAt");
        printf(".\n");
    } else {
        printf("This manager's backup-schedule is off.\n");
    }
    print_failure("backup", json_object_get(response, "failure"));
    print_failure("copy", json_object_get(response, "copyFailure"));
}

int backup_list_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, NULL,
                  "List the scheduled backups, newest first, and report any failures.", &operate);
    response = operate_request(argv[0], &operate, "ListBackups", json_object());
    if (response && operate.json)
        reply_print(response);
    else if (response)
        print_list(response);
    operate_fini(&operate);
    json_decref(response);
    return response ? EXIT_DONE : EXIT_FAILED;
}
