/*
 * The agent's end of its members' channels (docs/dev/channel.md): keeps each order file current,
 * and watches each report file (channel_files.h).
 *
 * A report is read a moment after its directory changes, and after a new one there is a pause. The
 * directory is not watched meanwhile, so a container cannot keep the agent or the managers busy.
 */
#pragma once

#include <uv.h>

#include "server/worker/runtime/runtime.h"

enum { CHANNEL_PAUSE_MS = 50 };

struct channels;

/* Copies `dir`, the worker's directory. The caller closes the result. */
struct channels *channels_open(uv_loop_t *loop, const char *dir);
void channels_close(struct channels *channels);

/* Start to use a task's files, which `cais task up` has created. Its first report is available at
 * once. Does nothing the second time. */
void channels_attach(struct channels *channels, const char *task_id);

/* As set_order and next_member_report in runtime_ops. */
void channels_set_order(struct channels *channels, const char *task_id, const char *order);
bool channels_next_report(struct channels *channels, struct member_report *out);

/* Forget a task. Does nothing if it is unknown. */
void channels_remove(struct channels *channels, const char *task_id);
