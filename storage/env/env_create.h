/*
 * Creates an environment's data file.
 */
#pragma once

/* If the directory has no data file, create an empty one atomically, even across a power failure.
 * LMDB itself writes the first pages in place without a sync, so a power failure can leave a
 * partial file that it then always refuses. */
int env_create_data_file(int dir_fd);
