/* No key of a compose file is dropped: each one in the schema changes the plan, gets a note, or is
 * refused. */
#include "proto/codec/yaml_json.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/plan.h"
#include "server/cli/compose/read/read.h"
#include "server/cli/compose/read/schema.h"
#include "tests/unit/cases.h"

/* Service b exists for others to name. */
#define SERVICE(keys)  "services: {b: {image: i}, a: {image: i, " keys "}}\n"
#define DEPLOY(keys)   SERVICE("deploy: {" keys "}")
#define MOUNT(keys)    SERVICE("volumes: [{target: /t, " keys "}]")
#define VOLUME(keys)   SERVICE("volumes: [data:/d]") "volumes: {data: {" keys "}}"
#define DATABASE(keys) SERVICE("x-cais-replicated: true, " keys) "volumes: {data: {}}\n"
#define DATA           "volumes: [data:/var/lib/postgresql/data]"
#define CONFIG(keys)   "configs: {c: {content: text, " keys "}}"

/* The caller frees the result. */
static char *plan_text(const struct compose_plan *plan)
{
    struct project *project = plan->project;
    json_t *all = pool_pack(project, "[{s:O}, {s:O}, O, O]", "errors", project->errors, "notes",
                            project->notes, plan->external_volumes, plan->named_volumes);

    for (size_t kind = 0; kind < KIND_COUNT; kind++)
        json_array_append(all, plan->resources[kind]);
    foreach_service (service, plan)
        json_array_append_new(
            all, json_pack("[O, O, O?]", service->definition, service->request, service->database));
    return json_dumps(all, JSON_SORT_KEYS);
}

/* Return the messages and the plan of a file, or NULL if the schema refuses it. The caller frees
 * the result. */
static char *outcome_of(const char *file)
{
    json_auto_t *tree = yaml_read_tree(text_bytes(file), NULL);
    scope(project_fini) struct project project = {0};
    scope(plan_fini) struct compose_plan plan = {0};

    ck_assert_msg(tree != NULL, "%s", file);
    project_init(&project);
    project.name = "p";
    project.dir = "/nonexistent";
    schema_merge(&project, "f", tree);
    if (project_failed(&project))
        return NULL;
    model_complete(&project, NULL);
    plan_init(&plan, &project, false);
    if (!project_failed(&project))
        plan_build(&plan, NULL);
    return plan_text(&plan);
}

static bool is_accepted(const char *outcome)
{
    return outcome && strstr(outcome, "{\"errors\": {}}");
}

/* Replace the @ in `file`. The caller frees the result. */
static char *outcome_with(const char *file, const char *keys)
{
    const char *at = strchr(file, '@');
    scope(text_free) char *text = mem_format("%.*s%s%s", (int)(at - file), file, keys, at + 1);

    return outcome_of(text);
}

static const struct field *fields_at(const struct field *field, const char *path)
{
    const size_t len = strcspn(path, ".");

    while (strlen(field->name) != len || strncmp(field->name, path, len) != 0)
        field++;
    return path[len] ? fields_at(field->fields, path + len + 1) : field->fields;
}

static const struct {
    const char *path, *file;
    const char *silent; /* A key that needs neither a request nor a note. */
} mappings[] = {
    {"services", .file = SERVICE("@")},
    {"services.build", .file = SERVICE("build: {context: 'https://example.com/r.git', @}")},
    {"services.configs", .file = SERVICE("configs: [{source: c, @}]") CONFIG("")},
    {"services.depends_on", .file = SERVICE("depends_on: {b: {@}}")},
    {"services.deploy", .file = DEPLOY("@")},
    {"services.deploy.placement", .file = DEPLOY("placement: {@}")},
    {"services.deploy.resources.limits", .file = DEPLOY("resources: {limits: {@}}")},
    {"services.deploy.resources.reservations", .file = DEPLOY("resources: {reservations: {@}}")},
    {"services.deploy.restart_policy", .file = DEPLOY("restart_policy: {@}")},
    {"services.deploy.update_config", .file = DEPLOY("update_config: {@}")},
    {"services.devices", .file = SERVICE("devices: [{source: /dev/a, @}]")},
    {"services.gpus", .file = SERVICE("gpus: [{count: 1, @}]")},
    {"services.healthcheck", .file = SERVICE("healthcheck: {test: x, @}")},
    {"services.logging", .file = SERVICE("logging: {@}")},
    {"services.networks", .file = SERVICE("networks: {default: {@}}")},
    {"services.ports", .file = SERVICE("ports: [{target: 80, @}]")},
    {"services.ulimits", .file = SERVICE("ulimits: {core: {hard: 9, @}}")},
    {"services.volumes", .file = MOUNT("type: volume, @")},
    {"services.volumes.bind", .file = MOUNT("type: bind, source: /s, bind: {@}")},
    {"services.volumes.tmpfs", .file = MOUNT("type: tmpfs, tmpfs: {@}")},
    {"services.volumes.volume", .file = MOUNT("type: volume, volume: {@}")},
    {"networks", SERVICE("") "networks: {default: {@}}", "attachable"}, /* All are. */
    {"volumes", .file = VOLUME("@")},
    {"configs", SERVICE("configs: [c]") CONFIG("@"), "name"}, /* Only an external one needs it. */
};

