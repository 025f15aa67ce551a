/* Renders responses about listeners and their certificates. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/find.h"
#include "server/api/kit/paging.h"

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
    if (text_equals(spec->protocol, "HTTPS")) {
        item->mutual_authentication = mem_new(Elbv2__MutualAuthentication);
        elbv2__mutual_authentication__init(item->mutual_authentication);
        item->mutual_authentication->mode = mem_string("off");
    }
    return item;
}

/* ---- responses to changes */

int render_create_listener(struct render *render)
{
    const Elbv2__CreateListenerRequest *request = render->request;
    Elbv2__CreateListenerResponse *response = render->response;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(scan_fini) struct scan scan = {0};
    State__Listener *record;
    int r = render_find_balancer(render, request->load_balancer_arn, &balancer);

    if (r != 0)
        return render_up(r);
    scan = scan_listeners(render->txn, balancer->seq);
    while (scan_next(&scan, &record))
        if (record->spec->port == request->port) {
            ADD(response, listeners, listener_of(render, balancer, record));
            return 0;
        }
    return scan.error < 0 ? err_up(scan.error) : render_gone(render);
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

static int add_all(struct page *page, const State__LoadBalancer *balancer)
{
    Elbv2__DescribeListenersResponse *response = page->render->response;
    scope(scan_fini) struct scan scan = scan_listeners(page->render->txn, balancer->seq);
    State__Listener *record;

    scan.key = key_numbers(balancer->seq, page_after_number(page));
    while (scan_next(&scan, &record) && page_accept(page, key_number(record->seq)))
        ADD(response, listeners, listener_of(page->render, balancer, record));
    return err_up(scan.error);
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
    struct page page;
    int r =
        page_open(&page, render, &page_by_number, request->marker, BALANCING_PAGE_SIZE(request));

    if (r != 0 || request->n_listener_arns > 0)
        return r != 0 ? render_up(r) : render_up(add_named(render));
    r = render_find_balancer(render, request->load_balancer_arn, &balancer);
    if (r == 0)
        r = add_all(&page, balancer);
    return r != 0 ? render_up(r) : page_end(&page, &response->next_marker);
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
    struct page page;
    int r =
        page_open(&page, render, &page_by_number, request->marker, BALANCING_PAGE_SIZE(request));

    if (r == 0)
        r = render_find_listener(render, request->listener_arn, &balancer, &record);
    if (r != 0)
        return render_up(r);
    for (size_t i = page_after_number(&page);
         i < record->spec->n_certificates && page_accept(&page, key_number(i + 1)); i++)
        ADD(response, certificates, certificate_of(record->spec->certificates[i], i == 0));
    return page_end(&page, &response->next_marker);
}
