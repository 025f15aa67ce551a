/* What other programs print or send. Any output must be refused or parsed. The functions that start
 * a program or send a request are replaced. */
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "server/base/base64.h"
#include "server/base/number.h"
#include "server/lab/load/entry.h"
#include "server/machine_checks/input_rules.h"
#include "server/manager/features/acm/acme.h"
#include "server/manager/features/oidc/issuers.h"
#include "server/manager/http/proxy/upstream_internal.h"
#include "server/net/response_parser.h"
#include "server/net/web/fetch.h"
#include "server/net/web/proxy.h"
#include "server/net/web/proxy_tunnel.h"
#include "server/services/s3/api/listing.h"
#include "server/services/s3/manager/s3_seaweed.h"
#include "server/system/program.h"
#include "server/system/program_path.h"
#include "server/worker/balancer/access_entry.h"
#include "server/worker/balancer/haproxy/master_responses.h"
#include "server/worker/balancer/health/probe_text.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/network/connect/connect_usage.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_conntrack.h"
#include "server/worker/runtime/api_get.h"
#include "server/worker/volumes/jobs/backup/backup.h"
#include "server/worker/volumes/jobs/backup/restic.h"
#include "storage/files/file.h"
#include "tests/fuzz/parsers.h"

/* What program_run() returns. */
static struct program_result {
    const char *output, *errors;
    int status;
} outcome;

static size_t program_count; /* Calls of program_run(). */

/* The replaced server's responses. Except for a proxy's, each part starts with a line that has its
 * status. */
static struct {
    char *responses;
    const char *allowed_prefix; /* Of the URLs. */
} server;

__typeof__(program_path) __wrap_program_path;
__typeof__(program_run) __wrap_program_run;

char *__wrap_program_path(const char *name)
{
    return mem_string(name);
}

int __wrap_program_run(const struct program *program, struct buffer *output, char **out_problem)
{
    program_count++;
    buffer_append_text(output, outcome.output);
    if (program->errors)
        buffer_append_text(program->errors, outcome.errors);
    if (program->exit_status)
        *program->exit_status = outcome.status;
    if (outcome.status == 0)
        return 0;
    *out_problem = mem_string("it failed");
    return PROGRAM_FAILED;
}

/* ---- HTTP */

/* Feed a response in pieces of at most `piece` bytes. Return whether it is complete. */
static bool feed(struct response_parser *parser, struct bytes bytes, size_t piece)
{
    int r = RESPONSE_PARTIAL;

    for (size_t at = 0; at < bytes.len && r == RESPONSE_PARTIAL; at += piece)
        r = response_parser_feed(parser, (const char *)bytes.base + at,
                                 piece < bytes.len - at ? piece : bytes.len - at);
    return (r == RESPONSE_PARTIAL ? response_parser_end(parser) : r) == 0;
}

/* A response must mean the same however it is split. */
static void run_response(const struct sample *sample)
{
    scope(response_parser_fini) struct response_parser whole = {.accepts_chunks = true};
    scope(response_parser_fini) struct response_parser split = {.accepts_chunks = true};
    scope(response_parser_fini) struct response_parser dropped = {.accepts_chunks = true,
                                                                  .drops_body = true};
    struct service_entry entry = {.host = "a", .path = "/b/c?d", .is_http = true, .groups = "e "};
    struct bytes body;

    if (!feed(&whole, sample->bytes, sample->bytes.len))
        return;
    body = response_parser_body(&whole);
    must(feed(&split, sample->bytes, 1) && split.status == whole.status);
    must(response_parser_body(&split).len == body.len);
    must(memcmp(response_parser_body(&split).base, body.base, body.len) == 0);
    must(feed(&dropped, sample->bytes, 7) && dropped.status == whole.status);
    (void)entry_source_of(&entry, &whole);
    (void)entry_follow(&entry, &whole);
    must(*entry.path == '/' && !strpbrk(entry.path, " \r\n"));
}

static void run_api_response(const struct sample *sample)
{
    scope(response_parser_fini) struct response_parser response = {0};
    scope(text_free) char *problem = NULL;
    struct bytes body = {0};

    if (api_get_evaluate(&response, sample->bytes, &body, &problem) == API_GET_INCOMPLETE)
        must(api_get_evaluate(&response, (struct bytes){0}, &body, &problem) != API_GET_INCOMPLETE);
    must(problem ? !strpbrk(problem, "\r\n") : body.len < sample->bytes.len);
}

