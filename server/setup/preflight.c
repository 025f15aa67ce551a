#include "server/setup/preflight.h"

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/doctor/diagnosis.h"
#include "server/machine_checks/inspect.h"
#include "server/manager/manager_options.h"
#include "server/model/balancing/node_addresses.h"
#include "server/worker/network/routes/overlay.h"
#include "server/worker/runtime/task_dir.h"

enum { API_PORT = 4510, RPC_PORT = 4511, HTTP_PORT = 80 };

static const char *host_of(const struct setup_plan *plan, const char *setting)
{
    const char *host = config_file_get(plan->file, setting);

    return host ? host : "127.0.0.1";
}

static uint32_t port_of(const struct setup_plan *plan, const char *setting, uint32_t absent)
{
    const char *text = config_file_get(plan->file, setting);
    uint64_t port;

    return text && number_parse(text, 1, UINT16_MAX, &port) ? (uint32_t)port : absent;
}

static void add_manager_ports(const struct setup_plan *plan, Operator__Inspection *inspection)
{
    const char *host = host_of(plan, "bind");

    inspection_add_inbound(inspection, host, USE_API, port_of(plan, "api-port", API_PORT));
    inspection_add_inbound(inspection, host, USE_RPC, port_of(plan, "rpc-port", RPC_PORT));
}

/* The cluster's listeners are not known here. `cais run` creates its first one at port 80. */
static void add_worker_ports(const struct setup_plan *plan, Operator__Inspection *inspection)
{
    const char *host = host_of(plan, "address");
    const char *balancer = config_file_get(plan->file, "balancer");
    char address[NODE_ADDRESS_CHARS + 1];

    inspection_add_inbound(inspection, host, USE_VOLUME_MOVES, 0);
    inspection_add_inbound(inspection, host, USE_TASK_PORTS, 0);
    if (!text_equals(config_file_get(plan->file, "overlay"), "never"))
        inspection_add_inbound(inspection, host, USE_OVERLAY,
                               port_of(plan, "overlay-port", OVERLAY_PORT));
    if (balancer && node_address_at(balancer, 0, address)) {
        inspection_add_inbound(inspection, address, USE_LISTENER, HTTP_PORT);
        inspection_add_inbound(inspection, address, USE_VRRP, 0);
    }
}

static bool blocks_raft(const struct setup_plan *plan, struct diagnosis *diagnosis)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("this machine");

    inspection_add_inbound(inspection, host_of(plan, "bind"), USE_PEERS,
                           port_of(plan, "peer-port", MANAGER_PEER_PORT));
    inspect_firewall(inspection);
    diagnosis_merge_message(diagnosis, inspection);
    return diagnosis_count(diagnosis, SEVERITY_PROBLEM) > 0;
}

char *preflight_run(const struct setup_request *request, const struct setup_plan *plan)
{
    scope(inspection_free) Operator__Inspection *inspection = inspection_new("this machine");
    scope(diagnosis_free) struct diagnosis *diagnosis = diagnosis_new();
    scope(text_free) char *existing_dir = task_dir_nearest(plan->dir);
    bool is_manager = request->role == TOKEN_MANAGER;
    bool is_cut_off = is_manager && blocks_raft(plan, diagnosis);

    (is_manager ? add_manager_ports : add_worker_ports)(plan, inspection);
    inspect_firewall(inspection);
    inspect_disk(inspection, existing_dir);
    diagnosis_merge_message(diagnosis, inspection);
    diagnosis_print(diagnosis, stderr);
    if (is_cut_off && request->join && plan->is_new)
        return mem_string("the leader could not connect to this manager: open the Raft port as "
                          "shown above, and repeat this command");
    return NULL;
}
