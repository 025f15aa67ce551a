/*
 * The names of the keys that AWS manages for its services, such as alias/aws/sns.
 *
 * They have no key material. Naming one selects the service's default, which in Cais is whatever
 * the operator has set up for the disk that holds the data.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* The end of an error message about any other key. */
#define AWS_KEY_EXPECTED(service) "Cais has no KMS keys, and only accepts alias/aws/" service

struct aws_key {
    const char *alias, *id;
};

/* Return NULL past the end. */
const struct aws_key *aws_key_at(size_t index);

/* Find a key by its alias, its id or the ARN of either, or return NULL. `name` may be NULL. */
const struct aws_key *aws_key_find(const char *name);

/* Return whether `name` names the key of a service, such as "sns". */
bool aws_key_matches(const char *service, const char *name);
