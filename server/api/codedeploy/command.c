/* Builds the ChangeCodeDeploy command from a request, on the leader. */
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "server/api/codedeploy/api.h"
#include "server/api/codedeploy/app_spec.h"
#include "server/api/codedeploy/names.h"

/* Generate "d-" followed by nine upper-case letters or digits. */
static char *new_deployment_id(struct rng *rng)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    char id[CODE_DEPLOYMENT_ID_CHARS + 1] = "d-";

    for (size_t i = 2; i < CODE_DEPLOYMENT_ID_CHARS; i++)
        id[i] = alphabet[rng_below(rng, sizeof alphabet - 1)];
    return mem_string(id);
}

/* Returns NULL only for a request that was not validated; apply then refuses it. */
static Command__AppSpec *read_spec(const Codedeploy__CreateDeploymentRequest *request)
{
    const Codedeploy__AppSpecContent *text =
        request->revision ? request->revision->app_spec_content : NULL;
    scope(text_free) char *problem = NULL;

    if (!text || !text->content)
        return NULL;
    return app_spec_read((struct bytes){text->content, strlen(text->content)}, &problem);
}

void build_change_code_deploy(Command__Command *out, const ProtobufCMessage *request,
                              struct rng *rng)
{
    Command__ChangeCodeDeploy *body;
    char id[37];

    command_wrap_request(out, request, rng);
    body = out->change_code_deploy;
    if (body->request_case == COMMAND__CHANGE_CODE_DEPLOY__REQUEST_CREATE_DEPLOYMENT) {
        body->id = new_deployment_id(rng);
        body->service_deployment_id = new_service_deployment_id(rng);
        body->app_spec = read_spec(body->create_deployment);
        return;
    }
    rng_uuid(rng, id);
    body->id = mem_string(id);
}
