/* ChangeCertificate: applies Certificate Manager's write operations and builds their responses. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/acm/api.h"
#include "server/api/acm/apply_order.h"
#include "server/api/acm/names.h"
#include "server/api/acm/tables.h"
#include "server/api/acm/uses.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/api/state/quota.h"
#include "server/base/timestamp.h"

enum { USERS_LISTED_MAX = 5 }; /* Maximum number of load balancers listed in an "in use" error. */

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, "%s", text);
}

/* ---- ImportCertificate */

static int check_time(struct apply *a, const State__CertificateTerms *terms)
{
    scope(buffer_fini) struct buffer when = {0};
    int64_t now_ms = (int64_t)a->now_ms;
    bool is_early = now_ms < terms->not_before_ms;

    if (!is_early && now_ms <= terms->not_after_ms)
        return 0;
    timestamp_print(is_early                  ? terms->not_before_ms
                    : terms->not_after_ms > 0 ? terms->not_after_ms
                                              : 0,
                    &when);
    if (is_early)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "The certificate is not valid before %s: import it then, or check the "
                            "clocks of this cluster and of the issuer.",
                            buffer_text(&when));
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                        "The certificate expired at %s: import a renewed certificate.",
                        buffer_text(&when));
}

static bool list_contains(char *const *list, size_t count, const char *text)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(list[i], text) == 0)
            return true;
    return false;
}

struct usages {
    const char *extension; /* Name of the extension, such as "keyUsage". */
    size_t before_count;
    char *const *before;
    size_t count;
    char *const *now;
    const char *droppable; /* The one usage that the new certificate may drop. */
};

static int check_usages(struct apply *a, const struct usages *usages)
{
    if (usages->before_count == 0 && usages->count > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "The certificate has the extension %s, which the certificate it "
                            "replaces does not have: import it as a new certificate.",
                            usages->extension);
    for (size_t i = 0; i < usages->before_count; i++)
        if (strcmp(usages->before[i], usages->droppable) != 0 &&
            !list_contains(usages->now, usages->count, usages->before[i]))
            return apply_refuse(
                a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                "The certificate's %s is missing %.64s, which the certificate it replaces has: "
                "reissue it with that usage, or import it as a new certificate.",
                usages->extension, usages->before[i]);
    return 0;
}

/* Check ACM's rules for a reimport. Load balancers that use the old certificate continue with the
 * new one. */
static int check_reimport(struct apply *a, const State__CertificateTerms *before,
                          const State__CertificateTerms *now)
{
    bool is_ec = strncmp(now->key_algorithm, "EC_", 3) == 0;
    const struct usages usages = {"keyUsage",         before->n_key_usages,
                                  before->key_usages, now->n_key_usages,
                                  now->key_usages,    is_ec ? "KEY_ENCIPHERMENT" : ""};
    const struct usages extended = {
        "extendedKeyUsage",          before->n_extended_key_usages,
        before->extended_key_usages, now->n_extended_key_usages,
        now->extended_key_usages,    "1.3.6.1.5.5.7.3.2"}; /* clientAuth */
    int r;

    if (strcmp(before->key_algorithm, now->key_algorithm) != 0)
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
            "The certificate's key is %.32s, but the certificate it replaces has %.32s. The key "
            "type and size cannot be changed: import it as a new certificate.",
            now->key_algorithm, before->key_algorithm);
    r = check_usages(a, &usages);
    return r == 0 ? out_up(check_usages(a, &extended)) : out_up(r);
}

static int check_imported(struct apply *a, const char *id)
{
    int r = table_has(a->txn, &certificate_order_table, key_text(id));

    if (r == 0)
        return invalid(a, "A requested certificate cannot be reimported: omit CertificateArn.");
    return r < 0 ? err_up(r) : 0;
}

static void bytes_set(ProtobufCBinaryData *field, ProtobufCBinaryData from)
{
    free(field->data);
    field->data = from.len > 0 ? mem_copy(from.data, from.len) : NULL;
    field->len = from.len;
}

/* Store the certificate with the files and terms from the command. */
static int store_certificate(struct apply *a, const Command__ChangeCertificate *body,
                             State__Certificate *record)
{
    const Acm__ImportCertificateRequest *request = body->import_certificate;
    const ProtobufCBinaryData none = {0};

    bytes_set(&record->certificate, request->certificate);
    bytes_set(&record->private_key, request->private_key);
    bytes_set(&record->chain, request->has_certificate_chain ? request->certificate_chain : none);
    if (record->terms)
        state__certificate_terms__free_unpacked(record->terms, NULL);
    record->terms = (State__CertificateTerms *)message_copy(&body->terms->base);
    record->imported_ms = a->now_ms;
    return err_up(table_put(a->txn, &certificate_table, record));
}

