#include "server/api/volumes/apply_pool.h"

#include <string.h>

#include "server/api/hooks.h"
#include "server/api/state/apply_internal.h"
#include "server/api/volumes/tables_write.h"
#include "server/model/task/volume_pool.h"

/* The index alone would repeat after a restore, or in another installation with the same pool. */
char *pool_new_id(const struct apply *a)
{
    scope(text_free) char *uuid = apply_uuid(a, 0, a->now_ms);

    return mem_format(VOLUME_POOL_ID "%s", strrchr(uuid, '-') + 1);
}

int pool_erase(struct apply *a, const char *id)
{
    return err_up(HOOKS_CALL(pool_directory_unused, a, id));
}

int pool_replace(struct apply *a, Volume__Volume *volume, const char *id, bool is_filled)
{
    int r = volume_is_pooled(volume) ? pool_erase(a, volume->pool_id) : 0;

    text_set(&volume->pool_id, id);
    volume->pool_is_filled = is_filled;
    return err_up(r);
}

int pool_attach(struct apply *a, const Volume__Volume *volume, uint64_t worker_seq,
                Volume__Copy **out)
{
    int r = table_get_or_new(a->txn, &volume_copy_table, key_numbers(volume->seq, worker_seq), out);

    if (r < 0 || (*out)->volume_seq != 0)
        return err_up(r);
    (*out)->volume_seq = volume->seq;
    (*out)->worker_seq = worker_seq;
    (*out)->created_ms = a->now_ms;
    (*out)->state = VOLUME__COPY_STATE__COPY_POOLED;
    return 0;
}

int pool_keep_or_delete(struct apply *a, const Volume__Volume *volume, const Volume__Copy *copy)
{
    Volume__Copy kept = *copy;

    if (!volume_is_pooled(volume) || copy->state == VOLUME__COPY_STATE__COPY_POOLED)
        return err_up(volume_copy_delete(a, copy));
    kept.state = VOLUME__COPY_STATE__COPY_POOLED;
    kept.problem = "";
    return err_up(volume_copy_put(a, &kept));
}
