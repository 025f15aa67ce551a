/* The delivery controller: it reads the tables, sends notifications, and reports the results. */
#include "server/services/sns/manager/notifications.h"

#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/codec/message.h"
#include "server/api/operation.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/prometheus/exposition.h"
#include "server/manager/outgoing/sender.h"
#include "server/migrations/state/levels.h"
#include "server/services/sns/api/api.h"
#include "server/services/sns/api/attributes.h"
#include "server/services/sns/api/verdicts.h"
#include "server/services/sns/manager/notification_format.h"
#include "server/services/sns/manager/outbox.h"
#include "server/system/disk_secret.h"
#include "server/system/key_file.h"
#include "server/system/log.h"
#include "server/system/shell_word.h"

enum {
    SCAN_MS = 200,            /* Interval between scans for new messages. */
    REPORT_MS = 500,          /* Interval between delivery reports. */
    LIBRARY_RETRY_MS = 60000, /* Interval between attempts to load libcurl. */
    SIGNER_BYTES = 16,
    BATCH_MAX = 32, /* Max notifications formatted in one read transaction. */
};

struct notifications {
    struct controller controller;
    struct notifications_config config;
    struct allowed *allowed;
    char *login; /* For the mail relay. */
    char *from, *url;

    /* Only set while this manager leads. */
    bool is_reporting; /* A report is pending in the core. */
    bool has_lost_report;
    bool is_matching;     /* Filter verdicts are pending in the core. */
    uint64_t matched_seq; /* The message of the last ones. Parked messages take turns. */
    struct sender *sender;
    struct list attempts;
    struct outbox *outbox;
    State__Settings *settings;
    struct authority *authority;
    char *signer;

    uint64_t scanned_ms, reported_ms, sender_ms, dropped;
    struct log_quota given_up, retried, failures;
};

/* A delivery that the sender is working on. */
struct attempt {
    struct list link;
    struct delivery delivery; /* The sender's context points here. */
    struct notification notification;
};

static void attempt_free(struct attempt *attempt)
{
    list_remove(&attempt->link);
    notification_fini(&attempt->notification);
    free(attempt);
}

static struct notifications *notifications_of(struct controller *controller)
{
    return list_entry(controller, struct notifications, controller);
}

/* ---- delivery results */

/* Internal operation: clients cannot call it. */
static const struct operation end_deliveries = {.name = "EndDeliveries",
                                                .request = &command__end_deliveries__descriptor,
                                                .kind = OPERATION_CHANGES};

static void report_done(struct controller *controller, struct submission *submission)
{
    notifications_of(controller)->is_reporting = false;
    notifications_of(controller)->has_lost_report = !submission->succeeded;
}

static void report(struct notifications *notifications, uint64_t now_ms)
{
    Command__EndDeliveries *ends;

    if (notifications->is_reporting || now_ms < notifications->reported_ms + REPORT_MS)
        return;
    notifications->reported_ms = now_ms;
    ends = outbox_report(notifications->outbox);
    if (!ends)
        return;
    notifications->is_reporting = true;
    controller_submit(&notifications->controller, &end_deliveries, &ends->base, report_done, NULL);
}

static void log_given_up(struct notifications *notifications, const struct sent *sent,
                         uint64_t now_ms)
{
    const struct delivery *delivery = sent->context;
    uint64_t suppressed;

    if (log_quota_admits(&notifications->given_up, now_ms, &suppressed))
        log_warning("notification.given_up topic=%s subscription=%s message=%llu attempts=%u "
                    "error=\"%s\" unsaid=%llu",
                    delivery->topic, delivery->subscription,
                    (unsigned long long)delivery->message_seq, delivery->failures + 1, sent->error,
                    (unsigned long long)suppressed);
}

static void log_retried(struct notifications *notifications, const struct sent *sent,
                        uint64_t now_ms)
{
    const struct delivery *delivery = sent->context;
    uint64_t suppressed;

    if (log_quota_admits(&notifications->retried, now_ms, &suppressed))
        log_warning("notification.retried topic=%s subscription=%s error=\"%s\" unsaid=%llu",
                    delivery->topic, delivery->subscription, sent->error,
                    (unsigned long long)suppressed);
}

