/* Names, addresses and other single values. Any string must be refused or parsed, and a value that
 * can be printed must parse to the same again. */
#include <netdb.h>

#include "proto/codec/outline.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/cloudmap/names.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/api/elbv2/names.h"
#include "server/api/iam/names.h"
#include "server/api/iam/oidc/api.h"
#include "server/api/ssm/names.h"
#include "server/base/safe_text.h"
#include "server/base/timestamp.h"
#include "server/base/url.h"
#include "server/base/utf8.h"
#include "server/cli/client.h"
#include "server/consensus/members/member.h"
#include "server/lab/clients/aws_proxy.h"
#include "server/lab/network/conditions/http_fault.h"
#include "server/lab/network/conditions/latencies.h"
#include "server/lab/operations/op_checks.h"
#include "server/lab/report/result.h"
#include "server/manager/features/backups/backup_names.h"
#include "server/manager/features/backups/backup_target.h"
#include "server/manager/features/cost/usage_store.h"
#include "server/manager/outgoing/allowed.h"
#include "server/model/arn/arn.h"
#include "server/model/arn/arn_resource.h"
#include "server/model/network/aws_hosts.h"
#include "server/model/network/cidr.h"
#include "server/model/network/dns_view.h"
#include "server/model/network/worker_groups.h"
#include "server/model/task/health_command.h"
#include "server/model/task/provider.h"
#include "server/model/task/repository.h"
#include "server/model/task/secret_file.h"
#include "server/model/task/service_connect.h"
#include "server/model/task/service_tags.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/volume_name.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc.h"
#include "server/net/tls/join_token.h"
#include "server/net/tls/tls_psk.h"
#include "server/net/web/proxy.h"
#include "server/services/codedeploy/api/names.h"
#include "server/services/ecr/api/names.h"
#include "server/services/ecr/manager/registry_request.h"
#include "server/services/fis/api/parameters.h"
#include "server/services/rds/api/engines.h"
#include "server/services/route53/api/names.h"
#include "server/services/route53/api/rdata.h"
#include "server/services/s3/api/api.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/names.h"
#include "server/services/sqs/api/names.h"
#include "server/system/duration.h"
#include "server/system/settings.h"
#include "server/worker/balancer/health/matcher.h"
#include "server/worker/images/image_reference.h"
#include "server/worker/impair/packets/packets.h"
#include "server/worker/spec/host_policy.h"
#include "server/worker/supervisor/stop_signal.h"
#include "server/worker/volumes/file_system_settings.h"
#include "tests/fuzz/parsers.h"

/* ---- names */

static void run_ecs_arn(const struct sample *sample)
{
    scope(text_free) char *cluster = NULL, *task = NULL, *set = NULL, *family = NULL, *name = NULL;
    struct arn_resource resource = {0};
    struct arn_rollout rollout = {0};
    uint32_t revision;

    must((arn_parse_cluster(sample->text, &cluster) == 0) == (cluster != NULL));
    must((arn_parse_member(sample->text, "task", &task) == 0) == (task != NULL));
    must((arn_parse_task_set(sample->text, &set) == 0) == (set != NULL));
    must((arn_parse_task_definition(sample->text, &family, &revision) == 0) == (family != NULL));
    must((provider_parse(sample->text, &name) == 0) == (name != NULL));
    if (arn_parse_resource(sample->text, &resource) == 0)
        arn_resource_fini(&resource);
    if (arn_parse_rollout(sample->text, "service-deployment", &rollout) == 0)
        arn_rollout_fini(&rollout);
}

static void run_arn(const struct sample *sample)
{
    const char *text = sample->text;
    struct balancing_arn balancing = balancing_arn_parse(text);
    struct balancing_label label;
    struct scaling_resource scaling;
    struct topic_reference topic;
    struct code_arn code;
    struct iam_arn iam;
    enum discovery_kind kind;

    must_imply(balancing.kind != BALANCING_NONE, strstr(text, balancing.name));
    must_imply(balancing_label_parse(text, &label), strstr(text, label.group.name));
    must_imply(scaling_resource_parse(text, &scaling), text_ends_with(text, scaling.service));
    must_imply(topic_reference_parse(text, &topic), strstr(text, topic.topic));
    must_imply(code_arn_parse(text, &code), strstr(text, code.application));
    must_imply(iam_arn_parse(text, "role", &iam), iam.path + iam.path_len == iam.name);
    (void)discovery_parse_arn(text, &kind);
}

