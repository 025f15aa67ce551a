#include "server/api/acm/apply_order.h"

#include <errno.h>

#include "proto/codec/message.h"
#include "server/api/acm/names.h"
#include "server/api/acm/order.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/api/state/quota.h"
#include "server/base/text.h"

enum { TOKEN_LIFE_MS = 3600 * 1000 }; /* As in ACM. */

static int store_order(struct apply *a, State__CertificateOrder *order)
{
    order->revision++;
    order->updated_ms = a->now_ms;
    return err_up(table_put(a->txn, &certificate_order_table, order));
}

/* ---- RequestCertificate */

static State__CertificateOrder *order_new(const struct apply *a, const char *id,
                                          const Acm__RequestCertificateRequest *request)
{
    State__CertificateOrder *order = mem_new(State__CertificateOrder);

    state__certificate_order__init(order);
    text_set(&order->id, id);
    order->created_ms = a->now_ms;
    ADD(order, names, mem_string(request->domain_name));
    for (size_t i = 0; i < request->n_subject_alternative_names; i++)
        if (!text_in_array(request->subject_alternative_names[i], order->names, order->n_names))
            ADD(order, names, mem_string(request->subject_alternative_names[i]));
    text_set(&order->key_algorithm, request->key_algorithm ? request->key_algorithm : "RSA_2048");
    text_set(&order->idempotency_token, request->idempotency_token);
    order->validates_by_dns = text_equals(request->validation_method, "DNS");
    order->prefers_transparency =
        request->options && request->options->certificate_transparency_logging_preference;
    if (request->certificate_authority_arn)
        order->issuer = STATE__CERTIFICATE_ISSUER__ISSUER_PRIVATE;
    else if (request->validation_method && !order->validates_by_dns)
        order->issuer = STATE__CERTIFICATE_ISSUER__ISSUER_ACME;
    return order;
}

static bool repeats(const State__CertificateOrder *order, const State__CertificateOrder *earlier)
{
    bool is_same = text_equals(order->idempotency_token, earlier->idempotency_token) &&
                   order->created_ms < earlier->created_ms + TOKEN_LIFE_MS &&
                   text_equals(order->key_algorithm, earlier->key_algorithm) &&
                   (!order->issuer || order->issuer == earlier->issuer) &&
                   order->validates_by_dns == earlier->validates_by_dns &&
                   order->n_names == earlier->n_names;

    for (size_t i = 0; i < order->n_names && is_same; i++)
        is_same = text_in_array(order->names[i], earlier->names, earlier->n_names);
    return is_same;
}

static void respond(struct apply *a, const State__Settings *settings, const char *id)
{
    Acm__RequestCertificateResponse response = ACM__REQUEST_CERTIFICATE_RESPONSE__INIT;
    scope(text_free) char *arn = certificate_arn(settings, id);

    response.certificate_arn = arn;
    apply_answer(a, &response.base);
}

static int respond_if_repeated(struct apply *a, const State__Settings *settings,
                               const State__CertificateOrder *order)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &certificate_order_table);
    const State__CertificateOrder *earlier;

    while (*order->idempotency_token && scan_next(&scan, &earlier))
        if (repeats(order, earlier)) {
            respond(a, settings, earlier->id);
            return APPLY_ANSWERED;
        }
    return err_up(scan.error);
}

static int check_authority(struct apply *a, const State__Settings *settings, const char *arn)
{
    scope(text_free) char *own = certificate_authority_arn(settings);

    if (!arn || text_equals(arn, own))
        return 0;
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                        "CertificateAuthorityArn must be %s, this cluster's private authority.",
                        own);
}

