/*
 * The files that HAProxy reads, in the node's directory. They contain private keys, so only their
 * owner can access them.
 */
#pragma once

#include <stdbool.h>

#include "proto/balancer.pb-c.h"
#include "server/base/bytes.h"

#define CERTIFICATES_DIR "certificates"

/* The load balancer configuration as a manager sent it, which also contains private keys. */
#define CONFIGURATION_FILE CERTIFICATES_DIR "/configuration"

/* Create the directory and its subdirectories. With `keys_in_memory`, the directory that holds keys
 * is kept in memory (private_files.h). */
int node_files_init(const char *dir, bool keys_in_memory);

/* Replace a file atomically. */
int node_file_write(const char *dir, const char *name, struct bytes content);

/* Append a file's content. Nothing is appended if it cannot be read. */
void node_file_read(const char *dir, const char *name, struct buffer *out);

/* Write all certificates, and each listener's certificate list. */
int node_files_write_certificates(const char *dir, const Balancer__Configuration *configuration);

/* Remove the private keys, certificate lists and sockets that this configuration does not use. */
int node_files_remove_unused(const char *dir, const Balancer__Configuration *all);

/* Remove all of those, and the stored configuration. */
int node_files_remove_keys(const char *dir);
