/* Handles Certificate Manager's read operations. Apply builds the responses of the others. */
#include <stdlib.h>
#include <string.h>

#include "proto/acm.pb-c.h"
#include "proto/codec/message.h"
#include "proto/limits/api.h"
#include "server/api/acm/api.h"
#include "server/api/acm/certificate.h"
#include "server/api/acm/dns_validation.h"
#include "server/api/acm/names.h"
#include "server/api/acm/order.h"
#include "server/api/acm/uses.h"
#include "server/api/kit/paging.h"
#include "server/api/text.h"
#include "server/base/endian.h"
#include "server/base/text.h"

enum { NAMES_LISTED = 100 }; /* Maximum number of names in a certificate summary, as in ACM. */

/* Here and below, `order` is NULL for an imported certificate. */
static const char *status_of(const struct render *render, const State__Certificate *record,
                             const State__CertificateOrder *order)
{
    if (order && order->issued_count == 0)
        return order_unissued_status(order);
    return record->terms && (int64_t)render->now_ms > record->terms->not_after_ms ? "EXPIRED"
                                                                                  : "ISSUED";
}

/* ---- DescribeCertificate, GetCertificate */

static Acm__DomainValidation *validation_new(const State__CertificateOrder *order, size_t index,
                                             const char *status)
{
    Acm__DomainValidation *validation = mem_new(Acm__DomainValidation);

    acm__domain_validation__init(validation);
    validation->domain_name = mem_string(order->names[index]);
    validation->validation_domain = mem_string(order->names[index]);
    validation->validation_status = mem_string(status);
    if (order->validates_by_dns) {
        validation->validation_method = mem_string("DNS");
        validation->resource_record = dns_validation_record(order->names[index]);
    } else if (order->issuer == STATE__CERTIFICATE_ISSUER__ISSUER_ACME) {
        validation->validation_method = mem_string("HTTP");
    }
    return validation;
}

/* Return NULL before the first renewal is due. */
static Acm__RenewalSummary *renewal_new(const State__CertificateOrder *order, bool is_used,
                                        uint64_t now_ms)
{
    bool has_failed = order->failure_count > 0, is_idle = order_is_idle(order, is_used);
    bool is_pending =
        has_failed || (!is_idle && order_due_ms(order, order->keys_id, now_ms) <= now_ms);
    const char *status = !is_pending ? "SUCCESS" : is_idle ? "FAILED" : "PENDING_VALIDATION";
    Acm__RenewalSummary *renewal;

    if (!is_pending && order->issued_count == 1)
        return NULL;
    renewal = mem_new(Acm__RenewalSummary);
    acm__renewal_summary__init(renewal);
    renewal->renewal_status =
        mem_string(is_pending && !has_failed ? "PENDING_AUTO_RENEWAL" : status);
    if (has_failed)
        renewal->renewal_status_reason = mem_string(order->failure_reason);
    for (size_t i = 0; i < order->n_names; i++)
        ADD(renewal, domain_validation_options, validation_new(order, i, status));
    SET_TIME(renewal, updated_at, order->updated_ms);
    return renewal;
}

static void describe_order(const struct render *render, const State__CertificateOrder *order,
                           bool is_used, Acm__CertificateDetail *detail)
{
    const char *validation = "SUCCESS";

    /* An ACME server may omit the common name, and reorder the other names. */
    message_set_text(&detail->domain_name, mem_string(order->names[0]));
    if (order->issued_count > 0) {
        SET_TIME(detail, issued_at, order->issued_ms);
        detail->renewal_summary = renewal_new(order, is_used, render->now_ms);
    } else {
        validation = order_is_abandoned(order) ? "FAILED" : "PENDING_VALIDATION";
        detail->key_algorithm = mem_string(order->key_algorithm);
        if (order->failure_count > 0)
            detail->failure_reason = mem_string(order->failure_reason);
        for (size_t i = 0; i < order->n_names; i++)
            ADD(detail, subject_alternative_names, mem_string(order->names[i]));
    }
    for (size_t i = 0; i < order->n_names; i++)
        ADD(detail, domain_validation_options, validation_new(order, i, validation));
    if (order->prefers_transparency) {
        detail->options = (void *)message_new(&acm__certificate_options__descriptor);
        detail->options->certificate_transparency_logging_preference = mem_string("ENABLED");
        detail->options->export = mem_string("DISABLED");
    }
    if (order_shows_private(order))
        detail->certificate_authority_arn = certificate_authority_arn(render->settings);
}

