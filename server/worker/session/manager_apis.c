#include "server/worker/session/manager_apis.h"

#include <stdlib.h>
#include <string.h>

#include "proto/worker.pb-c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/worker/network/manager_ports.h"
#include "server/worker/network/network.h"

static void log_failure(int r)
{
    log_error("network.open_to_apis error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
}

/* ---- in the thread pool */

struct refresh_job {
    uv_work_t work;
    char *dir;
};

static void refresh(uv_work_t *work)
{
    struct refresh_job *refresh_job = work->data;
    int r = network_refresh(refresh_job->dir);

    if (r < 0) /* Log here, because the error trace belongs to this thread. */
        log_failure(r);
}

static void on_refresh_done(uv_work_t *work, int status)
{
    struct refresh_job *refresh_job = work->data;

    (void)status;
    free(refresh_job->dir);
    free(refresh_job);
}

/* ---- in the loop thread */

/* Both lists are empty if the reply has none. */
struct addresses {
    char **apis;
    size_t api_count;
    Network__Listener **ports;
    size_t port_count;
};

static struct addresses addresses_of(const struct manager_reply *reply)
{
    const Worker__RegisterResponse *registered = (const Worker__RegisterResponse *)reply->response;
    const Worker__PullResponse *pulled = (const Worker__PullResponse *)reply->response;

    if (reply->response && reply->call == LINK_REGISTER)
        return (struct addresses){registered->apis, registered->n_apis, registered->manager_ports,
                                  registered->n_manager_ports};
    if (reply->response && reply->call == LINK_PULL)
        return (struct addresses){pulled->apis, pulled->n_apis, pulled->manager_ports,
                                  pulled->n_manager_ports};
    return (struct addresses){0};
}

void manager_apis_update(uv_loop_t *loop, const char *dir, const struct manager_reply *reply)
{
    const struct addresses sent = addresses_of(reply);
    struct refresh_job *refresh_job;
    int r = sent.port_count ? manager_ports_save(dir, sent.ports, sent.port_count) : 0;

    if (r < 0)
        log_failure(r);
    r = sent.api_count ? network_block_addresses(dir, sent.apis, sent.api_count) : NETWORK_SAME;
    if (r < 0)
        log_failure(r);
    if (r != 0)
        return;
    refresh_job = mem_new(struct refresh_job);
    refresh_job->dir = mem_string(dir);
    refresh_job->work.data = refresh_job;
    uv_queue_work(loop, &refresh_job->work, refresh, on_refresh_done);
}