static void run_health_check(const struct sample *sample)
{
    for (int is_grpc = 0; is_grpc <= 1; is_grpc++) {
        const struct probe_config config = {.path = "/", .matcher = "0-299", .is_grpc = is_grpc};
        scope(buffer_fini) struct buffer response = {0};
        scope(text_free) char *text = NULL;
        enum check_result result;

        buffer_append(&response, sample->bytes.base, sample->bytes.len);
        must(probe_evaluate(&config, &response, false, &result, &text) ||
             probe_evaluate(&config, &response, true, &result, &text));
    }
}

/* ---- proxies */

__typeof__(channel_dial) __wrap_channel_dial;
__typeof__(channel_send) __wrap_channel_send;
__typeof__(channel_await) __wrap_channel_await;

int __wrap_channel_dial(const char *address, int64_t deadline_ms, struct channel *out)
{
    (void)address, (void)deadline_ms;
    *out = CHANNEL_CLOSED;
    return 0;
}

/* A login must have the form USER:PASSWORD (RFC 7617), and must be the last header. */
int __wrap_channel_send(struct channel *channel, struct bytes bytes, int64_t deadline_ms)
{
    scope(text_free) char *request = sample_string(bytes.base, bytes.len);
    scope(buffer_fini) struct buffer login = {0};
    char *basic = strstr(request, " Basic ");

    (void)channel, (void)deadline_ms;
    must(text_ends_with(request, "\r\n\r\n"));
    request[bytes.len - strlen("\r\n\r\n")] = '\0';
    must_imply(basic, base64_read(basic + strlen(" Basic "), &login) && login.len > 0 &&
                          memchr(login.base, ':', login.len));
    return 0;
}

int __wrap_channel_await(struct channel *channel, int64_t deadline_ms, struct buffer *out)
{
    const char *piece = next_part(&server.responses);

    (void)channel, (void)deadline_ms;
    if (piece)
        buffer_append_text(out, piece);
    return piece ? 0 : CHANNEL_END;
}

/* The first line is the proxy's URL, and the parts of the rest are the pieces of its response. */
static void run_tunnel(const struct sample *sample)
{
    const struct proxy_options options = {.url = sample->first};
    struct channel channel;

    server.responses = sample->rest;
    if (*sample->first && is_accepted(proxy_options_check(&options)))
        (void)proxy_tunnel_dial(sample->first, "manager.test:4510", CHANNEL_NEVER, &channel);
}

/* ---- HAProxy */

static void check_server(void *context, const struct server_row *row)
{
    (void)context;
    must(*row->address);
}

static void check_traffic(void *context, const struct traffic_row *row)
{
    (void)context;
    must(row->of <= TRAFFIC_OF_PROCESS);
}

static void run_haproxy(const struct sample *sample)
{
    struct processes processes;
    struct session_row session;
    char shape[SHAPE_CHARS + 1];

    must_imply(processes_read(sample->text, &processes), processes.old_count <= MAX_OLD_WORKERS);
    must_imply(shape_read(sample->text, shape), strlen(shape) == SHAPE_CHARS);
    (void)stat_read(sample->text, &(struct stat_reader){check_server, check_traffic, NULL});
    for (const char *at = sample->text; session_read(&at, &session);)
        must(!at || at > sample->text);
    message_free((ProtobufCMessage *)connect_usage_read(sample->text));
}

/* Whatever a client has sent, its entry in the access log must be one line. */
static void run_request_line(const struct sample *sample)
{
    Balancer__Listener listener = BALANCER__LISTENER__INIT;
    scope(buffer_fini) struct buffer entry = {0};
    struct request_line line;

    if (!request_line_read(sample->first, &line) || !line.is_long)
        return;
    listener.protocol = "HTTPS";
    access_entry_append(&entry, &line, &listener, NULL);
    must(strcspn(buffer_text(&entry), "\n") == entry.len - 1);
}

/* ---- nft and conntrack */

static size_t count_jumps(const char *text)
{
    size_t count = 0;

    for (; *text; text++)
        count += text_starts_with(text, "jump") || text_starts_with(text, "goto");
    return count;
}

/* Two jumps may form loops, which nft refuses. Their evaluation is limited, but takes so long that
 * the fuzzer would do little else. */