static bool has_effect(const char *file, const char *key, const char *without)
{
    static const char *const values[] = {"7", "7s", "true", "false", "{k: v}", "[k=v]", "[/k]"};

    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        scope(text_free) char *entry = mem_format("%s: %s", key, values[i]);
        scope(text_free) char *with = outcome_with(file, entry);

        if (with && strcmp(with, without) != 0)
            return true;
    }
    return false;
}

TEST(every_key_of_the_schema_has_an_effect, .rows = ROWS(mappings))
{
    const char *file = mappings[_i].file;
    scope(text_free) char *without = outcome_with(file, "");
    scope(buffer_fini) struct buffer dropped = {0};

    ck_assert_msg(is_accepted(without), "%s: %.300s", file, without);
    for (const struct field *key = fields_at(schema_root.fields, mappings[_i].path); key->name;
         key++) {
        scope(text_free) char *given = mem_format("%s: ", key->name);

        /* Mappings have their own rows. */
        if (!key->fields && !strstr(file, given) && !text_equals(mappings[_i].silent, key->name) &&
            !has_effect(file, key->name, without))
            buffer_append_format(&dropped, " %s", key->name);
    }
    ck_assert_msg(dropped.len == 0, "%s drops%s", mappings[_i].path, buffer_text(&dropped));
}

#define FIXED "networks: {default: {ipv4_address: 10.5.0.2}}, "
#define DNSRR "deploy: {endpoint_mode: dnsrr}, "

