#include "server/services/route53/manager/health_checks.h"

#include "server/api/operation.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/dns/dns_answer.h"
#include "server/manager/outgoing/sender.h"
#include "server/services/route53/manager/dns_hosted.h"
#include "server/system/log.h"

enum {
    SCAN_MS = 1000,
    REFRESH_MS = 60000, /* An unchanged verdict is recorded again, for its time and reason. */
    INTERVAL_S = 30,    /* This and the next two are as in Route 53. */
    TIMEOUT_MS = 6000,
    SEARCHED_BYTES = 5120,
};

SCOPED(ldns_pkt *, ldns_pkt_free);

/* One version of a health check. */
struct watch {
    struct list link;
    Hosted__Check *check;
    uint64_t seen_ms, due_ms;
    bool is_probing;
    struct buffer response;
    bool has_passed; /* The result of the last `streak` probes. */
    int64_t streak;
};

struct health_checks {
    struct controller controller;
    const struct allowed *allowed;
    struct sender *sender; /* Opened for the first probe. */
    struct list watches;
    uint64_t scan_ms;
};

/* An internal operation: clients cannot call it. */
static const struct operation record_verdict = {.name = "RecordHealthCheckVerdict",
                                                .request = &hosted__verdict__descriptor,
                                                .kind = OPERATION_CHANGES};

static struct health_checks *checks_of(struct controller *controller)
{
    return list_entry(controller, struct health_checks, controller);
}

static void watch_free(struct watch *watch)
{
    list_remove(&watch->link);
    hosted_check_free(watch->check);
    buffer_fini(&watch->response);
    free(watch);
}

/* ---- verdicts */

static bool needs_verdict(const struct watch *watch, uint64_t wall_ms)
{
    const Hosted__Verdict *stored = watch->check->verdict;

    if (!stored || stored->version != watch->check->version)
        return true;
    if (stored->passes != watch->has_passed)
        return watch->streak >= watch->check->config->failure_threshold;
    return wall_ms - stored->time_ms >= REFRESH_MS;
}

static void conclude(struct controller *controller, struct watch *watch, bool passes,
                     const char *reason)
{
    const Hosted__Check *check = watch->check;
    bool was_failing = check->verdict && !check->verdict->passes;
    Hosted__Verdict *verdict;

    watch->streak = passes == watch->has_passed ? watch->streak + 1 : 1;
    watch->has_passed = passes;
    if (!needs_verdict(watch, controller->wall_ms))
        return;
    if (!passes && !was_failing)
        log_warning("dns.check_failed check=%s error=\"%s\"", check->id, reason);
    if (passes && was_failing)
        log_info("dns.check_passed check=%s", check->id);
    verdict = (void *)message_new(&hosted__verdict__descriptor);
    verdict->check_id = mem_string(check->id);
    verdict->version = check->version;
    verdict->passes = passes;
    verdict->reason = mem_string(reason);
    verdict->time_ms = controller->wall_ms;
    controller_submit(controller, &record_verdict, &verdict->base, NULL, NULL);
}

static bool has_text(const struct buffer *body, const char *text)
{
    return body->len > 0 &&
           memmem(body->base, body->len < SEARCHED_BYTES ? body->len : SEARCHED_BYTES, text,
                  strlen(text));
}

static void end_probe(struct controller *controller, const struct sent *sent)
{
    struct watch *watch = sent->context;
    const Route53__HealthCheckConfig *config = watch->check->config;
    scope(text_free) char *status = mem_format("HTTP Status Code %ld", sent->status);
    bool is_good = sent->status >= 200 && sent->status < 400;

    if (!sent->is_complete)
        conclude(controller, watch, false, sent->error);
    else if (text_equals(config->type, "TCP"))
        conclude(controller, watch, true, "Connected");
    else if (is_good && config->search_string && !has_text(&watch->response, config->search_string))
        conclude(controller, watch, false, "The response does not contain the SearchString");
    else
        conclude(controller, watch, is_good, status);
    watch->is_probing = false;
    buffer_clear(&watch->response);
}

/* ---- probes */

/* Return the cluster's answer to a public query for the name's addresses, or NULL. */
static ldns_pkt *query_cluster(const struct controller *controller, const char *name)
{
    struct dns_answerer *answerer = dns_answerer_new(controller->host.env);
    scope(ldns_pkt_free) ldns_pkt *query = NULL;
    scope(buffer_fini) struct buffer reply = {0};
    ldns_pkt *answer = NULL;
    uint8_t *wire = NULL;
    size_t len;

    if (ldns_pkt_query_new_frm_str(&query, name, LDNS_RR_TYPE_A, LDNS_RR_CLASS_IN, 0) ==
            LDNS_STATUS_OK &&
        ldns_pkt2wire(&wire, query, &len) == LDNS_STATUS_OK &&
        dns_answer(answerer, controller->now_ms, (struct bytes){wire, len}, DNS_TCP_MAX, &reply) ==
            0)
        (void)ldns_wire2pkt(&answer, reply.base, reply.len);
    free(wire);
    dns_answerer_free(answerer);
    return answer;
}

/* Return an address, or a name that is left to this machine's resolver. Return NULL if the name is
 * the cluster's and has no address. The caller frees the result. */