static void run_image(const struct sample *sample)
{
    scope(image_reference_fini) struct image_reference image = {0};

    if (!image_reference_parse(sample->first, &image))
        return;
    must(!image.host != !image.path);
    must_imply(image.digest, strlen(image.digest) == 64);
    image_reference_pin(&image,
                        "sha256:0123456789012345678901234567890123456789012345678901234567890123");
    image_reference_redirect(&image, "127.0.0.1:1");
}

/* The first line is the method, and the rest is the URI. */
static void run_registry_request(const struct sample *sample)
{
    struct registry_request request;

    if (registry_request_read(sample->first, sample->rest, &request) == 0)
        must(strstr(sample->rest, request.repository) && !strstr(request.repository, ".."));
}

/* The first line is the type, and the rest is the value. */
static void run_record(const struct sample *sample)
{
    const struct rdata_type *type = rdata_type_named(sample->first);
    scope(text_free) char *name = domain_canonical(sample->rest);
    scope(buffer_fini) struct buffer wire = {0};

    if (type && rdata_encode(type, sample->rest, &wire))
        must(wire.len > 0);
    if (!domain_is_valid(name))
        return;
    free(domain_reversed(name));
    free(domain_for_response(name));
}

static void run_secret_file(const struct sample *sample)
{
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__Secret one = ECS__SECRET__INIT, other = ECS__SECRET__INIT, *secrets[] = {&one, &other};
    scope(secret_files_fini) struct secret_files files = {0};

    one.name = sample->first;
    other.name = sample->rest;
    one.value_from = other.value_from = container.name = "a";
    container.secrets = secrets;
    container.n_secrets = 2;
    if (is_accepted(secret_files_parse(&container, &files)))
        for (size_t i = 0; i < files.count; i++)
            must(*files.items[i].path == '/' && !strstr(files.items[i].path, "/../"));
}

static void run_volume(const struct sample *sample)
{
    must_imply(volume_name_is_valid(sample->text), !strchr(sample->text, '/'));
    if (*sample->text)
        (void)repository_problem(sample->text);
    free(repository_hide(sample->text));
}

static void run_resource_name(const struct sample *sample)
{
    const char *text = sample->text, *path = parameter_path(text);
    int32_t protocol;

    must_imply(repository_name_is_valid(text), !strstr(text, "..") && !strstr(text, "//"));
    must_imply(image_tag_is_valid(text) || image_digest_is_valid(text), !strchr(text, '/'));
    must_imply(path, *path == '/');
    if (parameter_name_is_valid(text)) {
        free(parameter_other_name(text));
        (void)parameter_is_below(text, "/a", false);
    }
    if (db_version_is_valid(text))
        must((size_t)db_major_len(db_engine_named("mysql"), text) <= strlen(text));
    (void)db_engine_of_family(text);
    (void)db_mysql_option_is_fixed(text);
    must_imply(protocol_parse(text, &protocol), protocol >= PROTOCOL_ALL && protocol <= UINT8_MAX);
}

static void run_queue(const struct sample *sample)
{
    scope(text_free) char *handle = NULL;
    struct queue_name name, again;
    struct receipt receipt;
    uint64_t number;

    must_imply(queue_name_of_arn(sample->text, &name), text_ends_with(sample->text, name.text));
    (void)receipt_read(1, sample->text, &receipt);
    (void)move_task_read(sample->text, &name, &number);
    if (!queue_name_of_url(sample->text, &name))
        return;
    must(strstr(sample->text, name.text));
    handle = move_task_handle(name.text, 7);
    must(move_task_read(handle, &again, &number));
    must(text_equals(again.text, name.text) && number == 7);
}

/* An accepted key must stay inside its bucket in a store that uses it as a path. */
static void run_s3_key(const struct sample *sample)
{
    scope(s3_refusal_fini) struct s3_refusal refusal = {0};
    scope(text_free) char *path = s3_key_as_path(sample->text);
    scope(text_free) char *enclosed = mem_format("/%s/", path);

    if (s3_check_key("tables", sample->text, &refusal) == 0)
        must(*path && !strstr(enclosed, "/../") && !strstr(enclosed, "/./"));
    must_imply(s3_bucket_is_valid(sample->text), s3_id_is_safe(sample->text));
}

/* ---- headers, tags and commands */