static void handle_result(struct notifications *notifications, const struct sent *sent,
                          uint64_t now_ms)
{
    struct notification_counts *counts = notifications->config.counts;
    const struct delivery *delivery = sent->context;

    if (!outbox_ended(notifications->outbox, delivery, sent->end, now_ms)) {
        counts->given_up++;
        log_given_up(notifications, sent, now_ms);
        if (delivery->is_of_alarm)
            outbox_note_undelivered(notifications->outbox, delivery->message_seq,
                                    delivery->subscription, sent->error);
    } else if (sent->end == SENT_DONE) {
        counts->delivered++;
    } else {
        counts->retried++;
        log_retried(notifications, sent, now_ms);
    }
}

/* ---- sending */

static bool may_be_insecure(const struct notifications_config *config)
{
    return config->smtp && text_starts_with(config->smtp, "smtp://") && !config->smtp_login &&
           !strchr(config->smtp, '@') && !config->smtp_authority;
}

/* Until the level has risen, the migration has not set smtp-insecure for a relay that needs it. */
static bool is_insecure(const struct notifications *notifications)
{
    return notifications->config.smtp_insecure ||
           (may_be_insecure(&notifications->config) && notifications->settings &&
            settings_are_before(notifications->settings, LEVEL_VERIFIED_TLS));
}

/* libcurl is loaded with the first message. */
static bool has_sender(struct notifications *notifications, uint64_t now_ms)
{
    const struct notifications_config *config = &notifications->config;
    const struct sender_config own = {notifications->allowed, config->smtp,
                                      notifications->login,   notifications->from,
                                      config->smtp_authority, is_insecure(notifications)};

    if (notifications->sender || now_ms < notifications->sender_ms)
        return notifications->sender != NULL;
    notifications->sender_ms = now_ms + LIBRARY_RETRY_MS;
    return sender_open(&own, &notifications->sender) == 0;
}

static void send_item(struct notifications *notifications, struct outbox_item *item,
                      uint64_t now_ms)
{
    const struct notification_origin origin = {notifications->settings, notifications->authority,
                                               notifications->url, notifications->signer,
                                               notifications->from};
    bool is_mail = protocol_is_email(item->subscription->protocol);
    struct notification *notification;
    struct attempt *attempt;

    if (is_mail && !notifications->config.smtp) {
        struct sent sent = {.context = &item->delivery, .end = SENT_REFUSED};

        snprintf(sent.error, sizeof sent.error, "no mail server is configured: use --smtp");
        handle_result(notifications, &sent, now_ms);
        return;
    }
    attempt = mem_new(struct attempt);
    attempt->delivery = item->delivery;
    list_append(&notifications->attempts, &attempt->link);
    notification = &attempt->notification;
    notification_format(&origin, item->topic, item->subscription, item->message, &item->policy,
                        notification);
    sender_send(notifications->sender,
                &(struct sender_message){.to = item->subscription->endpoint,
                                         .is_mail = is_mail,
                                         .headers = notification->headers,
                                         .header_count = notification->header_count,
                                         .body = {notification->body.base, notification->body.len},
                                         .context = &attempt->delivery});
}

static int send_due(struct notifications *notifications, struct txn *txn, uint64_t now_ms)
{
    bool found = true;
    int r = 0;

    for (unsigned i = 0; i < BATCH_MAX && found && r == 0; i++) {
        size_t count = sender_count(notifications->sender);
        struct outbox_item item;

        if (count >= SENDER_MAX)
            break;
        r = outbox_next(notifications->outbox, txn, now_ms, count >= SENDER_MAX_FAILING, &item,
                        &found);
        if (r == 0 && found)
            send_item(notifications, &item, now_ms);
        outbox_item_fini(&item);
    }
    return err_up(r);
}

/* ---- filter policies that are too costly for apply */

static const struct operation filter_verdicts = {.name = "FilterVerdicts",
                                                 .request = &state__filter_verdicts__descriptor,
                                                 .kind = OPERATION_CHANGES};

static void verdicts_visible(struct controller *controller, struct submission *submission)
{
    notifications_of(controller)->is_matching = false;
    if (submission->succeeded)
        controller->due_ms = 0;
}

/* Messages are in a deferred table, so only a read makes the command's effect visible. */
static void verdicts_applied(struct controller *controller, struct submission *submission)
{
    notifications_of(controller)->is_matching = submission->succeeded;
    if (submission->succeeded)
        controller_submit(controller, NULL, NULL, verdicts_visible, NULL);
}

static int match_parked(struct notifications *notifications, struct txn *txn)
{
    State__FilterVerdicts *verdicts;
    int r = verdicts_reach(txn, notifications->matched_seq, &verdicts);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    notifications->is_matching = true;
    notifications->matched_seq = verdicts->message_seq;
    controller_submit(&notifications->controller, &filter_verdicts, &verdicts->base,
                      verdicts_applied, NULL);
    return 0;
}