static int import(struct apply *a, const Command__ChangeCertificate *body)
{
    const Acm__ImportCertificateRequest *request = body->import_certificate;
    Acm__ImportCertificateResponse response = ACM__IMPORT_CERTIFICATE_RESPONSE__INIT;
    scope(certificate_record_free) State__Certificate *record = NULL;
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    int r;

    if (!body->terms || !certificate_id_is_valid(body->id))
        return invalid(a, "The certificate cannot be read.");
    r = check_time(a, body->terms);
    if (r == 0 && request->certificate_arn && *request->certificate_arn) {
        r = apply_find(a, &certificate_kind, request->certificate_arn, &record);
        if (r == 0)
            r = check_imported(a, record->id);
        if (r == 0 && record->terms)
            r = check_reimport(a, record->terms, body->terms);
    } else if (r == 0) {
        record = certificate_record_new(body->id, a->now_ms);
        r = quota_check(a, &certificate_table);
        if (r == 0)
            r = tags_change(a, NULL, record, request);
    }
    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return out_up(r);
    arn = certificate_arn(settings, record->id);
    response.certificate_arn = arn;
    apply_answer(a, &response.base);
    return err_up(store_certificate(a, body, record));
}

/* ---- DeleteCertificate */

static int refuse_in_use(struct apply *a, const char *arn, const struct certificate_uses *uses)
{
    scope(buffer_fini) struct buffer users = {0};
    const char *user;
    size_t count = 0;

    for (; (user = certificate_user(uses, certificate_id(arn), count)); count++)
        if (count < USERS_LISTED_MAX)
            buffer_append_format(&users, "%s%s", count > 0 ? ", " : "", user);
    if (count > USERS_LISTED_MAX)
        buffer_append_format(&users, " and %zu more", count - USERS_LISTED_MAX);
    return apply_refuse(
        a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
        "Certificate %.100s is in use by %s. Switch their listeners to another certificate first.",
        arn, buffer_text(&users));
}

static int delete_certificate(struct apply *a, const Acm__DeleteCertificateRequest *request)
{
    scope(certificate_record_free) State__Certificate *record = NULL;
    scope(certificate_uses_fini) struct certificate_uses uses = {0};
    const State__Settings *settings;
    int r = apply_find(a, &certificate_kind, request->certificate_arn, &record);

    if (r == 0)
        r = apply_settings(a, &settings);
    if (r == 0)
        r = certificate_uses_read(a->txn, settings, &uses);
    if (r != 0)
        return out_up(r);
    if (certificate_user(&uses, record->id, 0))
        return refuse_in_use(a, request->certificate_arn, &uses);
    r = table_del_prefix(a->txn, &certificate_order_table, key_text(record->id));
    return err_up(r < 0 ? r : table_del(a->txn, &certificate_table, record));
}

/* ---- tags */

static bool has_tag(const State__Certificate *record, const Secrets__Tag *tag)
{
    for (size_t i = 0; i < record->n_tags; i++) {
        const char *value = record->tags[i]->value ? record->tags[i]->value : "";

        if (strcmp(record->tags[i]->key, tag->key) == 0)
            return !tag->value || strcmp(value, tag->value) == 0;
    }
    return false;
}

static int untag(struct apply *a, const Acm__RemoveTagsFromCertificateRequest *request)
{
    scope(certificate_record_free) State__Certificate *record = NULL;
    int r = apply_find(a, &certificate_kind, request->certificate_arn, &record);

    if (r != 0)
        return out_up(r);
    for (size_t i = 0; i < request->n_tags; i++)
        if (request->tags[i]->key && has_tag(record, request->tags[i]))
            tags_drop(record, request->tags[i]->key);
    return err_up(table_put(a->txn, &certificate_table, record));
}

int apply_change_certificate(struct apply *a, const void *message)
{
    const Command__ChangeCertificate *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_CERTIFICATE__REQUEST_IMPORT_CERTIFICATE:
        return out_up(import(a, body));
    case COMMAND__CHANGE_CERTIFICATE__REQUEST_DELETE_CERTIFICATE:
        return out_up(delete_certificate(a, body->delete_certificate));
    case COMMAND__CHANGE_CERTIFICATE__REQUEST_ADD_TAGS_TO_CERTIFICATE:
        return out_up(apply_tags(a, &certificate_kind, &body->add_tags_to_certificate->base));
    case COMMAND__CHANGE_CERTIFICATE__REQUEST_REMOVE_TAGS_FROM_CERTIFICATE:
        return out_up(untag(a, body->remove_tags_from_certificate));
    case COMMAND__CHANGE_CERTIFICATE__REQUEST_REQUEST_CERTIFICATE:
        return out_up(order_request(a, body->id, body->request_certificate));
    case COMMAND__CHANGE_CERTIFICATE__REQUEST_RENEW_CERTIFICATE:
        return out_up(order_renew(a, body->renew_certificate));
    case COMMAND__CHANGE_CERTIFICATE__REQUEST_CREATE_ISSUER_KEYS:
        return out_up(issuer_keys_create(a, body->create_issuer_keys));
    case COMMAND__CHANGE_CERTIFICATE__REQUEST_RECORD_ATTEMPT:
        return out_up(order_record_attempt(a, body->record_attempt));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER,
                            "The command has an unknown request type.");
    }
}
