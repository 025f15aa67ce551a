#include "proto/operator.pb-c.h"
#include "server/api/operator/console/api.h"
#include "server/api/operator/sessions.h"

/* The lines need the same permissions as when a session reads them. */
int access_get_task_output(struct access *access)
{
    const Operator__GetTaskOutputRequest *request = (const void *)access->request;
    int r = 0;

    for (size_t i = 0; i < request->n_tasks && r == 0; i++)
        r = access_task_logs(access, request->tasks[i]->task, "");
    return err_up(r);
}
