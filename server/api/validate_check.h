/*
 * Checks that operations share, and the type of the validator in each operation's row
 * (server/api/operation.h). A validator checks only the request's form; apply does the checks that
 * need the tables. It refuses, by name, any AWS feature that this release does not support.
 *
 * A `struct check` keeps the first problem reported and ignores later ones. So a validator is a
 * plain list of checks, and each check must tolerate a request that an earlier one has refused.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "server/api/text.h"

struct check {
    Command__Problem *problem;
    bool no_id;          /* The problem is a malformed id (VALIDATE_NO_ID). */
    const void *request; /* The whole request, set by validate_request(). */
    const char *owner; /* The name of the part being checked, such as a container (kit/rules.h). */
};

/* Quotes at most 64 bytes of user input. */
#define QUOTED "%.64s"

void check_refuse(struct check *check, Command__ErrorCode code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Refuse with an error that has a name but no code of its own, as most of EC2's and SQS's. */
void check_named(struct check *check, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ECS's two codes for a bad request. Task definitions mostly get the first, and everything else the
 * second. */
#define check_client(check, ...)                                                                   \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_CLIENT, __VA_ARGS__)
#define check_parameter(check, ...)                                                                \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, __VA_ARGS__)

/* Refuse a member by its JSON name if `is_requested`. */
void check_unsupported(struct check *check, bool is_requested, const char *member);

void check_range(struct check *check, const char *member, bool has, int64_t value, int64_t low,
                 int64_t high);
void check_length(struct check *check, const char *member, const char *text, size_t max);
void check_count(struct check *check, const char *member, size_t count, size_t max);

/* Check the name of a new resource. It may be absent. */
void check_name(struct check *check, const char *member, const char *name);

/* Checks that users may write this key. */
void check_tag_key(struct check *check, const char *key);
/* `list` points to tags of any API (kit/tag_list.h). */
void check_tags(struct check *check, const char *member, size_t count, const void *list);
/* Check one such message. */
void check_tag_entry(struct check *check, const void *entry);
void check_client_token(struct check *check, const char *token, size_t max);

/* An operation's validator, called with that operation's request. */
typedef void validate_operation(struct check *check, const void *request);
