#include "server/lab/world.h"

#include "server/base/mem.h"
#include "server/model/task/aws_times.h"

const char *world_name(unsigned aws_speed)
{
    return aws_speed ? "aws" : "cais";
}

char *world_describe(unsigned aws_speed)
{
    if (aws_speed == 0)
        return mem_string("This is about Cais, which recovers faster than AWS (see --like-aws).");
    if (aws_speed == 1)
        return mem_string("This is about AWS, as its documents describe it.");
    return mem_format("This is about AWS, as its documents describe it, at %1$u times its speed. "
                      "The application's own delays count %1$u times in AWS's seconds.",
                      aws_speed);
}

int64_t world_ms(unsigned aws_speed, int64_t ms)
{
    return aws_speed ? ms * aws_speed : ms;
}

char *world_format_ms(unsigned aws_speed, int64_t ms)
{
    const double seconds = (double)ms / 1000;

    return aws_speed > 1 ? mem_format("%.1f s (%.0f s on AWS)", seconds, seconds * aws_speed)
                         : mem_format("%.1f s", seconds);
}

/* A database fails over within this time, and a task is detected and replaced, even if that needs
 * a new machine. */
int64_t world_recovery_ms(unsigned aws_speed)
{
    _Static_assert(AWS_DETECTION_MS + AWS_FARGATE_START_MS <= AWS_FAILOVER_MAX_MS, "a task");
    _Static_assert(AWS_DETECTION_MS + AWS_SCALE_OUT_MS <= AWS_FAILOVER_MAX_MS, "a machine");
    return aws_speed ? aws_scaled_ms(aws_speed, AWS_FAILOVER_MAX_MS) : 0;
}
