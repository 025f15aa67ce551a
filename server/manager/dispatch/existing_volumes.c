#include "server/manager/dispatch/existing_volumes.h"

#include "proto/task/member.h"
#include "proto/task/volume.h"
#include "server/api/render.h"
#include "server/api/volumes/tables.h"

static int add_if_known(struct txn *txn, const State__Task *task, const char *name,
                        Worker__Assignment *assignment)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    int r = table_volume_by_name(txn, task->cluster_seq, name, &volume);

    if (r == 0)
        r = table_get(txn, &volume_copy_table, key_numbers(volume->seq, task->worker_seq), &copy);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (copy->state == VOLUME__COPY_STATE__COPY_PRESENT ||
        copy->state == VOLUME__COPY_STATE__COPY_MISSING)
        ADD(assignment, existing_volumes, mem_string(name));
    return 0;
}

int existing_volumes_add(struct txn *txn, const State__Task *task,
                         const Ecs__RegisterTaskDefinitionRequest *definition,
                         Worker__Assignment *assignment)
{
    int r = 0;

    for (size_t i = 0; definition && i < definition->n_volumes && r == 0; i++) {
        scope(text_free) char *member = NULL, *name = NULL;

        if (!volume_is_shared(definition->volumes[i]))
            continue;
        member = task_member_name(task);
        name = volume_stored_name(definition, definition->volumes[i], member);
        r = add_if_known(txn, task, name, assignment);
    }
    return err_up(r);
}
