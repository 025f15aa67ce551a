/*
 * Stores the values of a request in its message, for all codecs. Checks type and range, and refuses
 * a wrong value with the same error in every protocol.
 *
 * A `struct place` is the path to the value being read. It is a linked list on the stack, and is
 * formatted as a string only for an error message.
 */
#pragma once

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "proto/ecs.pb-c.h"
#include "server/base/bytes.h"

struct place {
    const struct place *parent; /* NULL: the whole request. */
    const char *member;         /* NULL: element `index` of a list. */
    size_t index;
};

struct reader {
    const ProtobufCMessageDescriptor *request; /* NULL: unknown members are ignored. */
    Command__Problem *problem;                 /* Set once something was refused. */
};

enum value_kind {
    VALUE_OTHER, /* null, a list or an object: does not fit any single value. */
    VALUE_INTEGER,
    VALUE_REAL,
    VALUE_BOOLEAN,
    VALUE_TEXT,
    VALUE_BYTES,
};

struct value {
    enum value_kind kind;
    union {
        int64_t integer;
        double real;
        bool boolean;
        const char *text; /* Valid UTF-8; base64 for a bytes field. */
        struct bytes bytes;
    };
};

/* Copy one value into the non-message field at `at`. Returns false, with nothing written, if the
 * value is refused. */
bool reader_put(struct reader *reader, const ProtobufCFieldDescriptor *field,
                const struct value *value, const struct place *place, void *at);

/* Like reader_put(), for protocols in which all values are strings: forms, paths, headers. */
bool reader_put_text(struct reader *reader, const ProtobufCFieldDescriptor *field, const char *text,
                     const struct place *place, void *at);

/* Refuse the request and evaluate to false. reader_refuse_type() names the type that is expected at
 * `place`. */
#define reader_refuse_type(reader, expected, place)                                                \
    (reader_set_type_problem(reader, expected, place), false)
#define reader_refuse_text(reader, ...) (reader_set_problem(reader, __VA_ARGS__), false)

void reader_set_type_problem(struct reader *reader, const char *expected,
                             const struct place *place);
void reader_set_problem(struct reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Refuse a map with duplicate keys, and return false. Code that reads maps relies on unique
 * keys. */
bool reader_check_keys(struct reader *reader, Ecs__MapEntry *const *entries, size_t count,
                       const struct place *place);

/* Handle a member that is not in this type's schema. Refuses the request and returns false if the
 * member has a non-default value. Otherwise sets *out_extension to a message type against which the
 * value can be checked, or to NULL if there is none. */
bool reader_skip_unknown(struct reader *reader, const ProtobufCMessageDescriptor *type,
                         const json_t *value, const struct place *place,
                         const ProtobufCMessageDescriptor **out_extension);
