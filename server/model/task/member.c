#include "server/model/task/member.h"

#include <inttypes.h>
#include <string.h>

#include "server/base/mem.h"

char *member_name(const char *service, uint32_t number)
{
    return mem_format("%s-%" PRIu32, service, number);
}

char *task_member_name(const State__Task *task)
{
    /* The group of a service's task is "service:NAME". */
    const char *colon = task->member ? strchr(task->group, ':') : NULL;

    return colon ? member_name(colon + 1, task->member->number) : mem_string("");
}
