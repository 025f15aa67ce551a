#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_phase.h"

int render_task_by_id(struct render *render, const State__Cluster *cluster, const char *id,
                      bool tags, Ecs__Task **out)
{
    scope(task_record_free) State__Task *task = NULL;
    uint64_t seq = 0;
    int r = TABLE_ABSENT;

    if (id_is_valid(id))
        r = table_task_seq(render->txn, id, &seq);
    if (r == 0)
        r = table_task(render->txn, seq, &task);
    if (r == 0 && task->cluster_seq == cluster->seq)
        r = render_task(render, cluster->name, seq, tags, out);
    return r < 0 ? err_up(r) : 0;
}

/* ---- ECS RunTask, StartTask: the started tasks and the failures */

static int add_started(struct render *render, const State__Cluster *cluster,
                       Ecs__RunTaskResponse *response)
{
    const Command__CommandResult *result = render->result;

    for (size_t i = 0; i < result->n_task_ids; i++) {
        Ecs__Task *task = NULL;
        int r = render_task_by_id(render, cluster, result->task_ids[i], true, &task);

        if (r < 0)
            return err_up(r);
        if (task)
            ADD(response, tasks, task);
    }
    return 0;
}

static void add_failures(const Command__CommandResult *result, Ecs__RunTaskResponse *response)
{
    for (size_t i = 0; i < result->n_failures; i++) {
        const Ecs__Failure *from = result->failures[i];
        Ecs__Failure *failure = render_failure(mem_string(from->arn), from->reason);

        failure->detail = mem_string(from->detail);
        ADD(response, failures, failure);
    }
}

static int render_started(struct render *render, const char *requested_cluster,
                          Ecs__RunTaskResponse *response)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = render_cluster(render, requested_cluster, &cluster);

    if (r == 0)
        r = add_started(render, cluster, response);
    if (r == 0)
        add_failures(render->result, response);
    return render_up(r);
}

int render_run_task(struct render *render)
{
    const Ecs__RunTaskRequest *request = render->request;

    return render_started(render, request->cluster, render->response);
}

int render_start_task(struct render *render)
{
    const Ecs__StartTaskRequest *request = render->request;
    Ecs__StartTaskResponse *response = render->response;
    Ecs__RunTaskResponse started = ECS__RUN_TASK_RESPONSE__INIT;
    int r = render_started(render, request->cluster, &started);

    MOVE_LIST(response, tasks, &started, tasks);
    MOVE_LIST(response, failures, &started, failures);
    return render_up(r);
}

/* ---- ECS StopTask */

int render_stop_task(struct render *render)
{
    const Ecs__StopTaskRequest *request = render->request;
    Ecs__StopTaskResponse *response = render->response;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    char *id = NULL;
    int r = render_cluster(render, request->cluster, &cluster);

    if (r != 0)
        return render_up(r);
    if (arn_parse_member(request->task, "task", &id) == 0)
        r = render_task_by_id(render, cluster, id, true, &response->task);
    if (r == 0 && !response->task)
        r = render_gone(render);
    free(id);
    return render_up(r);
}

/* ---- ECS DescribeTasks */

static bool tags_requested(const Ecs__DescribeTasksRequest *request)
{
    for (size_t i = 0; i < request->n_include; i++) {
        if (request->include[i] == ECS__TASK_FIELD__VALUE__TAGS)
            return true;
    }
    return false;
}

