/* Test FireLens from task definition to spec: validation, the router's configuration and the start
 * order. */
#include "server/base/rng.h"
#include "server/model/logs/firelens.h"
#include "server/worker/firelens/router_config.h"
#include "server/worker/spec/spec.h"
#include "tests/unit/validate_world.h"
#include "tests/unit/worker_bench.h"

#define ID "00000000000000000000000000000001"

#define CONTAINER(name, rest) "{'name':'" name "','image':'i','memory':64" rest "}"
#define ROUTER(type, options) ",'firelensConfiguration':{'type':'" type "','options':{" options "}}"
#define ROUTED(options, rest)                                                                      \
    ",'logConfiguration':{'logDriver':'awsfirelens','options':{" options "}" rest "}"
#define SECRET(name)      ",'secretOptions':[{'name':'" name "','valueFrom':'key'}]"
#define AFTER(name)       ",'dependsOn':[{'containerName':'" name "','condition':'START'}]"
#define TASK(rest, ...)   "{'family':'web'" rest ",'containerDefinitions':[" __VA_ARGS__ "]}"
#define PAIR(router, app) TASK("", CONTAINER("app", app) "," CONTAINER("router", router))
#define BIT               ROUTER("fluentbit", "")
#define FLUENTD           ROUTER("fluentd", "")

/* ---- what is refused */

static const struct {
    const char *definition, *problem;
} definitions[] = {
    {PAIR(BIT, ROUTED("", "")), NULL},
    {PAIR(BIT ROUTED("'Name':'null'", ""), ""), NULL},
    {PAIR(BIT, ROUTED("'exclude-pattern':'^a b','log-driver-buffer-limit':'0'", "")), NULL},
    {PAIR(BIT, ROUTED("'Name':'es','Tag_Key tags':'tags','max-size':'any'", "")), NULL},
    {PAIR(FLUENTD, ROUTED("'host':''", SECRET("@type"))), NULL},
    {PAIR("", ROUTED("", "")), "Log driver awsfirelens requires a container with a firelensConf"},
    {PAIR(BIT, FLUENTD), "Only one container of a task can have a firelensConfiguration."},
    {PAIR(",'firelensConfiguration':{}", ""), "firelensConfiguration has no type."},
    {PAIR(ROUTER("fluentd", "'a':'b'"), ""), "firelensConfiguration disallows option: a"},
    {PAIR(ROUTER("fluentd", "'enable-ecs-log-metadata':'no'"), ""),
     "Invalid FireLens option enable-ecs-log-metadata."},
    {PAIR(ROUTER("fluentd", "'config-file-type':'file'"), ""), "FireLens options config-file-type"},
    {PAIR(ROUTER("fluentd", "'config-file-type':'url','config-file-value':'/a'"), ""),
     "Invalid FireLens option config-file-type."},
    {PAIR(ROUTER("fluentd", "'config-file-type':'s3','config-file-value':'/a'"), ""),
     "Invalid FireLens option config-file-value. With s3"},
    {PAIR(ROUTER("fluentbit", "'config-file-type':'file','config-file-value':'/a\\n[INPUT]'"), ""),
     "Invalid FireLens option config-file-value. Its value must be one line"},
    {PAIR(BIT, ROUTED("'host':'a'", "")), "Log driver awsfirelens requires option Name:"},
    {PAIR(FLUENTD, ROUTED("'Name':'a'", "")), "Log driver awsfirelens requires option @type:"},
    {PAIR(BIT, ROUTED("'Name':' '", "")), "Invalid FireLens option Name. Its value is empty."},
    {PAIR(FLUENTD, ROUTED("'@type':'a','<buffer>':''", "")), "Invalid name of a FireLens option"},
    {PAIR(FLUENTD, ROUTED("'@type':'a','@include':'/b'", "")), "Invalid name of a FireLens option"},
    {PAIR(BIT, ROUTED("'Name':'a'", SECRET("a b"))), "Invalid name of a FireLens option"},
    {PAIR(BIT, ROUTED("", ",'secretOptions':[{'name':'Name'}]")), "Invalid secretOptions. Each"},
    {PAIR(BIT, ROUTED("", ",'secretOptions':[{'name':'Name','valueFrom':'a'},"
                          "{'name':'Name','valueFrom':'b'}]")),
     "Invalid secretOptions. Two have the name Name."},
    {PAIR(BIT, ROUTED("'log-driver-buffer-limit':'1m'", "")), "Invalid log option log-driver-buf"},
    {PAIR(BIT, ROUTED("'log-driver-buffer-limit':'536870913'", "")), "Invalid log option log-dri"},
};

