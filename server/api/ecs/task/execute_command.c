/* ECS ExecuteCommand. On AWS it opens a Systems Manager session, for which the `aws` CLI starts a
 * plugin. */
#include <stdlib.h>

#include "proto/arn/arn.h"
#include "server/api/ecs/api.h"
#include "server/api/render.h"

/* Refuse the request and suggest the equivalent `cais exec`. The command is repeated as typed,
 * because a shell splits both the same way. */
int render_execute_command(struct render *render)
{
    const Ecs__ExecuteCommandRequest *request = render->request;
    scope(text_free) char *cluster = NULL;
    scope(text_free) char *task = NULL;

    if (arn_parse_cluster(request->cluster, &cluster) == ARN_MALFORMED ||
        arn_parse_member(request->task, "task", &task) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid cluster or task.");
    return render_refuse(render, COMMAND__ERROR_CODE__ERROR_CLIENT,
                         "Cais does not support ecs:ExecuteCommand, which needs AWS Systems "
                         "Manager. Use this instead: cais exec -C %s%s%s %s %.500s",
                         cluster, request->container ? " -c " : "",
                         request->container ? request->container : "", task, request->command);
}
