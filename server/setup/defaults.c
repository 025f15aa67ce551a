#include "server/setup/defaults.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <ifaddrs.h>
#include <limits.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/cli/find_manager.h"
#include "server/manager/manager_options.h"
#include "server/net/address.h"
#include "server/setup/files.h"
#include "server/system/settings.h"
#include "server/system/systemd.h"
#include "server/worker/balancer/balancer.h"
#include "storage/files/file.h"

/* ---- this machine */

/* Return the host name up to its first dot, converted to a valid node name. The caller frees the
 * result. */
static char *machine_name(void)
{
    char name[HOST_NAME_MAX + 1] = "";

    (void)gethostname(name, sizeof name - 1);
    name[strcspn(name, ".")] = '\0';
    for (char *at = name; *at; at++)
        if (!isalnum((unsigned char)*at) && *at != '_')
            *at = '-';
    return mem_string(name);
}

/* Find the source address for packets to `peer` (HOST:PORT), without sending any. Return NULL, or
 * an error message that the caller frees. */
static char *source_address_for(const char *peer, char out[ADDRESS_TEXT])
{
    char problem[ADDRESS_PROBLEM];
    struct sockaddr_storage to, from;
    socklen_t len = sizeof from;
    scope(file_close) int fd = -1;

    if (address_parse(peer, &to, problem) < 0)
        return mem_format("--join: %s", problem);
    fd = socket(to.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&to, sizeof to) < 0 ||
        getsockname(fd, (struct sockaddr *)&from, &len) < 0)
        return mem_format("--join %s: %s", peer, strerror(errno));
    address_host(&from, out);
    return NULL;
}

/* Find the interface of the preferred default route, which the kernel lists first. Stores "" if
 * there is none. */
static void find_default_interface(char out[IF_NAMESIZE])
{
    scope(file_fclose) FILE *routes = fopen("/proc/net/route", "re");
    char line[256], name[IF_NAMESIZE], mask[9];

    *out = '\0';
    if (!routes)
        return;
    while (!*out && fgets(line, sizeof line, routes))
        if (sscanf(line, "%15s %*s %*s %*s %*s %*s %*s %8s", name, mask) == 2 &&
            strcmp(mask, "00000000") == 0)
            memcpy(out, name, IF_NAMESIZE);
}

/* Find the first IPv4 address of the interface with the default route, or else the machine's only
 * IPv4 address. Return NULL, or an error message that the caller frees. */
static char *main_address(char out[ADDRESS_TEXT])
{
    char interface[IF_NAMESIZE];
    struct ifaddrs *all;
    size_t count = 0;

    find_default_interface(interface);
    if (getifaddrs(&all) < 0)
        return mem_format("cannot list this machine's addresses: %s", strerror(errno));
    for (const struct ifaddrs *at = all; at; at = at->ifa_next) {
        if (!at->ifa_addr || at->ifa_addr->sa_family != AF_INET || at->ifa_flags & IFF_LOOPBACK ||
            !(at->ifa_flags & IFF_UP) || (*interface && strcmp(at->ifa_name, interface) != 0))
            continue;
        if (count++ == 0)
            inet_ntop(AF_INET, &((const struct sockaddr_in *)(void *)at->ifa_addr)->sin_addr, out,
                      ADDRESS_TEXT);
    }
    freeifaddrs(all);
    if (count == 1 || (count > 1 && *interface))
        return NULL;
    return mem_string(
        "cannot determine the address at which other nodes reach this machine: specify --address");
}

/* ---- managers' addresses */

char *setup_with_port(const char *host, unsigned port)
{
    const char *colon = strrchr(host, ':'), *bracket = strrchr(host, ']');

    if (!bracket && colon != strchr(host, ':'))
        return mem_format("[%s]:%u", host, port);
    if (colon && (!bracket || colon > bracket))
        return mem_string(host);
    return mem_format("%s:%u", host, port);
}

char *setup_manager_address(const struct config_file *file, const char *port_name,
                            unsigned default_port)
{
    const char *host = config_file_get(file, "advertise");
    const char *port = config_file_get(file, port_name);

    if (!host)
        host = config_file_get(file, "bind");
    return setup_with_port(host ? host : "127.0.0.1",
                           port ? (unsigned)number_prefix(port) : default_port);
}

struct config_file *setup_local_manager(void)
{
    scope(buffer_fini) struct buffer text = {0};

    return config_file_new(
        setup_file_read(SETTINGS_MANAGER_FILE, 0, &text) == 0 ? buffer_text(&text) : "");
}

/* ---- defaults */

static void set_default(struct config_file *file, const char *name, const char *value)
{
    if (value && !config_file_get(file, name))
        config_file_set(file, name, &value, 1);
}

static char *add_manager_defaults(const struct setup_request *request, struct config_file *file)
{
    const char *bind = config_file_get(file, "bind");
    bool is_wildcard = bind && (strcmp(bind, "0.0.0.0") == 0 || strcmp(bind, "::") == 0);
    const char *missing = is_wildcard ? "advertise" : "bind";
    scope(text_free) char *peer =
        request->join ? setup_with_port(request->join, MANAGER_PEER_PORT) : NULL;
    char address[ADDRESS_TEXT], *problem;

    if (config_file_get(file, missing))
        return NULL;
    problem = peer ? source_address_for(peer, address) : main_address(address);
    if (!problem)
        set_default(file, missing, address);
    return problem;
}

static char *add_worker_address(struct config_file *file)
{
    const char *managers = config_file_get(file, "managers");
    scope(text_free) char *first = NULL;
    char address[ADDRESS_TEXT], *problem;

    if (!managers)
        return mem_string("this machine has no manager: specify --join and --token, as printed by "
                          "`cais setup manager` on a manager's machine");
    if (config_file_get(file, "address"))
        return NULL;
    first = mem_format("%.*s", (int)strcspn(managers, ","), managers);
    problem = source_address_for(first, address);
    if (!problem)
        set_default(file, "address", address);
    return problem;
}

static char *add_worker_defaults(const struct setup_request *request, struct config_file *file)
{
    scope(config_file_free) struct config_file *manager = setup_local_manager();
    scope(text_free) char *local = setup_manager_address(manager, "rpc-port", SETUP_RPC_PORT);
    scope(text_free) char *no_balancer = balancer_impaired();
    char *problem;

    set_default(file, "zone", config_file_get(manager, "zone"));
    set_default(file, "managers", config_file_get(manager, "dir") ? local : NULL);
    problem = add_worker_address(file);
    if (problem)
        return problem;
    set_default(file, "runtime", "runc");
    if (!request->no_balancer && !no_balancer && !strchr(config_file_get(file, "address"), ':'))
        set_default(file, "balancer", config_file_get(file, "address"));
    return NULL;
}

char *setup_add_defaults(const struct setup_request *request, struct config_file *file)
{
    scope(text_free) char *machine = machine_name();
    scope(text_free) char *instance_name =
        request->instance ? mem_format("%s-%s", machine, request->instance) : NULL;
    scope(text_free) char *dir = mem_format(MANAGERS_DIR "/%s", request->id);
    char *problem;

    set_default(file, "dir", dir);
    set_default(file, "name", instance_name ? instance_name : machine);
    problem = request->role == TOKEN_MANAGER ? add_manager_defaults(request, file)
                                             : add_worker_defaults(request, file);
    set_default(file, "zone", machine);
    if (!request->plain && systemd_has_booted())
        set_default(file, "reboot-command", "systemctl reboot");
    return problem;
}
