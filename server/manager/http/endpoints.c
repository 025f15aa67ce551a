/* GET /cais/endpoints, which `cais keys create` prints with a key. */
#include <string.h>

#include "proto/codec/json.h"
#include "server/api/operator/addresses/api.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/dns/live_managers.h"
#include "server/manager/http/http_internal.h"

static void add_endpoint(struct buffer *list, const char *host, uint16_t port)
{
    bool is_ipv6 = strchr(host, ':') != NULL;
    scope(text_free) char *url =
        mem_format("https://%s%s%s:%u", is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "", port);

    buffer_append_text(list, list->len > 0 ? "," : "");
    json_print_text(url, list);
}

/* Most clients use only the first endpoint: a floating address, or else this manager. */
static int list_endpoints(const struct api_config *config, struct txn *txn, struct buffer *list)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &floating_address_table);
    const Operator__FloatingAddress *address;
    struct member members[LIMIT_MANAGERS];
    const size_t count = live_managers_members(config->managers, members);

    for (const struct member *self = members; self < members + count; self++) {
        if (!text_equals(self->name, config->name))
            continue;
        while (scan_next(&scan, &address))
            if (address->api)
                add_endpoint(list, address->address, self->api_port);
        add_endpoint(list, self->host, self->api_port);
    }
    for (size_t i = 0; i < count; i++)
        if (!text_equals(members[i].name, config->name))
            add_endpoint(list, members[i].host, members[i].api_port);
    return err_up(scan.error);
}

/* An operator's own certificate has its own names and issuer, so only the region is known then.
 * Returns TABLE_ABSENT before the manager has a state. */
static int describe_cluster(const struct api_config *config, struct buffer *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(buffer_fini) struct buffer list = {0};
    scope(text_free) char *authority = NULL;
    int r = read_stale(config->env, &txn) ?: table_settings(txn, &settings);

    if (r == 0)
        r = list_endpoints(config, txn, &list);
    if (r != 0)
        return render_up(r);
    buffer_append_text(out, "{\"region\":");
    json_print_text(settings->region, out);
    if (!config->has_own_certificate) {
        authority = mem_format("%.*s", (int)settings->ca_certificate.len,
                               (const char *)settings->ca_certificate.data ?: "");
        buffer_append_format(out, ",\"endpoints\":[%s],\"authority\":", buffer_text(&list));
        json_print_text(authority, out);
    }
    buffer_append_text(out, "}\n");
    return 0;
}

enum MHD_Result answer_endpoints(struct http_exchange *exchange)
{
    scope(problem_free) Command__Problem *problem = NULL;
    struct buffer body = {0};

    if (!may_read_status(exchange, &problem))
        return problem ? answer_problem(exchange, problem)
                       : answer_http(exchange, MHD_HTTP_FORBIDDEN, "AccessDeniedException",
                                     "This path needs a signed request.", NULL);
    if (describe_cluster(&exchange->api->config, &body) != 0)
        return answer_refusal(exchange, COMMAND__ERROR_CODE__ERROR_SERVER,
                              "The state of this manager could not be read.");
    return answer_text(exchange, MHD_HTTP_OK, "application/json", &body);
}
