#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "server/worker/spec/spec.h"
#include "tests/unit/cases.h"
#include "tests/unit/worker_bench.h"

static Worker__Assignment *assignment;
static Ecs__RegisterTaskDefinitionRequest *definition;
static Supervise__Spec *spec;
static char *problem;
static uint32_t next_port;

static void set_up(void)
{
    char *id = mem_string("00000000000000000000000000000001");

    assignment = bench_assignment(id);
    free(id);
    definition = NULL;
    spec = NULL;
    problem = NULL;
    next_port = 61000;
}

static void tear_down(void)
{
    worker__assignment__free_unpacked(assignment, NULL);
    message_free(&definition->base);
    if (spec)
        supervise__spec__free_unpacked(spec, NULL);
    free(problem);
}

static uint32_t choose_port(void *context, bool udp)
{
    (void)context, (void)udp;
    return next_port ? next_port++ : 0;
}

static struct spec_source input(void)
{
    return (struct spec_source){
        .assignment = assignment,
        .definition = definition,
        .dir = "/d",
        .task_path = "/d/tasks/1",
        .address = "10.0.0.7",
        .zone = "us-east-1a",
        .choose_port = choose_port,
    };
}

static void build_spec(const char *text)
{
    struct spec_source in;

    definition = bench_definition(text);
    in = input();
    ck_assert_msg(spec_build(&in, &spec, &problem) == 0, "%s", problem);
}

static void override(const char *text)
{
    assignment->overrides =
        (Ecs__TaskOverride *)bench_message(&ecs__task_override__descriptor, text);
}

static const char *variable(size_t container, const char *name)
{
    const Supervise__Container *in = spec->containers[container];
    size_t len = strlen(name);

    for (size_t i = 0; i < in->n_environment; i++)
        if (!strncmp(in->environment[i], name, len) && in->environment[i][len] == '=')
            return in->environment[i] + len + 1;
    return "(unset)";
}

TEST(a_container_gets_its_identity_and_address_as_variables)
{
    static const struct {
        const char *name, *value;
    } expected[] = {
        {"HOST", "10.0.0.7"},
        {"PORT", "61000"},
        {"PORT_80", "61000"},
        {"PORT_443", "8443"},
        {"CAIS_TASK_ID", "00000000000000000000000000000001"},
        {"CAIS_TASK_ARN",
         "arn:aws:ecs:us-east-1:000000000000:task/default/00000000000000000000000000000001"},
        {"CAIS_CLUSTER", "default"},
        {"CAIS_SERVICE", "web"},
        {"CAIS_CONTAINER", "a"},
        {"CAIS_ZONE", "us-east-1a"},
        {"PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"},
        {"AWS_EXECUTION_ENV", "AWS_ECS_EC2"},
        {"AGENT_SECRET", "(unset)"},
        {"CAIS_MEMBER", "(unset)"},
    };

    ck_assert_int_eq(setenv("AGENT_SECRET", "x", 1), 0);
    build_spec("{'family':'x','containerDefinitions':[{'name':'a','image':'i','command':['true'],"
               "'portMappings':[{'containerPort':80},{'containerPort':443,'hostPort':8443}]}]}");
    for (size_t i = 0; i < sizeof expected / sizeof *expected; i++)
        ck_assert_str_eq(variable(0, expected[i].name), expected[i].value);
}

TEST(a_member_gets_its_number_and_its_own_volumes)
{
    assignment->member_name = mem_string("web-0");
    build_spec("{'family':'x','volumes':[{'name':'own','dockerVolumeConfiguration':{'scope':"
               "'shared'}},{'name':'tmp'}],'containerDefinitions':[{'name':'a','image':'i',"
               "'mountPoints':[{'sourceVolume':'own','containerPath':'/a'},"
               "{'sourceVolume':'tmp','containerPath':'/b'}]}]}");
    ck_assert_str_eq(variable(0, "CAIS_MEMBER"), "0");
    ck_assert_str_eq(variable(0, "HOSTNAME"), "web-0");
    ck_assert_str_eq(variable(0, "VOLUME_own"), "/d/volumes/own.web-0");
    ck_assert_str_eq(variable(0, "VOLUME_tmp"), "/d/tasks/1/volumes/tmp");
}

