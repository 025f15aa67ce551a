#include "server/worker/network/filter/last_address.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/network/cidr.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/file.h"

/* The copy is not synced, so that no task waits for the disk. This many addresses are skipped,
 * because tasks may have got them in the seconds before a power loss. */
enum {
    SKIPPED_ADDRESSES = 64,
};

static const char copy_name[] = "last-address";

static bool read_copy(const struct worker_net *net, uint32_t *out)
{
    scope(text_free) char *dir = mem_format("%s/worker", net->path);
    scope(message_free) ProtobufCMessage *copy = NULL;

    return message_file_read(dir, copy_name, &state__network_interface__descriptor, &copy) == 0 &&
           ipv4_parse(((State__NetworkInterface *)copy)->address, out);
}

static int write_plugin_state(const char *leases, uint32_t address)
{
    scope(text_free) char *path = mem_format("%s/last_reserved_ip.0", leases);
    char text[CIDR_TEXT_BYTES];
    size_t len = strlen(ipv4_print(address, text));

    return err_up(file_write(path, O_CREAT, 0600, (struct bytes){text, len}));
}

/* Tasks get all of the subnet's addresses except the first two and the last. */
int last_address_restore(const struct worker_net *net)
{
    scope(text_free) char *leases = mem_format("%s/leases", net->path);
    const uint32_t first = net->subnet + 2, count = (UINT32_MAX >> WORKER_NET_PREFIX) - 2;
    uint32_t last;

    if (mkdir(leases, 0700) < 0)
        return errno == EEXIST ? 0 : err_new(-errno);
    if (!read_copy(net, &last) || last - first >= count)
        return 0;
    return err_up(write_plugin_state(leases, first + (last - first + SKIPPED_ADDRESSES) % count));
}

void last_address_save(const struct worker_net *net, const Supervise__Network *network)
{
    scope(text_free) char *dir = mem_format("%s/worker", net->path);
    const State__NetworkInterface *last = NULL;

    for (size_t i = 0; i < network->n_containers; i++)
        if (network->containers[i]->interface)
            last = network->containers[i]->interface;
    if (last)
        (void)message_file_write(dir, copy_name, &last->base);
}
