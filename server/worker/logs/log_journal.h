/*
 * The log driver `journald`: each line becomes an entry of systemd's journal, with the same fields
 * as Docker's driver.
 *
 *   journalctl CONTAINER_NAME=web
 *   journalctl CAIS_TASK_ID=0123...
 */
#pragma once

#include <stdbool.h>

#include "server/worker/logs/log_stream.h"

#define LOG_JOURNAL "/run/systemd/journal/socket"

/* Return whether this machine has a journal. */
bool log_journal_is_available(void);

/* `path` is the journal's socket. The caller closes the result. Lines that the journal does not
 * accept in time are not sent to it, but are still in the log files. */
struct log_sink *log_journal_open(const char *path, const struct log_source *source);