TEST(log_options_set_the_size_and_number_of_log_files)
{
    build_spec("{'family':'x','containerDefinitions':[{'name':'a','image':'i','logConfiguration':{"
               "'logDriver':'json-file','options':{'max-size':'2k','max-file':'7'}}},"
               "{'name':'b','image':'i'}]}");
    ck_assert_uint_eq(spec->containers[0]->log->max_bytes, 2048);
    ck_assert_uint_eq(spec->containers[0]->log->max_files, 7);
    ck_assert_uint_eq(spec->containers[1]->log->max_bytes, 10 << 20);
    ck_assert_uint_eq(spec->containers[1]->log->max_files, 3);
}

TEST(max_buffer_size_sets_the_log_size_for_awslogs)
{
    build_spec("{'family':'x','containerDefinitions':[{'name':'a','image':'i','logConfiguration':{"
               "'logDriver':'awslogs','options':{'max-buffer-size':'50m'}}},"
               "{'name':'b','image':'i','logConfiguration':{"
               "'logDriver':'json-file','options':{'max-buffer-size':'50m'}}}]}");
    ck_assert_uint_eq(spec->containers[0]->log->max_bytes, 25 << 20);
    ck_assert_uint_eq(spec->containers[0]->log->max_files, 3);
    ck_assert_uint_eq(spec->containers[1]->log->max_bytes, 10 << 20);
}

TEST(the_definition_wins_over_us_and_overrides_win_over_it)
{
    override("{'containerOverrides':[{'name':'a','environment':[{'name':'B','value':'3'},"
             "{'name':'C','value':'3'},{'name':'CAIS_TASK_ID','value':'me'}]}]}");
    build_spec(
        "{'family':'x','containerDefinitions':[{'name':'a','image':'i','environment':["
        "{'name':'PATH','value':'/p'},{'name':'A','value':'2'},{'name':'B','value':'2'}]}]}");
    ck_assert_str_eq(variable(0, "PATH"), "/p");
    ck_assert_str_eq(variable(0, "A"), "2");
    ck_assert_str_eq(variable(0, "B"), "3");
    ck_assert_str_eq(variable(0, "C"), "3");
    ck_assert_str_eq(variable(0, "CAIS_TASK_ID"), "00000000000000000000000000000001");
}

TEST(environment_files_rank_between_built_in_variables_and_the_definition)
{
    char dir[] = "/tmp/cais-compose-XXXXXX";
    char *file = mem_format("%s/a.env", mkdtemp(dir)), *other = mem_format("%s/b.env", dir);
    FILE *out = fopen(file, "w");
    struct spec_source in;

    fputs("HOST=file\nA=first\nB=file\nC=file\nCAIS_TASK_ID=me\n", out);
    fclose(out);
    out = fopen(other, "w");
    fputs("A=second\nD={\"k\":1}", out);
    fclose(out);
    override(
        "{'containerOverrides':[{'name':'a','environment':[{'name':'C','value':'override'}]}]}");
    definition = bench_definition("{'family':'x','containerDefinitions':[{'name':'a','image':'i',"
                                  "'environment':[{'name':'B','value':'definition'}],"
                                  "'environmentFiles':[{'type':'s3','value':'arn:aws:s3:::a.env'},"
                                  "{'type':'s3','value':'arn:aws:s3:::b.env'}],"
                                  "'secrets':[{'name':'S','valueFrom':'b.env'}]}]}");
    in = input();
    in.secrets.dir = in.environment_files = dir;
    ck_assert_msg(spec_build(&in, &spec, &problem) == 0, "%s", problem);
    ck_assert_str_eq(variable(0, "HOST"), "file");
    ck_assert_str_eq(variable(0, "A"), "first");
    ck_assert_str_eq(variable(0, "B"), "definition");
    ck_assert_str_eq(variable(0, "C"), "override");
    ck_assert_str_eq(variable(0, "D"), "{\"k\":1}");
    ck_assert_str_eq(variable(0, "S"), "A=second\nD={\"k\":1}");
    ck_assert_str_eq(variable(0, "CAIS_TASK_ID"), "00000000000000000000000000000001");
    unlink(file);
    unlink(other);
    rmdir(dir);
    free(file);
    free(other);
}

TEST(a_container_without_its_secret_is_refused)
{
    struct spec_source in;

    definition = bench_definition("{'family':'x','containerDefinitions':[{'name':'a','image':'i',"
                                  "'secrets':[{'name':'S','valueFrom':'db'}]}]}");
    in = input();
    ck_assert_int_eq(spec_build(&in, &spec, &problem), SPEC_UNAVAILABLE);
    ck_assert_str_eq(problem, "secret db: this worker has no secrets directory (--secrets)");
}