int order_request(struct apply *a, const char *id, const Acm__RequestCertificateRequest *request)
{
    scope(certificate_order_record_free) State__CertificateOrder *order = NULL;
    scope(certificate_record_free) State__Certificate *record = NULL;
    const State__Settings *settings;
    int r;

    if (!request->domain_name || !certificate_id_is_valid(id))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, "The request is incomplete.");
    order = order_new(a, id, request);
    record = certificate_record_new(id, a->now_ms);
    r = apply_settings(a, &settings);
    order->renews_only_if_used = apply_marks(a, LEVEL_UNUSED_CERTIFICATES);
    if (r == 0)
        r = check_authority(a, settings, request->certificate_authority_arn);
    if (r == 0)
        r = respond_if_repeated(a, settings, order);
    if (r == 0)
        r = quota_check(a, &certificate_table);
    if (r == 0)
        r = quota_check(a, &certificate_order_table);
    if (r == 0)
        r = tags_change(a, NULL, record, request);
    if (r != 0)
        return out_up(r);
    respond(a, settings, id);
    r = table_put(a->txn, &certificate_table, record);
    return err_up(r < 0 ? r : store_order(a, order));
}

/* ---- RenewCertificate */

int order_renew(struct apply *a, const Acm__RenewCertificateRequest *request)
{
    scope(certificate_record_free) State__Certificate *record = NULL;
    scope(certificate_order_record_free) State__CertificateOrder *order = NULL;
    int r = apply_find(a, &certificate_kind, request->certificate_arn, &record);

    if (r == 0)
        r = order_find(a->txn, record->id, &order);
    if (r != 0)
        return out_up(r);
    if (!order)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                            "An imported certificate cannot be renewed: import its successor with "
                            "the same CertificateArn.");
    if (order->issued_count == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
                            "The certificate has not been issued: its status is %s.",
                            order_unissued_status(order));
    /* A new revision would discard the attempt that is in progress. */
    if (order->is_renewal_requested && order->failure_count == 0)
        return 0;
    order->is_renewal_requested = true;
    order->failure_count = 0;
    text_set(&order->failure_reason, NULL);
    return err_up(store_order(a, order));
}

/* ---- the leader's commands */

static int store_issued(struct apply *a, const Command__CertificateAttempt *attempt,
                        State__CertificateOrder *order)
{
    scope(certificate_record_free) State__Certificate *stored = NULL;
    State__Certificate record;
    int r = table_get(a->txn, &certificate_table, key_text(order->id), &stored);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    record = *stored;
    record.certificate = attempt->certificate;
    record.chain = attempt->chain;
    record.private_key = attempt->private_key;
    record.terms = attempt->terms;
    order->issued_count++;
    order->issued_ms = a->now_ms;
    order->not_before_ms = attempt->terms->not_before_ms;
    order->not_after_ms = attempt->terms->not_after_ms;
    order->keys_id = attempt->keys_id;
    order->is_renewal_requested = false;
    return err_up(table_put(a->txn, &certificate_table, &record));
}

/* An attempt with neither a certificate nor a failure only decides the issuer. */
int order_record_attempt(struct apply *a, const Command__CertificateAttempt *attempt)
{
    scope(certificate_order_record_free) State__CertificateOrder *order = NULL;
    int r = order_find(a->txn, attempt->id, &order);

    if (r < 0)
        return err_up(r);
    if (!order || order->revision != attempt->revision)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "The certificate has changed since the attempt started.");
    order->issuer = attempt->issuer;
    order->failure_count = *attempt->failure_reason ? order->failure_count + 1 : 0;
    text_set(&order->failure_reason, attempt->failure_reason);
    state__acme_wait__free_unpacked(order->wait, NULL);
    order->wait = attempt->wait ? (State__AcmeWait *)message_copy(&attempt->wait->base) : NULL;
    if (attempt->terms)
        r = store_issued(a, attempt, order);
    return err_up(r < 0 ? r : store_order(a, order));
}

int issuer_keys_create(struct apply *a, const State__IssuerKeys *keys)
{
    int r = table_has(a->txn, &issuer_keys_table, ISSUER_KEYS_KEY);

    if (r == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                            "The cluster already has keys for issuing certificates.");
    return err_up(r < 0 ? r : table_put(a->txn, &issuer_keys_table, keys));
}

int issuer_keys_delete(struct apply *a)
{
    return err_up(table_del_prefix(a->txn, &issuer_keys_table, ISSUER_KEYS_KEY));
}