/* Build the detail from the PEM and the record. The caller frees the result. */
static Acm__CertificateDetail *detail_new(const struct render *render,
                                          const State__Certificate *record,
                                          const State__CertificateOrder *order, bool is_used)
{
    Acm__CertificateDetail *detail = mem_new(Acm__CertificateDetail);
    bool is_eligible = order && record->terms && !order_is_idle(order, is_used);

    acm__certificate_detail__init(detail);
    if (record->certificate.len > 0)
        certificate_describe((struct bytes){record->certificate.data, record->certificate.len},
                             detail);
    detail->certificate_arn = certificate_arn(render->settings, record->id);
    detail->status = mem_string(status_of(render, record, order));
    detail->type = mem_string(order_type(order));
    detail->renewal_eligibility = mem_string(is_eligible ? "ELIGIBLE" : "INELIGIBLE");
    SET_TIME(detail, created_at, record->created_ms);
    SET_TIME(detail, imported_at, record->imported_ms);
    if (order)
        describe_order(render, order, is_used, detail);
    return detail;
}

int render_describe_certificate(struct render *render)
{
    const Acm__DescribeCertificateRequest *request = render->request;
    Acm__DescribeCertificateResponse *response = render->response;
    scope(certificate_record_free) State__Certificate *record = NULL;
    scope(certificate_order_record_free) State__CertificateOrder *order = NULL;
    scope(certificate_uses_fini) struct certificate_uses uses = {0};
    const char *user;
    int r = render_find(render, &certificate_kind, request->certificate_arn, &record);

    if (r == 0)
        r = order_find(render->txn, record->id, &order);
    if (r == 0)
        r = certificate_uses_read(render->txn, render->settings, &uses);
    if (r != 0)
        return render_up(r);
    response->certificate =
        detail_new(render, record, order, certificate_user(&uses, record->id, 0));
    for (size_t i = 0; (user = certificate_user(&uses, record->id, i)); i++)
        ADD(response->certificate, in_use_by, mem_string(user));
    return 0;
}

static char *text_of(const ProtobufCBinaryData *file)
{
    return file->len > 0 ? mem_format("%.*s", (int)file->len, (const char *)file->data) : NULL;
}

int render_get_certificate(struct render *render)
{
    const Acm__GetCertificateRequest *request = render->request;
    Acm__GetCertificateResponse *response = render->response;
    scope(certificate_record_free) State__Certificate *record = NULL;
    int r = render_find(render, &certificate_kind, request->certificate_arn, &record);

    if (r != 0)
        return render_up(r);
    if (record->certificate.len == 0)
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
            "The certificate has not been issued: DescribeCertificate has its status.");
    response->certificate = text_of(&record->certificate);
    response->certificate_chain = text_of(&record->chain);
    return 0;
}

/* ---- ListCertificates, sorted by creation time */

/* A certificate's sort key in the list. */
struct sort_key {
    uint8_t at[8 + CERTIFICATE_ID_CHARS]; /* Creation time, then id. */
};

struct sort_keys {
    struct sort_key *all;
    size_t count;
};

static int compare_sort_keys(const void *one, const void *other)
{
    return memcmp(one, other, sizeof(struct sort_key));
}

/* As in ACM, a request without a key type filter lists only RSA_2048 certificates. */
static bool matches_filters(const struct render *render, const State__Certificate *record,
                            const State__CertificateOrder *order)
{
    const Acm__ListCertificatesRequest *request = render->request;
    const Acm__Filters *filters = request->includes;
    const char *key = record->terms ? record->terms->key_algorithm
                      : order       ? order->key_algorithm
                                    : "";

    if (request->n_certificate_statuses > 0 &&
        !text_in_array(status_of(render, record, order), request->certificate_statuses,
                       request->n_certificate_statuses))
        return false;
    return filters && filters->n_key_types > 0
               ? text_in_array(key, filters->key_types, filters->n_key_types)
               : strcmp(key, "RSA_2048") == 0;
}

static int collect_sort_keys(const struct render *render, struct sort_keys *out)
{
    scope(scan_fini) struct scan scan = scan_all(render->txn, &certificate_table);
    const State__Certificate *record;

    while (scan_next(&scan, &record)) {
        scope(certificate_order_record_free) State__CertificateOrder *order = NULL;

        scan.error = order_find(render->txn, record->id, &order);
        if (!matches_filters(render, record, order))
            continue;
        out->all = mem_resize(out->all, out->count + 1, sizeof *out->all);
        be64_put(out->all[out->count].at, record->created_ms);
        memcpy(out->all[out->count++].at + 8, record->id, CERTIFICATE_ID_CHARS);
    }
    return err_up(scan.error);
}

