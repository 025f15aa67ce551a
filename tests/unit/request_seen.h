/*
 * Tracks which request members were accepted at least once, to show what the generator never
 * reaches and so leaves untested.
 */
#pragma once

#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/fnv.h"

enum { SEEN_SLOTS = 4096, SEEN_BYTES = 72 };

struct seen {
    char members[SEEN_SLOTS][SEEN_BYTES]; /* Hash table of names such as "ecs.Volume.name". */
};

static inline char *seen_slot(struct seen *seen, const char *member)
{
    uint32_t hash = fnv32_text(FNV32_BASIS, member);

    while (seen->members[hash % SEEN_SLOTS][0] &&
           strcmp(seen->members[hash % SEEN_SLOTS], member) != 0)
        hash++;
    return seen->members[hash % SEEN_SLOTS];
}

static inline void seen_name(const ProtobufCMessageDescriptor *type, const char *field,
                             char out[SEEN_BYTES])
{
    snprintf(out, SEEN_BYTES, "%s.%s", type->name, field);
}

/* Record every member that is set in this message, at any depth. */
static inline void seen_note(struct seen *seen, const ProtobufCMessage *message)
{
    char name[SEEN_BYTES];

    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        ProtobufCMessage *const *inner =
            &message_const_member(message, ProtobufCMessage *, field->offset);
        size_t count = 1;

        if (!message_has_value(message, field->name))
            continue;
        seen_name(message->descriptor, field->name, name);
        strcpy(seen_slot(seen, name), name);
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            count = message_const_member(message, size_t, field->quantifier_offset);
            inner = message_const_member(message, ProtobufCMessage **, field->offset);
        }
        for (size_t n = 0; field->type == PROTOBUF_C_TYPE_MESSAGE && n < count; n++)
            seen_note(seen, inner[n]);
    }
}

/* Print the members of this type, at any depth, that were never set. */
static inline void seen_print_missing(struct seen *seen, const ProtobufCMessageDescriptor *type)
{
    char name[SEEN_BYTES];

    for (unsigned i = 0; i < type->n_fields; i++) {
        char *slot;

        seen_name(type, type->fields[i].name, name);
        slot = seen_slot(seen, name);
        if (!*slot) {
            printf("never taken: %s\n", name);
            strcpy(slot, name);
        } else if (type->fields[i].type == PROTOBUF_C_TYPE_MESSAGE) {
            seen_print_missing(seen, type->fields[i].descriptor);
        }
    }
}