static void run_ruleset(const struct sample *sample)
{
    static const struct inbound_packet packets[] = {
        {"tcp", "4510", "192.0.2.1", "192.0.2.2", "eth0"},
        {"udp", "53", "2001:db8::1", NULL, NULL},
        {"vrrp", NULL, NULL, NULL, NULL},
    };
    scope(input_rules_free) struct input_rules *rules = input_rules_parse(sample->text);

    outcome = (struct program_result){sample->text, "", 0};
    free(network_firewall());
    if (count_jumps(sample->text) > 1)
        return;
    for (size_t i = 0; i < sizeof packets / sizeof *packets; i++) {
        const char *chain = NULL;

        must(input_rules_judge(rules, &packets[i], &chain) == INPUT_ACCEPTS || chain);
    }
}

/* However many flows are listed, those of a port are deleted at most once. */
static void run_conntrack(const struct sample *sample)
{
    State__Binding binding = STATE__BINDING__INIT;
    char *problem = NULL;

    binding.udp = true;
    binding.address = "192.0.2.1";
    binding.host_port = 98;
    binding.count = 2;
    outcome = (struct program_result){sample->text, "", 0};
    program_count = 0;
    must(flows_delete_binding(&binding, &problem) == 0);
    must(program_count <= 1 + binding.count);
}

/* ---- object stores */

static void run_store_headers(const struct sample *sample)
{
    const char *at = sample->bytes.base, *end = at + sample->bytes.len, *value;
    struct relay relay = {0};

    for (const char *line_end; (line_end = memchr(at, '\n', (size_t)(end - at))); at = line_end + 1)
        relay_store_header(&relay, at, (size_t)(line_end - at));
    value = relay_header(&relay, "ETag");
    must_imply(value, memmem(sample->bytes.base, sample->bytes.len, value, strlen(value)));
    buffer_fini(&relay.response_headers);
}

/* The context is the only header's value, or NULL. */
static const char *copy_source(const void *context, const char *name, size_t index)
{
    return index == 0 && text_equals(name, "x-amz-copy-source") ? context : NULL;
}

static void list_keys(const char *uri, bool is_versioned, const char *responses)
{
    scope(s3_refusal_fini) struct s3_refusal refusal = {0};
    scope(s3_listing_free) struct s3_listing *listing = NULL;
    scope(text_free) char *copy = mem_string(responses);
    scope(buffer_fini) struct buffer page = {0};

    if (s3_listing_new(uri, is_versioned, &listing, &refusal) != 0)
        return;
    for (char *rest = copy; (uri = s3_listing_next(listing));) {
        must(!strpbrk(uri, "\r\n #"));
        if (!rest || !s3_listing_feed(listing, next_part(&rest)))
            return;
    }
    s3_listing_print(listing, &page);
}

/* The first line is the client's URI, and the parts of the rest are the store's responses. */
static void run_s3_listing(const struct sample *sample)
{
    const struct http_request http = {.method = "GET", .uri = sample->first, .header = copy_source};
    scope(s3_refusal_fini) struct s3_refusal refusal = {0};
    struct s3_request request = {0};

    if (s3_read(&http, &request, &refusal) == 0 && request.row->lists_keys) {
        list_keys(request.uri, false, sample->rest);
        list_keys(request.uri, true, sample->rest);
    }
    s3_request_fini(&request);
}

/* ---- SeaweedFS */

__typeof__(s3_store_kind) __wrap_s3_store_kind;
__typeof__(s3_store_claim) __wrap_s3_store_claim;
__typeof__(s3_store_forward) __wrap_s3_store_forward;
__typeof__(relay_end_body) __wrap_relay_end_body;
__typeof__(relay_await_body) __wrap_relay_await_body;
__typeof__(relay_free) __wrap_relay_free;

enum s3_store_kind __wrap_s3_store_kind(const struct s3_store *store)
{
    (void)store;
    return S3_STORE_SEAWEEDFS;
}

/* Keys that start with "c" are contested. */
bool __wrap_s3_store_claim(struct s3_store *store, const struct s3_name *name,
                           struct s3_claim *claim)
{
    (void)store, (void)claim;
    return *name->key != 'c';
}

struct relay *__wrap_s3_store_forward(struct s3_store *store, struct MHD_Connection *connection,
                                      const struct s3_store_request *request)
{
    (void)store, (void)connection;
    must(!strpbrk(request->uri, "\r\n #"));
    must(!memmem(request->uri, strcspn(request->uri, "?"), "/../", strlen("/../")));
    return mem_new(struct relay);
}

