/* Tests for tasks' access to the host: the worker's check, the scheduler's query, and path
 * resolution. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/manager/planning/task_needs.h"
#include "server/model/task/attributes.h"
#include "server/model/task/channel.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/spec/spec.h"
#include "server/worker/volumes/host_volumes.h"
#include "server/worker/worker_options.h"
#include "tests/unit/cases.h"
#include "tests/unit/worker_bench.h"

#define CONTAINER(more) "'containerDefinitions':[{'name':'a','image':'i'},{'name':'b'," more "}]"
#define MOUNTED(volume, read_only)                                                                 \
    "'volumes':[{'name':'v'," volume "}]," CONTAINER(                                              \
        "'mountPoints':[{'sourceVolume':'v','containerPath':'/v','readOnly':" read_only "}]")
#define WRITES(path) MOUNTED("'host':{'sourcePath':'" path "'}", "false")
#define READS(path)  MOUNTED("'host':{'sourcePath':'" path "'}", "true")
#define BINDS(path)                                                                                \
    MOUNTED("'dockerVolumeConfiguration':{'driverOpts':{'o':'bind','device':'" path "'}}", "fals"  \
                                                                                           "e")
#define GATEWAY      CONTAINER("'image':'i','extraHosts':[{'hostname':'h','ipAddress':'host-gateway'}]")
#define DEVICE(path) CONTAINER("'linuxParameters':{'devices':[{'hostPath':'" path "'}]}")
#define ADDS(names)  CONTAINER("'linuxParameters':{'capabilities':{'add':[" names "]}}")
#define MODE(mode)   "'" mode "':'host'," CONTAINER("'image':'i'")

static struct worker_options options;

static void parse(const char *runtime, const char *flag, const char *value)
{
    char *words[] = {"worker",
                     "--config=/dev/null",
                     "--dir=/d",
                     "--name=w",
                     "--zone=z",
                     "--managers=127.0.0.1:1",
                     "--address=::1",
                     (char *)runtime,
                     (char *)flag,
                     (char *)value,
                     NULL};

    worker_options_parse(ROWS(words) - 1, words, &options);
}

TEST(built_in_attributes_that_do_not_fit_are_named)
{
    enum { FIXED = 8, OWN = LIMIT_ATTRIBUTES - 3 };
    char texts[OWN][32];
    char *words[FIXED + OWN + 1] = {"worker",        "--config=/dev/null", "--dir=/d",
                                    "--name=w",      "--zone=z",           "--managers=127.0.0.1:1",
                                    "--address=::1", "--runtime=process"};

    for (int i = 0; i < OWN; i++) {
        snprintf(texts[i], sizeof texts[i], "--attribute=a%d=b", i);
        words[FIXED + i] = texts[i];
    }
    worker_options_parse(FIXED + OWN, words, &options);
    ck_assert_str_eq(buffer_text(&options.dropped_attributes),
                     "ecs.capability.secrets.asm.environment-variables,ecs.cpu-architecture");
    worker_options_fini(&options);
}

static bool is_placed(Ecs__RegisterTaskDefinitionRequest *spec)
{
    State__TaskDefinition definition = STATE__TASK_DEFINITION__INIT;
    State__Worker worker = STATE__WORKER__INIT;
    Ecs__Attribute channel = ECS__ATTRIBUTE__INIT, volumes = ECS__ATTRIBUTE__INIT;
    Ecs__Attribute *of_containers[] = {&channel, &volumes};
    scope(query_free) struct query *query = NULL;
    struct query_subject subject = {0};
    struct task_needs needs;
    char *problem = NULL;
    bool matches;

    definition.spec = spec;
    channel.name = CHANNEL_ATTRIBUTE;
    volumes.name = "cais.volumes";
    worker.put_attributes = of_containers;
    worker.n_put_attributes = ROWS(of_containers);
    worker.attributes = options.attributes;
    worker.n_attributes = options.attribute_count;
    subject.attributes = attributes_with(&worker, &(struct query_attribute){"cais.runtime", "runc"},
                                         &subject.attribute_count);
    task_needs_init(&needs, &definition, &(struct task_rules){0});
    ck_assert_msg(!needs.platform || query_parse(needs.platform, &query, &problem) == 0, "%s",
                  problem);
    matches = !query || query_matches(query, &subject);
    task_needs_fini(&needs);
    free((void *)subject.attributes);
    return matches;
}

/* Return NULL and set `out` to the spec, or return the reason for refusal, which the caller
 * frees. */
