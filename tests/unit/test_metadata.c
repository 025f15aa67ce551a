/* Tests the task metadata endpoint over HTTP. */
#include <errno.h>
#include <ftw.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/net/address.h"
#include "server/worker/metadata/metadata.h"
#include "server/worker/runtime/task_dir.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"

#define ID     "00000000000000000000000000000007"
#define SECRET "0123456789abcdef0123456789abcdef"
#define CALLER ID "-" SECRET "-main"
#define ARN    "arn:aws:ecs:us-east-1:000000000000:task/default/" ID

enum { MORE = METADATA_BURST + 4 }; /* All fit in the backlog before the server accepts. */

static char dir[40];
static struct metadata *metadata;
static int client;
static struct buffer response;

static void write_task(void)
{
    Ecs__ContainerDefinition definition = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__MapEntry label = ECS__MAP_ENTRY__INIT, *labels[] = {&label};
    Ecs__MapEntry option = ECS__MAP_ENTRY__INIT, *options[] = {&option};
    Ecs__LogConfiguration log = ECS__LOG_CONFIGURATION__INIT;
    Ecs__Tag tag = ECS__TAG__INIT, *tags[] = {&tag};
    Supervise__Prepared prepared = SUPERVISE__PREPARED__INIT;
    Supervise__Container container = SUPERVISE__CONTAINER__INIT, *containers[] = {&container};
    Worker__Assignment assignment = WORKER__ASSIGNMENT__INIT;
    Ecs__RegisterTaskDefinitionRequest task = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Supervise__Spec spec = SUPERVISE__SPEC__INIT;
    char path[96];

    snprintf(path, sizeof path, "%s/tasks/" ID, dir);
    ck_assert_int_eq(task_dir_create(dir, ID), 0);
    definition.image = "some/image:1";
    label.key = "team";
    label.value = "quay";
    definition.docker_labels = labels;
    definition.n_docker_labels = 1;
    option.key = "max-size";
    option.value = "1m";
    log.has_log_driver = true;
    log.log_driver = ECS__LOG_DRIVER__VALUE__json_file;
    log.options = options;
    log.n_options = 1;
    definition.log_configuration = &log;
    definition.has_memory = true;
    definition.memory = 64;
    container.name = "main";
    container.definition = &definition;
    assignment.task_arn = ARN;
    assignment.cluster = "default";
    assignment.service = "web";
    assignment.family = "web";
    assignment.revision = 3;
    tag.key = "cost";
    tag.value = "ours";
    assignment.tags = tags;
    assignment.n_tags = 1;
    spec.task_id = ID;
    spec.secret = SECRET;
    spec.address = "10.0.0.7";
    spec.assignment = &assignment;
    task.cpu = ".5 vCPU";
    task.memory = "2 GB";
    spec.definition = &task;
    spec.containers = containers;
    spec.n_containers = 1;
    ck_assert_int_eq(task_dir_write_spec(path, &spec), 0);
    prepared.pull_started_ms = 1700000000123;
    prepared.pull_stopped_ms = 1700000001000;
    ck_assert_int_eq(task_dir_write_prepared(path, &prepared), 0);
}

static void open_server(void)
{
    /* The seed selects the ports, which concurrent runs must not compete for. */
    const struct metadata_config config = {
        .dir = dir, .address = "10.0.0.7", .seed = (uint64_t)getpid()};

    ck_assert_int_eq(metadata_open(&loop, &config, &metadata), 0);
}

