/*
 * A compose project: its model, the source line of each key, and the messages about it.
 *
 * `cais compose` has three stages. read/ turns files into the model that `docker compose config`
 * prints, plan/ turns the model into API requests, and deploy/ sends those that are needed.
 *
 * The project owns a pool. Unless their comments say otherwise, functions of all stages borrow
 * their arguments and return pooled strings and JSON values, which live until project_fini().
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "server/base/bytes.h"

struct project {
    const char *name;
    const char *dir; /* Absolute. Relative paths start here. */
    json_t *model;
    json_t *disabled;         /* A list of the services that no enabled profile has, or NULL. */
    json_t *declared_volumes; /* The top-level key `volumes`, with those that no service uses. */
    json_t *variables;        /* For interpolation: name -> value. */
    json_t *local;            /* The set of absolute paths that the files gave as relative ones. */
    json_t *secret_variables; /* Service -> the set of its variables that come from env_file. */
    json_t *errors, *notes;   /* Messages, in order -> their text without the origin. */
    json_t *warnings;         /* Those of the notes that are warnings. */
    json_t *printed;          /* The set of notes that have been printed. */
    /* "secrets" or "configs" -> name -> the variables of the included project that defines it. */
    json_t *included_variables;
    json_t *extended_files; /* Path -> tree, so that each is read once. */
    size_t expanded_bytes;
    json_t *origins, *pool;
};

void project_init(struct project *project);
void project_fini(struct project *project);

static inline void project_fini_scoped(struct project *project)
{
    project_fini(project);
}

/* ---- the pool */

/* Takes ownership of `value`, which may be NULL, and returns it. */
json_t *pool_keep(struct project *project, json_t *value);
const char *pool_format(struct project *project, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
#define pool_pack(project, ...) pool_keep(project, json_pack(__VA_ARGS__))

/* Return the parts of `text` between separators, including empty ones. */
json_t *pool_split(struct project *project, const char *text, char separator);

/* Return the first `digits` hex digits of a SHA-256 hash. The order of members does not count. */
const char *pool_digest(struct project *project, const json_t *value, int digits);

/* ---- messages */

/* An origin is a string such as "compose.yaml:12: services.web.ports". It belongs to a member of an
 * object or, if `key` is NULL, to the value itself, which also stands in for members without one.
 */
void project_set_origin(struct project *project, json_t *value, const char *key,
                        const char *origin);
const char *project_origin(const struct project *project, const json_t *value, const char *key);

/* Add a message. `origin` may be NULL. project_error() returns NULL, for `return`.
 *
 * A warning is a note about something that can lose data, or that makes the application behave
 * differently than in Docker. `up` prints warnings, and only counts the other notes. */
void *project_error(struct project *project, const char *origin, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void project_warn(struct project *project, const char *origin, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void project_note(struct project *project, const char *origin, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static inline bool project_failed(const struct project *project)
{
    return json_object_size(project->errors) > 0;
}

/* Count data that variables, ranges or repeated files add. Return false, with an error, beyond the
 * limit. */
bool project_expand(struct project *project, const char *origin, size_t bytes);

/* ---- JSON. All of these accept NULL for a container. */

/* Loops that declare their variables. Only the current member may be deleted meanwhile. */
#define foreach_item(item, array)                                                                  \
    for (json_t * item, *item##_of = (array); item##_of; item##_of = NULL)                         \
        for (size_t item##_index = 0; ((item) = json_array_get(item##_of, item##_index));          \
             item##_index++)

#define foreach_member(member, object)                                                             \
    for (struct member_cursor member = member_first(object); member_next(&(member));)

struct member_cursor {
    const char *key;
    json_t *value, *object;
    void *next;
};

struct member_cursor member_first(json_t *object);
bool member_next(struct member_cursor *cursor);

/* Follow a path of keys and indexes, such as "services.0.status". Return NULL if it leads nowhere.
 */
json_t *value_at(const json_t *value, const char *path);
const char *text_at(const json_t *value, const char *path);

/* Return a member, after creating it empty if it is missing. */
json_t *ensure_object(json_t *object, const char *key);
json_t *ensure_array(json_t *object, const char *key);

void set_text(json_t *object, const char *key, const char *text); /* Does nothing for NULL. */
void set_add(json_t *set, const char *key); /* A set is an object whose members are true. */
bool array_contains(json_t *array, const json_t *value);

/* Return the first item whose string at `path` is `text`, or NULL. */
json_t *array_find(json_t *array, const char *path, const char *text);

/* Return an object's keys in the order of strcmp(). */
json_t *sorted_keys(struct project *project, json_t *object);
