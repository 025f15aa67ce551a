/*
 * AWS's public parameters, /aws/service/..., from which stacks read the names of images. They are
 * constants, and not in the tables.
 */
#pragma once

#define PUBLIC_PARAMETERS "/aws/service/"

/* Return the parameter's value, or NULL if there is no such parameter. The caller frees it. */
char *public_parameter_value(const char *name);
