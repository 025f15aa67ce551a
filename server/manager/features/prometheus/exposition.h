/*
 * Writes lines of /metrics in Prometheus's text format.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"

/* Append a whole family that consists of one value without labels. */
void exposition_gauge(struct buffer *out, const char *name, const char *help, uint64_t value);
void exposition_counter(struct buffer *out, const char *name, const char *help, uint64_t value);

/* Start a family. All its samples must follow before any other family's. */
void exposition_family(struct buffer *out, const char *type, const char *name, const char *help);
void exposition_sample(struct buffer *out, const char *name, const char *labels, uint64_t value);

/* Append a label to `labels`, which starts out empty. `value` may contain any bytes: invalid UTF-8,
 * which would make Prometheus drop the whole page, becomes "?". */
void exposition_label(struct buffer *labels, const char *name, const char *value);
