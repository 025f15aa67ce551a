/* IAM requirements of Cloud Map operations: the namespace or service that the request names, with
 * its tags. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudmap/api.h"
#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"

static const char *arn_of(struct access *access, enum discovery_kind kind, uint64_t seq)
{
    scope(text_free) char *arn = discovery_arn(access->settings, kind, seq);

    return access_text(access, "%s", arn);
}

static int need_namespace(struct access *access, uint64_t seq)
{
    scope(namespace_record_free) State__Namespace *record = NULL;
    struct access_need *need = access_need(access, arn_of(access, DISCOVERY_NAMESPACE, seq));
    int r = table_get(access->txn, &namespace_table, key_number(seq), &record);

    access_key(access, need, "servicediscovery:NamespaceArn", need->resource);
    if (r == 0)
        ACCESS_TAGS(access, need, record);
    return r < 0 ? err_up(r) : 0;
}

int access_discovery_service(struct access *access, const char *action, uint64_t seq)
{
    scope(registry_record_free) State__Registry *record = NULL;
    struct access_need *need =
        access_action(access, action, arn_of(access, DISCOVERY_SERVICE, seq));
    int r = table_get(access->txn, &registry_table, key_number(seq), &record);

    access_key(access, need, "servicediscovery:ServiceArn", need->resource);
    access_key(access, need, "servicediscovery:ServiceCreatedByAccount", access->settings->account);
    if (r == 0)
        ACCESS_TAGS(access, need, record);
    return r < 0 ? err_up(r) : 0;
}

static int need_service(struct access *access, uint64_t seq)
{
    return err_up(access_discovery_service(access, access_own_action(access), seq));
}

/* `text` is an id or an ARN. For anything else, the operation itself reports "not found". */
static int need_named(struct access *access, const char *text)
{
    enum discovery_kind kind = DISCOVERY_SERVICE;
    uint64_t seq = discovery_parse_arn(text, &kind);

    if (seq == 0) {
        kind = strncmp(text, "ns-", 3) == 0 ? DISCOVERY_NAMESPACE : DISCOVERY_SERVICE;
        seq = discovery_parse_id(text, kind);
    }
    return err_up((kind == DISCOVERY_NAMESPACE ? need_namespace : need_service)(access, seq));
}

int access_discovery(struct access *access)
{
    static const char *const paths[] = {"id", "service_id", "namespace_id",
                                        "dns_config.namespace_id", "resource_arn"};
    const char *const *texts;
    int r = 0;

    for (size_t i = 0; i < sizeof paths / sizeof *paths && r == 0; i++)
        if (access_values(access, paths[i], &texts) > 0)
            r = need_named(access, texts[0]);
    if (access->request->descriptor == &discovery__create_service_request__descriptor)
        access->created = access_arn(access, "servicediscovery", "service/*");
    return r < 0 || access->needs ? err_up(r) : err_up(access_any(access));
}

/* Policies commonly give these operations the resource "*", which matches any ARN. */
int access_discover_instances(struct access *access)
{
    const Discovery__DiscoverInstancesRequest *request = (const void *)access->request;
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    scope(registry_record_free) State__Registry *record = NULL;
    int r = table_namespace_by_name(access->txn, request->namespace_name, &namespace_record);

    if (r == 0)
        r = table_registry_by_name(access->txn, namespace_record->seq, request->service_name,
                                   &record);
    if (r < 0)
        return err_up(r);
    /* Names are case-insensitive, so policies are evaluated against the stored names. */
    access_key(access, &access->request_keys, "servicediscovery:NamespaceName",
               access_text(access, "%s",
                           namespace_record ? namespace_record->name : request->namespace_name));
    access_key(access, &access->request_keys, "servicediscovery:ServiceName",
               access_text(access, "%s", record ? record->name : request->service_name));
    return record ? err_up(need_service(access, record->seq)) : err_up(access_any(access));
}

int access_discovery_operation(struct access *access)
{
    Discovery__Operation *operation = discovery_operation(access_member(access, "operation_id"));
    scope(message_free) ProtobufCMessage *owned = (ProtobufCMessage *)operation;

    return owned ? err_up(need_named(access, operation->targets[0]->value))
                 : err_up(access_any(access));
}
