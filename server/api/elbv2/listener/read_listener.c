/* Renders responses about listeners and their certificates. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/find.h"
#include "server/api/elbv2/paging.h"

/* Build a listener's description. Moves the actions out of `record`. */
static Elbv2__Listener *listener_of(const struct render *render,
                                    const State__LoadBalancer *balancer, State__Listener *record)
{
    Elbv2__CreateListenerRequest *spec = record->spec;
    Elbv2__Listener *item = mem_new(Elbv2__Listener);

    elbv2__listener__init(item);
    item->listener_arn = listener_arn(render->settings, balancer, record);
    item->load_balancer_arn = balancer_arn(render->settings, balancer);
    SET(item, port, spec->port);
    item->protocol = mem_string(spec->protocol);
    item->ssl_policy = spec->ssl_policy ? mem_string(spec->ssl_policy) : NULL;
    if (spec->n_certificates > 0) /* Only the default certificate. */
        ADD(item, certificates, (void *)message_copy(&spec->certificates[0]->base));
    MOVE_LIST(item, default_actions, spec, default_actions);
    MOVE_LIST(item, alpn_policy, spec, alpn_policy);
    if (text_is(spec->protocol, "HTTPS")) {
        item->mutual_authentication = mem_new(Elbv2__MutualAuthentication);
        elbv2__mutual_authentication__init(item->mutual_authentication);
        item->mutual_authentication->mode = mem_string("off");
    }
    return item;
}

/* ---- responses to changes */

struct by_port {
    int32_t port;
    uint64_t seq; /* 0 if not found. */
};

static int find_port(void *context, const State__Listener *record)
{
    struct by_port *by_port = context;

    if (record->spec->port != by_port->port)
        return WALK_CONTINUE;
    by_port->seq = record->seq;
    return WALK_STOP;
}

int render_create_listener(struct render *render)
{
    const Elbv2__CreateListenerRequest *request = render->request;
    Elbv2__CreateListenerResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    struct by_port by_port = {.port = request->port};
    int r = render_find_balancer(render, request->load_balancer_arn, &balancer);

    if (r == 0)
        r = table_listeners(render->txn, balancer->seq, find_port, &by_port);
    if (r == 0)
        r = table_listener(render->txn, balancer->seq, by_port.seq, &record);
    if (r != 0)
        return r == TABLE_ABSENT && balancer ? render_gone(render) : render_up(r);
    ADD(response, listeners, listener_of(render, balancer, record));
    return 0;
}

int render_modify_listener(struct render *render)
{
    const Elbv2__ModifyListenerRequest *request = render->request;
    Elbv2__ModifyListenerResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    int r = render_find_listener(render, request->listener_arn, &balancer, &record);

    if (r == 0)
        ADD(response, listeners, listener_of(render, balancer, record));
    return render_up(r);
}

/* List all attributes, even in the response to a change. */
int render_listener_attributes(struct render *render)
{
    const Elbv2__DescribeListenerAttributesRequest *request = render->request;
    Elbv2__DescribeListenerAttributesResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    int r = render_find_listener(render, request->listener_arn, &balancer, &record);

    if (r != 0)
        return render_up(r);
    attributes_append(attributes_of_listener(record->spec->protocol), record->attributes,
                      record->n_attributes, &response->attributes, &response->n_attributes);
    return 0;
}

/* ---- DescribeListeners */

struct listener_listing {
    struct paging paging;
    const State__LoadBalancer *balancer;
};

static int each_listener(void *context, const State__Listener *record)
{
    struct listener_listing *listener_listing = context;
    Elbv2__DescribeListenersResponse *response = listener_listing->paging.render->response;
    scope(listener_record_free) State__Listener *copy = NULL;

    if (record->seq <= listener_listing->paging.last)
        return WALK_CONTINUE;
    if (!paging_accept(&listener_listing->paging, record->seq))
        return WALK_STOP;
    copy = (State__Listener *)message_copy(&record->base);
    ADD(response, listeners,
        listener_of(listener_listing->paging.render, listener_listing->balancer, copy));
    return WALK_CONTINUE;
}

static int add_named(struct render *render)
{
    const Elbv2__DescribeListenersRequest *request = render->request;
    Elbv2__DescribeListenersResponse *response = render->response;
    int r = 0;

    for (size_t i = 0; i < request->n_listener_arns && r == 0; i++) {
        scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
        scope(listener_record_free) State__Listener *record = NULL;

        r = render_find_listener(render, request->listener_arns[i], &balancer, &record);
        if (r == 0)
            ADD(response, listeners, listener_of(render, balancer, record));
    }
    return render_up(r);
}

int render_describe_listeners(struct render *render)
{
    const Elbv2__DescribeListenersRequest *request = render->request;
    Elbv2__DescribeListenersResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    struct listener_listing listener_listing;
    int r = paging_begin(&listener_listing.paging, render, "DescribeListeners", request->marker,
                         request->has_page_size, request->page_size);

    if (r != 0 || request->n_listener_arns > 0)
        return r != 0 ? render_up(r) : render_up(add_named(render));
    r = render_find_balancer(render, request->load_balancer_arn, &balancer);
    listener_listing.balancer = balancer;
    if (r == 0)
        r = table_listeners(render->txn, balancer->seq, each_listener, &listener_listing);
    if (r == 0)
        response->next_marker = paging_marker(&listener_listing.paging);
    return render_up(r);
}

/* ---- certificates */

static Elbv2__Certificate *certificate_of(const Elbv2__Certificate *record, bool is_default)
{
    Elbv2__Certificate *item = (Elbv2__Certificate *)message_copy(&record->base);

    SET(item, is_default, is_default);
    return item;
}

/* List only the certificates that this request added. */
int render_add_listener_certificates(struct render *render)
{
    const Elbv2__AddListenerCertificatesRequest *request = render->request;
    Elbv2__AddListenerCertificatesResponse *response = render->response;

    for (size_t i = 0; i < request->n_certificates; i++)
        ADD(response, certificates, certificate_of(request->certificates[i], false));
    return 0;
}

int render_describe_listener_certificates(struct render *render)
{
    const Elbv2__DescribeListenerCertificatesRequest *request = render->request;
    Elbv2__DescribeListenerCertificatesResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;
    struct paging paging;
    int r = paging_begin(&paging, render, "DescribeListenerCertificates", request->marker,
                         request->has_page_size, request->page_size);

    if (r == 0)
        r = render_find_listener(render, request->listener_arn, &balancer, &record);
    if (r != 0)
        return render_up(r);
    for (size_t i = paging.last; i < record->spec->n_certificates && paging_accept(&paging, i + 1);
         i++)
        ADD(response, certificates, certificate_of(record->spec->certificates[i], i == 0));
    response->next_marker = paging_marker(&paging);
    return 0;
}
