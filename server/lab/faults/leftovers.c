#include "server/lab/faults/leftovers.h"

#include "server/lab/down/force_kill.h"
#include "server/lab/down/workers.h"
#include "server/lab/object_store.h"
#include "server/worker/impair/offline.h"

/* Processes go first, because they keep mounts and cgroups busy. */
void leftovers_clear(const char *dir)
{
    force_kill_lab(dir);
    workers_clear(dir);
    object_store_clear(dir);

    /* Leftovers of faults in servers that others depend on. */
    offline_clear_below(dir);
}