static void check_argv(size_t container, const char *expected)
{
    const Supervise__Container *in = spec->containers[container];
    struct buffer text = {0};

    for (size_t i = 0; i < in->n_argv; i++)
        buffer_append_format(&text, "%s%s", i ? " " : "", in->argv[i]);
    ck_assert_str_eq(buffer_text(&text), expected);
    buffer_fini(&text);
}

TEST(arguments_are_the_entry_point_and_the_command)
{
    override("{'containerOverrides':[{'name':'b','command':['new']}]}");
    build_spec("{'family':'x','containerDefinitions':["
               "{'name':'a','image':'i','entryPoint':['sh','-c'],'command':['one','two']},"
               "{'name':'b','image':'i','entryPoint':['run'],'command':['old','er']}]}");
    check_argv(0, "sh -c one two");
    check_argv(1, "run new");
}

TEST(omitted_members_have_ecs_s_defaults)
{
    build_spec("{'family':'x','containerDefinitions':[{'name':'a','image':'i'},{'name':'b','image':"
               "'i','essential':false,'stopTimeout':2,'workingDirectory':'/srv'}]}");
    ck_assert(spec->containers[0]->essential);
    ck_assert_uint_eq(spec->containers[0]->stop_timeout_ms, 30000);
    ck_assert_str_eq(spec->containers[0]->directory, "/d/tasks/1/work");
    ck_assert_ptr_null(spec->containers[0]->user);
    ck_assert(!spec->containers[1]->essential);
    ck_assert_uint_eq(spec->containers[1]->stop_timeout_ms, 2000);
    ck_assert_str_eq(spec->containers[1]->directory, "/srv");
}

TEST(bindings_carry_the_assigned_ports)
{
    build_spec("{'family':'x','containerDefinitions':[{'name':'a','image':'i','portMappings':["
               "{'containerPort':53,'hostPort':0,'protocol':'udp'},"
               "{'containerPort':80,'hostPort':8080}]}]}");
    ck_assert_uint_eq(spec->containers[0]->n_bindings, 2);
    ck_assert(spec->containers[0]->bindings[0]->udp);
    ck_assert_uint_eq(spec->containers[0]->bindings[0]->host_port, 61000);
    ck_assert_uint_eq(spec->containers[0]->bindings[0]->container_port, 53);
    ck_assert_str_eq(spec->containers[0]->bindings[1]->address, "10.0.0.7");
    ck_assert_uint_eq(spec->containers[0]->bindings[1]->host_port, 8080);
}

TEST(a_dependency_starts_before_its_dependent)
{
    build_spec("{'family':'x','containerDefinitions':["
               "{'name':'a','image':'i','dependsOn':[{'containerName':'c','condition':'SUCCESS'}]},"
               "{'name':'b','image':'i'},{'name':'c','image':'i','essential':false}]}");
    ck_assert_str_eq(spec->containers[0]->name, "b");
    ck_assert_str_eq(spec->containers[1]->name, "c");
    ck_assert_str_eq(spec->containers[2]->name, "a");
    ck_assert_uint_eq(spec->containers[2]->n_waits, 1);
    ck_assert_uint_eq(spec->containers[2]->waits[0]->container, 1);
    ck_assert_int_eq(spec->containers[2]->waits[0]->until, SUPERVISE__UNTIL__SUCCESS);
}

TEST(health_checks_are_commands_with_ecs_s_defaults)
{
    const Supervise__HealthCheck *check;

    build_spec(
        "{'family':'x','containerDefinitions':[{'name':'a','image':'i','healthCheck':{'command':"
        "['CMD-SHELL','exit 1'],'interval':7}},{'name':'b','image':'i','healthCheck':{'command':"
        "['CMD','curl','-f'],'startPeriod':2}},{'name':'c','image':'i'}]}");
    check = spec->containers[0]->health_check;
    ck_assert_uint_eq(check->n_argv, 3);
    ck_assert_str_eq(check->argv[0], "/bin/sh");
    ck_assert_str_eq(check->argv[2], "exit 1");
    ck_assert_uint_eq(check->interval_ms, 7000);
    ck_assert_uint_eq(check->timeout_ms, 5000);
    ck_assert_uint_eq(check->retries, 3);
    check = spec->containers[1]->health_check;
    ck_assert_uint_eq(check->n_argv, 2);
    ck_assert_str_eq(check->argv[0], "curl");
    ck_assert_uint_eq(check->interval_ms, 30000);
    ck_assert_uint_eq(check->start_period_ms, 2000);
    ck_assert_ptr_null(spec->containers[2]->health_check);
}

