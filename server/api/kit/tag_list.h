/*
 * The tags in a message of any API. tags.h applies requests to them.
 */
#pragma once

#include <stdbool.h>

#include "proto/codec/arena.h"
#include "proto/secrets.pb-c.h"

/* A list of tags inside the message that owns it. Every tag type starts with the fields `key` and
 * `value`, as secrets.Tag does. */
struct tag_list {
    Secrets__Tag ***tags;
    size_t *count;
    const ProtobufCMessageDescriptor *type;
    struct arena *arena; /* If set, it holds the list, and added tags are borrowed, not copied. */
};

/* Return the field that holds a message type's tags, or NULL if there is none. */
const ProtobufCFieldDescriptor *tags_field(const ProtobufCMessageDescriptor *type);
/* Return the message's list of tags. The message must have one. */
struct tag_list tag_list_of(ProtobufCMessage *message);
/* Move a record's tags to a response that has none. If their tag types differ, the response is a
 * map, in which a missing value is "". */
void tags_move(void *response, void *record);

enum tag_mode {
    TAGS_APPEND,      /* A tag that is replaced moves to the end. */
    TAGS_IGNORE_CASE, /* The same, and stored keys match in any case. */
    TAGS_IN_PLACE,    /* It keeps its place. Only the first tag with a key is changed. */
    TAGS_SORTED,      /* The list is sorted by key, and has no duplicates. */
};

/* Return the first tag with this key, or NULL. A missing key matches nothing. */
const Secrets__Tag *tag_list_get(struct tag_list list, const char *key, enum tag_mode mode);
/* Add a tag, or replace the one with its key. */
void tag_list_put(struct tag_list list, const void *tag, enum tag_mode mode);
void tag_list_drop(struct tag_list list, const char *key, enum tag_mode mode);
