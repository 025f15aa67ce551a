#include "server/migrations/lab/lab_directory.h"

#include <stdbool.h>

static void add_missing(json_t *object, json_t *defaults)
{
    json_object_update_missing(object, defaults);
    json_decref(defaults);
}

void lab_directory_upgrade(json_t *record)
{
    json_t *options = json_object_get(record, "options");

    /* Added by 0.2.0. */
    add_missing(record, json_pack("{s:[], s:s}", "spares", "boot_id", ""));
    add_missing(options,
                json_pack("{s:i, s:s, s:s, s:b, s:b}", "fargate_workers", 0, "insecure_registry",
                          "", "latencies", "", "relay", false, "preload_tasks", false));
    /* Added by 0.3.0. */
    add_missing(options, json_pack("{s:b}", "disks", false));
    /* Added by 0.4.0. */
    add_missing(options, json_pack("{s:i, s:b, s:b}", "aws_speed", 0, "moto", false,
                                   "joins_in_order", false));
}
