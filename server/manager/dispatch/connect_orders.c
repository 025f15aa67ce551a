#include "server/manager/dispatch/connect_orders.h"

#include "proto/codec/message.h"
#include "server/api/cloudmap/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/service_connect.h"

static int add_endpoint(void *context, const State__Registry *registry)
{
    Worker__Connect *connect = context;

    if (registry->endpoint && !registry->is_retired)
        ADD(connect, endpoints, (State__Endpoint *)message_copy(&registry->endpoint->base));
    return connect->n_endpoints < CONNECT_ENDPOINTS_MAX ? WALK_CONTINUE : WALK_STOP;
}

int connect_orders_add(struct txn *txn, const State__ServiceRevision *revision,
                       Worker__Assignment *assignment)
{
    const Ecs__LogConfiguration *logging;

    if (!revision->connect || !connect_is_on(revision->spec))
        return 0;
    logging = revision->spec->service_connect_configuration->log_configuration;
    assignment->connect = mem_new(Worker__Connect);
    worker__connect__init(assignment->connect);
    if (logging)
        assignment->connect->log_configuration =
            (Ecs__LogConfiguration *)message_copy(&logging->base);
    return err_up(table_registries_in(txn, revision->connect->namespace_seq, add_endpoint,
                                      assignment->connect));
}
