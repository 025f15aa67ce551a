/* Opens the servers for peers, clients, workers and the operator, and starts the controllers. */
#include <string.h>

#include "server/api/iam/unsupported.h"
#include "server/base/err.h"
#include "server/consensus/core/visibility.h"
#include "server/encryption/encryption.h"
#include "server/manager/certificates/certificate.h"
#include "server/manager/certificates/credentials.h"
#include "server/manager/components/lifecycle.h"
#include "server/manager/dispatch/rpc_server.h"
#include "server/manager/features/dns/dns_server.h"
#include "server/manager/features/metrics/missed.h"
#include "server/manager/http/http_server.h"
#include "server/manager/listeners.h"
#include "server/manager/manager_internal.h"
#include "server/manager/manager_options.h"
#include "server/manager/outsiders.h"
#include "server/manager/settings/sync.h"
#include "server/manager/startup.h"
#include "server/manager/transport.h"
#include "server/net/address.h"
#include "server/system/log.h"

static int open_peers(struct manager *manager)
{
    const struct peers_config config = {
        .self = manager->startup.self.member,
        .cluster = manager->startup.self.cluster,
        .identity = manager->certificate.identity,
        .listen = &manager->listeners.at[LISTENER_PEERS],
        .socket = listeners_take(&manager->listeners, LISTENER_PEERS),
        .is_for_owner = manager->options.lab_panel != NULL,
        .source = &manager->listeners.source,
        .highest_level = manager->options.max_level,
        .previous_level = levels_known.previous,
    };

    return err_up(
        transport_open(&manager->transport, &config, (uint16_t)manager->options.probe_port));
}

static void set_blackout(void *context, bool is_dead)
{
    struct manager *manager = context;

    manager->transport.is_silent = is_dead;
    pause_gate_set(&manager->pause_gate, is_dead);
}

static void send_vigil(void *context, uint64_t to, struct bytes frame)
{
    transport_send_vigil(&((struct manager *)context)->transport, to, frame);
}

static void open_blackout(struct manager *manager)
{
    const struct blackout_config config = {
        .core = manager->core,
        .env = manager->store.env,
        .is_allowed = manager->options.fault_injection,
        .on_switch = set_blackout,
        .send = send_vigil,
        .context = manager,
    };

    manager->transport.blackout = blackout_open(&manager->loop, &config);
}

/* Return the configuration shared by the API port and the operator's socket. */
static struct api_config api_config(const struct manager *manager)
{
    return (struct api_config){
        .handle = CORE_HANDLE(manager->core),
        .env = manager->store.env,
        .disk_key = manager->disk_key,
        .operator_dir = manager->options.dir,
        .capacity = manager->capacity,
        .state_limit_bytes = (uint64_t)manager->options.map_mb << 20,
        .audit = manager->audit,
        .metrics = manager->metrics,
        .inquiries = manager->inquiries,
        .outsiders = manager->outsiders,
        .managers = manager->transport.live,
        .has_own_certificate = manager->options.certificate != NULL,
        .request_errors = manager->request_errors,
        .logs = manager->logs,
        .name = manager->startup.self.member.name,
        .zone = manager->startup.self.member.zone,
        .settings = *components_api_settings(manager->components),
        .check_settings = settings_sync_check,
        .check_context = manager->settings,
    };
}

static struct https_config https_config(const struct manager *manager)
{
    const struct manager_options *options = &manager->options;

    return (struct https_config){
        .env = manager->store.env,
        .host = manager->startup.self.member.host,
        .names = options->api_names,
        .lifetime_s = options->certificate_life_s,
        .certificate = options->certificate,
        .key = options->certificate_key,
    };
}

static void log_unsupported(void *context, const char *owner, const char *policy, const char *key,
                            bool denies)
{
    (void)context;
    log_warning("policy.unsupported_key owner=\"%s\" policy=\"%s\" key=\"%s\" effect=%s", owner,
                policy, key, denies ? "denies" : "none");
}

/* Log stored policies with condition keys that Cais cannot supply. */
static void report_policies(struct env *env)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = unsupported_policies_find(txn, log_unsupported, NULL);
    if (r < 0)
        log_error("policy.scan_failed error=\"%s\"", strerror(-r));
}

static int open_api(struct manager *manager)
{
    struct api_config config = api_config(manager);
    const struct https_config https = https_config(manager);

    report_policies(config.env);
    config.https = &https;
    config.listen = (const struct sockaddr *)&manager->listeners.at[LISTENER_API];
    config.socket = listeners_take(&manager->listeners, LISTENER_API);
    config.usages = manager->usages;
    config.traffic = manager->traffic;
    config.any_key = manager->options.any_key;
    config.lab_panel = manager->options.lab_panel;
    config.pause_gate = &manager->pause_gate;
    config.scraped_ms = &manager->scraped_ms;
    return err_up(api_open(&config, &manager->api));
}

