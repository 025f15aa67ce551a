/*
 * The cluster's level: a version number for the replicated log, which determines what its commands
 * may contain and how managers apply them (docs/dev/decisions/0054).
 *
 * The level is replicated too (state.Settings.level). A program opens data of the levels from
 * `lowest` to `highest`, but serves only from `previous` on. The leader raises the cluster's level
 * once all managers support the next one; it never decreases. No command contains anything newer
 * than the cluster's level, so managers of two adjacent versions apply the same log with the same
 * result.
 *
 * `levels_known` lists what was added since the previous release: messages, fields of older
 * messages, enum values and string values.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

/* A message, field or enum value, and the level that added it. */
struct level_row {
    const void *type; /* A message descriptor or an enum descriptor. */
    const char *name; /* Name of the field or value; NULL: the whole type. */
    uint32_t level;
};

/* A value of a string field that older programs would misread, and the level that added it. */
struct level_text {
    const ProtobufCMessageDescriptor *type;
    const char *member, *value;
    uint32_t level;
};

struct levels {
    const char *release;          /* The program's version, for messages; NULL: none. */
    const char *previous_release; /* The oldest whose workers it accepts; NULL: any. */
    uint32_t lowest, previous, highest;
    const struct level_row *rows;
    size_t row_count;
    const struct level_text *texts;
    size_t text_count;
};

/* The levels of this program. */
extern const struct levels levels_known;

/* For clients and workers, while the cluster's level is below `previous`. */
#define LEVEL_UPGRADING "The cluster is upgrading, and waits for all of its managers"

/* The level of fields and values that only a newer program knows. */
#define LEVEL_UNKNOWN UINT32_MAX

/* Return the lowest level at which a cluster accepts this message, including nested messages.
 * *out_field is set to the static name of the field of `message` that needs this level, or to NULL
 * if the message itself does. out_field may be NULL. */
uint32_t level_needed(const struct levels *levels, const ProtobufCMessage *message,
                      const char **out_field);

/* Remove from a message everything newer than `level`, and unknown fields, which protobuf-c would
 * otherwise preserve.  The message must be on the heap, as unpacked ones are. */
void level_trim(const struct levels *levels, uint32_t level, ProtobufCMessage *message);