/* ---- scanning */

char *signer_name(const State__Settings *settings)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char text[2 * SIGNER_BYTES + 1];

    SHA256(settings->ca_certificate.data, settings->ca_certificate.len, digest);
    hex_put(digest, SIGNER_BYTES, text);
    return mem_format("SimpleNotificationService-%s.pem", text);
}

static int read_settings(struct notifications *notifications, struct txn *txn)
{
    State__Settings *settings;
    int r = notifications->settings ? TABLE_ABSENT : table_settings(txn, &settings);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    notifications->settings = settings;
    notifications->signer = signer_name(settings);
    if (authority_open((struct bytes){settings->ca_certificate.data, settings->ca_certificate.len},
                       (struct bytes){settings->ca_key.data, settings->ca_key.len},
                       &notifications->authority) != 0)
        notifications->authority = NULL;
    return 0;
}

/* Log the messages that apply dropped because too many were waiting. */
static int log_dropped(struct notifications *notifications, struct txn *txn)
{
    scope(backlog_record_free) State__Backlog *backlog = NULL;
    int r = table_get_or_new(txn, &backlog_table, key_text(BACKLOG_OF_ALL), &backlog);

    if (r < 0)
        return err_up(r);
    if (backlog->dropped > notifications->dropped)
        log_warning("notification.dropped topic=%s messages=%llu waiting=%llu",
                    backlog->dropped_topic,
                    (unsigned long long)(backlog->dropped - notifications->dropped),
                    (unsigned long long)backlog->messages);
    notifications->dropped = backlog->dropped;
    notifications->config.counts->dropped = backlog->dropped;
    notifications->config.counts->waiting = backlog->messages;
    return 0;
}

static int scan_tables(struct notifications *notifications, struct txn *txn)
{
    size_t old;
    int r = read_settings(notifications, txn);

    if (r == 0)
        r = outbox_refresh(notifications->outbox, txn, notifications->controller.wall_ms);
    if (r == 0)
        r = log_dropped(notifications, txn);
    old = outbox_given_up(notifications->outbox);
    notifications->config.counts->given_up += old;
    if (old > 0)
        log_warning("notification.too_old deliveries=%zu", old);
    return err_up(r);
}

static int work(struct notifications *notifications, uint64_t now_ms)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(notifications->controller.host.env, &txn);

    if (r == 0 && now_ms >= notifications->scanned_ms + SCAN_MS) {
        notifications->scanned_ms = now_ms;
        r = scan_tables(notifications, txn);
    }
    if (r == 0 && !notifications->is_matching)
        r = match_parked(notifications, txn);
    if (r < 0 || outbox_is_empty(notifications->outbox) || !has_sender(notifications, now_ms))
        return err_up(r);
    return err_up(send_due(notifications, txn, now_ms));
}

/* ---- the controller */

static uint64_t notifications_start(struct controller *controller)
{
    notifications_of(controller)->outbox = outbox_new();
    return 0;
}

static void notifications_stop(struct controller *controller)
{
    struct notifications *notifications = notifications_of(controller);

    notifications->is_reporting = notifications->has_lost_report = notifications->is_matching =
        false;
    outbox_free(steal(notifications->outbox));
    sender_free(steal(notifications->sender));
    list_each (link, &notifications->attempts)
        attempt_free(list_entry(link, struct attempt, link));
    notifications->sender_ms = 0;
    notifications->config.counts->waiting = notifications->config.counts->dropped = 0;
    state__settings__free_unpacked(steal(notifications->settings), NULL);
    authority_free(steal(notifications->authority));
    free(steal(notifications->signer));
}

