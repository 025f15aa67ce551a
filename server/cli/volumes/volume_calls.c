#include "server/cli/volumes/volume_calls.h"

#include <signal.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/system/clock.h"

enum {
    POLL_INTERVAL_MS = 200,
    CALL_TIMEOUT_MS = 10000,
    SILENCE_NOTICE_MS = 5000,
    SILENCE_MAX_MS = 5 * 60 * 1000,
    STATUS_OK = 200,
};

void request_set_text(json_t *object, const char *key, const char *text)
{
    if (text)
        json_object_set_new(object, key, reply_string(text));
}

json_t *volume_request(const struct volume_ref *volume, const char *worker)
{
    json_t *request = json_object();

    request_set_text(request, "name", volume->name);
    request_set_text(request, "cluster", volume->cluster);
    request_set_text(request, "worker", worker);
    return request;
}

char *volume_command(const struct volume_ref *volume, const char *command)
{
    return mem_format("cais volumes %s %s%s%s%s", command, volume->name,
                      volume->cluster ? " --cluster " : "", volume->cluster ? volume->cluster : "",
                      contact_flags_text(volume->operate->contact));
}

/* ---- listing */

static int compare_member(const json_t *first, const json_t *second, const char *key)
{
    const char *a = reply_text(first, key), *b = reply_text(second, key);

    return strverscmp(a ? a : "", b ? b : "");
}

static int compare_volumes(const void *a, const void *b)
{
    const json_t *first = *(json_t *const *)a, *second = *(json_t *const *)b;
    int order = compare_member(first, second, "cluster");

    return order ? order : compare_member(first, second, "name");
}

/* The caller frees the result. */
static json_t *sorted(const json_t *volumes)
{
    size_t count = json_array_size(volumes);
    json_t **items = mem_zeroed(count + 1, sizeof(json_t *)), *out = json_array();

    for (size_t i = 0; i < count; i++)
        items[i] = json_array_get(volumes, i);
    qsort(items, count, sizeof(json_t *), compare_volumes);
    for (size_t i = 0; i < count; i++)
        json_array_append(out, items[i]);
    free(items);
    return out;
}

json_t *volumes_fetch(const char *program, const struct operate *operate, const char *cluster,
                      const char *worker)
{
    json_auto_t *volumes = json_array(), *page = NULL;

    do {
        json_t *request = json_object();

        request_set_text(request, "cluster", cluster);
        request_set_text(request, "worker", worker);
        request_set_text(request, "nextToken", reply_text(page, "nextToken"));
        json_decref(page);
        page = operate_request(program, operate, "ListVolumes", request);
        json_array_extend(volumes, json_object_get(page, "volumes"));
    } while (reply_text(page, "nextToken"));
    return page ? sorted(volumes) : NULL;
}

/* ---- watching */

static sigset_t stop_signals(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    return set;
}

void volume_watch_catch_signals(void)
{
    const sigset_t set = stop_signals();

    sigprocmask(SIG_BLOCK, &set, NULL);
}

static bool pause_is_interrupted(void)
{
    const sigset_t set = stop_signals();

    return sigtimedwait(&set, NULL, &(struct timespec){0, POLL_INTERVAL_MS * 1000000L}) > 0;
}

enum poll_result { POLL_READ, POLL_NO_RESPONSE, POLL_REFUSED };

/* With POLL_READ, *out is the description, which the caller frees, or NULL if there is none. */
static enum poll_result poll_volume(const struct volume_ref *volume, json_t **out)
{
    json_auto_t *request = volume_request(volume, NULL), *body = NULL;
    struct client_response response = {0};
    int r = contact_call(volume->operate->contact, "Cais.DescribeVolume", request, CALL_TIMEOUT_MS,
                         &response);
    const char *error = reply_text(response.body, "__type");

    body = response.body;
    *out = json_incref(json_object_get(body, "volume"));
    if (r < 0 || client_is_transient(&response))
        return POLL_NO_RESPONSE;
    return response.status == STATUS_OK || text_equals(error, "ResourceNotFoundException")
               ? POLL_READ
               : POLL_REFUSED;
}

enum watch_end volume_watch(const struct volume_ref *volume,
                            bool (*is_done)(void *context, const json_t *described), void *context,
                            json_t **out)
{
    uint64_t read_ms = clock_steady_ms();
    bool is_silence_reported = false;

    do {
        json_auto_t *described = NULL;
        enum poll_result result = poll_volume(volume, &described);
        uint64_t silent_ms = clock_steady_ms() - read_ms;

        if (result == POLL_READ && is_done(context, described)) {
            *out = steal(described);
            return WATCH_DONE;
        }
        if (result == POLL_READ) {
            read_ms = clock_steady_ms();
            is_silence_reported = false;
        } else if (result == POLL_REFUSED || silent_ms > SILENCE_MAX_MS) {
            cli_failed(volume->program, "%s", contact_problem(volume->operate->contact));
            return WATCH_FAILED;
        } else if (silent_ms > SILENCE_NOTICE_MS && !is_silence_reported) {
            cli_failed(volume->program, "still waiting: %s",
                       contact_problem(volume->operate->contact));
            is_silence_reported = true;
        }
    } while (!pause_is_interrupted());
    return WATCH_INTERRUPTED;
}