static char *start(const Ecs__RegisterTaskDefinitionRequest *definition, Supervise__Spec **out)
{
    Worker__Assignment *assignment = bench_assignment("00000000000000000000000000000001");
    const struct spec_source source = {.assignment = assignment,
                                       .definition = definition,
                                       .task_path = "/d/tasks/1",
                                       .address = "::1",
                                       .zone = "z",
                                       .runtime = "/crun",
                                       .cgroup_path = "/cais",
                                       .host_policy = &options.host_policy};
    char *problem = NULL;

    (void)spec_build(&source, out, &problem);
    worker__assignment__free_unpacked(assignment, NULL);
    return problem;
}

static const struct {
    const char *flag, *value, *definition;
    bool is_allowed;
} cases[] = {
    {"--allow-host-paths", "all", WRITES("/srv/../etc"), true},
    {"--allow-devices", "none", WRITES("/"), true},
    {"--allow-host-paths", "none", READS("/srv"), false},
    {"--allow-host-paths", "none", BINDS("/srv"), false},
    {"--allow-host-paths", "none", MOUNTED("'host':{}", "false"), true},
    {"--allow-host-paths", "none",
     "'volumes':[{'name':'unused','host':{'sourcePath':'/'}}]," CONTAINER("'image':'i'"), true},
    {"--allow-host-paths", "/srv/", WRITES("/srv"), true},
    {"--allow-host-paths", "/a, /srv", WRITES("//srv/./my data/"), true},
    {"--allow-host-paths", "/srv", BINDS("/srv/a"), true},
    {"--allow-host-paths", "/srv", WRITES("/srv2"), false},
    {"--allow-host-paths", "/srv/a", READS("/srv"), false},
    {"--allow-host-paths", "/srv", READS("/"), false},
    {"--allow-host-paths", "/srv", READS("/srv/../etc"), false},
    {"--allow-host-paths", "/srv", BINDS("/srv/a/../.."), false},
    {"--allow-host-paths", "/srv:ro", READS("/srv/a"), true},
    {"--allow-host-paths", "/srv:ro", WRITES("/srv/a"), false},
    {"--allow-host-paths", "/srv:ro,/srv", WRITES("/srv/a"), true},
    {"--allow-host-paths", "/:ro,/srv", READS("/etc"), true},
    {"--allow-host-paths", "/:ro,/srv", READS("/"), true},
    {"--allow-host-paths", "/:ro,/srv", WRITES("/srv/a"), true},
    {"--allow-host-paths", "/:ro,/srv", WRITES("/etc"), false},
    {"--allow-host-namespaces", "none", MODE("networkMode"), false},
    {"--allow-host-namespaces", "network,ipc", MODE("pidMode"), false},
    {"--allow-host-namespaces", "network,pid", MODE("ipcMode"), false},
    {"--allow-host-namespaces", "network", MODE("networkMode"), true},
    {"--allow-host-namespaces", "pid", MODE("pidMode"), true},
    {"--allow-host-namespaces", "ipc", MODE("ipcMode"), true},
    {"--allow-host-namespaces", "none", "'pidMode':'task'," CONTAINER("'image':'i'"), true},
    {"--allow-host-namespaces", "pid,ipc", GATEWAY, false},
    {"--allow-host-namespaces", "network", GATEWAY, true},
    {"--allow-devices", "none", DEVICE("/dev/fuse"), false},
    {"--allow-devices", "/dev/fuse", DEVICE("/dev/fuse"), true},
    {"--allow-devices", "/dev/sda", DEVICE("/dev/sda1"), false},
    {"--allow-devices", "/dev/dri", DEVICE("/dev/dri/card0"), true},
    {"--allow-devices", "/dev/dri", DEVICE("/dev/dri/../sda"), false},
    {"--allow-capabilities", "none", ADDS("'SYS_ADMIN'"), false},
    {"--allow-capabilities", "none", ADDS("'cap_sys_admin'"), false},
    {"--allow-capabilities", "none", ADDS("'CHOWN','NET_RAW'"), true},
    {"--allow-capabilities", "cap_net_admin", ADDS("'NET_ADMIN'"), true},
    {"--allow-capabilities", "NET_ADMIN", ADDS("'NET_ADMIN','BPF'"), false},
    {"--allow-capabilities", "NET_ADMIN", ADDS("'ALL'"), false},
    {"--allow-capabilities", "all", ADDS("'ALL'"), true},
};

