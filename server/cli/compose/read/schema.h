/*
 * The keys of the Compose specification, and a reader that they drive. Whether Cais supports a key
 * is decided later (plan/).
 */
#pragma once

#include "server/cli/compose/read/scalars.h"

enum field_flag {
    FIELD_LIST = 1 << 0,      /* A list, or a single item. Later files add items. */
    FIELD_MAP = 1 << 1,       /* A mapping with free keys, or a list of NAME or NAME=VALUE. */
    FIELD_WORDS = 1 << 2,     /* A list of strings, or a short form. Later files replace it. */
    FIELD_KEEP_ZERO = 1 << 3, /* false, 0 and empty values differ from a missing key. */
    FIELD_KEEP_NULL = 1 << 4, /* Entries of the map may be null. */
    FIELD_REQUIRED = 1 << 5,
    FIELD_IDENTIFIES = 1 << 6, /* A list item replaces an earlier one that equals it in these. */
    FIELD_SHORT = 1 << 7,      /* A scalar in place of the mapping is this key, its first. */
};

/* With neither `parse` nor `fields`, any value is accepted as it is. */
struct field {
    const char *name;     /* NULL ends a table. */
    scalar_parser *parse; /* For a scalar. */
    unsigned flags;
    const struct field *fields; /* For a mapping. */
    const char *fallback;       /* The default, as a scalar. */
};

extern const struct field schema_root;

/* Interpolate, check and expand a tree from yaml_read_tree(), and merge it into the model. */
void schema_merge(struct project *project, const char *file, const json_t *tree);
/* The same for another model. Relative paths start at project->dir, but those of defaults at
 * `home`.
 */
void schema_merge_into(struct project *project, const char *file, const char *home,
                       const json_t *tree, json_t *model);