TEST(a_configuration_that_a_router_cannot_use_is_refused, .rows = ROWS(definitions))
{
    assert_validation(TYPE(register_task_definition), definitions[_i].definition,
                      definitions[_i].problem ? CLIENT : FINE, definitions[_i].problem);
}

/* ---- the spec */

static void spec_free(Supervise__Spec *spec)
{
    supervise__spec__free_unpacked(spec, NULL);
}

SCOPED(Supervise__Spec *, spec_free);

/* Return the spec, which the caller frees, or NULL with *out_problem set. The managers supply one
 * secret and one file. */
static Supervise__Spec *try_spec(const char *text, const char *runtime, char **out_problem)
{
    Worker__Secret secret = WORKER__SECRET__INIT, file = WORKER__SECRET__INIT;
    Worker__Secret *const secrets[] = {&secret, &file};
    Worker__Assignment *assignment = bench_assignment(ID);
    Ecs__RegisterTaskDefinitionRequest *definition = bench_definition(text);
    Supervise__Spec *spec = NULL;

    secret.value_from = "key";
    secret.value = "hush\n[OUTPUT]";
    file.value_from = "arn:aws:s3:::b/extra.conf";
    file.value = "# mine\n";
    (void)spec_build(&(struct spec_source){.assignment = assignment,
                                           .definition = definition,
                                           .task_path = "/d/tasks/1",
                                           .address = "10.0.0.7",
                                           .zone = "a",
                                           .runtime = runtime,
                                           .cgroup_path = "/cais",
                                           .secrets.given = {secrets, 2}},
                     &spec, out_problem);
    message_free(&assignment->base);
    message_free(&definition->base);
    return spec;
}

static Supervise__Spec *spec_of(const char *text)
{
    char *problem = NULL;
    Supervise__Spec *spec = try_spec(text, "/usr/bin/crun", &problem);

    ck_assert_msg(spec, "%s", problem);
    return spec;
}

static bool has_variable(const Supervise__Container *container, const char *variable)
{
    for (size_t i = 0; i < container->n_environment; i++)
        if (strcmp(container->environment[i], variable) == 0)
            return true;
    return false;
}

TEST(fluent_bit_gets_the_sections_of_the_ecs_agent)
{
    scope(spec_free) Supervise__Spec *spec = spec_of(
        PAIR(ROUTER("fluentbit", "'config-file-type':'file','config-file-value':'/extra.conf'"),
             ROUTED("'Name':'http','Header':'a ${B}','include-pattern':'^ok','exclude-pattern':'x',"
                    "'log-driver-buffer-limit':'77','max-file':'9','token':'plain'",
                    SECRET("token"))));
    const Supervise__Container *router = spec->containers[0], *app = spec->containers[1];

    ck_assert_str_eq(
        router->router->configuration,
        "[INPUT]\n    Name forward\n    unix_path /var/run/fluent.sock\n    Mem_Buf_Limit 32MB\n\n"
        "[INPUT]\n    Name forward\n    Listen 0.0.0.0\n    Port 24224\n\n"
        "[INPUT]\n    Name tcp\n    Tag firelens-healthcheck\n    Listen 127.0.0.1\n"
        "    Port 8877\n\n"
        "[OUTPUT]\n    Name null\n    Match firelens-healthcheck\n\n"
        "[FILTER]\n    Name grep\n    Match app-firelens*\n    Regex log ^ok\n\n"
        "[FILTER]\n    Name grep\n    Match app-firelens*\n    Exclude log x\n\n"
        "[FILTER]\n    Name record_modifier\n    Match *\n    Record ecs_cluster default\n"
        "    Record ecs_task_arn arn:aws:ecs:us-east-1:000000000000:task/default/" ID "\n"
        "    Record ecs_task_definition web:1\n\n"
        "@INCLUDE /extra.conf\n\n"
        "[OUTPUT]\n    Name http\n    Match app-firelens*\n    Header a ${B}\n    max-file 9\n"
        "    token ${token_0}\n\n");
    ck_assert(has_variable(router, "token_0=hush\n[OUTPUT]"));
    ck_assert(!has_variable(app, "token_0=hush\n[OUTPUT]"));
    ck_assert_int_eq(app->log->driver, SUPERVISE__LOG_DRIVER__ROUTED);
    ck_assert_uint_eq(app->log->buffer_limit, 77);
    ck_assert_uint_eq(app->log->max_files, 3);
}