/* Moves strings out of `detail`. */
static Acm__CertificateSummary *summary_new(Acm__CertificateDetail *detail, bool in_use)
{
    Acm__CertificateSummary *summary = mem_new(Acm__CertificateSummary);
    size_t names = detail->n_subject_alternative_names;

    acm__certificate_summary__init(summary);
    summary->certificate_arn = steal(detail->certificate_arn);
    summary->domain_name = steal(detail->domain_name);
    for (size_t i = 0; i < names && i < NAMES_LISTED; i++)
        ADD(summary, subject_alternative_name_summaries,
            steal(detail->subject_alternative_names[i]));
    SET(summary, has_additional_subject_alternative_names, names > NAMES_LISTED);
    summary->status = steal(detail->status);
    summary->type = steal(detail->type);
    summary->key_algorithm = steal(detail->key_algorithm);
    for (size_t i = 0; i < detail->n_key_usages; i++)
        ADD(summary, key_usages, steal(detail->key_usages[i]->name));
    for (size_t i = 0; i < detail->n_extended_key_usages; i++)
        ADD(summary, extended_key_usages, steal(detail->extended_key_usages[i]->name));
    SET(summary, in_use, in_use);
    summary->renewal_eligibility = steal(detail->renewal_eligibility);
    if (detail->has_not_after) {
        SET(summary, not_before, detail->not_before);
        SET(summary, not_after, detail->not_after);
    }
    SET(summary, created_at, detail->created_at);
    SET_TIME(summary, imported_at, detail->imported_at);
    SET_TIME(summary, issued_at, detail->issued_at);
    return summary;
}

static int add_summary(struct render *render, const struct certificate_uses *uses,
                       const struct sort_key *sort_key)
{
    Acm__ListCertificatesResponse *response = render->response;
    scope(text_free) char *id =
        mem_format("%.*s", CERTIFICATE_ID_CHARS, (const char *)sort_key->at + 8);
    scope(certificate_record_free) State__Certificate *record = NULL;
    scope(certificate_order_record_free) State__CertificateOrder *order = NULL;
    Acm__CertificateDetail *detail;
    int r = table_get(render->txn, &certificate_table, key_text(id), &record);

    if (r == 0)
        r = order_find(render->txn, id, &order);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    detail = detail_new(render, record, order, certificate_user(uses, id, 0));
    ADD(response, certificate_summary_list, summary_new(detail, certificate_user(uses, id, 0)));
    message_free(&detail->base);
    return 0;
}

static int fill_page(struct page *page, const struct sort_keys *sort_keys)
{
    struct render *render = page->render;
    const Acm__ListCertificatesRequest *request = render->request;
    Acm__ListCertificatesResponse *response = render->response;
    scope(certificate_uses_fini) struct certificate_uses uses = {0};
    bool descending = request->sort_order && strcmp(request->sort_order, "DESCENDING") == 0;
    int r = certificate_uses_read(render->txn, render->settings, &uses);

    for (size_t i = 0; i < sort_keys->count && r == 0 && !page->more; i++) {
        const struct sort_key *sort_key =
            &sort_keys->all[descending ? sort_keys->count - 1 - i : i];
        int order = compare_sort_keys(sort_key, page->after.at);

        if ((page->after.len == 0 || (descending ? order < 0 : order > 0)) &&
            page_accept_bytes(page, sort_key, sizeof *sort_key))
            r = add_summary(render, &uses, sort_key);
    }
    return r < 0 ? err_up(r) : page_end(page, &response->next_token);
}

int render_list_certificates(struct render *render)
{
    const Acm__ListCertificatesRequest *request = render->request;
    struct sort_keys sort_keys = {0};
    static const struct page_format format = {PAGE_POSITION_LEN(sizeof(struct sort_key))};
    struct page page;
    int r = page_open(&page, render, &format, text_or(request->next_token, NULL),
                      PAGE_SIZE_IN(request, max_items, LIMIT_PAGE));

    if (r != 0)
        return r;
    r = collect_sort_keys(render, &sort_keys);
    if (r == 0 && sort_keys.count > 0) {
        qsort(sort_keys.all, sort_keys.count, sizeof *sort_keys.all, compare_sort_keys);
        r = fill_page(&page, &sort_keys);
    }
    free(sort_keys.all);
    return err_up(r);
}
