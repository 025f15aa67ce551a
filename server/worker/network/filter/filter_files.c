#include "server/worker/network/filter/filter_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/system/directory_lock.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/filter/filter_draft.h"
#include "server/worker/network/filter/filter_kernel.h"
#include "server/worker/network/filter/filter_listeners.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

static const char waiver_name[] = "unfiltered";
static const char worker_name[] = "worker", node_name[] = "node", hosts_name[] = "hosts";
static const char applied_name[] = "applied";

char *filter_path(const char *dir, const char *name)
{
    return mem_format("%s/filter/%s", dir, name);
}

/* The name comes from the directory, because a balancer node without containers has no bridge to
 * name the tables after. */
char *filter_table_name(const char *dir)
{
    scope(text_free) char *resolved = realpath(dir, NULL);

    return mem_string(name_by_hash("cais-filter", resolved ? resolved : dir).text);
}

static int create_empty(const char *dir, const char *name)
{
    scope(text_free) char *path = filter_path(dir, name);
    scope(file_close) int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    return fd < 0 ? err_new(-errno) : 0;
}

static int create_directory(const char *dir, const char *name)
{
    scope(text_free) char *path = filter_path(dir, name);

    return mkdir(path, 0700) < 0 && errno != EEXIST ? err_new(-errno) : 0;
}

static bool exists(const char *dir, const char *name)
{
    scope(text_free) char *path = filter_path(dir, name);

    return access(path, F_OK) == 0;
}

/* Return whether the file existed. */
static bool remove_file(const char *dir, const char *name)
{
    scope(text_free) char *path = filter_path(dir, name);

    return unlink(path) == 0;
}

/* ---- the worker */

/* The machine may have rebooted since the rules were last applied. */
int filter_enable(const char *dir, const Network__Peer *worker, bool serves_balancers)
{
    scope(text_free) char *directory = filter_path(dir, "");
    scope(file_close) int lock_fd = -1;
    int r = create_directory(dir, "");

    if (r == 0)
        r = network_lock_directory(directory, &lock_fd);
    if (r == 0)
        r = create_directory(dir, hosts_name);
    if (r == 0 && exists(dir, applied_name))
        r = filter_invalidate_applied(dir);
    if (r == 0 && serves_balancers && !exists(dir, node_name))
        r = create_empty(dir, node_name);
    if (r == 0 && !serves_balancers)
        remove_file(dir, node_name);
    if (r == 0)
        r = message_file_write(directory, worker_name, &worker->base);
    return r < 0 ? err_new(r) : 0;
}

int filter_disable(const char *dir)
{
    scope(text_free) char *directory = filter_path(dir, "");
    scope(text_free) char *table = filter_table_name(dir);
    size_t size;

    if (exists(dir, applied_name) && kernel_table_size(table, FAMILY_INET, &size) == 0 && size > 0)
        return 0;
    return err_up(tree_remove(directory));
}

bool filter_is_on(const char *dir)
{
    return exists(dir, worker_name);
}

int filter_set_waived(const char *dir, bool is_waived)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, waiver_name);

    if (is_waived)
        return err_up(file_replace(path, text_bytes(""), 0600, FILE_NO_SYNC));
    return unlink(path) < 0 && errno != ENOENT ? err_new(-errno) : 0;
}

bool filter_is_waived(const char *dir)
{
    return directory_has(dir, waiver_name);
}

int filter_read_worker(const char *dir, Network__Peer **out)
{
    scope(text_free) char *directory = filter_path(dir, "");
    ProtobufCMessage *message;
    int r = message_file_read(directory, worker_name, &network__peer__descriptor, &message);

    if (r != 0)
        return r < 0 ? err_up(r) : err_new(r == MESSAGE_FILE_ABSENT ? -ENOENT : -EBADMSG);
    *out = (Network__Peer *)message;
    return 0;
}

/* ---- listeners */

bool filter_has_listeners(const char *dir)
{
    return exists(dir, node_name);
}

void filter_read_listener_rules(const char *dir, bool waits, struct buffer *out)
{
    scope(text_free) char *directory = filter_path(dir, "");
    scope(ruleset_free) Supervise__Ruleset *applied = NULL;
    scope(file_close) int lock_fd = -1;

    if (waits && network_lock_directory(directory, &lock_fd) < 0)
        return;
    applied = filter_read_applied(dir);
    for (size_t i = 0; applied && i < applied->n_chains; i++)
        if (!strcmp(applied->chains[i]->name, FILTER_TO_MACHINE))
            buffer_append_text(out, applied->chains[i]->rules);
}

