/* Applies changes to listeners. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/apply.h"
#include "server/api/elbv2/nodes.h"

/* ---- settings */

static void drop_certificates(Elbv2__CreateListenerRequest *spec)
{
    for (size_t i = 0; i < spec->n_certificates; i++)
        elbv2__certificate__free_unpacked(spec->certificates[i], NULL);
    spec->n_certificates = 0;
}

static void drop_alpn(Elbv2__CreateListenerRequest *spec)
{
    for (size_t i = 0; i < spec->n_alpn_policy; i++)
        free(spec->alpn_policy[i]);
    spec->n_alpn_policy = 0;
}

/* Drop the TLS settings that the protocol does not use, for example after a change from HTTPS to
 * HTTP. */
static void normalize_security(const State__Settings *settings, Elbv2__CreateListenerRequest *spec)
{
    if (spec->mutual_authentication) /* It can only be "off" or empty. */
        elbv2__mutual_authentication__free_unpacked(spec->mutual_authentication, NULL);
    spec->mutual_authentication = NULL;
    if (!text_equals(spec->protocol, "TLS"))
        drop_alpn(spec);
    if (!word_is_among(spec->protocol, "HTTPS TLS")) {
        drop_certificates(spec);
        message_set_text(&spec->ssl_policy, NULL);
    } else if (!spec->ssl_policy) {
        spec->ssl_policy = mem_string(listener_default_policy(settings));
    }
}

/* Check that the requested TLS settings suit the protocol. */
static int check_security(struct apply *a, const char *protocol, size_t certificate_count,
                          Elbv2__Certificate *const *certificates, const char *ssl_policy,
                          size_t alpn_count)
{
    bool is_secure = word_is_among(protocol, "HTTPS TLS");

    if (!is_secure && (certificate_count > 0 || ssl_policy))
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
            "Certificates and SslPolicy are only valid for HTTPS and TLS listeners.");
    if (!text_equals(protocol, "TLS") && alpn_count > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "AlpnPolicy is only valid for TLS listeners.");
    if (certificate_count > 1)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "You must specify exactly one certificate for the listener; use "
                            "AddListenerCertificates to add more.");
    return out_up(certificates_check(a, certificates, certificate_count));
}

/* Fill in the defaults, and check everything that the listener references. */
static int resolve_spec(struct apply *a, const State__LoadBalancer *balancer,
                        Elbv2__CreateListenerRequest *spec)
{
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    message_set_text(&spec->load_balancer_arn, balancer_arn(settings, balancer));
    normalize_security(settings, spec);
    if (word_is_among(spec->protocol, "HTTPS TLS") && spec->n_certificates == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                            "A certificate must be specified for %s listeners", spec->protocol);
    if (protocol_has_udp(spec->protocol) && balancer_is_dualstack(balancer))
        return refuse_dualstack_udp(a);
    return out_up(actions_resolve(a, balancer, spec->protocol, spec->default_actions,
                                  spec->n_default_actions));
}

/* ---- the port */

/* Find another listener of the load balancer with this port. `own_seq` is 0 for a new listener.
 * *out is untouched if there is none; the caller frees it. */
static int find_on_port(struct txn *txn, uint64_t balancer_seq, uint64_t own_seq, int32_t port,
                        State__Listener **out)
{
    scope(scan_fini) struct scan scan = scan_listeners(txn, balancer_seq);
    const State__Listener *record;

    while (scan_next(&scan, &record))
        if (record->seq != own_seq && record->spec->port == port) {
            *out = scan_take(&scan);
            break;
        }
    return err_up(scan.error);
}

static int refuse_port_in_use(struct apply *a)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DUPLICATE_LISTENER,
                        "A listener already exists on this port for this load balancer");
}

/* ---- changes */

static int add(struct apply *a, const char *id, const State__LoadBalancer *balancer,
               Elbv2__CreateListenerRequest *spec)
{
    scope(listener_record_free) State__Listener *record = mem_new(State__Listener);
    int r;

    state__listener__init(record);
    record->seq = new_balancing_seq(a);
    record->load_balancer_seq = balancer->seq;
    record->id = mem_string(id);
    record->created_ms = a->now_ms;
    record->spec = spec;
    r = table_put(a->txn, &listener_table, record);
    return r < 0 ? err_up(r) : err_up(forwards_changed(a, balancer, NULL, record));
}

int change_create_listener(struct apply *a, const char *id,
                           const Elbv2__CreateListenerRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(message_free) ProtobufCMessage *copy = message_copy(&request->base);
    Elbv2__CreateListenerRequest *spec = (Elbv2__CreateListenerRequest *)copy;
    scope(listener_record_free) State__Listener *other = NULL;
    size_t count = 0;
    int r = check_new_id(a, id);

    if (r == 0)
        r = find_load_balancer(a, request->load_balancer_arn, &balancer);
    if (r == 0)
        r = check_security(a, request->protocol, request->n_certificates, request->certificates,
                           request->ssl_policy, request->n_alpn_policy);
    if (r == 0)
        r = resolve_spec(a, balancer, spec);
    if (r == 0)
        r = find_on_port(a->txn, balancer->seq, 0, request->port, &other);
    if (r == 0)
        r = table_count(a->txn, &listener_table, key_number(balancer->seq), &count);
    if (r != 0)
        return out_up(r);
    if (other) /* Identical settings are a retry after a lost response. */
        return message_equals(&other->spec->base, copy) ? 0 : refuse_port_in_use(a);
    if (count >= BALANCER_LISTENERS_MAX)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "A load balancer can have at most %d listeners.",
                            BALANCER_LISTENERS_MAX);
    (void)steal(copy);
    return err_up(add(a, id, balancer, spec));
}

