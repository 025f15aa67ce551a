/*
 * The location of a restic repository, as an operator writes it.
 */
#pragma once

#define REPOSITORY_HIDDEN "***"

/* Return what is wrong with a location that is not empty, as a static phrase that starts with
 * "must"; or NULL. A valid one cannot pass options to ssh or rclone, which could run programs. */
const char *repository_problem(const char *location);

/* Return a copy of a location, or of an error message that may quote one, with the user, password
 * and parameters of URLs hidden. The caller frees the result. */
char *repository_hide(const char *text);
