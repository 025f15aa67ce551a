/*
 * Names and ARNs of Systems Manager Parameter Store parameters.
 *
 * A name is either plain ("db") or a path ("/prod/db"). The ARN does not repeat the leading slash:
 * arn:aws:ssm:REGION:ACCOUNT:parameter/prod/db, and parameter/db for both "db" and "/db".
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/state.pb-c.h"

#define PARAMETER_STRING      "String"
#define PARAMETER_STRING_LIST "StringList"
#define PARAMETER_SECURE      "SecureString"

/* Return the parameter's ARN. The caller frees the result. */
char *parameter_arn(const State__Settings *settings, const char *name);

/* Return a pointer to the path in a parameter ARN, or NULL if `text` is not such an ARN. The path
 * has exactly one leading slash, so policies see one ARN however it was written. Anything after a
 * colon is a selector, not part of the name. */
const char *parameter_path(const char *text);

/* Return "/db" for "db" and "db" for "/db", or NULL for a multi-level name, which has only one
 * form. The caller frees the result. */
char *parameter_other_name(const char *name);

/* Return whether a name is directly under `path`, or at any depth if `recursive`. */
bool parameter_is_below(const char *name, const char *path, bool recursive);

bool parameter_name_is_valid(const char *name);

/* Names that start with aws or ssm are reserved by AWS. */
bool parameter_name_is_reserved(const char *name);
