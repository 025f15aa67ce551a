/*
 * Manages the local terminal while a remote program uses it: passes keystrokes through unprocessed,
 * and reports size changes.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct screen {
    int signals; /* A signalfd that is readable after SIGWINCH or a terminating signal. */
};

/* Return whether standard input and output are both terminals. */
bool screen_is_terminal(void);

void screen_size(uint32_t *out_columns, uint32_t *out_rows);

/* Catch signals. If `raw_mode`, also switch the terminal to raw mode, which exit() undoes. */
void screen_open(struct screen *screen, bool raw_mode);
void screen_close(struct screen *screen);

/* Return the next pending signal, such as SIGWINCH, or 0 if there is none. */
int screen_signal(const struct screen *screen);
