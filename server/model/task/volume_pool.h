/*
 * Shared volumes in the file system pool (docs/dev/volumes.md#the-pool). The files are in
 *
 *   POOL/ID/volumes/NAME
 *
 * Each copy gets a new ID, of the form that file systems of the EFS API have. So no late write or
 * deletion can reach another copy, and a copy is erased like a deleted file system.
 */
#pragma once

#include "server/model/efs/efs_volume.h"

#define VOLUME_POOL_ID     EFS_POOLED "v"   /* The prefix of IDs. */
#define VOLUME_POOL_PATH   "/%s/volumes/%s" /* With the ID and the name. */
#define VOLUME_POOL_WORKER "@pool"          /* In place of the name of a copy's worker. */