TEST(resource_limits_are_passed_on)
{
    build_spec("{'family':'x','containerDefinitions':[{'name':'a','image':'i','ulimits':["
               "{'name':'nofile','softLimit':100,'hardLimit':200},"
               "{'name':'core','softLimit':0,'hardLimit':-1}]}]}");
    ck_assert_uint_eq(spec->containers[0]->n_limits, 2);
    ck_assert_uint_eq(spec->containers[0]->limits[0]->resource, RLIMIT_NOFILE);
    ck_assert_uint_eq(spec->containers[0]->limits[0]->soft, 100);
    ck_assert_uint_eq(spec->containers[0]->limits[0]->hard, 200);
    ck_assert_uint_eq(spec->containers[0]->limits[1]->hard, RLIM_INFINITY);
}

/* ---- refusals */

static const struct {
    const char *why;
    const char *definition;
    const char *text;
} refusals[] = {
    {"the health of what has no health check",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','dependsOn':[{'containerName':"
     "'b','condition':'HEALTHY'}]},{'name':'b','image':'i'}]}",
     "container b has no health check"},
    {"a dependency that is not there",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','dependsOn':[{'containerName':"
     "'b','condition':'START'}]}]}",
     "there is no container b"},
    {"a circle",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','dependsOn':[{'containerName':"
     "'b','condition':'START'}]},{'name':'b','image':'i','dependsOn':[{'containerName':'a',"
     "'condition':'START'}]}]}",
     "wait for each other"},
    {"the same name twice",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i'},{'name':'a','image':'i'}]}",
     "two have the same name"},
    {"a name that would leave the directory",
     "{'family':'x','containerDefinitions':[{'name':'../a','image':'i'}]}", "valid name"},
    {"nothing to run", "{'family':'x','containerDefinitions':[]}", "0 containers"},
    {"an unknown user",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','user':'nobody-like-that'}]}",
     "there is no such user"},
    {"no port left",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','portMappings':["
     "{'containerPort':80}]}]}",
     "no dynamic host port is free"},
    {"what takes a container",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','hostname':'h'}]}",
     "needs a worker with cais.runtime=runc"},
};

TEST(an_unsupported_definition_is_refused_with_a_reason, .rows = ROWS(refusals))
{
    struct spec_source in;

    next_port = 0;
    definition = bench_definition(refusals[_i].definition);
    in = input();
    ck_assert_msg(spec_build(&in, &spec, &problem) == SPEC_REFUSED, "%s", refusals[_i].why);
    ck_assert_ptr_null(spec);
    ck_assert_msg(strstr(problem, refusals[_i].text) != NULL, "%s: %s", refusals[_i].why, problem);
}

/* ---- real containers */

static int spec_containers(const char *text)
{
    struct spec_source in;

    definition = bench_definition(text);
    in = input();
    in.runtime = "/bin/crun";
    in.cgroup_path = "/top";
    return spec_build(&in, &spec, &problem);
}

TEST(a_runtime_receives_the_definition_with_overrides_applied)
{
    const Ecs__ContainerDefinition *container;

    override("{'containerOverrides':[{'name':'a','command':['new'],'memory':9}]}");
    ck_assert_int_eq(spec_containers("{'family':'x','volumes':[{'name':'v'}],"
                                     "'containerDefinitions':[{'name':'a','image':'i','user':"
                                     "'of-the-image','command':['old'],'cpu':3,'memory':8,"
                                     "'portMappings':[{'containerPort':80}]}]}"),
                     0);
    container = spec->containers[0]->definition;
    ck_assert_str_eq(container->command[0], "new");
    ck_assert_int_eq(container->memory, 9);
    ck_assert_int_eq(container->cpu, 3);
    ck_assert_str_eq(variable(0, "CAIS_CONTAINER"), "a");
    ck_assert_str_eq(variable(0, "PATH"), "(unset)");
    ck_assert_str_eq(variable(0, "PORT"), "(unset)"); /* The image may set its own value. */
    ck_assert_uint_eq(spec->containers[0]->n_offered, 3);
    ck_assert_str_eq(spec->containers[0]->offered[0], "HOST=0.0.0.0");
    ck_assert_str_eq(spec->containers[0]->offered[1], "PORT=80");
    ck_assert_str_eq(spec->containers[0]->offered[2], "PORT_80=80");
    ck_assert_str_eq(spec->runtime, "/bin/crun");
    ck_assert_str_eq(spec->cgroup_path, "/top/cais-00000000000000000000000000000001");
    ck_assert_str_eq(spec->definition->volumes[0]->name, "v");
    ck_assert_uint_eq(spec->definition->n_container_definitions, 0);
}