static int open_operators(struct manager *manager)
{
    const struct api_config config = api_config(manager);

    return err_up(api_open(&config, &manager->operators));
}

static const char *listener_address(const struct manager *manager, enum listener_kind kind,
                                    char out[ADDRESS_TEXT])
{
    return address_format(&manager->listeners.at[kind], out);
}

static bool accept_task_connection(void *context, int fd)
{
    return api_adopt_connection(context, fd);
}

static int open_rpc(struct manager *manager)
{
    const struct task_api_server api = {accept_task_connection, manager->api};
    const struct tls_files files = credentials_files(&manager->startup.credentials);
    const struct remote_broker_config remote_broker = {
        .self = manager->startup.self.member.id,
        .core = manager->core,
        .env = manager->store.env,
        .mailbox = manager->mailbox,
        .dir = manager->options.dir,
        .usages = manager->usages,
        .managers = manager->transport.live,
        .reboot_command = manager->options.reboot_command,
        .probe_port = manager_probe_port(manager),
    };
    const struct rpc_server_config config = {
        .core = manager->core,
        .listen = &manager->listeners.at[LISTENER_WORKERS],
        .socket = listeners_take(&manager->listeners, LISTENER_WORKERS),
        .is_for_owner = manager->options.lab_panel != NULL,
        .files = &files,
        .cluster = manager->startup.self.cluster,
        .certificate_life_s = manager->options.certificate_life_s,
        .env = manager->store.env,
        .usages = manager->usages,
        .traffic = manager->traffic,
        .addresses = manager->address_reports,
        .managers = manager->transport.live,
        .unreachable = manager->unreachable,
        .logs = manager->logs,
        .zone = manager->startup.self.member.zone,
        .remote_broker = &remote_broker,
        .api = &api,
        .pause_gate = &manager->pause_gate,
    };
    int r = rpc_server_open(&config, &manager->rpc);

    if (r == 0)
        manager->transport.remote_broker = rpc_server_broker(manager->rpc);
    return err_up(r);
}

/* A DNS port in use does not prevent startup, unless it was given with --dns-port. */
static int open_dns(struct manager *manager)
{
    uint32_t port = manager->options.dns_port;
    struct sockaddr_storage at = manager->listeners.at[LISTENER_API];
    char text[ADDRESS_TEXT];
    int r;

    if (port == MANAGER_DNS_NONE)
        return 0;
    address_set_port(&at,
                     port ? (uint16_t)port : (uint16_t)(address_port(&at) + MANAGER_DNS_OFFSET));
    r = dns_server_open(&(struct dns_server_config){manager->store.env, &at, &manager->pause_gate,
                                                    manager->transport.live, manager->unreachable,
                                                    manager->outsiders,
                                                    manager->options.lab_panel != NULL},
                        &manager->dns);
    if (r < 0 && port != 0)
        return manager_failed(manager, "listen for DNS", address_format(&at, text), r);
    if (r < 0)
        log_warning("dns.unheard at=%s error=\"%s\" help=\"choose another port with --dns-port\"",
                    address_format(&at, text), strerror(-r));
    return 0;
}

static int start_components(struct manager *manager)
{
    char *message;

    manager->components = components_new(manager);
    message = components_configure(manager->components, &manager->options);
    return message ? manager_refused(message) : 0;
}

int manager_open_servers(struct manager *manager)
{
    char at[ADDRESS_TEXT];
    int r = open_peers(manager);

    if (r < 0)
        return manager_failed(manager, "listen for peers",
                              listener_address(manager, LISTENER_PEERS, at), r);
    r = https_check(&(struct https_config){.certificate = manager->options.certificate,
                                           .key = manager->options.certificate_key});
    if (r < 0)
        return manager_failed(manager, "load --api-certificate and --api-key",
                              manager->options.certificate, r);
    manager->disk_key =
        encryption_is_operators(&manager->encryption) ? manager->encryption.key : NULL;
    manager->runner =
        runner_new(CORE_HANDLE(manager->core), manager->store.env, manager->inquiries);
    manager->outsiders = outsiders_new(manager->settings);
    r = start_components(manager);
    if (r != 0)
        return r;
    r = open_api(manager);
    if (r < 0)
        return manager_failed(manager, "listen for the API",
                              listener_address(manager, LISTENER_API, at), r);
    r = open_rpc(manager);
    if (r < 0)
        return manager_failed(manager, "listen for workers",
                              listener_address(manager, LISTENER_WORKERS, at), r);
    r = open_operators(manager);
    if (r < 0)
        return manager_failed(manager, "listen for the operator", manager->options.dir, r);
    if (manager->metrics)
        manager->missed =
            missed_open(&manager->loop, manager->core, manager->metrics, manager->inquiries);
    open_blackout(manager);
    r = runner_start(manager->runner);
    if (r < 0)
        return manager_failed(manager, "start the controllers", manager->options.dir, r);
    r = open_dns(manager);
    if (r == 0)
        manager_open_floating(manager);
    return r;
}
