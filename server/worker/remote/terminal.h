/*
 * Pseudoterminals for programs that an operator runs.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

/* Open a pseudoterminal of this size. The caller closes both ends, which are close-on-exec. Returns
 * 0 or -errno. */
int terminal_open(uint32_t columns, uint32_t rows, int *out_master, int *out_slave);

/* Change the size; programs on the terminal get SIGWINCH. */
void terminal_resize(int master, uint32_t columns, uint32_t rows);

/* Resize the terminals that `program` created itself. crun creates one in the container and does
 * not forward size changes to it. */
void terminal_resize_inner(pid_t program, uint32_t columns, uint32_t rows);