static bool choose_gpu(void *context, uint32_t *out)
{
    uint32_t *next = context;

    *out = (*next)++;
    return *out < 3;
}

TEST(each_container_has_gpus_of_its_own)
{
    uint32_t next = 0;
    struct spec_source in;

    definition = bench_definition(
        "{'family':'x','containerDefinitions':[{'name':'a','image':'i','resourceRequirements':["
        "{'type':'GPU','value':'2'}]},{'name':'b','image':'i'},{'name':'c','image':'i',"
        "'resourceRequirements':[{'type':'GPU','value':'1'}]}]}");
    in = input();
    in.choose_gpu = choose_gpu;
    in.context = &next;
    ck_assert_int_eq(spec_build(&in, &spec, &problem), 0);
    ck_assert_str_eq(variable(0, "NVIDIA_VISIBLE_DEVICES"), "0,1");
    ck_assert_str_eq(variable(1, "NVIDIA_VISIBLE_DEVICES"), "(unset)");
    ck_assert_str_eq(variable(2, "NVIDIA_VISIBLE_DEVICES"), "2");
    supervise__spec__free_unpacked(spec, NULL);
    spec = NULL;
    ck_assert_int_eq(spec_build(&in, &spec, &problem), SPEC_REFUSED);
    ck_assert_ptr_nonnull(strstr(problem, "container a requires a GPU, and this worker has none"));
}

TEST(a_host_name_from_a_label_has_one_line)
{
    assignment->is_sole = true;
    build_spec("{'family':'x','containerDefinitions':["
               "{'name':'a','command':['true'],'dockerLabels':{'cais.hostname':'web'}},"
               "{'name':'b','command':['true'],'dockerLabels':{'cais.hostname':'web\\nmore'}}]}");
    ck_assert_pstr_eq(spec->containers[0]->definition->hostname, "web");
    ck_assert_pstr_eq(spec->containers[1]->definition->hostname, NULL);
}

TEST(an_image_is_what_its_deployment_has)
{
    State__ImageDigest a = STATE__IMAGE_DIGEST__INIT, b = a, *known[] = {&a, &b};

    a.container = "a";
    b.container = "b";
    a.digest = b.digest = "sha256:1";
    assignment->images = mem_copy(known, sizeof known);
    assignment->n_images = 2;
    ck_assert_int_eq(spec_containers("{'family':'x','containerDefinitions':["
                                     "{'name':'a','image':'i'},{'name':'c','image':'i'},"
                                     "{'name':'b','image':'i','versionConsistency':"
                                     "'disabled'}]}"),
                     0);
    assignment->n_images = 0; /* The assignment does not own the images. */
    ck_assert_str_eq(spec->containers[0]->image_digest, "sha256:1");
    ck_assert_str_eq(spec->containers[1]->image_digest, "");
    ck_assert_str_eq(spec->containers[2]->image_digest, "");
}

TEST(a_linking_container_starts_after_the_linked_one)
{
    ck_assert_int_eq(spec_containers("{'family':'x','containerDefinitions':[{'name':'a',"
                                     "'image':'i','links':['b:store']},"
                                     "{'name':'b','image':'i'}]}"),
                     0);
    ck_assert_str_eq(spec->containers[0]->name, "b");
    ck_assert_str_eq(spec->containers[1]->name, "a");
    ck_assert_uint_eq(spec->containers[1]->n_waits, 1);
    ck_assert_uint_eq(spec->containers[1]->waits[0]->container, 0);
    ck_assert_int_eq(spec->containers[1]->waits[0]->until, SUPERVISE__UNTIL__STARTED);
}

TEST(a_link_to_nowhere_is_refused)
{
    ck_assert_int_eq(spec_containers("{'family':'x','containerDefinitions':[{'name':'a',"
                                     "'image':'i','links':['b:store']}]}"),
                     SPEC_REFUSED);
    ck_assert_str_eq(problem, "links: there is no container b");
}

static const struct {
    const char *labels;
    bool is_off_in_cluster;
    size_t count;
} listening[] = {
    {"", false, 3},
    {"", true, 0},
    {"'cais.listen-variables':'off'", false, 0},
    {"'cais.listen-variables':'on'", true, 3},
};