/* The first line is the name, and the rest is the value. */
static void run_s3_header(const struct sample *sample)
{
    scope(s3_refusal_fini) struct s3_refusal refusal = {0};

    if (s3_read_header(sample->first, sample->rest, "000000000000", &refusal) == S3_HEADER_REFUSED)
        must(refusal.code && *refusal.text);
    (void)s3_header_is_ignorable(sample->first, sample->rest);
    free(s3_store_encoding(sample->rest));
}

static void run_grpc_header(const struct sample *sample)
{
    scope(buffer_fini) struct buffer text = {0};
    uint64_t timeout_ms;

    (void)grpc_status_parse(sample->bytes);
    (void)grpc_content_type_is_supported(sample->bytes);
    (void)grpc_timeout_parse(sample->bytes, &timeout_ms);
    grpc_text_decode(&text, sample->bytes);
    must(strlen(buffer_text(&text)) == text.len && text.len <= GRPC_TEXT_MAX);
}

/* The first line is the key, and the rest is the value. */
static void run_service_tag(const struct sample *sample)
{
    Ecs__Tag tag = ECS__TAG__INIT, *list = &tag;
    struct service_tags tags;

    tag.key = sample->first;
    tag.value = sample->rest;
    if (!service_tags_read(1, &list, &tags))
        must(tags.lease_ms <= SERVICE_LEASE_MAX_SECONDS * 1000);
}

static void run_health_command(const struct sample *sample)
{
    Ecs__HealthCheck check = ECS__HEALTH_CHECK__INIT;
    const char **argv = NULL;
    size_t argc = 0;
    bool is_shell = false;

    check.command = (char *[]){sample->first, sample->rest};
    check.n_command = *sample->rest ? 2 : 1;
    if (health_command_read(&check, &is_shell, &argv, &argc) == 0)
        must(argc >= 1 && argc <= check.n_command && argv[0]);
    free(argv);
}

/* ---- addresses */

static void run_cidr(const struct sample *sample)
{
    struct packets_block block;
    struct cidr cidr, again;
    char text[CIDR_TEXT_BYTES];
    uint32_t address;

    if (cidr_parse(sample->text, &cidr) || cidr_of_address(sample->text, &cidr)) {
        must(cidr_parse(cidr_print(&cidr, text), &again));
        must(cidr_covers(&cidr, &again) && cidr_covers(&again, &cidr));
    }
    if (ipv4_parse(sample->text, &address))
        must(text_equals(ipv4_print(address, text), sample->text));
    (void)packets_block_parse(sample->text, &block);
}

static void run_url(const struct sample *sample)
{
    struct client_url url;

    if (client_url_parse(sample->text, &url) == 0)
        must(strstr(sample->text, url.host));
}

__typeof__(getaddrinfo) __real_getaddrinfo, __wrap_getaddrinfo;

/* Accept only numeric hosts, so that no name is resolved. */
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **out)
{
    struct addrinfo numeric = *hints;

    numeric.ai_flags |= AI_NUMERICHOST;
    return __real_getaddrinfo(host, service, &numeric, out);
}

static void run_address(const struct sample *sample)
{
    char problem[ADDRESS_PROBLEM] = "", text[ADDRESS_TEXT];
    struct sockaddr_storage address, again;

    if (address_parse(sample->text, &address, problem) < 0) {
        must(*problem && strlen(problem) < sizeof problem - 1);
        return;
    }
    must(address_parse(address_format(&address, text), &again, NULL) == 0);
    must(address_equals(&address, &again));
}

/* The first line is the list, and the rest is a host. */
static void run_allowlist(const struct sample *sample)
{
    static const uint16_t own_port = 4510;
    const struct sockaddr_in address = {AF_INET, htons(own_port), {htonl(INADDR_LOOPBACK)}, {0}};
    scope(allowed_free) struct allowed *allowed = NULL;

    if (is_accepted(allowed_parse(sample->first, &own_port, 1, &allowed)) &&
        allowed_permits(allowed, sample->rest, (const struct sockaddr *)&address))
        must(strstr(sample->first, "4510"));
}

/* The first line is a URL, both of a proxy and of a request. The rest is the list of hosts to reach
 * directly. */