#define EXTRA "'config-file-type':'s3','config-file-value':'arn:aws:s3:::b/extra.conf'"

TEST(fluentd_gets_them_too)
{
    scope(spec_free) Supervise__Spec *spec = spec_of(TASK(
        ",'networkMode':'awsvpc'",
        CONTAINER("router", ROUTER("fluentd", EXTRA)) "," CONTAINER(
            "app", ROUTED("'@type':'s3','include-pattern':'/\\\\d/','path':'a # \\u0027b\\u0027',"
                          "'region':'\\\"#{ENV[\\u0027REGION\\u0027]}\\\"'",
                          SECRET("exclude-pattern")))));
    const Supervise__Container *router = spec->containers[0];

    ck_assert_str_eq(
        router->router->configuration,
        "<source>\n    @type unix\n    path /var/run/fluent.sock\n</source>\n\n"
        "<source>\n    @type forward\n    bind 127.0.0.1\n    port 24224\n</source>\n\n"
        "<filter app-firelens**>\n    @type grep\n    <regexp>\n        key log\n"
        "        pattern '/\\\\d/'\n    </regexp>\n</filter>\n\n"
        "<filter app-firelens**>\n    @type grep\n    <exclude>\n        key log\n"
        "        pattern \"#{ENV['exclude-pattern_1']}\"\n    </exclude>\n</filter>\n\n"
        "<filter **>\n    @type record_transformer\n    <record>\n        ecs_cluster default\n"
        "        ecs_task_arn arn:aws:ecs:us-east-1:000000000000:task/default/" ID "\n"
        "        ecs_task_definition web:1\n    </record>\n</filter>\n\n"
        "@include '/fluentd/etc/external.conf'\n\n"
        "<match app-firelens**>\n    @type 's3'\n    path 'a # \\'b\\''\n"
        "    region \"#{ENV['REGION']}\"\n</match>\n\n");
    ck_assert_str_eq(router->router->included, "# mine\n");
    ck_assert(has_variable(router, "FLUENT_UID=0"));
    ck_assert_uint_eq(spec->containers[1]->log->buffer_limit, 1048576);
}

TEST(without_a_network_metadata_and_options_there_is_only_the_socket)
{
    scope(spec_free) Supervise__Spec *spec =
        spec_of(TASK(",'networkMode':'host'",
                     CONTAINER("router", ROUTER("fluentd", "'enable-ecs-log-metadata':'false'")
                                             ROUTED("", ""))));

    ck_assert_str_eq(spec->containers[0]->router->configuration,
                     "<source>\n    @type unix\n    path /var/run/fluent.sock\n</source>\n\n");
    ck_assert_uint_eq(spec->containers[0]->n_waits, 0);
}

TEST(the_router_starts_before_all_that_send_to_it_and_that_it_does_not_need)
{
    scope(spec_free) Supervise__Spec *spec =
        spec_of(TASK("", CONTAINER("app", ROUTED("", "")) ","     /* Waits for the router. */
                     CONTAINER("router", BIT AFTER("second")) "," /* Needs the next two. */
                     CONTAINER("second", AFTER("first")) ","      /* Has another driver. */
                     CONTAINER("first", ROUTED("", ""))));
    static const char *const order[] = {"first", "second", "router", "app"};

    for (uint32_t i = 0; i < 4; i++) {
        ck_assert_str_eq(spec->containers[i]->name, order[i]);
        ck_assert_uint_eq(spec->containers[i]->n_waits, i > 0);
        ck_assert(i == 0 || spec->containers[i]->waits[0]->container == i - 1);
    }
}

static const struct {
    const char *definition, *runtime, *problem;
} unsupported[] = {
    {PAIR(BIT, ROUTED("", "")), NULL,
     "this worker runs tasks as plain processes, and the task definition needs a worker with "
     "ecs.capability.firelens.fluentbit"},
    {PAIR(BIT, ROUTED("", ",'secretOptions':[{'name':'Name','valueFrom':'other'}]")), "/crun",
     "secret other: this worker has no secrets directory (--secrets)"},
    {PAIR(ROUTER("fluentd", "'config-file-type':'s3','config-file-value':'arn:aws:s3:::b/c'"), ""),
     "/crun",
     "FireLens configuration b/c: this worker has no --environment-files directory, and the "
     "managers have no object store (cais manager --s3)"},
};

