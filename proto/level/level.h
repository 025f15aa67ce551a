/*
 * The cluster's level: a version number for the replicated log, which determines what its commands
 * may contain and how managers apply them (docs/dev/decisions/0054).
 *
 * The level is replicated too (state.Settings.level). A program supports the levels from `lowest`
 * to `highest`. The leader raises the cluster's level once all managers support the next one; it
 * never decreases. No command contains anything newer than the cluster's level, so managers of two
 * adjacent versions apply the same log with the same result.
 *
 * `levels_known` lists what was added after the first level: messages, fields of older messages,
 * enum values and string values.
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

/* A value of a string field that older programs refuse, and the level that added it. */
struct level_text {
    const ProtobufCMessageDescriptor *type;
    const char *member, *value;
    uint32_t level;
};

/* A repeated field of which older programs refuse more than `max` items, and the level that allowed
 * more. */
struct level_list {
    const ProtobufCMessageDescriptor *type;
    const char *member;
    size_t max;
    uint32_t level;
};

struct levels {
    const char *release; /* The program's version, for messages; NULL: none. */
    uint32_t lowest;     /* 0: also reads state written before there were levels. */
    uint32_t highest;
    const struct level_row *rows;
    size_t row_count;
    const struct level_row *refused; /* Additions that older programs refuse rather than ignore. */
    size_t refused_count;
    const struct level_text *texts;
    size_t text_count;
    const struct level_list *lists;
    size_t list_count;
    uint32_t strict; /* From this level on, requests with newer fields are refused, not trimmed. */
};

/* The levels of this program. */
extern const struct levels levels_known;

/* The level of fields and values that only a newer program knows. */
#define LEVEL_UNKNOWN UINT32_MAX

/* Return the lowest level at which a cluster accepts this message, including nested messages.
 * *out_field is set to the static name of the field of `message` that needs this level, or to NULL
 * if the message itself does. out_field may be NULL. */
uint32_t level_needed(const struct levels *levels, const ProtobufCMessage *message,
                      const char **out_field);

/* Remove from a message everything newer than `level`, and unknown fields, which protobuf-c would
 * otherwise preserve. Anything that older programs refuse is kept, so that all managers refuse it.
 * The message must be on the heap, as unpacked ones are. */
void level_trim(const struct levels *levels, uint32_t level, ProtobufCMessage *message);
