/*
 * Finds the commit of the user's repository that a run tests.
 */
#pragma once

#include <stdbool.h>

/* Return the commit from the variables of GitHub Actions, GitLab or Jenkins, or else from git for
 * the repository that contains `file`; NULL if unknown. *out_is_modified is set if git reports
 * changes to tracked files. The caller frees the result. */
char *commit_find(const char *file, bool *out_is_modified);
