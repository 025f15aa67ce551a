#include "server/cli/past_time.h"

#include "server/base/timestamp.h"
#include "server/system/clock.h"
#include "server/system/duration.h"

bool past_time_read(const char *text, int64_t *out_ms)
{
    const int64_t seconds = duration_seconds(text);

    if (seconds == 0)
        return timestamp_read(text, out_ms);
    *out_ms = (int64_t)clock_wall_ms() - seconds * 1000;
    return true;
}
