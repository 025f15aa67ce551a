#include "server/cli/flapping_text.h"

#include <time.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"

char *flapping_text(const json_t *worker)
{
    const long long losses = reply_number(worker, "flappingLosses");
    const time_t until = (time_t)json_number_value(json_object_get(worker, "flappingUntil"));
    char end[64] = "it has returned and stayed connected";
    struct tm utc;

    if (losses == 0)
        return NULL;
    if (until != 0 && gmtime_r(&until, &utc))
        strftime(end, sizeof end, "%Y-%m-%d %H:%M:%S UTC", &utc);
    return mem_format("it is flapping: it was lost %lld times in a row, so traffic, new tasks and "
                      "floating addresses avoid it until %s",
                      losses, end);
}

char *flapping_advice(const json_t *worker)
{
    return mem_format(
        "Check its network link and power. After a repair, run `cais workers activate %s`.",
        reply_text(worker, "name"));
}