void __wrap_relay_end_body(struct relay *relay)
{
    (void)relay;
}

/* Each request is suspended once. A header may follow the status, after a space. */
enum relay_state __wrap_relay_await_body(struct relay *relay, size_t max_bytes, struct buffer *out)
{
    const char *response, *header;

    (void)max_bytes;
    if (!relay->is_answered) {
        relay->is_answered = true;
        return RELAY_WAITING;
    }
    response = next_part(&server.responses);
    if (!response) {
        relay->failure = "the store does not respond";
        return RELAY_FAILED;
    }
    relay->status = (unsigned)(number_prefix(response) % 1000);
    header = response + strspn(response, "0123456789 ");
    relay_store_header(relay, header, strcspn(header, "\n"));
    buffer_append_text(out, strchrnul(response, '\n'));
    return RELAY_ANSWERED;
}

void __wrap_relay_free(struct relay *relay)
{
    if (relay)
        buffer_fini(&relay->response_headers);
    free(relay);
}

/* Check the request, and then an empty response to it. */
static void check_with_seaweed(const struct s3_request *request)
{
    struct s3_seaweed seaweed = {.request = request, .is_identified = true};
    const struct relay response = {.status = MHD_HTTP_OK};
    enum s3_seaweed_state state;

    do
        state = s3_seaweed_check_request(&seaweed);
    while (state == S3_SEAWEED_WAITING);
    if (state == S3_SEAWEED_FORWARD)
        while (s3_seaweed_check_response(&seaweed, &response) == S3_SEAWEED_WAITING)
            continue;
    s3_seaweed_fini(&seaweed);
}

/* The first line is "METHOD URI [COPY_SOURCE]". The parts of the rest are the request's body, if
 * Cais parses it, and the store's responses. */
static void run_seaweed(const struct sample *sample)
{
    char *line = sample->first, *method = strsep(&line, " "), *uri = strsep(&line, " ");
    const struct http_request http = {
        .method = method, .uri = uri, .header = copy_source, .context = line};
    scope(s3_refusal_fini) struct s3_refusal refusal = {0};
    struct s3_request request = {0};
    int r = uri ? s3_read(&http, &request, &refusal) : S3_REFUSED;

    server.responses = sample->rest;
    if (r == 0 && request.row->buffers_body)
        r = s3_read_body(&request, text_bytes(next_part(&server.responses)), "us-east-1", &refusal);
    if (r == 0)
        check_with_seaweed(&request);
    s3_request_fini(&request);
}

/* ---- registries and OpenID Connect issuers */

static struct controller *added_controller;

__typeof__(fetch_perform) __wrap_fetch_perform;
__typeof__(runner_add) __wrap_runner_add;

const char *__wrap_fetch_perform(const struct fetch *fetch, long *out_status,
                                 struct buffer *out_body)
{
    const char *response = next_part(&server.responses);

    must(text_starts_with(fetch->url, server.allowed_prefix));
    for (size_t i = 0; i < fetch->header_count; i++)
        must(!strpbrk(fetch->headers[i].base, "\r\n"));
    if (!response)
        return "the server does not respond";
    *out_status = (long)(number_prefix(response) % 1000);
    buffer_append_text(out_body, strchrnul(response, '\n'));
    return NULL;
}

void __wrap_runner_add(struct runner *runner, struct controller *controller)
{
    (void)runner;
    added_controller = controller;
}

/* The first line is the image. No response may cause the login to be sent without TLS. */
static void run_registry(const struct sample *sample)
{
    scope(image_reference_fini) struct image_reference image = {0};
    const struct image_request request = {.username = "user", .password = "password"};
    const struct image_source source = {.reference = &image, .request = &request};
    char hex[IMAGE_HEX_CHARS + 1];

    server.responses = sample->rest;
    server.allowed_prefix = "https://";
    if (image_reference_parse(sample->first, &image) && image.host && !image.digest &&
        image_head_digest(&source, false, hex))
        must(strspn(hex, "0123456789abcdef") == IMAGE_HEX_CHARS);
}