Network__Node *filter_read_sockets(const char *dir)
{
    scope(text_free) char *directory = filter_path(dir, "");
    ProtobufCMessage *message;
    int r = message_file_read(directory, node_name, &network__node__descriptor, &message);

    return (Network__Node *)(r == 0 ? message : message_new(&network__node__descriptor));
}

int filter_write_sockets(const char *dir, const Network__Node *sockets)
{
    scope(text_free) char *directory = filter_path(dir, "");

    return err_up(message_file_write(directory, node_name, &sockets->base));
}

void filter_sockets_free(Network__Node *sockets)
{
    message_free((ProtobufCMessage *)sockets);
}

int filter_end_listeners(const char *dir, char **out_problem)
{
    int r = remove_file(dir, node_name) ? filter_update(dir, NULL, false, out_problem) : 0;

    return r < 0 ? err_up(r) : r;
}

/* ---- tasks in host mode */

static bool has_ports(const Supervise__Network *network)
{
    for (size_t i = 0; i < network->n_containers; i++)
        if (network->containers[i]->n_bindings > 0)
            return true;
    return false;
}

/* Return whether the task had a file. */
static bool remove_host(const char *dir, const char *task_id)
{
    scope(text_free) char *name = mem_format("%s/%s", hosts_name, task_id);

    return remove_file(dir, name);
}

int filter_add_host(const char *dir, const Supervise__Network *network, char **out_problem)
{
    scope(text_free) char *directory = filter_path(dir, hosts_name);
    int r;

    if (!has_ports(network) || !filter_is_on(dir))
        return 0;
    r = message_file_write(directory, network->task_id, &network->base);
    if (r == 0)
        r = filter_update(dir, NULL, false, out_problem);
    if (r != 0)
        remove_host(dir, network->task_id);
    return r < 0 ? err_up(r) : r;
}

int filter_remove_host(const char *dir, const char *task_id, char **out_problem)
{
    int r = remove_host(dir, task_id) ? filter_update(dir, NULL, false, out_problem) : 0;

    return r < 0 ? err_up(r) : r;
}

/* The file of a task that the worker no longer knows is removed. */
static int read_host(const char *dir, const char *task_id, struct records *out)
{
    scope(text_free) char *directory = filter_path(dir, hosts_name);
    scope(text_free) char *task = task_dir_path(dir, task_id);
    ProtobufCMessage *message;
    int r;

    if (access(task, F_OK) < 0 && errno == ENOENT) {
        remove_host(dir, task_id);
        return 0;
    }
    r = message_file_read(directory, task_id, &supervise__network__descriptor, &message);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    out->list = mem_resize(out->list, out->count + 1, sizeof *out->list);
    out->list[out->count++] = (Supervise__Network *)message;
    return 0;
}

int filter_read_hosts(const char *dir, struct records *out)
{
    scope(text_free) char *path = filter_path(dir, hosts_name);
    scope(directory_close) DIR *stream = opendir(path);
    int r = stream ? 0 : err_new(-errno);

    *out = (struct records){0};
    for (const char *entry; r == 0 && (entry = directory_read(stream, &r));)
        if (id_is_valid(entry))
            r = read_host(dir, entry, out);
    return err_up(r);
}

/* ---- the applied rules */

Supervise__Ruleset *filter_read_applied(const char *dir)
{
    scope(text_free) char *directory = filter_path(dir, "");
    ProtobufCMessage *message = NULL;
    int r = message_file_read(directory, applied_name, &supervise__ruleset__descriptor, &message);

    return r == MESSAGE_FILE_ABSENT ? ruleset_new() : (Supervise__Ruleset *)message;
}

int filter_invalidate_applied(const char *dir)
{
    return err_up(create_empty(dir, applied_name));
}

/* If this fails the rules stay unknown, and the next change replaces everything. */
void filter_write_applied(const char *dir, const Supervise__Ruleset *ruleset)
{
    scope(text_free) char *directory = filter_path(dir, "");

    if (ruleset->n_chains == 0)
        remove_file(dir, applied_name);
    else
        (void)message_file_write(directory, applied_name, &ruleset->base);
}
