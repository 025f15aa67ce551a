#include "server/manager/planning/task_needs.h"
#include "tests/unit/cases.h"
#include "tests/unit/worker_bench.h"

static const struct {
    const char *why, *rest, *platform;
} cases[] = {
    {"plain processes run anywhere", "", NULL},
    {"what the processor must be", ",'runtimePlatform':{'cpuArchitecture':'ARM64'}",
     "(attribute:ecs.cpu-architecture !exists || attribute:ecs.cpu-architecture == arm64)"},
    {"volumes take who knows them", ",'volumes':[{'name':'v'}]", "attribute:cais.volumes exists"},
    {"those for reading alone take containers",
     ",'volumes':[{'name':'v'}],'containerDefinitions':[{'name':'a','mountPoints':[{"
     "'sourceVolume':'v','containerPath':'/v','readOnly':true}]}]",
     "attribute:cais.runtime == runc"},
    {"processes of the task's own, too", ",'pidMode':'task'", "attribute:cais.runtime == runc"},
    {"and memory", ",'ipcMode':'none'", "attribute:cais.runtime == runc"},
    {"the machine's take a worker that allows them", ",'pidMode':'host'",
     "(attribute:cais.allow-host-namespaces !exists || "
     "attribute:cais.allow-host-namespaces.pid exists)"},
    {"both", ",'runtimePlatform':{'cpuArchitecture':'X86_64'},'volumes':[{'name':'v'}]",
     "(attribute:ecs.cpu-architecture !exists || attribute:ecs.cpu-architecture == x86_64) && "
     "attribute:cais.volumes exists"},
    {"a container may ask for more",
     ",'containerDefinitions':[{'name':'a'},{'name':'b','privileged':true}]",
     "attribute:cais.runtime == runc && attribute:cais.privileged == true"},
    {"a log router takes a worker that knows FireLens",
     ",'containerDefinitions':[{'name':'a','firelensConfiguration':{'type':'fluentbit'}}]",
     "attribute:ecs.capability.firelens.fluentbit exists"},
    {"and can fetch its file",
     ",'containerDefinitions':[{'name':'a','firelensConfiguration':{'type':'fluentd','options':{"
     "'config-file-type':'s3','config-file-value':'arn:aws:s3:::b/c'}}}]",
     "attribute:ecs.capability.firelens.fluentd exists && "
     "attribute:ecs.capability.env-files.s3 exists"},
};

TEST(a_member_with_a_channel_needs_a_worker_that_provides_it)
{
    State__TaskDefinition definition = STATE__TASK_DEFINITION__INIT;
    struct task_needs needs;

    definition.spec = bench_definition("{'family':'f'}");
    task_needs_init(&needs, &definition, &(struct task_rules){.uses_channel = true});
    ck_assert_str_eq(needs.rules.platform, "attribute:cais.channel exists");
    task_needs_fini(&needs);
    message_free(&definition.spec->base);
}

TEST(a_task_goes_where_it_can_be_run, .rows = ROWS(cases))
{
    char *text = mem_format("{'family':'f'%s}", cases[_i].rest);
    State__TaskDefinition definition = STATE__TASK_DEFINITION__INIT;
    const struct task_rules none = {0};
    struct task_needs needs;

    definition.spec = bench_definition(text);
    task_needs_init(&needs, &definition, &none);
    if (cases[_i].platform)
        ck_assert_str_eq(needs.rules.platform, cases[_i].platform);
    else
        ck_assert_ptr_null(needs.rules.platform);
    task_needs_fini(&needs);
    message_free(&definition.spec->base);
    free(text);
}