/* Copy the requested changes into the listener's spec. */
static void merge_changes(Elbv2__CreateListenerRequest *spec,
                          const Elbv2__ModifyListenerRequest *request)
{
    scope(message_free) ProtobufCMessage *copy = message_copy(&request->base);
    Elbv2__ModifyListenerRequest *requested = (Elbv2__ModifyListenerRequest *)copy;

    if (requested->has_port)
        spec->has_port = true, spec->port = requested->port;
    if (requested->protocol)
        message_set_text(&spec->protocol, steal(requested->protocol));
    if (requested->ssl_policy)
        message_set_text(&spec->ssl_policy, steal(requested->ssl_policy));
    if (requested->n_alpn_policy > 0) {
        drop_alpn(spec);
        free(spec->alpn_policy);
        MOVE_LIST(spec, alpn_policy, requested, alpn_policy);
    }
    if (requested->n_default_actions > 0) {
        for (size_t i = 0; i < spec->n_default_actions; i++)
            elbv2__action__free_unpacked(spec->default_actions[i], NULL);
        free(spec->default_actions);
        MOVE_LIST(spec, default_actions, requested, default_actions);
    }
}

/* Replace the default certificate, which is the first. The others are unchanged. */
static void set_default_certificate(Elbv2__CreateListenerRequest *spec,
                                    const Elbv2__Certificate *requested)
{
    for (size_t i = 1; i < spec->n_certificates; i++)
        if (text_equals(spec->certificates[i]->certificate_arn, requested->certificate_arn)) {
            elbv2__certificate__free_unpacked(spec->certificates[i], NULL);
            spec->certificates[i] = spec->certificates[--spec->n_certificates];
        }
    if (spec->n_certificates == 0)
        ADD(spec, certificates, (Elbv2__Certificate *)message_copy(&requested->base));
    else
        message_set_text(&spec->certificates[0]->certificate_arn,
                         mem_string(requested->certificate_arn));
}

/* Check that the existing rules' target groups still suit the protocol. */
static int resolve_rules(struct apply *a, const State__LoadBalancer *balancer,
                         const State__Listener *record)
{
    int r = 0;

    for (size_t i = 0; i < record->n_rules && r == 0; i++)
        r = actions_resolve(a, balancer, record->spec->protocol, record->rules[i]->spec->actions,
                            record->rules[i]->spec->n_actions);
    return out_up(r);
}

int change_modify_listener(struct apply *a, const char *id,
                           const Elbv2__ModifyListenerRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL, *before = NULL, *other = NULL;
    int r = find_listener(a, request->listener_arn, &balancer, &record);

    (void)id;
    if (r != 0)
        return out_up(r);
    before = (State__Listener *)message_copy(&record->base);
    merge_changes(record->spec, request);
    r = check_security(a, record->spec->protocol, request->n_certificates, request->certificates,
                       request->ssl_policy, request->n_alpn_policy);
    if (r == 0 && request->n_certificates > 0)
        set_default_certificate(record->spec, request->certificates[0]);
    if (r == 0)
        r = resolve_spec(a, balancer, record->spec);
    if (r == 0)
        r = resolve_rules(a, balancer, record);
    if (r == 0)
        r = find_on_port(a->txn, balancer->seq, record->seq, record->spec->port, &other);
    if (r == 0 && other)
        r = refuse_port_in_use(a);
    if (r == 0)
        r = table_put(a->txn, &listener_table, record);
    return r != 0 ? out_up(r) : err_up(forwards_changed(a, balancer, before, record));
}

int change_delete_listener(struct apply *a, const char *id,
                           const Elbv2__DeleteListenerRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    int r = find_listener(a, request->listener_arn, &balancer, &record);

    (void)id;
    if (r == 0)
        r = table_del(a->txn, &listener_table, record);
    return r != 0 ? out_up(r) : err_up(forwards_changed(a, balancer, record, NULL));
}

int change_modify_listener_attributes(struct apply *a, const char *id,
                                      const Elbv2__ModifyListenerAttributesRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    int r = find_listener(a, request->listener_arn, &balancer, &record);

    (void)id;
    if (r == 0)
        r = attributes_change(a, attributes_of_listener(record->spec->protocol), "Listener",
                              request->attributes, request->n_attributes, &record->attributes,
                              &record->n_attributes);
    return r != 0 ? out_up(r) : err_up(table_put(a->txn, &listener_table, record));
}