TEST(a_task_whose_router_is_unsupported_fails_with_a_reason, .rows = ROWS(unsupported))
{
    scope(text_free) char *problem = NULL;

    ck_assert_ptr_null(try_spec(unsupported[_i].definition, unsupported[_i].runtime, &problem));
    ck_assert_str_eq(problem, unsupported[_i].problem);
}

/* ---- option values cannot inject configuration */

static char *draw_text(struct rng *rng, unsigned odd_percent)
{
    static const char *const odd[] = {"\n", "\r", "\n[OUTPUT]\n", "</match>", "\t",   " ",
                                      "\"", "'",  "\\",           "#",        "#{1}", "[",
                                      "{",  "<",  "@include",     "@",        "\f",   "}",
                                      "$",  "ü",  "\"#{ENV['",    "']}\""};
    scope(buffer_fini) struct buffer text = {0};

    for (uint64_t count = rng_below(rng, 6); count > 0; count--)
        buffer_append_text(&text, rng_below(rng, 100) < odd_percent ? odd[rng_below(rng, ROWS(odd))]
                                                                    : "a");
    if (rng_below(rng, 20) == 0) {
        size_t len = 3700 + rng_below(rng, 500);

        memset(buffer_extend(&text, len), 'a', len);
    }
    return mem_string(buffer_text(&text));
}

/* Parse a single-quoted value as Fluentd does. Return a pointer to the text after it. */
static const char *unquote(const char *at, struct buffer *out)
{
    ck_assert(*at++ == '\'');
    for (; *at && *at != '\''; at++) {
        at += *at == '\\' && (at[1] == '\'' || at[1] == '\\');
        buffer_append(out, at, 1);
    }
    ck_assert(*at == '\'');
    return at + 1;
}

/* `line` is everything that the option added to the configuration. */
static void check_line(const char *line, const Ecs__MapEntry *option, bool fluentd)
{
    scope(text_free) char *prefix = mem_format("    %s ", option->key);
    scope(buffer_fini) struct buffer value = {0};
    const char *rest = line + strlen(prefix);

    ck_assert_msg(strncmp(line, prefix, strlen(prefix)) == 0, "%s", line);
    ck_assert_msg(!strpbrk(line, "\r\n\f") && !strchr("#[< \t", *option->key), "%s", line);
    if (!fluentd) {
        ck_assert(strlen(line) < 4095 && rest[strspn(rest, " \t")]);
        ck_assert_str_eq(rest, option->value);
    } else if (*rest == '"') { /* An environment variable. */
        ck_assert_uint_eq(strspn(rest + strlen("\"#{ENV['"), "a") + strlen("\"#{ENV['']}\""),
                          strlen(rest));
    } else {
        ck_assert(!strpbrk(option->key, " \t'\"") && strcmp(option->key, "@include") != 0);
        ck_assert_str_eq(unquote(rest, &value), "");
        ck_assert_str_eq(buffer_text(&value), option->value);
    }
}

TEST(an_option_is_refused_or_becomes_one_setting_with_its_value, .rows = 2)
{
    bool fluentd = _i;
    Ecs__RegisterTaskDefinitionRequest *definition =
        bench_definition(fluentd ? PAIR(FLUENTD, ROUTED("'@type':'null','k':'v'", ""))
                                 : PAIR(BIT, ROUTED("'Name':'null','k':'v'", "")));
    Ecs__MapEntry *option = definition->container_definitions[0]->log_configuration->options[1];
    Worker__Assignment *assignment = bench_assignment(ID);
    scope(text_free) char *plain = router_config_new(definition, assignment);
    size_t before = (size_t)(strstr(plain, "    k ") - plain);
    const char *after = strchr(plain + before, '\n');
    unsigned accepted = 0;
    struct rng rng;

    rng_seed(&rng, 1);
    for (int i = 0; i < 10000; i++) {
        scope(problem_free) Command__Problem *problem = NULL;
        scope(text_free) char *text = NULL;
        char *end;

        message_set_text(&option->key, draw_text(&rng, 20));
        message_set_text(&option->value, draw_text(&rng, 70));
        if (validate_request(&definition->base, &problem) != 0)
            continue;
        accepted++;
        text = router_config_new(definition, assignment);
        end = text + strlen(text) - strlen(after);
        ck_assert(strncmp(text, plain, before) == 0 && strcmp(end, after) == 0);
        *end = '\0';
        check_line(text + before, option, fluentd);
    }
    ck_assert_uint_gt(accepted, 2000);
    message_free(&assignment->base);
    message_free(&definition->base);
}