static void set_up(void)
{
    loop_set_up_alone();
    strcpy(dir, "/tmp/metadata-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(task_dir_init(dir), 0);
    write_task();
    open_server();
    client = -1;
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

static void tear_down(void)
{
    metadata_close(metadata);
    loop_tear_down();
    nftw(dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    buffer_fini(&response);
}

static bool is_answered(void)
{
    ssize_t n;

    do {
        n = read(client, buffer_extend(&response, 4096), 4096);
        response.len -= 4096 - (n > 0 ? (size_t)n : 0);
    } while (n > 0);
    return n == 0 || errno != EAGAIN;
}

/* Connect and send a request. */
static void send_request(const char *method, const char *path, const char *headers,
                         const char *body)
{
    const char *host = metadata_urls(metadata)->metadata + strlen("http://");
    scope(buffer_fini) struct buffer text = {0};
    struct sockaddr_storage to;

    buffer_append_format(&text, "%s %s HTTP/1.1\r\n%s", method, path, headers);
    if (!strstr(headers, "Host: "))
        buffer_append_format(&text, "Host: %s\r\n", host);
    buffer_append_format(&text, "Connection: close\r\nContent-Length: %zu\r\n\r\n%s", strlen(body),
                         body);
    ck_assert_int_eq(address_parse(host, &to, NULL), 0);
    client = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(connect(client, (struct sockaddr *)&to, sizeof(struct sockaddr_in)), 0);
    ck_assert_int_eq(write(client, text.base, text.len), (ssize_t)text.len);
    ck_assert_int_eq(ioctl(client, FIONBIO, &(int){1}), 0);
}

/* Read to the end of the connection. Returns the HTTP status. */
static int read_response(void)
{
    buffer_clear(&response);
    loop_until(is_answered());
    close(client);
    ck_assert_uint_gt(response.len, 12);
    return (int)strtol(buffer_text(&response) + strlen("HTTP/1.1 "), NULL, 10);
}

static int http_exchange(const char *method, const char *path, const char *headers,
                         const char *body)
{
    send_request(method, path, headers, body);
    return read_response();
}

static const struct {
    const char *why, *method, *path, *headers, *body;
    int status;
    const char *expected;
} cases[] = {
    {"the container", "GET", "/v4/" CALLER, "", "", 200, "\"Image\":\"some/image:1\""},
    {"version 3", "GET", "/v3/" CALLER "/task", "", "", 200, "\"ServiceName\":\"web\""},
    {"its labels", "GET", "/v4/" CALLER, "", "", 200, "\"Labels\":{\"team\":\"quay\","},
    {"where its lines go", "GET", "/v4/" CALLER, "", "", 200,
     "\"LogDriver\":\"json-file\",\"LogOptions\":{\"max-size\":\"1m\"}"},
    {"when its images came", "GET", "/v4/" CALLER "/task", "", "", 200,
     "\"PullStartedAt\":\"2023-11-14T22:13:20.123Z\",\"PullStoppedAt\":"
     "\"2023-11-14T22:13:21.000Z\",\"LaunchType\":\"EC2\""},
    {"its tags", "GET", "/v4/" CALLER "/taskWithTags", "", "", 200,
     "\"TaskTags\":{\"cost\":\"ours\"}"},
    {"the task", "GET", "/v4/" CALLER "/task", "", "", 200, "\"ServiceName\":\"web\""},
    {"its size, however it was written", "GET", "/v4/" CALLER "/task", "", "", 200,
     "\"Limits\":{\"CPU\":0.5,\"Memory\":2048}"},
    {"what it uses, not running", "GET", "/v4/" CALLER "/stats", "", "", 200, "\r\n\r\nnull"},
    {"nothing", "GET", "/v4/" CALLER "/tusk", "", "", 404, "the paths here are"},
    {"a wrong secret", "GET", "/v4/" ID "-1123456789abcdef0123456789abcdef-main", "", "", 404,
     "no such task"},
    {"another container", "GET", "/v4/" ID "-" SECRET "-other", "", "", 404, "no such task"},
    {"another task", "GET", "/v4/" SECRET "-" SECRET "-main", "", "", 404, "no such task"},
    {"a way out", "GET", "/v4/..%2f..%2fetc", "", "", 404, "no such task"},
    {"forwarded", "GET", "/v4/" CALLER, "X-Forwarded-For: 10.0.0.1\r\n", "", 403,
     "only direct requests from a task"},
    {"another host", "GET", "/v4/" CALLER, "Host: evil.example\r\n", "", 403,
     "only direct requests from a task"},
    {"as its own network calls it", "GET", "/v4/" CALLER, "Host: 169.254.170.2\r\n", "", 200,
     "\"Name\":\"main\""},
    {"writing", "PUT", "/v4/" CALLER, "", "{}", 405, "only GET"},
    {"deleting", "DELETE", "/v4/" CALLER, "", "", 405, "only GET"},
    {"credentials of nobody", "GET", "/v2/credentials/1", "", "", 400,
     "{\"code\":\"InvalidIdInRequest\",\"message\":\"ID not found\",\"HTTPErrorCode\":400}"},
    {"credentials of another", "GET",
     "/v2/credentials/" ID "-1123456789abcdef0123456789abcdef-main", "", "", 400,
     "InvalidIdInRequest"},
    {"credentials without a role", "GET", "/v2/credentials/" CALLER, "", "", 400,
     "NoCredentialsAssociated"},
    {"protection without a leader", "GET", "/api/" CALLER "/task-protection/v1/state", "", "", 500,
     "\"Code\":\"ServerException\""},
    {"no boolean", "PUT", "/api/" CALLER "/task-protection/v1/state", "",
     "{\"ProtectionEnabled\":1}", 400, "failed to decode"},
    {"half of it", "PUT", "/api/" CALLER "/task-protection/v1/state", "",
     "{\"ExpiresInMinutes\":5}", 400, "does not contain 'ProtectionEnabled'"},
};

TEST(only_a_task_gets_metadata, .rows = ROWS(cases))
{
    int status = http_exchange(cases[_i].method, cases[_i].path, cases[_i].headers, cases[_i].body);

    ck_assert_msg(status == cases[_i].status, "%s: %s", cases[_i].why, buffer_text(&response));
    ck_assert_msg(strstr(buffer_text(&response), cases[_i].expected), "%s: %s", cases[_i].why,
                  buffer_text(&response));
}

TEST(tasks_of_fargate_s_workers_know_that)
{
    Worker__RegisterRequest identity = WORKER__REGISTER_REQUEST__INIT;

    identity.capacity_provider = "FARGATE_SPOT";
    metadata_use(metadata, NULL, NULL, &identity);
    ck_assert_int_eq(http_exchange("GET", "/v4/" CALLER "/task", "", ""), 200);
    ck_assert_ptr_nonnull(strstr(buffer_text(&response), "\"LaunchType\":\"FARGATE\""));
}

TEST(concurrent_requests_beyond_the_burst_limit_are_refused)
{
    int refused = 0, clients[MORE];

    for (int i = 0; i < MORE; i++) {
        send_request("GET", "/", "", "");
        clients[i] = client;
    }
    for (int i = 0; i < MORE; i++) {
        client = clients[i];
        refused += read_response() == 429;
    }
    ck_assert_int_gt(refused, 0);
    ck_assert_int_le(refused, METADATA_BURST);
}

TEST(the_next_agent_listens_at_the_same_address)
{
    scope(buffer_fini) struct buffer url = {0};

    buffer_append_text(&url, metadata_urls(metadata)->metadata);
    metadata_close(metadata);
    uv_run(&loop, UV_RUN_DEFAULT);
    open_server();
    ck_assert_str_eq(metadata_urls(metadata)->metadata, buffer_text(&url));
    ck_assert_int_eq(http_exchange("GET", "/v4/" CALLER, "", ""), 200);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