static void run_proxy(const struct sample *sample)
{
    const struct proxy_options options = {sample->first, sample->rest};
    const struct proxy_options fixed = {"http://proxy.test:1", sample->rest};

    must(strstr(sample->first, url_target_of(sample->first).host));
    (void)aws_host_is_api(url_target_of(sample->first).host);
    free(aws_proxy_exemptions(sample->rest));
    if (is_accepted(proxy_options_check(&options)) && *sample->first)
        must(url_target_of(sample->first).port > 0);
    proxy_export(&fixed, &options.url, 0);
    must(!*proxy_for(sample->first) || text_equals(proxy_for(sample->first), fixed.url));
    proxy_export(&fixed, &options.url, 1);
    must(!*proxy_for("http://localhost/"));
    proxy_export(&(struct proxy_options){0}, NULL, 0);
}

/* The first line is a subscription's protocol, and the rest is its endpoint. */
static void run_endpoint(const struct sample *sample)
{
    const char *issuer = oidc_name_of_url(sample->rest);

    must_imply(issuer, *issuer && text_starts_with(sample->rest, "https://"));
    if (!is_accepted(endpoint_problem(sample->first, sample->rest)))
        return;
    if (protocol_is_http(sample->first) || protocol_is_email(sample->first))
        must(!strpbrk(sample->rest, "\r\n "));
    (void)endpoint_member(sample->first, sample->rest);
}

/* ---- numbers, times and text */

static void run_number(const struct sample *sample)
{
    int64_t seconds = duration_seconds(sample->text);
    char text[DURATION_TEXT];
    struct selection selection;
    uint64_t seq;
    uint32_t size;
    uint8_t share;

    must_imply(seconds != 0, duration_seconds(duration_text(seconds, text)) == seconds);
    must_imply(selection_parse(sample->text, &selection), selection_size(selection, 7) <= 7);
    must(stop_signal_parse(sample->text) > 0);
    (void)parameter_duration_ms(sample->text);
    (void)task_cpu_parse(sample->text, &size);
    (void)task_memory_parse(sample->text, &size);
    (void)matcher_has(sample->text, 200);
    (void)connect_targets_parse(sample->text, &seq, &share);
}

static void run_timestamp(const struct sample *sample)
{
    scope(buffer_fini) struct buffer text = {0};
    int64_t ms, again_ms;

    if (!timestamp_read(sample->text, &ms))
        return;
    timestamp_print(ms, &text);
    must_imply(timestamp_read(buffer_text(&text), &again_ms), again_ms == ms);
}

static void run_text(const struct sample *sample)
{
    scope(text_free) char *masked = safe_text_masked(sample->text);

    must(utf8_length(masked) == strlen(masked) && !strpbrk(masked, "\n\r\033"));
    must(utf8_cut(sample->bytes.base, sample->bytes.len) <= sample->bytes.len);
}

/* ---- Cais's own formats */

static void run_token(const struct sample *sample)
{
    struct token token;
    char text[TOKEN_TEXT];

    if (token_parse(token_trim(sample->text), &token) == 0)
        must(text_equals(token_format(&token, text), sample->text));
}

static void run_member(const struct sample *sample)
{
    struct member member = {.id = 1};
    char text[MEMBER_TEXT];

    if (member_parse(sample->text, &member) == 0)
        must(text_equals(member_format(&member, text), sample->text));
}

static void run_account(const struct sample *sample)
{
    scope(buffer_fini) struct buffer text = {0};
    struct usage_account account;

    if (usage_account_parse(sample->text, &account))
        usage_account_print(&account, &text);
}

static void run_groups(const struct sample *sample)
{
    scope(text_free) char *text = NULL;
    struct worker_groups groups, again;

    if (!worker_groups_parse(sample->text, &groups))
        return;
    text = worker_groups_print(&groups);
    must(worker_groups_parse(text, &again) && again.count == groups.count);
}

static void run_setting(const struct sample *sample)
{
    char *name, *value;

    if (!settings_split(sample->first, &name, &value))
        must(!name == !value);
}

/* The first line is the value of --file-system, and the rest is that of --access-point. */
static void run_file_system(const struct sample *sample)
{
    struct file_system_settings settings = {0};

    is_accepted(file_system_settings_add(&settings, sample->first));
    is_accepted(file_system_settings_add_access_point(&settings, sample->rest));
    file_system_settings_fini(&settings);
}

static void run_latencies(const struct sample *sample)
{
    struct latencies latencies;

    if (is_accepted(latencies_parse(sample->text, 3, &latencies)))
        must(latencies.round_trip_us[0][1] == latencies.round_trip_us[1][0]);
}

