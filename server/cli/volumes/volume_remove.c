#include "server/cli/volumes/volume_remove.h"

#include <stdio.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/volumes/volume_print.h"
#include "server/model/task/volume_pool.h"

/* ---- confirmation */

static bool is_on(const json_t *copy, const char *worker)
{
    return text_equals(reply_text(copy, "worker"), worker) ||
           text_equals(reply_text(copy, "workerId"), worker);
}

/* Return the copy that the command names, or NULL if there is not exactly one. */
static const json_t *named_copy(const json_t *described, const char *worker)
{
    const json_t *copy, *found = NULL;
    size_t i, count = 0;

    json_array_foreach(json_object_get(described, "copies"), i, copy)
    {
        if (worker && !is_on(copy, worker))
            continue;
        found = copy;
        count++;
    }
    return count == 1 ? found : NULL;
}

static bool confirm_removal(const struct volume_ref *volume, const json_t *described,
                            const json_t *copy)
{
    scope(text_free) char *size = reply_size((uint64_t)reply_number(copy, "sizeBytes"));
    char answer[16];

    if (copy && copy_may_be_used(copy) && reply_number(described, "usableCount") == 1)
        fprintf(stderr, "This is the only usable copy of %s, and %s.\n", volume->name,
                reply_text(described, "backupSnapshot") ? "its backup may be older"
                                                        : "there is no backup");
    if (copy)
        fprintf(stderr, "Delete %s on %s (%s)? [y/N] ", volume->name, copy_worker(copy),
                json_object_get(copy, "sizeBytes") ? size : "size unknown");
    else
        fprintf(stderr, "Delete %s? [y/N] ", volume->name);
    fflush(stderr);
    return fgets(answer, sizeof answer, stdin) &&
           text_in_list(answer, (const char *const[]){"y\n", "Y\n", "yes\n", NULL});
}

/* Ask, and make the request name the copy that was shown: the volume may move meanwhile. */
static bool confirm(const struct volume_ref *volume, const char *worker, json_t *request)
{
    json_auto_t *response = operate_request(volume->program, volume->operate, "DescribeVolume",
                                            volume_request(volume, NULL));
    const json_t *described = json_object_get(response, "volume");
    const json_t *copy = named_copy(described, worker);

    if (!response)
        return false;
    if (!worker && reply_number(described, "copyCount") > 1) {
        cli_failed(volume->program, "%s has %lld copies: specify one with --worker", volume->name,
                   reply_number(described, "copyCount"));
        return false;
    }
    if (!confirm_removal(volume, described, copy)) {
        cli_failed(volume->program, "nothing was deleted");
        return false;
    }
    request_set_text(request, "worker", reply_text(copy, "workerId"));
    return true;
}

/* ---- waiting for the worker */

static const json_t *copy_being_removed(const json_t *described, const char *worker)
{
    const json_t *copy;
    size_t i;

    json_array_foreach(json_object_get(described, "copies"), i, copy)
    {
        if (is_on(copy, worker) && text_equals(reply_text(copy, "state"), "removing"))
            return copy;
    }
    return NULL;
}

static bool is_settled(void *worker, const json_t *described)
{
    const json_t *copy = copy_being_removed(described, worker);

    return !copy || reply_text(copy, "problem") ||
           !text_equals(reply_text(copy, "workerState"), "connected");
}

/* Return whether the description proves that the copy is gone. */
static bool is_deleted(const json_t *described, const char *worker)
{
    size_t shown = json_array_size(json_object_get(described, "copies"));

    return !copy_being_removed(described, worker) &&
           reply_number(described, "copyCount") == (long long)shown;
}

static void print_outcome(const struct volume_ref *volume, const json_t *response)
{
    const char *worker = copy_worker(response);

    if (volume->operate->json)
        reply_print(response);
    else if (!reply_text(response, "worker"))
        printf("The record of %s is removed. It had no copy.\n", volume->name);
    else if (json_is_true(json_object_get(response, "recordOnly")))
        printf("The record of %s on %s is removed. No data was deleted.\n", volume->name, worker);
    else if (text_equals(worker, VOLUME_POOL_WORKER))
        printf("%s is no longer used. A worker erases it from the pool as soon as it can.\n",
               volume->name);
    else if (json_is_true(json_object_get(response, "deleted")))
        printf("%s is deleted from %s.\n", volume->name, worker);
    else
        printf("%s is no longer used on %s. Its data is not deleted yet: that worker deletes it as "
               "soon as it can.\n",
               volume->name, worker);
}

/* Wait while the worker can act, and add `deleted` to the response. Return the exit code. */
static int await_deletion(const struct volume_ref *volume, json_t *response)
{
    scope(text_free) char *worker = mem_string(copy_worker(response));
    json_auto_t *described = NULL;
    const char *problem;

    if (volume_watch(volume, is_settled, worker, &described) != WATCH_DONE)
        return EXIT_FAILED;
    json_object_set_new(response, "deleted", json_boolean(is_deleted(described, worker)));
    problem = reply_text(copy_being_removed(described, worker), "problem");
    return problem ? cli_failed(volume->program, "%s cannot delete it: %s", worker, problem)
                   : EXIT_DONE;
}

int volume_remove(const struct volume_ref *volume, const char *worker, bool is_confirmed)
{
    json_auto_t *request = volume_request(volume, worker), *response = NULL;
    int code = EXIT_DONE;

    if (!is_confirmed && !isatty(STDIN_FILENO)) {
        cli_failed(volume->program, "this deletes data: confirm it with --yes");
        return EXIT_USAGE;
    }
    if (!is_confirmed && !confirm(volume, worker, request))
        return EXIT_FAILED;
    volume_watch_catch_signals();
    response = operate_request(volume->program, volume->operate, "RemoveVolume", steal(request));
    if (!response)
        return EXIT_FAILED;
    json_object_set_new(response, "deleted", json_false());
    if (!volume->operate->no_wait && !json_is_true(json_object_get(response, "recordOnly")) &&
        !reply_has_text(response, "worker", VOLUME_POOL_WORKER))
        code = await_deletion(volume, response);
    print_outcome(volume, response);
    return code;
}