/* The first line is the image, and the rest is a containers-auth.json(5). */
static void run_registry_logins(const struct sample *sample)
{
    scope(file_close) int fd = memfd_create("auth.json", MFD_CLOEXEC);
    scope(text_free) char *path = mem_format("/proc/self/fd/%d", fd);
    scope(image_reference_fini) struct image_reference image = {0};
    Oci__Settings settings = OCI__SETTINGS__INIT;
    const struct image_store store = {.settings = &settings};
    const struct image_source source = {&store, &image, &(struct image_request){0}};
    char responses[] = "401", hex[IMAGE_HEX_CHARS + 1];

    must(file_write(path, 0, 0, text_bytes(sample->rest)) == 0);
    settings.auth_file = path;
    server.responses = responses;
    server.allowed_prefix = "https://";
    if (image_reference_parse(sample->first, &image) && image.host && !image.digest)
        must(!image_head_digest(&source, false, hex));
    server.responses = NULL;
}

/* The first line is a token. No response may cause a request to another server. */
static void run_oidc(const struct sample *sample)
{
    scope(problem_free) Command__Problem *problem = NULL;
    struct oidc_issuers *issuers = NULL;
    char provider[LIMIT_NAME_CHARS + 1];

    server.responses = sample->rest;
    server.allowed_prefix = "https://issuer.test/";
    must(is_accepted(oidc_issuers_new("https://issuer.test", NULL, &issuers)));
    oidc_issuers_start(issuers, NULL);
    (void)added_controller->type->run(added_controller);
    added_controller->type->free(added_controller);
    problem = oidc_issuers_verify(issuers, sample->first, provider);
    must(problem != NULL);
    oidc_issuers_free(issuers);
}

/* ---- acme-tiny and restic */

static void run_acme(const struct sample *sample)
{
    const struct acme_options options = {.server = "https://acme.test/"};
    char dir[] = "/dev/shm/fuzz-outputs-XXXXXX";
    const struct acme_client client = {.options = &options, .dir = dir};
    scope(buffer_fini) struct buffer chain = {0};
    scope(text_free) char *problem = NULL;
    uint64_t wait_ms = 0;

    must(mkdtemp(dir) != NULL); /* acme_issue() removes it. */
    outcome = (struct program_result){"", sample->text, 1};
    problem = acme_issue(&client, text_bytes("key"), text_bytes("request"), &chain, &wait_ms);
    must(!strpbrk(problem, "\n\"") && *acme_failure_reason(problem)); /* It is logged in quotes. */
}

/* The parts are its standard output and its standard error. */
static void run_restic(const struct sample *sample)
{
    enum { EXIT_INCOMPLETE = 3 };
    Operator__VolumeBackupPlan plan = OPERATOR__VOLUME_BACKUP_PLAN__INIT;
    Volume__StepStart start = VOLUME__STEP_START__INIT;
    Volume__Order order = VOLUME__ORDER__INIT;
    const struct step step = {.order = &order,
                              .start = &start,
                              .volume_path = "/dev/shm",
                              .source_path = "/dev/shm",
                              .job_path = "/dev/shm",
                              .lock_fd = -1};
    scope(file_close) int directory_fd = open(".", O_PATH | O_CLOEXEC);
    scope(restic_fini) struct restic restic = {0};
    scope(text_free) char *snapshot = NULL;
    char *rest = sample->text, *output = next_part(&rest);

    order.plan = &plan;
    order.secret_value = "PASSWORD";
    plan.repository = "/repository";
    outcome = (struct program_result){output, rest ? rest : "", rest ? EXIT_INCOMPLETE : 0};
    if (is_accepted(volume_backup_save(&step, &snapshot)))
        must(*snapshot && !snapshot[strspn(snapshot, "0123456789abcdef")]);
    must(fchdir(directory_fd) == 0);

    must(is_accepted(restic_init(&restic, &step)));
    restic.lock_wait_ms = 0;
    outcome.status = 1;
    must(RESTIC_RUN(&restic, "cat", "config") != 0);
    must(!strchr(restic.problem, '\n') && !strstr(restic.problem, order.secret_value));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct parser parsers[] = {
        {"response", run_response},
        {"health_check", run_health_check},
        {"haproxy", run_haproxy},
        {"request_line", run_request_line},
        {"ruleset", run_ruleset},
        {"api_response", run_api_response},
        {"store_headers", run_store_headers},
        {"s3_listing", run_s3_listing},
        {"registry", run_registry},
        {"oidc", run_oidc},
        {"acme", run_acme},
        {"restic", run_restic},
        {"tunnel", run_tunnel},
        {"conntrack", run_conntrack},
        {"seaweed", run_seaweed},
        {"registry_logins", run_registry_logins},
        {0},
    };

    return parsers_run(parsers, data, size);
}
