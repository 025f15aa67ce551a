/*
 * A settings file (server/system/settings.h), held in memory as lines. An edit leaves all other
 * lines as the operator wrote them, including comments.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/scope.h"

struct config_file;

/* Parse `text`. Invalid lines are kept too: the node will report them. The caller frees the
 * result. */
struct config_file *config_file_new(const char *text);
void config_file_free(struct config_file *file);
SCOPED(struct config_file *, config_file_free);

/* Return the effective (last) value of a setting, or NULL. The string is valid until that setting
 * is edited. */
const char *config_file_get(const struct config_file *file, const char *name);

/* Return whether the last lines with this name have these values. */
bool config_file_has(const struct config_file *file, const char *name, const char *const *values,
                     size_t count);

/* Replace all lines with this name. The new lines go where the first old one was, or else at the
 * end. */
void config_file_set(struct config_file *file, const char *name, const char *const *values,
                     size_t count);

/* Return whether `value` can be represented on a line of the file. */
bool config_file_can_hold(const char *value);

/* Add a setting that is needed only until the node has joined. Such lines are marked by a trailing
 * comment. */
void config_file_add_temporary(struct config_file *file, const char *name, const char *value);

/* Remove the temporary settings. Return whether there were any. */
bool config_file_drop_temporary(struct config_file *file);

char *config_file_text(const struct config_file *file); /* The caller frees the result. */