static uint64_t notifications_run(struct controller *controller)
{
    struct notifications *notifications = notifications_of(controller);
    uint64_t now_ms = controller->now_ms, suppressed;
    struct sent sent;
    int r;

    if (notifications->has_lost_report) { /* Start over from the tables. */
        notifications_stop(controller);
        notifications_start(controller);
    }
    while (notifications->sender && sender_ended(notifications->sender, &sent)) {
        handle_result(notifications, &sent, now_ms);
        attempt_free(list_entry(sent.context, struct attempt, delivery));
    }
    r = work(notifications, now_ms);
    if (r < 0 && log_quota_admits(&notifications->failures, now_ms, &suppressed))
        log_error("notification.failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    report(notifications, now_ms);
    return outbox_wake_ms(notifications->outbox, now_ms, now_ms + SCAN_MS);
}

static bool notifications_wait(struct controller *controller, int fd, int max_ms)
{
    struct sender *sender = notifications_of(controller)->sender;

    if (!sender || sender_count(sender) == 0)
        return false;
    sender_wait(sender, fd, max_ms);
    return true;
}

/* ---- /metrics */

void notifications_print(const struct notification_counts *counts, struct buffer *out)
{
    exposition_counter(out, "cais_notifications_delivered_total",
                       "Topic messages that a subscriber has accepted.", counts->delivered);
    exposition_counter(out, "cais_notifications_retries_total",
                       "Failed delivery attempts that will be retried.", counts->retried);
    exposition_counter(out, "cais_notifications_given_up_total", "Deliveries that were abandoned.",
                       counts->given_up);
    exposition_gauge(out, "cais_notifications_waiting",
                     "Messages waiting in topics; 0 except on the leader.", counts->waiting);
    exposition_gauge(
        out, "cais_notifications_dropped",
        "Messages ever dropped because a topic's backlog was full; 0 except on the leader.",
        counts->dropped);
}

/* ---- lifecycle */

static char *describe_open_login(const char *path)
{
    scope(buffer_fini) struct buffer word = {0};

    shell_append_word(&word, path);
    return mem_format("--smtp-login: %s is accessible to others: run chmod 600 %s", path,
                      buffer_text(&word));
}

/* The file must not be readable by others. */
static char *read_login(const char *path, char **out)
{
    scope(disk_secret_fini) struct buffer login = {0};
    scope(text_free) char *error = key_file_read_login(path, &login);
    struct stat status;

    if (error)
        return mem_format("--smtp-login: %s", error);
    if (stat(path, &status) < 0 || status.st_mode & (S_IRWXG | S_IRWXO))
        return describe_open_login(path);
    *out = mem_string(buffer_text(&login));
    return NULL;
}

static char *check(const struct notifications_config *config)
{
    if (config->smtp && strncmp(config->smtp, "smtp://", 7) != 0 &&
        strncmp(config->smtp, "smtps://", 8) != 0)
        return mem_string(
            "--smtp must be a URL, such as smtp://10.0.0.7:25 or smtps://mail.example");
    if (config->smtp_login && !config->smtp)
        return mem_string("--smtp-login requires --smtp");
    if (config->smtp_authority && !config->smtp)
        return mem_string("--smtp-authority requires --smtp");
    if (config->smtp_insecure && !may_be_insecure(config))
        return mem_string("--smtp-insecure requires --smtp smtp://..., without a login or "
                          "--smtp-authority: unset it");
    if (config->smtp_from &&
        (!strchr(config->smtp_from, '@') || strpbrk(config->smtp_from, " <>\r\n")))
        return mem_string("--smtp-from must be an address, such as cais@example.com");
    return NULL;
}

static void notifications_free(struct controller *controller)
{
    struct notifications *notifications = notifications_of(controller);

    allowed_free(notifications->allowed);
    if (notifications->login)
        explicit_bzero(notifications->login, strlen(notifications->login));
    free(notifications->login);
    free(notifications->from);
    free(notifications->url);
    free(notifications);
}

char *notifications_new(const struct notifications_config *config, struct controller **out)
{
    static const struct controller_type type = {
        .name = "notifications",
        .start = notifications_start,
        .run = notifications_run,
        .stop = notifications_stop,
        .free = notifications_free,
        .wait = notifications_wait,
    };
    struct notifications *notifications = mem_new(struct notifications);
    char *error = check(config), *problem = NULL;

    notifications->controller.type = &type;
    notifications->config = *config;
    list_init(&notifications->attempts);
    if (!error)
        problem = allowed_parse(config->allowed, notifications->config.ports, NOTIFICATIONS_PORTS,
                                &notifications->allowed);
    if (problem)
        error = mem_format("--notify: %s", problem);
    free(problem);
    if (!error && config->smtp_login)
        error = read_login(config->smtp_login, &notifications->login);
    if (error) {
        notifications_free(&notifications->controller);
        return error;
    }
    notifications->from = mem_string(config->smtp_from ? config->smtp_from : "cais@localhost");
    notifications->url = mem_string(config->url);
    *out = &notifications->controller;
    return NULL;
}

const struct allowed *notifications_allowed(struct controller *controller)
{
    return notifications_of(controller)->allowed;
}
