#include "server/worker/network/map/map_tasks.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/connect/connect_config.h"

void map_tasks_add(struct map_tasks *tasks, const Worker__Assignment *assignment,
                   const Ecs__RegisterTaskDefinitionRequest *definition)
{
    const Network__Attachment *attachment =
        assignment->attachment ? assignment->attachment : &default_attachment;

    if (!tasks || task_addresses(definition) == 0)
        return;
    tasks->ids = mem_grow(tasks->ids, tasks->count, sizeof(void *));
    tasks->attachments = mem_grow(tasks->attachments, tasks->count, sizeof(void *));
    tasks->ids[tasks->count] = mem_string(assignment->task_id);
    tasks->attachments[tasks->count++] =
        task_has_address(definition) ? (Network__Attachment *)message_copy(&attachment->base)
                                     : NULL;
    tasks->uses_connect |= connect_is_wanted(assignment);
    tasks->has_added = true;
}

static void remove_at(struct map_tasks *tasks, size_t at)
{
    free(tasks->ids[at]);
    message_free((ProtobufCMessage *)tasks->attachments[at]);
    tasks->ids[at] = tasks->ids[--tasks->count];
    tasks->attachments[at] = tasks->attachments[tasks->count];
    tasks->has_removed = true;
}

void map_tasks_remove(struct map_tasks *tasks, const char *task_id)
{
    for (size_t i = tasks ? tasks->count : 0; i-- > 0;)
        if (strcmp(tasks->ids[i], task_id) == 0)
            remove_at(tasks, i);
}

void map_tasks_fini(struct map_tasks *tasks)
{
    while (tasks->count > 0)
        remove_at(tasks, tasks->count - 1);
    free(tasks->ids);
    free(tasks->attachments);
}