static const struct {
    const char *file;
    bool is_accepted;
    const char *text;
} cases[] = {
    {SERVICE(""), true, "attribute:cais.files exists"},
    {SERVICE("ports: [{target: 80, app_protocol: HTTP}]"), true, "\"Type\": \"application\""},
    {SERVICE("ports: [{target: 80, app_protocol: https}]"), true, "forwarded unchanged"},
    {SERVICE("ports: [{target: 80, published: 80, app_protocol: http}, '80:80/udp']"), false,
     "both with and without"},
    {SERVICE("ports: ['8000-8009:80']"), true, "the first port of the range"},
    {SERVICE("ports: [1-50, '51:51']"), true, "only other services reach port 50,"},
    {SERVICE("ports: ['1-50:1-50', '1-50:1-50/udp']"), true, "\"HealthCheckPort\": \"task\""},
    {SERVICE("ports: ['1-51:1-51']"), false, "may publish 50 ports"},
    {SERVICE("ports: ['192.168.1.5:80:80']"), true, "not only at 192.168.1.5"},
    {SERVICE("ports: [{target: 53, published: 5, protocol: udp, mode: host}]"), true,
     "\"5:53/udp\""},
    {SERVICE(
         "ports: [{target: 1, published: 5, mode: host}, {target: 2, published: 5, mode: host}]"),
     false, "published twice"},
    {SERVICE("ports: [{target: 1, host_ip: 192.168.1.5, mode: host}]"), false, "worker's address"},
    {SERVICE("healthcheck: {interval: 1ms, retries: 200, start_period: 15m}"), true,
     "\"interval_ms=1,retries=200,start_period_ms=900000\""},
    {SERVICE("healthcheck: {disable: true}"), true, "[\"NONE\"]"},
    {SERVICE("stop_signal: SIGNOTHING"), false, "must be a signal"},
    {SERVICE("group_add: [video, 44]"), true, "\"video,44\""},
    {SERVICE("group_add: ['a,b']"), false, "of one group"},
    {SERVICE("hostname: b, networks: {default: {aliases: [X.org]}}"), true,
     "\"cais.names\": \"a,p-a-1,p_a,x.org\""},
    {SERVICE("network_mode: 'service:b'"), true, "\"compose.owner\": \"p-b\""},
    {SERVICE("network_mode: 'service:b', ports: [80]"), false, "task of b: move this key there"},
    {SERVICE("network_mode: 'service:b', scale: 2"), false, "one replica each"},
    {SERVICE("network_mode: 'service:a'"), false, "depend on each other"},
    {SERVICE("network_mode: 'container:b'"), false, "none or service:NAME"},
    {SERVICE("network_mode: 'service:c'}, c: {image: i, network_mode: 'service:b'"), true,
     "services.a.network_mode: runs in the task of b"},
    {SERVICE("network_mode: 'service:b', depends_on: [c]}, c: {image: i, depends_on: [b]"), true,
     "is not awaited"},
    {SERVICE("labels: {cais.names: 'a b'}"), false, "must be host names"},
    {SERVICE("command: curl host.docker.internal"), true, "resolves only with `extra_hosts"},
    {SERVICE("external_links: ['Shop.rds.internal:db']"), true,
     "{\"target\": \"shop.rds.internal\", \"type\": \"CNAME\"}"},
    {SERVICE("external_links: ['shop.rds.internal:b']"), false, "no other service has"},
    {SERVICE("external_links: ['.rds.internal']"), false, "NAME or NAME:ALIAS"},
    {SERVICE("external_links: ['blog:db']"), false, "add db to the `aliases` of blog"},
    {SERVICE("external_links: [shop.rds.internal], network_mode: host"), false, "needs a network"},
    {SERVICE("devices: ['/dev/a:/dev/a:rx']"), false, "letters r, w and m"},
    {SERVICE(FIXED "environment: ['DNS=10.5.0.2#53']"), true, "\"cais.names\": \"10.5.0.2,a,"},
    {SERVICE(FIXED "}, c: {image: i, " FIXED), false, "a has this address too"},
    {SERVICE(FIXED DNSRR "environment: [DNS=10.5.0.21]"), true, "nothing responds at 10.5.0.2,"},
    {SERVICE(FIXED DNSRR "environment: ['DNS=10.5.0.2#53']"), false, "another key uses 10.5.0.2"},
    {VOLUME("driver: rexray/ebs, driver_opts: {size: 1}"), true, "rexray/ebs is not used"},
    {VOLUME("driver: nfs, driver_opts: {size: 1, share: x}"), false, "no volume plugins"},
    {SERVICE("depends_on: [gone]"), false, "gone is not defined, or"},
    {SERVICE("depends_on: [gone], deploy: {replicas: 2}"), true, "as in Swarm nothing waits"},
    {SERVICE("depends_on: {gone: {condition: service_healthy}}, deploy: {replicas: 2}"), false,
     "gone is not defined, or"},
    {MOUNT("type: volume, volume: {subpath: a//b/}"), true, "\"cais.subpath:/t\": \"a/b\""},
    {MOUNT("type: volume, volume: {subpath: a/../..}"), false, "relative path without .."},
    {MOUNT("type: bind, source: /etc/localtime, read_only: true"), true, "this machine"},
    {MOUNT("type: bind, source: ./d"), true, "file:/t?seed,format:archive"},
    {VOLUME("driver: nfs"), false, "no volume plugins"},
    {VOLUME("driver_opts: {o: bind, type: none, device: /d}"), true, "sourcePath"},
    {VOLUME("driver_opts: {o: bind, device: /d, size: 1}"), false, "no counterpart for size"},
    {VOLUME(""), true, "\"hold\""},
    {VOLUME("external: true"), true, "\"share\""},
    {SERVICE("volumes: [/data], deploy: {update_config: {order: start-first}}"), true, "\"share\""},
    {SERVICE("volumes: ['v:/v'], scale: 2") "volumes: {v: {}}", true, "\"share\""},
    {"services: {a: &a {image: i, volumes: ['v:/v']}, b: *a}\nvolumes: {v: {}}", true, "\"share\""},
    {SERVICE("x-cais-failover: 1m30s, restart: 'no'"), true, "failover-after\", \"value\": \"90\""},
    {SERVICE("x-cais-failover: 4s"), false, "from 5s to 1h"},
    {SERVICE("x-cais-failover: 30s, deploy: {mode: global}"), false, "is not for a job"},
    {VOLUME("x-cais-pool: true"), true, "\"inPool\": true"},
    {VOLUME("") "\nx-cais-pool: true", true, "\"inPool\": true"},
    {VOLUME("x-cais-pool: false") "\nx-cais-pool: true", true, "\"inPool\": false"},
    {VOLUME("external: true") "\nx-cais-pool: true", true, "{\"key\": \"data\"}"},
    {VOLUME("x-cais-cache: true"), true, "{\"cais.standby\": \"off\"}"},
    {VOLUME("x-cais-pool: true, driver_opts: {o: bind, device: /d}"), false, "for x-cais-pool"},
    {VOLUME("x-cais-size: 1.5g"), true, "{\"cais.size\": \"1610612736\"}"},
    {VOLUME("x-cais-size: 15m"), false, "16M to 15T"},
    {VOLUME("x-cais-size: 1g") "\nx-cais-pool: true", false, "cannot enforce a size"},
    {SERVICE(""), true, "\"cais.restart\": \"on-failure\""},
    {SERVICE("restart: 'no'"), true, "\"cais:lost-after\""}, /* A service, not a job. */
    {SERVICE("restart: unless-stopped"), true, "\"cais.restart\": \"always\""},
    {SERVICE("restart: sometimes"), false, "must be no, always"},
    {SERVICE("restart: 'on-failure:x'"), true, "has no valid count"},
    {SERVICE("restart: always, deploy: {restart_policy: {condition: none}}"), true, "\"no\""},
    {DEPLOY("restart_policy: {max_attempts: 3}"), true, "\"always:3\""},
    {DEPLOY("mode: replicated-job, restart_policy: {condition: any}"), true, "\"on-failure:10\""},
    {DEPLOY("mode: global, restart_policy: {condition: none}"), true, "whenever it ends"},
    {SERVICE("pull_policy: every_3x"), true, "counts as missing"},
    {SERVICE("volumes: [/d]"), true, "p-a_d-anonymous-"},
    {SERVICE("volumes: [/d], scale: 2"), true, "its data ends with each task"},
    {DATABASE(DATA), true, "\"target\": \"p-a.rds.internal\""},
    {DATABASE(DATA) "x-cais-pool: true", true, "{\"key\": \"data\"}"},
    {DATABASE("command: postgres -c a=1 -cB=2 --c-d=x=y -c listen_addresses=*"), true,
     "{\"a\": \"1\", \"b\": \"2\", \"c_d\": \"x=y\"}"},
    {DATABASE("command: postgres -c"), false, "replace -c"},
    {DATABASE("command: postgres -c a"), false, "does not support a:"},
    {DATABASE("command: postgres -p 1"), false, "replace -p"},
    {DATABASE("command: -c config_file=x"), false, "does not support config_file=x"},
    {DATABASE("ports: ['5432:5432']"), false, "does not support ports"},
    {DATABASE("entrypoint: x"), false, "does not support entrypoint"},
    {DATABASE("deploy: {replicas: 2}"), false, "for replicas"},
    {DATABASE("deploy: {replicas: 1, resources: {limits: {memory: 3g}}}"), true, "db.t3.medium,"},
    {DATABASE("restart: 'no'"), true, "is always restarted"},
    {DATABASE("environment: [TZ=UTC]"), true, "only while the database is created"},
    {DATABASE("environment: [POSTGRES_INITDB_WALDIR=/w]"), false, "POSTGRES_INITDB_WALDIR:"},
    {DATABASE("volumes: [data:/backups]"), false, "remove /backups"},
    {DATABASE("volumes: [data:/pg], environment: [PGDATA=/pg/17]"), true, "\"volume\": \"p_data\""},
    {"services: {a: {image: 'postgres:12-alpine', x-cais-replicated: true}}", false, "13 or later"},
    {"services: {a: {image: i, x-cais-replicated: true, " DATA "}, b: {image: i, " DATA "}}\n"
     "volumes: {data: {}}",
     false, "connect to the database instead"},
};

TEST(a_value_acts_or_gets_its_note_or_refusal, .rows = ROWS(cases))
{
    scope(text_free) char *outcome = outcome_of(cases[_i].file);

    ck_assert_msg(outcome && is_accepted(outcome) == cases[_i].is_accepted &&
                      strstr(outcome, cases[_i].text),
                  "%s: %.600s", cases[_i].file, outcome);
}
