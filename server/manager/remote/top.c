#include "server/manager/remote/top.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/remote/service_tasks.h"
#include "server/net/grpc/frame.h"

enum { LINES = 1000 };

struct remote_top {
    struct remote_top_config config;
    uv_work_t work;
    Ask__Question *question;
    struct buffer frames;
    int r;
};

/* Split the response into frames of at most LINES lines. */
static void pack(const Ask__Usages *usages, struct buffer *out)
{
    size_t at = 0;

    do {
        Ask__Frame frame = ASK__FRAME__INIT;
        Ask__Usages some = *usages;

        some.lines = usages->lines + at;
        some.n_lines = usages->n_lines - at < LINES ? usages->n_lines - at : LINES;
        at += some.n_lines;
        some.more = at < usages->n_lines;
        frame.body_case = ASK__FRAME__BODY_USAGES;
        frame.usages = &some;
        ask__frame__pack(&frame, frame_open(out, ask__frame__get_packed_size(&frame)));
    } while (at < usages->n_lines);
}

/* ---- unknown names */

struct search {
    struct txn *txn;
    const Ask__Question *question;
    bool found;
};

static int search_cluster(void *context, const State__Cluster *cluster)
{
    scope(service_record_free) State__Service *service = NULL;
    struct search *search = context;
    const char *cluster_name = search->question->cluster;
    int r;

    if (search->found || (*cluster_name && strcmp(cluster_name, cluster->name) != 0))
        return 0;
    r = table_service_by_name(search->txn, cluster->seq, search->question->task, &service);
    search->found = r == 0;
    return r < 0 ? err_up(r) : 0;
}

/* Return whether the service exists, although no worker has reported its tasks. */
static bool is_service(struct env *env, const Ask__Question *question)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct search search = {.question = question};

    if (read_stale(env, &txn) < 0)
        return true;
    search.txn = txn;
    return table_clusters(txn, 0, search_cluster, &search) < 0 || search.found;
}

static void pack_not_found(const Ask__Question *question, struct buffer *out)
{
    scope(text_free) char *problem =
        mem_format("there is no service %s, and no task of that family is running", question->task);
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__End end = ASK__END__INIT;

    end.problem = problem;
    frame.body_case = ASK__FRAME__BODY_END;
    frame.end = &end;
    ask__frame__pack(&frame, frame_open(out, ask__frame__get_packed_size(&frame)));
}

/* ---- on a pool thread */

static int list_service_tasks(struct remote_top *top)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    int r = remote_tasks(top->config.env, top->question, &frame.tasks);

    if (r != 0)
        return r > 0 ? REMOTE_TOP_NONE : err_up(r);
    frame.body_case = ASK__FRAME__BODY_TASKS;
    ask__frame__pack(&frame, frame_open(&top->frames, ask__frame__get_packed_size(&frame)));
    ask__tasks__free_unpacked(frame.tasks, NULL);
    return 0;
}

static void run_job(uv_work_t *work)
{
    struct remote_top *top = work->data;
    Ask__Usages *usages;

    if (top->question->what_case == ASK__QUESTION__WHAT_LOGS) {
        top->r = list_service_tasks(top);
        return;
    }
    top->r =
        usages_top(top->config.usages, top->config.env, top->question, top->config.now_ms, &usages);
    if (top->r < 0)
        return;
    if (usages->tasks == 0 && *top->question->task && !is_service(top->config.env, top->question))
        pack_not_found(top->question, &top->frames);
    else
        pack(usages, &top->frames);
    ask__usages__free_unpacked(usages, NULL);
}

static void on_job_done(uv_work_t *work, int status)
{
    struct remote_top *top = work->data;

    (void)status;
    if (top->config.found)
        top->config.found(top->config.context, top->r,
                          (struct bytes){top->frames.base, top->frames.len});
    buffer_fini(&top->frames);
    ask__question__free_unpacked(top->question, NULL);
    free(top);
}

struct remote_top *remote_top_begin(const struct remote_top_config *config)
{
    struct remote_top *top = mem_new(struct remote_top);

    top->config = *config;
    top->question = (Ask__Question *)message_copy(&config->question->base);
    top->work.data = top;
    must_succeed(uv_queue_work(config->loop, &top->work, run_job, on_job_done));
    return top;
}

void remote_top_cancel(struct remote_top *top)
{
    top->config.found = NULL;
}