static char *find_endpoint(const struct controller *controller, const char *name)
{
    scope(ldns_pkt_free) ldns_pkt *answer = query_cluster(controller, name);
    size_t count;

    if (!answer ||
        (ldns_pkt_nscount(answer) > 0 &&
         ldns_rr_get_type(ldns_rr_list_rr(ldns_pkt_authority(answer), 0)) == LDNS_RR_TYPE_SOA))
        return NULL;
    count = ldns_pkt_ancount(answer);
    return count == 0
               ? mem_string(name)
               : dns_name_text(ldns_rr_rdf(ldns_rr_list_rr(ldns_pkt_answer(answer), count - 1), 0));
}

static char *url_of(const Route53__HealthCheckConfig *config)
{
    const char *host = config->fully_qualified_domain_name ? config->fully_qualified_domain_name
                                                           : config->ip_address;
    const char *path = config->resource_path ? config->resource_path : "";
    bool is_secure = text_starts_with(config->type, "HTTPS");
    int default_port = is_secure ? 443 : 80;

    return mem_format(strchr(host, ':') ? "%s://[%s]:%d/%s" : "%s://%s:%d/%s",
                      is_secure ? "https" : "http", host,
                      config->has_port ? config->port : default_port, path + (*path == '/'));
}

static void start_probe(struct health_checks *checks, struct watch *watch)
{
    static char *const headers[] = {(char *)"User-Agent: Amazon-Route53-Health-Check-Service"};
    struct controller *controller = &checks->controller;
    const Route53__HealthCheckConfig *config = watch->check->config;
    scope(text_free) char *url = url_of(config);
    scope(text_free) char *endpoint =
        config->ip_address ? mem_string(config->ip_address)
                           : find_endpoint(controller, config->fully_qualified_domain_name);
    const struct sender_probe probe = {endpoint, text_equals(config->type, "TCP"),
                                       &watch->response};
    const struct sender_request request = {
        "GET", url, headers, 1, .timeout_ms = TIMEOUT_MS, .context = watch, .probe = &probe};

    watch->due_ms =
        controller->now_ms +
        1000 * (uint64_t)(config->has_request_interval ? config->request_interval : INTERVAL_S);
    if (!endpoint) {
        conclude(controller, watch, false, "The name has no IPv4 address");
    } else if (!checks->sender && sender_open(&(struct sender_config){.allowed = checks->allowed},
                                              &checks->sender) < 0) {
        conclude(controller, watch, false, "libcurl is not installed on the leader");
    } else {
        watch->is_probing = true;
        sender_request(checks->sender, &request);
    }
}

/* ---- the controller */

static struct watch *watch_of(struct health_checks *checks, const Hosted__Check *check)
{
    struct watch *watch;

    list_each (link, &checks->watches) {
        watch = list_entry(link, struct watch, link);
        if (text_equals(watch->check->id, check->id) && watch->check->version == check->version)
            return watch;
    }
    watch = mem_new(struct watch);
    list_append(&checks->watches, &watch->link);
    return watch;
}

static int read_checks(struct health_checks *checks, struct txn *txn)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &hosted_check_table);
    const Hosted__Check *check;

    while (scan_next(&scan, &check)) {
        struct watch *watch = watch_of(checks, check);

        hosted_check_free(watch->check);
        watch->check = scan_take(&scan);
        watch->seen_ms = checks->controller.now_ms;
    }
    return err_up(scan.error);
}

static void update_watches(struct health_checks *checks)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(checks->controller.host.env, &txn);

    if (r == 0)
        r = read_checks(checks, txn);
    if (r < 0)
        log_error("dns.checks_unreadable error=\"%s\"", strerror(-r));
}

static uint64_t health_checks_run(struct controller *controller)
{
    struct health_checks *checks = checks_of(controller);
    struct sent sent;

    while (checks->sender && sender_ended(checks->sender, &sent))
        end_probe(controller, &sent);
    if (controller->now_ms < checks->scan_ms)
        return checks->scan_ms;
    update_watches(checks);
    list_each (link, &checks->watches) {
        struct watch *watch = list_entry(link, struct watch, link);

        if (watch->is_probing)
            continue;
        if (watch->seen_ms != controller->now_ms)
            watch_free(watch);
        else if (!watch->check->config->disabled && watch->due_ms <= controller->now_ms)
            start_probe(checks, watch);
    }
    checks->scan_ms = controller->now_ms + SCAN_MS;
    return checks->scan_ms;
}

static bool health_checks_wait(struct controller *controller, int fd, int max_ms)
{
    struct sender *sender = checks_of(controller)->sender;

    if (!sender || sender_count(sender) == 0)
        return false;
    sender_wait(sender, fd, max_ms);
    return true;
}

static void health_checks_stop(struct controller *controller)
{
    struct health_checks *checks = checks_of(controller);

    sender_free(steal(checks->sender));
    list_each (link, &checks->watches)
        watch_free(list_entry(link, struct watch, link));
}

static void health_checks_free(struct controller *controller)
{
    free(checks_of(controller));
}

struct controller *health_checks_new(const struct allowed *allowed)
{
    static const struct controller_type type = {
        .name = "health-checks",
        .run = health_checks_run,
        .wait = health_checks_wait,
        .stop = health_checks_stop,
        .free = health_checks_free,
    };
    struct health_checks *checks = mem_new(struct health_checks);

    checks->controller.type = &type;
    checks->allowed = allowed;
    list_init(&checks->watches);
    return &checks->controller;
}
