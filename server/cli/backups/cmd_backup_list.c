/* `cais backups`: the backups that the schedule has made, and what has failed. */
#include <stdio.h>
#include <time.h>

#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/cli/verb.h"

static void print_backups(const json_t *backups)
{
    scope(table_free) struct table *table = table_new("MADE (UTC)", "BYTES", "ENCIPHERED",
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

/* Print " at TIME", if the answer has this one. */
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

static void print_list(const json_t *answer)
{
    const char *schedule = reply_text(answer, "schedule");

    if (json_array_size(json_object_get(answer, "backups")) > 0)
        print_backups(json_object_get(answer, "backups"));
    else
        printf("The schedule has made no backup.\n");
    if (schedule) {
        printf("The schedule is %s, and keeps %lld; the next is due", schedule,
               reply_number(answer, "keep"));
        if (!json_object_get(answer, "nextDueAt"))
            printf(" never");
        print_at(answer, "nextDueAt");
        printf(".\n");
    } else {
        printf("This manager's backup-schedule is off.\n");
    }
    print_failure("backup", json_object_get(answer, "failure"));
    print_failure("copy", json_object_get(answer, "copyFailure"));
}

int backup_list_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *answer;

    operate_parse(argc, argv, OPERATE_JSON, NULL,
                  "List the backups that the schedule has made, newest first, and say what has "
                  "failed.",
                  &operate);
    answer = operate_ask(argv[0], &operate, "ListBackups", json_object());
    if (answer && operate.json)
        reply_print(answer);
    else if (answer)
        print_list(answer);
    operate_fini(&operate);
    json_decref(answer);
    return answer ? EXIT_DONE : EXIT_FAILED;
}
