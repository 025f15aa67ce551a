/*
 * The files in DIR/clients, for AWS's clients that ignore AWS_ENDPOINT_URL:
 *
 *     data/          for AWS_DATA_PATH in a shell (aws_data.h).
 *     task-data/     the same for the commands that a scenario runs, which have no proxy.
 *     bin/           for PATH: aws, terraform and tofu, run by `cais lab proxy` (aws_proxy.h).
 *                    The last two refuse a remote backend.
 *     authority.pem  for AWS_CA_BUNDLE. It signs that proxy's certificates. A client that trusts
 *                    only it sends no request to AWS, even without the proxy.
 */
#pragma once

#include <stdbool.h>

#include "server/lab/layout.h"
#include "server/net/tls/authority.h"

#define CLIENT_DATA_DIR      "/clients/data"
#define CLIENT_TASK_DATA_DIR "/clients/task-data"
#define CLIENT_BIN_DIR       "/clients/bin"
#define CLIENT_AUTHORITY     "/clients/authority.pem"
#define CLIENT_AUTHORITY_KEY "/clients/authority.key"

extern const char backend_check_sh[];

/* Create or update the files. */
int client_files_write(const char *lab_dir, const struct layout_options *lab);

/* Load the authority. The caller frees *out. */
int client_files_load_authority(const char *lab_dir, struct authority **out);

/* Return the list of directories in this variable, with LAB_DIR/SUFFIX first and without those of
 * other labs. If `lab_dir` is NULL, it has those of no lab. The caller frees the result. */
char *client_files_search_path(const char *variable, const char *lab_dir, const char *suffix);
