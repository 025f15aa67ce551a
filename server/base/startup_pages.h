/*
 * Unmaps the pages of the program and its libraries that a node needed only to start: relocation
 * and symbol tables, and the code that sets things up. They are half of an idle worker's
 * resident size. They stay in the page cache until the kernel needs the memory, and are mapped
 * again when they are used.
 */
#pragma once

#include <uv.h>

/* Initialize `timer`, which releases the pages once, after a few seconds. The caller closes it. */
void startup_pages_release_later(uv_loop_t *loop, uv_timer_t *timer);