static int describe_task(struct render *render, const State__Cluster *cluster,
                         const char *requested, bool tags)
{
    Ecs__DescribeTasksResponse *response = render->response;
    Ecs__Task *task = NULL;
    char *id = NULL;
    int r;

    if (arn_parse_member(requested, "task", &id) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid task: '%s'.", requested);
    r = render_task_by_id(render, cluster, id, tags, &task);
    if (task)
        ADD(response, tasks, task);
    else if (r == 0)
        ADD(response, failures,
            render_failure(arn_task(render->settings, cluster->name, id), "MISSING"));
    free(id);
    return err_up(r);
}

int render_describe_tasks(struct render *render)
{
    const Ecs__DescribeTasksRequest *request = render->request;
    bool tags = tags_requested(request);
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = render_cluster(render, request->cluster, &cluster);

    for (size_t i = 0; r == 0 && i < request->n_tasks; i++)
        r = describe_task(render, cluster, request->tasks[i], tags);
    return render_up(r);
}

/* ---- ECS ListTasks */

/* A page of tasks and the request's filters. */
struct tasks {
    struct page page;
    Ecs__ListTasksResponse *response;
    const Ecs__ListTasksRequest *request;
    const State__Cluster *cluster;
    bool stopped; /* The desired status to list. */
    uint64_t service_seq;
    uint64_t worker_seq;
};

static bool filter_matches(const char *requested, const char *actual)
{
    return !requested || strcmp(requested, actual) == 0;
}

static bool task_matches(const struct tasks *list, const State__Task *task)
{
    return task->cluster_seq == list->cluster->seq &&
           filter_matches(list->request->family, task->family) &&
           filter_matches(list->request->started_by, task->started_by) &&
           (!list->service_seq || task->service_seq == list->service_seq) &&
           (!list->worker_seq || task->worker_seq == list->worker_seq);
}

static int check_launch_type(const struct tasks *list, struct txn *txn, const State__Task *task,
                             bool *out)
{
    const Ecs__ListTasksRequest *request = list->request;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r;

    *out = true;
    if (!request->has_launch_type)
        return 0;
    r = table_worker(txn, task->worker_seq, &worker);
    *out = worker && request->launch_type == render_launch_type(task, worker);
    return r < 0 ? err_up(r) : 0;
}

static int list_task(void *context, struct txn *txn, uint64_t seq)
{
    struct tasks *list = context;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    bool matches = false;
    int r;

    if (!page_visit(&list->page, key_number(seq), list->response->n_task_arns))
        return WALK_STOP;
    r = table_task(txn, seq, &task);
    if (r == 0 && task_matches(list, task))
        r = check_launch_type(list, txn, task, &matches);
    if (r == 0 && matches)
        r = table_task_status(txn, seq, &status);
    if (r == 0 && status && task_is_wanted(status) != list->stopped)
        ADD(list->response, task_arns,
            arn_task(list->page.render->settings, list->cluster->name, task->id));
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

static int find_service(struct render *render, struct tasks *list)
{
    scope(service_record_free) State__Service *service = NULL;
    char *name = NULL;
    int r = TABLE_ABSENT;

    if (!list->request->service_name)
        return 0;
    if (arn_parse_member(list->request->service_name, "service", &name) == 0)
        r = table_service_by_name(render->txn, list->cluster->seq, name, &service);
    free(name);
    if (r == TABLE_ABSENT)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND,
                             "Service not found.");
    if (r < 0)
        return err_up(r);
    list->service_seq = service->seq;
    return 0;
}

static int find_worker(struct render *render, struct tasks *list)
{
    const char *requested = list->request->container_instance;
    char *id = NULL;
    int r = TABLE_ABSENT;

    if (!requested)
        return 0;
    if (arn_parse_member(requested, "container-instance", &id) == 0 && id_is_valid(id))
        r = table_worker_seq(render->txn, id, &list->worker_seq);
    free(id);
    if (r == TABLE_ABSENT)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Referenced container instance '%s' not found.", requested);
    return err_up(r);
}

/* Walk the narrowest index. All indexes are ordered by sequence number, so a page token is valid
 * for any of them. The worker index omits STOPPED tasks. */
static int walk_tasks(struct render *render, struct tasks *list)
{
    uint64_t after = page_after_number(&list->page);

    if (list->service_seq)
        return table_tasks_of_service(render->txn, list->service_seq, after, list_task, list);
    if (list->worker_seq && !list->stopped)
        return table_tasks_of_worker(render->txn, list->worker_seq, after, list_task, list);
    return table_tasks_of_cluster(render->txn, list->cluster->seq, list->stopped, after, list_task,
                                  list);
}

/* Return whether any task can match. In ECS no task has the desired status PENDING. */
static bool can_match(const Ecs__ListTasksRequest *request)
{
    return !(request->has_desired_status &&
             request->desired_status == ECS__DESIRED_STATUS__VALUE__PENDING);
}

static int list_tasks(struct render *render, const State__Cluster *cluster)
{
    const Ecs__ListTasksRequest *request = render->request;
    Ecs__ListTasksResponse *response = render->response;
    struct tasks list = {.response = response,
                         .request = request,
                         .cluster = cluster,
                         .stopped = request->has_desired_status &&
                                    request->desired_status == ECS__DESIRED_STATUS__VALUE__STOPPED};
    int r = find_service(render, &list);

    if (r == 0)
        r = find_worker(render, &list);
    if (r == 0)
        r = ecs_page_open(&list.page, render, "ListTasks", cluster->seq, request->next_token,
                          PAGE_SIZE_OR(request, LIMIT_PAGE));
    if (r != 0)
        return render_up(r);
    if (can_match(request))
        r = walk_tasks(render, &list);
    return r != 0 ? render_up(r) : page_end(&list.page, &response->next_token);
}

int render_list_tasks(struct render *render)
{
    const Ecs__ListTasksRequest *request = render->request;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = render_cluster(render, request->cluster, &cluster);

    if (r == 0)
        r = list_tasks(render, cluster);
    return render_up(r);
}
