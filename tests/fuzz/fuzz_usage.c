/* Whatever task usage a worker reports, the leader must be able to sort it, sum it and fit it into
 * frames. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/limits/consensus.h"
#include "server/api/state/tables.h"
#include "server/base/must.h"
#include "server/manager/remote/usage.h"

#define WORKER "0123456789abcdef0123456789abcdef"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void unlink_in(const char *dir, const char *name)
{
    char path[64];

    must(snprintf(path, sizeof path, "%s/%s", dir, name) < (int)sizeof path);
    must(unlink(path) == 0);
}

/* Return the tables of an empty installation. Its files are unlinked once open. */
static struct env *tables(void)
{
    static struct env *env;
    static char dir[] = "/dev/shm/fuzz-usage-XXXXXX";

    if (!env) {
        must(mkdtemp(dir) != NULL);
        must(env_open(dir, 1 << 20, table_names, TABLE_COUNT, &env) == 0);
        unlink_in(dir, "data.mdb");
        unlink_in(dir, "lock.mdb");
        must(rmdir(dir) == 0);
    }
    return env;
}

static void top(struct usages *usages, bool containers)
{
    Ask__Question query = ASK__QUESTION__INIT;
    Ask__Top top_request = ASK__TOP__INIT;
    Ask__Usages *found;

    top_request.containers = containers;
    query.what_case = ASK__QUESTION__WHAT_TOP;
    query.top = &top_request;
    must(usages_top(usages, tables(), &query, 1500, &found) == 0);
    for (size_t i = 0; i < found->n_lines; i++) /* A thousand lines must fit in a frame. */
        must(ask__usage_line__get_packed_size(found->lines[i]) < LIMIT_FRAME_BYTES / 1000);
    ask__usages__free_unpacked(found, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct usages *usages = usages_new();
    struct buffer text = {0};
    size_t half = size / 2;

    usages_put(usages, WORKER, (struct bytes){data, half}, 0);
    usages_put(usages, WORKER, (struct bytes){data + half, size - half}, 1000);
    top(usages, false);
    top(usages, true);
    usages_metrics(usages, 1500, &text);
    buffer_fini(&text);
    usages_free(usages);
    return 0;
}
