#include "server/api/volumes/standby/lines.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/volumes.h"
#include "server/api/render.h"

uint64_t lines_find(const Volume__Volume *volume, uint64_t state_ms, uint64_t taker_seq)
{
    for (size_t i = volume->n_switches; i-- > 0;) {
        const Volume__Switch *line = volume->switches[i];

        if (line->at_ms <= state_ms && (taker_seq == 0 || taker_seq == line->worker_seq))
            return line->at_ms;
    }
    return 0;
}

void lines_add(Volume__Volume *volume, const Volume__Switch *line)
{
    if (volume->n_switches == LIMIT_VOLUME_SWITCHES) {
        message_free(&volume->switches[0]->base);
        memmove(volume->switches, volume->switches + 1,
                --volume->n_switches * sizeof(Volume__Switch *));
    }
    ADD(volume, switches, (Volume__Switch *)message_copy(&line->base));
}

/* Follow the parents from the present line. Lines that are forgotten count as the first. */
bool lines_is_abandoned(const Volume__Volume *volume, uint64_t state_ms, uint64_t taker_seq)
{
    const uint64_t own_ms = lines_find(volume, state_ms, taker_seq);
    uint64_t line_ms = lines_find(volume, UINT64_MAX, 0), end_ms = UINT64_MAX;

    for (size_t i = volume->n_switches; i-- > 0;) {
        const Volume__Switch *line = volume->switches[i];

        if (line->at_ms != line_ms)
            continue;
        if (line_ms == own_ms)
            return state_ms > end_ms;
        line_ms = line->parent_ms;
        end_ms = line->state_ms;
    }
    return own_ms != 0 || state_ms > end_ms;
}
