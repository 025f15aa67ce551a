/*
 * Identifies a boot of the host, to tell whether processes from an earlier record can still be
 * running.
 */
#pragma once

enum { BOOT_ID_BYTES = 40 };

/* Read the kernel's boot id; "" if there is none. */
void boot_id_read(char out[BOOT_ID_BYTES]);
