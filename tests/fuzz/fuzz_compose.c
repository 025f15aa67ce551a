/* Any bytes as a compose file or an environment file must be refused with a message, or give a
 * model that can be printed and planned. */
#include "proto/codec/yaml_json.h"
#include "server/base/must.h"
#include "server/cli/compose/plan/plan.h"
#include "server/cli/compose/read/read.h"
#include "server/cli/compose/read/schema.h"
#include "server/cli/compose/read/variables.h"

/* The input must not choose files of this machine to read. */
static void drop_paths(json_t *value)
{
    json_object_del(value, "env_file");
    json_object_del(value, "file");
    foreach_member (member, value)
        drop_paths(member.value);
}

static void read_and_plan(struct project *project, const json_t *tree)
{
    scope(buffer_fini) struct buffer text = {0};
    scope(plan_fini) struct compose_plan plan = {0};

    schema_merge(project, "first", tree);
    schema_merge(project, "second", tree);
    drop_paths(project->model);
    if (!project_failed(project))
        model_complete(project, NULL);
    if (project_failed(project))
        return;
    model_print(project, true, &text);
    must(pool_keep(project, json_loads(buffer_text(&text), 0, NULL)));
    model_print(project, false, &text);
    json_object_clear(project->local);
    plan_init(&plan, project, false);
    plan_build(&plan, NULL);
    must(project_failed(project) || plan.service_count > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const char *text = len ? (const char *)data : "";
    json_auto_t *tree = yaml_read_tree((struct bytes){text, len}, NULL);
    scope(project_fini) struct project project = {0};

    project_init(&project);
    project.name = "fuzz";
    project.dir = "/nonexistent/fuzz";
    if (tree)
        read_and_plan(&project, tree);
    variables_parse(&project, ".env", pool_format(&project, "%.*s", (int)len, text), len % 7 == 0,
                    project.variables);
    return 0;
}
