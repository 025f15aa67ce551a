/*
 * The location of a restic repository, as an operator writes it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define REPOSITORY_HIDDEN "***"

/* The repositories that the managers store (docs/dev/rds.md#the-vault), and their path in the API.
 */
#define VAULT_LOCATION "cais:vault"
#define VAULT_PATH     "/cais/vault"

/* `location` may be NULL. */
bool repository_is_vault(const char *location);

/* Return USER:PASSWORD, with which a job's worker reaches the vault. The caller frees it. */
char *repository_vault_login(uint64_t job_id, const char *repository_password);

/* Return the HMAC-SHA256 of `purpose` in hex. The caller frees it. */
char *repository_derive(const char *key, const char *purpose);

/* Return what is wrong with a location that is not empty, as a static phrase that starts with
 * "must"; or NULL. A valid one cannot pass options to ssh or rclone, which could run programs. */
const char *repository_problem(const char *location);

/* Return a copy of a location, or of an error message that may quote one, with the user, password
 * and parameters of URLs hidden. The caller frees the result. */
char *repository_hide(const char *text);
