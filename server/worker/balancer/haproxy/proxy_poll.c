#include "server/worker/balancer/haproxy/proxy_poll.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/worker/balancer/haproxy/master_request.h"

enum { OLD_TIMEOUT_MS = 200 };

struct proxy_poll {
    uv_loop_t *loop;
    char *dir;
    struct master_request *request;
    struct poll_result result;
    size_t next; /* The process to query: 0 is the serving worker, followed by the old ones. */
    proxy_poll_done *done;
    void *context;
};

static void free_poll(struct proxy_poll *polling)
{
    free(polling->result.rows);
    free(polling->result.traffic);
    free(polling->dir);
    free(polling);
}

static void finish(struct proxy_poll *polling, bool is_good)
{
    polling->done(polling->context, is_good ? &polling->result : NULL);
    free_poll(polling);
}

static pid_t process_of(const struct proxy_poll *polling)
{
    const struct processes *all = &polling->result.processes;

    return polling->next == 0 ? all->worker : all->old[polling->next - 1];
}

static void add_row(void *context, const struct server_row *row)
{
    struct proxy_poll *polling = context;
    struct poll_result *result = &polling->result;

    result->rows = mem_resize(result->rows, result->count + 1, sizeof *result->rows);
    result->rows[result->count++] = (struct polled_server){process_of(polling), *row};
}

static void add_traffic(void *context, const struct traffic_row *row)
{
    struct proxy_poll *polling = context;
    struct poll_result *result = &polling->result;

    result->traffic =
        mem_resize(result->traffic, result->traffic_count + 1, sizeof *result->traffic);
    result->traffic[result->traffic_count++] = (struct polled_traffic){process_of(polling), *row};
}

static void query_next(struct proxy_poll *polling);

/* An old process may have exited meanwhile. HAProxy then responds with an error, and the process
 * has no sessions left. */
static void on_stats(void *context, int r, const char *text)
{
    struct proxy_poll *polling = context;
    const struct stat_reader reader = {add_row, add_traffic, polling};
    bool is_read = r == 0 && stat_read(text, &reader);

    polling->request = NULL;
    polling->result.is_partial |= r < 0;
    if (!is_read && polling->next == 0) {
        finish(polling, false);
        return;
    }
    if (polling->next++ == 0)
        shape_read(text, polling->result.shape);
    query_next(polling);
}

static void query_next(struct proxy_poll *polling)
{
    scope(text_free) char *command = NULL;

    if (polling->next > polling->result.processes.old_count ||
        polling->result.processes.worker == 0) {
        finish(polling, true);
        return;
    }
    command =
        mem_format("@!%1$d show stat -1 7 -1\n@!%1$d show info\n@!%1$d show table " STATUS_TABLE,
                   process_of(polling));
    polling->request = master_request(polling->loop, polling->dir, command, on_stats, polling);
    if (polling->next > 0)
        master_request_set_timeout(polling->request, OLD_TIMEOUT_MS);
}

static void on_process_list(void *context, int r, const char *text)
{
    struct proxy_poll *polling = context;

    polling->request = NULL;
    if (r < 0 || !processes_read(text, &polling->result.processes))
        finish(polling, false);
    else
        query_next(polling);
}

struct proxy_poll *proxy_poll_start(uv_loop_t *loop, const char *dir, proxy_poll_done *done,
                                    void *context)
{
    struct proxy_poll *polling = mem_new(struct proxy_poll);

    polling->loop = loop;
    polling->dir = mem_string(dir);
    polling->done = done;
    polling->context = context;
    polling->request = master_request(loop, dir, "show proc", on_process_list, polling);
    return polling;
}

void proxy_poll_cancel(struct proxy_poll *polling)
{
    if (polling->request)
        master_request_cancel(polling->request);
    free_poll(polling);
}