TEST(scheduler_and_worker_agree_on_what_a_setting_allows, .rows = ROWS(cases))
{
    scope(text_free) char *text = mem_format("{'family':'f',%s}", cases[_i].definition);
    Ecs__RegisterTaskDefinitionRequest *definition = bench_definition(text);
    scope(text_free) char *problem = NULL;
    Supervise__Spec *spec = NULL;

    parse("--runtime=hollow", cases[_i].flag, cases[_i].value);
    problem = start(definition, &spec);
    ck_assert_msg(cases[_i].is_allowed ? !problem : problem && strstr(problem, cases[_i].flag),
                  "%s: %s", text, problem ? problem : "allowed");
    ck_assert_int_eq(is_placed(definition), cases[_i].is_allowed);
    supervise__spec__free_unpacked(spec, NULL);
    message_free(&definition->base);
    worker_options_fini(&options);
}

TEST(a_volume_is_opened_from_the_outermost_path_that_allows_it)
{
    Ecs__RegisterTaskDefinitionRequest *definition =
        bench_definition("{'family':'f'," WRITES("/srv/a/b") "}");
    Supervise__Spec *spec;

    parse("--runtime=hollow", "--allow-host-paths", "/srv/a,/srv,/:ro");
    ck_assert_ptr_null(start(definition, &spec));
    ck_assert_uint_eq(spec->n_host_volumes, 1);
    ck_assert_str_eq(spec->host_volumes[0]->allowed, "/srv");
    ck_assert_str_eq(spec->host_volumes[0]->below, "a/b");
    supervise__spec__free_unpacked(spec, NULL);
    message_free(&definition->base);
    worker_options_fini(&options);
}

static const char *const refused[][3] = {
    {"--runtime=process", "--allow-host-paths", "none"},
    {"--runtime=process", "--allow-capabilities", "NET_ADMIN"},
    {"--runtime=process", "--process-user", "no-such-user"},
    {"--runtime=hollow", "--process-user", "nobody"},
    {"--runtime=hollow", "--allow-host-paths", ""},
    {"--runtime=hollow", "--allow-host-paths", "srv"},
    {"--runtime=hollow", "--allow-host-paths", "/srv,"},
    {"--runtime=hollow", "--allow-host-paths", "/srv/.."},
    {"--runtime=hollow", "--allow-host-paths", "/srv:r"},
    {"--runtime=hollow", "--allow-host-paths", "/srv/*"},
    {"--runtime=hollow", "--allow-host-namespaces", "net"},
    {"--runtime=hollow", "--allow-devices", "/srv/disk"},
    {"--runtime=hollow", "--allow-capabilities", "ALL"},
    {"--runtime=hollow", "--allow-capabilities", "FLY"},
};

TEST(a_setting_that_cannot_act_is_refused, .rows = ROWS(refused), .exit_status = 2)
{
    parse(refused[_i][0], refused[_i][1], refused[_i][2]);
}

/* ---- symbolic links */

static const struct {
    const char *below;
    const char *reaches; /* NULL if the path is refused. */
} paths[] = {
    {"", "allowed"},
    {"file", "allowed/file"},
    {"new/deep", "allowed/new/deep"},
    {"inside/new", "allowed/real/new"},
    {"up", NULL},
    {"up/outside", NULL},
    {"up/outside/new", NULL},
    {"absolute", NULL},
    {"absolute/new", NULL},
    {"dangling", NULL},
};

TEST(no_symbolic_link_leads_out_of_an_allowed_path, .rows = ROWS(paths))
{
    char top[] = "/tmp/cais-host-XXXXXX";
    scope(text_free) char *allowed = mem_format("%s/allowed", mkdtemp(top));
    scope(text_free) char *outside = mem_format("%s/outside", top);
    Supervise__HostVolume volume = SUPERVISE__HOST_VOLUME__INIT;
    struct stat opened, expected;
    int fd;

    ck_assert(chdir(top) == 0 && mkdir("allowed", 0700) == 0 && mkdir("outside", 0700) == 0 &&
              mkdir("allowed/real", 0700) == 0 && mknod("allowed/file", S_IFREG | 0600, 0) == 0);
    ck_assert(symlink("real", "allowed/inside") == 0 && symlink("..", "allowed/up") == 0 &&
              symlink(outside, "allowed/absolute") == 0 &&
              symlink("../outside/new", "allowed/dangling") == 0);
    volume.allowed = allowed;
    volume.below = (char *)paths[_i].below;
    fd = host_volume_open(&volume);
    if (paths[_i].reaches) {
        ck_assert(fstat(fd, &opened) == 0 && stat(paths[_i].reaches, &expected) == 0);
        ck_assert_uint_eq(opened.st_ino, expected.st_ino);
        close(fd);
    } else {
        ck_assert_int_eq(fd, -EXDEV);
    }
    ck_assert_int_eq(rmdir("outside"), 0); /* Nothing was created there. */
    ck_assert_int_eq(tree_remove(top), 0);
}