/* The first line is the cluster, and the rest is the name of a file or a place to copy it to. */
static void run_backup_name(const struct sample *sample)
{
    scope(backup_names_fini) struct backup_names names = {.cluster = sample->first};

    backup_names_add(&names, sample->rest);
    must_imply(backup_names_rank(&names, sample->rest), strstr(sample->rest, sample->first));
    (void)backup_target_validate(sample->rest);
}

static void run_host_policy(const struct sample *sample)
{
    for (int kind = 0; kind < HOST_KINDS; kind++) {
        struct host_policy policy = {0};

        if (is_accepted(host_policy_set(&policy, (enum host_kind)kind, sample->text)))
            for (size_t i = 0; i < policy.allowed.count; i++)
                must(!strstr(policy.allowed.items[i].name, "/../"));
        host_policy_fini(&policy);
    }
}

static void run_binary(const struct sample *sample)
{
    char view[DNS_VIEW_CHARS + 1];
    struct identity worker;
    struct outline outline;
    struct tls_pass pass;

    outline_read(sample->bytes, &outline);
    must(outline.request.len <= sample->bytes.len && *outline_name(outline.body));
    must_imply(dns_view_read(sample->bytes, view), strlen(view) < sample->bytes.len);
    must(!tls_pass_read(text_bytes("0123456789abcdef0123456789abcdef"), sample->bytes, 1, &pass,
                        &worker));
}

/* The output of a load command. Findings are printed, and must be one safe line. */
static void run_operations(const struct sample *sample)
{
    op_check *const checks[] = {op_check_kept, op_check_once, op_check_linearizable};
    struct op_history history = {0};

    for (char *rest = sample->text, *line; (line = strsep(&rest, "\n"));)
        op_history_add_line(&history, text_bytes(line), history.line_count);
    op_history_end_command(&history, history.line_count);
    for (size_t i = 0; i < sizeof checks / sizeof *checks; i++) {
        scope(buffer_fini) struct buffer found = {0};
        scope(text_free) char *masked = NULL;

        checks[i](&history, (struct op_scope){0, history.line_count}, &found);
        masked = safe_text_masked(buffer_text(&found));
        must(found.len > 0 && strcmp(masked, buffer_text(&found)) == 0);
    }
    json_decref(result_operations(&history, 0));
    op_history_fini(&history);
}

/* A request on a connection that a lab relays. */
static void run_relayed_request(const struct sample *sample)
{
    struct http_fault fault = {
        .status = 503, .path = "/a", .service = "sns", .operation = "Publish"};

    if (!http_fault_is_request(sample->text) || !http_fault_can_decide(sample->text))
        return;
    for (fault.kind = HTTP_FAULT_ERROR; fault.kind <= HTTP_FAULT_AWS_THROTTLE; fault.kind++) {
        scope(buffer_fini) struct buffer response = {0};

        if (!http_fault_selects(&fault, sample->text))
            continue;
        http_fault_write_response(&fault, sample->text, &response);
        must(strstr(buffer_text(&response), "\r\n\r\n"));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct parser parsers[] = {
        {"ecs_arn", run_ecs_arn},
        {"arn", run_arn},
        {"image", run_image},
        {"registry_request", run_registry_request},
        {"record", run_record},
        {"secret_file", run_secret_file},
        {"volume", run_volume},
        {"cidr", run_cidr},
        {"url", run_url},
        {"address", run_address},
        {"allowlist", run_allowlist},
        {"number", run_number},
        {"timestamp", run_timestamp},
        {"text", run_text},
        {"token", run_token},
        {"member", run_member},
        {"account", run_account},
        {"groups", run_groups},
        {"setting", run_setting},
        {"file_system", run_file_system},
        {"latencies", run_latencies},
        {"proxy", run_proxy},
        {"endpoint", run_endpoint},
        {"resource_name", run_resource_name},
        {"queue", run_queue},
        {"s3_key", run_s3_key},
        {"s3_header", run_s3_header},
        {"grpc_header", run_grpc_header},
        {"service_tag", run_service_tag},
        {"health_command", run_health_command},
        {"backup_name", run_backup_name},
        {"host_policy", run_host_policy},
        {"binary", run_binary},
        {"operations", run_operations},
        {"relayed_request", run_relayed_request},
        {0},
    };

    return parsers_run(parsers, data, size);
}
