#include "server/manager/features/acm/issuer.h"

#include "server/api/acm/dns_validation.h"
#include "server/api/acm/order.h"
#include "server/api/acm/uses.h"
#include "server/api/operation.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/acm/attempt.h"
#include "server/system/log.h"

enum {
    POLL_MS = 1000,   /* Orders are due by the wall clock, which may jump. */
    SETTLE_MS = 3000, /* For load balancers to start responding to a new challenge. */
};

struct issuer {
    struct controller controller;
    const struct acme_options *acme;
    char *acme_dir;
    char *settled_id; /* The last order for which SETTLE_MS has been waited. */
    /* The last outcome, until the tables have it. ACME servers limit certificates, so a failed
     * write must not cause another attempt. */
    Command__CertificateAttempt *outcome;
};

/* Internal operations: clients cannot call them. */
static const struct operation create_keys = {.name = "CreateIssuerKeys",
                                             .request = &state__issuer_keys__descriptor,
                                             .kind = OPERATION_CHANGES};
static const struct operation record_attempt = {.name = "RecordCertificateAttempt",
                                                .request =
                                                    &command__certificate_attempt__descriptor,
                                                .kind = OPERATION_CHANGES};

static struct issuer *issuer_of(struct controller *controller)
{
    return list_entry(controller, struct issuer, controller);
}

static bool uses_acme(const State__CertificateOrder *order)
{
    return order->issuer == STATE__CERTIFICATE_ISSUER__ISSUER_ACME;
}

/* ---- finding work */

/* Copies of records, since no transaction may stay open during an attempt. */
struct work {
    State__Settings *settings;
    State__IssuerKeys *keys;        /* Empty if the cluster has none. */
    State__CertificateOrder *order; /* NULL if none is due. */
    bool has_outcome;               /* issuer.outcome is for this revision of the order. */
};

static void work_fini_scoped(struct work *work)
{
    settings_record_free(work->settings);
    issuer_keys_record_free(work->keys);
    certificate_order_record_free(work->order);
}

/* An ACME server may be slow, so other orders go first. Orders that fail take turns. */
static bool goes_before(const State__CertificateOrder *one, const State__CertificateOrder *other)
{
    return uses_acme(one) != uses_acme(other) ? uses_acme(other)
                                              : one->updated_ms < other->updated_ms;
}

static bool is_due(const struct issuer *issuer, const State__CertificateOrder *order,
                   uint64_t keys_id)
{
    uint64_t now_ms = issuer->controller.wall_ms;

    return order_due_ms(order, keys_id, now_ms) <= now_ms &&
           !order_must_wait(order, issuer->acme->server, now_ms);
}

static int find_order(const struct issuer *issuer, struct txn *txn, struct work *work)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &certificate_order_table);
    const Command__CertificateAttempt *outcome = issuer->outcome;
    scope(certificate_uses_fini) struct certificate_uses uses = {0};
    const State__CertificateOrder *order;
    bool has_uses = false; /* They are read only if they matter. */

    while (!work->has_outcome && scan_next(&scan, &order)) {
        bool lacks_records, is_ready;

        scan.error =
            dns_validation_is_pending(txn, order, issuer->acme->trusts_outside_dns, &lacks_records);
        is_ready = scan.error == 0 && !lacks_records && is_due(issuer, order, work->keys->id);
        if (is_ready && !has_uses && order_is_idle(order, false)) {
            scan.error = certificate_uses_read(txn, work->settings, &uses);
            has_uses = true;
        }
        is_ready = is_ready && !order_is_idle(order, certificate_user(&uses, order->id, 0));
        work->has_outcome =
            outcome && text_equals(outcome->id, order->id) && outcome->revision == order->revision;
        if (work->has_outcome || (is_ready && (!work->order || goes_before(order, work->order)))) {
            certificate_order_record_free(work->order);
            work->order = scan_take(&scan);
        }
    }
    return err_up(scan.error);
}

static int find_work(const struct issuer *issuer, struct work *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(issuer->controller.host.env, &txn);

    if (r == 0)
        r = table_settings(txn, &out->settings);
    if (r == 0)
        r = table_get_or_new(txn, &issuer_keys_table, ISSUER_KEYS_KEY, &out->keys);
    if (r == 0)
        r = find_order(issuer, txn, out);
    return r < 0 ? err_up(r) : 0;
}

/* ---- doing it. These functions return whether the tables have changed. */

static bool add_keys(struct controller *controller, const State__Settings *settings)
{
    scope(issuer_keys_record_free) State__IssuerKeys *keys =
        issuer_keys_new(settings->cluster, controller->wall_ms);

    return controller_call(controller, &create_keys, &keys->base);
}

static bool still_leads(void *controller, pid_t pid)
{
    (void)pid;
    return controller_leads(controller);
}

static bool attempt_order(struct issuer *issuer, const struct work *work)
{
    struct controller *controller = &issuer->controller;
    const struct acme_client acme = {issuer->acme, issuer->acme_dir, still_leads, controller};
    const State__CertificateOrder *order = work->order;
    scope(text_free) char *problem = NULL;

    if (!issuer->outcome)
        issuer->outcome = attempt_run(order, work->keys, &acme, controller->wall_ms, &problem);
    if (problem && controller_leads(controller))
        log_warning("acm.attempt_failed certificate=%s domain=%s error=\"%s\"", order->id,
                    order->names[0], problem);
    if (!controller_call(controller, &record_attempt, &issuer->outcome->base))
        return false;
    if (issuer->outcome->terms)
        log_info("acm.issued certificate=%s domain=%s issuer=%s", order->id, order->names[0],
                 uses_acme(order) ? "acme" : "private");
    return true;
}

/* ---- the controller */

static bool has_new_challenge(const struct work *work)
{
    return uses_acme(work->order) && work->order->keys_id != work->keys->id &&
           work->order->failure_count == 0;
}

static uint64_t issuer_run(struct controller *controller)
{
    struct issuer *issuer = issuer_of(controller);
    scope(work_fini) struct work work = {0};
    uint64_t later_ms = controller->now_ms + POLL_MS;
    int r = find_work(issuer, &work);

    if (r < 0) {
        log_error("acm.scan_failed error=\"%s\"", strerror(-r));
        return later_ms;
    }
    if (!work.has_outcome)
        command__certificate_attempt__free_unpacked(steal(issuer->outcome), NULL);
    if (!work.order)
        return later_ms;
    if (work.keys->id == 0)
        return add_keys(controller, work.settings) ? 0 : later_ms;
    if (has_new_challenge(&work) && !text_equals(issuer->settled_id, work.order->id)) {
        free(issuer->settled_id);
        issuer->settled_id = mem_string(work.order->id);
        return controller->now_ms + SETTLE_MS;
    }
    return attempt_order(issuer, &work) ? 0 : later_ms;
}

static void issuer_stop(struct controller *controller)
{
    struct issuer *issuer = issuer_of(controller);

    command__certificate_attempt__free_unpacked(steal(issuer->outcome), NULL);
    free(steal(issuer->settled_id));
}

static void issuer_free(struct controller *controller)
{
    free(issuer_of(controller)->acme_dir);
    free(issuer_of(controller));
}

struct controller *issuer_new(const struct acme_options *acme, const char *dir)
{
    static const struct controller_type type = {
        .name = "issuer",
        .run = issuer_run,
        .stop = issuer_stop,
        .free = issuer_free,
    };
    struct issuer *issuer = mem_new(struct issuer);

    issuer->controller.type = &type;
    issuer->acme = acme;
    issuer->acme_dir = mem_format("%s/acme", dir);
    return &issuer->controller;
}
