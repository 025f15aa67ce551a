/*
 * The text of an OCI runtime's configuration. An unlimited rlimit is 2^64-1 there, which jansson's
 * signed integers cannot hold: in memory OCI_UNLIMITED stands for it.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#define OCI_UNLIMITED INT64_MAX

/* Write a configuration, or a part of one. 0 or -errno. */
int oci_json_write(const json_t *json, int fd);
int oci_json_save(const json_t *json, const char *path);

/* Read a file. Gives; NULL: it is missing or damaged. */
json_t *oci_json_read(const char *path);
