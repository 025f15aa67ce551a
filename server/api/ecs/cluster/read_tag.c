/* TagResource, UntagResource, ListTagsForResource. */
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/tagged.h"
#include "server/api/kit/tag_list.h"
#include "server/api/render.h"

/* ECS's response is empty. */
int render_tag_resource(struct render *render)
{
    (void)render;
    return 0;
}

int render_untag_resource(struct render *render)
{
    (void)render;
    return 0;
}

int render_list_tags_for_resource(struct render *render)
{
    const Ecs__ListTagsForResourceRequest *request = render->request;
    scope(arn_resource_fini) struct arn_resource resource = {0};
    scope(tagged_fini) struct tagged tagged = {0};
    int r = arn_parse_resource(request->resource_arn, &resource);

    if (r == 0)
        r = tagged_find(render->txn, &resource, &tagged);
    if (r > 0 && resource.kind == ARN_CLUSTER)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                             "Cluster not found.");
    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "The specified resource was not found.");
    if (r < 0)
        return err_up(r);
    tags_move(render->response, tagged.holder);
    return 0;
}
