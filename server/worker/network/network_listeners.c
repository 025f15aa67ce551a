#include "server/worker/network/network_listeners.h"

#include <glob.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/network/network_subnet.h"
#include "storage/files/file.h"

#define FILE_NAME "listeners"

int network_listeners_write(const char *dir, const struct buffer *list)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    int r = worker_net_find(dir, &net);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    return err_up(worker_net_write(net, FILE_NAME, (struct bytes){list->base, list->len}));
}

bool network_listeners_are_missing(const char *dir)
{
    scope(worker_net_free) struct worker_net *net = NULL;

    return worker_net_find(dir, &net) == 0 && !worker_net_has_mark(net, FILE_NAME);
}

void network_listeners_read(struct buffer *out)
{
    glob_t found = {0};

    if (glob(WORKER_NETS_PATH "/*/" FILE_NAME, 0, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++)
            (void)file_read(found.gl_pathv[i], SIZE_MAX, out);
    globfree(&found);
}
