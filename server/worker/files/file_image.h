/*
 * Fetches a task's file that is stored as an image (format:image in
 * server/model/task/secret_file.h).
 *
 * Both functions return NULL, or an error message that the caller frees.
 */
#pragma once

#include "server/worker/spec/secrets.h"

/* In the agent: write the login for the image to a new file. `api` is as for secret_image_login().
 */
char *file_image_store_login(const char *image, const struct secret_sources *sources,
                             const char *api, const char *path);

/* In the task's directory: pull the image with that login, and open its root directory. */
char *file_image_open(const char *image, const char *login_path, int *out_root);
