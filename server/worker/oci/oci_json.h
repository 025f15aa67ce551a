/*
 * Reads and writes an OCI runtime's configuration file. An unlimited rlimit is 2^64-1 in the file,
 * which jansson's signed integers cannot hold, so OCI_UNLIMITED represents it in memory.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#define OCI_UNLIMITED INT64_MAX

/* Write a configuration or a part of one. Returns 0 or -errno. */
int oci_json_write(const json_t *json, int fd);
int oci_json_save(const json_t *json, const char *path);

/* Read a file, or return NULL if it is missing or damaged. The caller frees the result. */
json_t *oci_json_read(const char *path);
