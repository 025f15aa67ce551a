#include "server/manager/dispatch/map_pace.h"

#include <sys/param.h>

#include "server/base/err.h"

void map_pace_fini(struct map_pace *pace)
{
    map_peer_changes_fini(&pace->held);
}

int map_pace_update(struct map_pace *pace, struct txn *txn, uint64_t number, uint64_t now_ms)
{
    map_peer_changes_fini(&pace->held);
    if (number == pace->due_number)
        return 0;
    if (number > pace->due_number && now_ms < pace->since_ms + pace->pause_ms) {
        int r = map_read_peer_changes(txn, pace->due_number, &pace->held);

        if (r != MAP_NOT_ONLY_PEERS)
            return err_up(r);
    }
    *pace = (struct map_pace){.due_number = number, .since_ms = now_ms};
    return 0;
}

void map_pace_count(struct map_pace *pace)
{
    pace->pause_ms = MIN(pace->pause_ms + MAP_PAUSE_PER_ANSWER_MS, MAP_PAUSE_MAX_MS);
}

bool map_pace_holds(const struct map_pace *pace)
{
    return pace->held.count > 0;
}

bool map_pace_holds_for(const struct map_pace *pace, uint64_t worker_seq, uint64_t number)
{
    return map_pace_holds(pace) && number >= pace->due_number &&
           number >= map_peer_changed_at(&pace->held, worker_seq);
}
