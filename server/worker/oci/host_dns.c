#include "server/worker/oci/host_dns.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/network/network.h"
#include "server/worker/oci/bundle.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"

struct pass {
    const char *dir;
    char *problem; /* The first one. */
};

static bool has_text(const char *path, const char *text)
{
    scope(buffer_fini) struct buffer content = {0};

    return file_read(path, strlen(text) + 1, &content) == 0 &&
           strcmp(buffer_text(&content), text) == 0;
}

/* The file is mounted, so it cannot be replaced. It is never empty, even on a full disk. */
static int overwrite(const char *path, const char *text)
{
    scope(file_close) int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    int r = fd < 0 ? err_new(-errno) : file_write_all(fd, text_bytes(text));

    if (r == 0 && ftruncate(fd, (off_t)strlen(text)) < 0)
        return err_new(-errno);
    return err_up(r);
}

static int update_container(const char *task_path, const Supervise__Network *network,
                            const Supervise__Container *container)
{
    scope(text_free) char *bundle = bundle_path(container, "");
    scope(text_free) char *path = mem_format("%s/%s/resolv.conf", task_path, bundle);
    scope(text_free) char *copy = mem_format("%s/%s/" HOST_DNS_COPY, task_path, bundle);
    scope(text_free) char *wanted = network_resolv_conf(network, container->definition);
    scope(buffer_fini) struct buffer given = {0};
    int r = file_read(copy, SIZE_MAX, &given);

    if (r < 0 || strcmp(buffer_text(&given), wanted) == 0)
        return err_up(r);
    if (has_text(path, buffer_text(&given)))
        r = overwrite(path, wanted);
    return err_up(r < 0 ? r : overwrite(copy, wanted));
}

static void update_task(void *context, const char *task_id)
{
    struct pass *pass = context;
    scope(text_free) char *path = task_dir_path(pass->dir, task_id);
    Supervise__Prepared *prepared;
    bool is_host_mode;

    if (task_dir_read_prepared(path, &prepared) != 0)
        return;
    is_host_mode = prepared->network && prepared->network->mode == ECS__NETWORK_MODE__VALUE__host;
    for (size_t i = 0; is_host_mode && i < prepared->n_containers; i++) {
        int r = update_container(path, prepared->network, prepared->containers[i]);

        if (r < 0 && r != -ENOENT && !pass->problem) /* The task may have ended meanwhile. */
            pass->problem = mem_format("resolv.conf of task %s: %s", task_id, strerror(-r));
    }
    supervise__prepared__free_unpacked(prepared, NULL);
}

static char *reconcile(void *dir, const struct map_round *round)
{
    struct pass pass = {.dir = dir};

    if (round->is_check)
        (void)task_dir_each(dir, update_task, &pass);
    return pass.problem;
}

struct map_reconciler host_dns_reconciler(const char *dir)
{
    return (struct map_reconciler){
        .name = "dns", .reconcile = reconcile, .close = free, .context = mem_string(dir)};
}
