/* Applies changes to a listener's certificates, which come from AWS Certificate Manager. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/acm/order.h"
#include "server/api/elbv2/apply.h"

static int check_issued(struct apply *a, const char *arn, const char *id)
{
    scope(certificate_order_record_free) State__CertificateOrder *order = NULL;
    int r = order_find(a->txn, id, &order);

    if (!order || order->issued_count > 0)
        return err_up(r);
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CERTIFICATE_NOT_FOUND,
                        "Certificate '%.300s' has not been issued: its status is %s", arn,
                        order_unissued_status(order));
}

int certificates_check(struct apply *a, Elbv2__Certificate *const *certificates, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *arn = certificates[i]->certificate_arn;
        scope(certificate_record_free) State__Certificate *record = NULL;
        int r = certificate_find(a->txn, arn, &record);

        if (r != 0)
            return r < 0 ? err_up(r)
                         : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CERTIFICATE_NOT_FOUND,
                                        "Certificate '%.300s' not found", arn ? arn : "");
        r = check_issued(a, arn, record->id);
        if (r != 0)
            return out_up(r);
    }
    return 0;
}

static size_t index_of(const Elbv2__CreateListenerRequest *spec, const char *arn)
{
    size_t at = 0;

    while (at < spec->n_certificates && !text_equals(spec->certificates[at]->certificate_arn, arn))
        at++;
    return at;
}

static int check_secure(struct apply *a, const State__Listener *listener)
{
    return word_is_among(listener->spec->protocol, "HTTPS TLS")
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                              "%s listeners cannot have certificates", listener->spec->protocol);
}

int change_add_listener_certificates(struct apply *a, const char *id,
                                     const Elbv2__AddListenerCertificatesRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    Elbv2__CreateListenerRequest *spec;
    int r = find_listener(a, request->listener_arn, &balancer, &record);

    (void)id;
    if (r == 0)
        r = check_secure(a, record);
    if (r != 0)
        return out_up(r);
    spec = record->spec;
    for (size_t i = 0;
         i < request->n_certificates && spec->n_certificates <= LISTENER_CERTIFICATES_MAX + 1;
         i++) {
        if (index_of(spec, request->certificates[i]->certificate_arn) < spec->n_certificates)
            continue;
        r = certificates_check(a, &request->certificates[i], 1);
        if (r != 0)
            return out_up(r);
        ADD(spec, certificates,
            (Elbv2__Certificate *)message_copy(&request->certificates[i]->base));
    }
    if (spec->n_certificates > LISTENER_CERTIFICATES_MAX + 1)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "A listener can have at most %d certificates besides the default one.",
                            LISTENER_CERTIFICATES_MAX);
    return err_up(table_put(a->txn, &listener_table, record));
}

/* Removing a certificate that the listener does not have is not an error. */
int change_remove_listener_certificates(struct apply *a, const char *id,
                                        const Elbv2__RemoveListenerCertificatesRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    Elbv2__CreateListenerRequest *spec;
    int r = find_listener(a, request->listener_arn, &balancer, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    spec = record->spec;
    for (size_t i = 0; i < request->n_certificates; i++) {
        size_t at = index_of(spec, request->certificates[i]->certificate_arn);

        if (at == spec->n_certificates)
            continue;
        if (at == 0)
            return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_OPERATION_NOT_PERMITTED,
                                "The default certificate of a listener cannot be removed. Modify "
                                "the listener instead.");
        elbv2__certificate__free_unpacked(spec->certificates[at], NULL);
        spec->n_certificates--;
        memmove(spec->certificates + at, spec->certificates + at + 1,
                (spec->n_certificates - at) * sizeof *spec->certificates);
    }
    return err_up(table_put(a->txn, &listener_table, record));
}