TEST(host_and_port_are_switched_by_the_label_or_else_the_cluster, .rows = ROWS(listening))
{
    scope(text_free) char *text =
        mem_format("{'family':'x','containerDefinitions':[{'name':'a','image':'i',"
                   "'portMappings':[{'containerPort':80}],'dockerLabels':{%s}}]}",
                   listening[_i].labels);

    assignment->no_listen_variables = listening[_i].is_off_in_cluster;
    ck_assert_int_eq(spec_containers(text), 0);
    ck_assert_uint_eq(spec->containers[0]->n_offered, listening[_i].count);
}

TEST(unlimited_open_files_are_as_many_as_the_worker_has)
{
    struct rlimit own;

    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &own), 0);
    ck_assert_int_eq(
        spec_containers("{'family':'x','containerDefinitions':[{'name':'a','image':'i',"
                        "'ulimits':[{'name':'nofile','softLimit':-1,'hardLimit':-1}]}]}"),
        0);
    ck_assert_uint_eq(spec->containers[0]->limits[0]->soft, own.rlim_max);
    ck_assert_int_eq(spec->containers[0]->definition->ulimits[0]->hard_limit, (int)own.rlim_max);
}

TEST(privileges_are_the_worker_s_to_give)
{
    ck_assert_int_eq(spec_containers("{'family':'x','containerDefinitions':[{'name':'a',"
                                     "'image':'i','privileged':true}]}"),
                     SPEC_REFUSED);
    ck_assert_ptr_nonnull(strstr(problem, "container a is privileged"));
}

/* ---- limits of the task */

static const struct {
    const char *why;
    const char *definition;
    const char *override;
    struct cgroup_limits limits;
} limits[] = {
    {"nothing is said, and who reserves some cpu gets more",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i'}]}",
     NULL,
     {0, 2, 0}},
    {"0 says nothing either",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','cpu':0}]}",
     NULL,
     {0, 2, 0}},
    {"the containers' cpu is a share, their memory adds up",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','cpu':100,'memory':8},"
     "{'name':'b','image':'i','cpu':28,'memory':4}]}",
     NULL,
     {0, 128, 12 << 20}},
    {"one container without a limit leaves the task without",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','memory':8},"
     "{'name':'b','image':'i','memoryReservation':4}]}",
     NULL,
     {0, 2, 0}},
    {"the task's own are hard",
     "{'family':'x','cpu':'512','memory':'64','containerDefinitions':[{'name':'a','image':'i',"
     "'cpu':100,'memory':8}]}",
     NULL,
     {512, 512, 64 << 20}},
    {"overrides of the task",
     "{'family':'x','cpu':'512','memory':'64','containerDefinitions':[{'name':'a','image':'i'}]}",
     "{'cpu':'256','memory':'32'}",
     {256, 256, 32 << 20}},
    {"overrides of a container",
     "{'family':'x','containerDefinitions':[{'name':'a','image':'i','cpu':100,'memory':8}]}",
     "{'containerOverrides':[{'name':'a','cpu':7,'memory':9}]}",
     {0, 7, 9 << 20}},
};

TEST(the_task_is_limited_as_a_whole, .rows = ROWS(limits))
{
    struct cgroup_limits got;
    struct spec_source in;

    if (limits[_i].override)
        override(limits[_i].override);
    definition = bench_definition(limits[_i].definition);
    in = input();
    spec_limits(&in, &got);
    ck_assert_msg(got.cpu == limits[_i].limits.cpu, "%s: cpu %u", limits[_i].why, got.cpu);
    ck_assert_msg(got.cpu_weight == limits[_i].limits.cpu_weight, "%s: weight %u", limits[_i].why,
                  got.cpu_weight);
    ck_assert_msg(got.memory_bytes == limits[_i].limits.memory_bytes, "%s: memory %lu",
                  limits[_i].why, got.memory_bytes);
}

TEST(without_control_groups_memory_is_limited_for_each_process)
{
    struct spec_source in;

    definition = bench_definition("{'family':'x','memory':'64','containerDefinitions':["
                                  "{'name':'a','image':'i','memory':8},{'name':'b','image':'i'}]}");
    in = input();
    in.memory_by_rlimit = true;
    ck_assert_int_eq(spec_build(&in, &spec, &problem), 0);
    ck_assert_uint_eq(spec->containers[0]->limits[0]->resource, RLIMIT_DATA);
    ck_assert_uint_eq(spec->containers[0]->limits[0]->hard, 8 << 20);
    ck_assert_uint_eq(spec->containers[1]->limits[0]->hard, 64 << 20);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
