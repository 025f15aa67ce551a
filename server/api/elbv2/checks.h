/*
 * Validation of members that several Elastic Load Balancing requests share.
 */
#pragma once

#include "proto/base/random.h"
#include "server/api/elbv2/names.h"
#include "server/api/elbv2/words.h"
#include "server/api/validate_check.h"

enum {
    BALANCING_PAGE_MAX = 400,
    BALANCING_PORT_MAX = 65535,
    BALANCING_NAMED_MAX = 20, /* Resources that one request may name. */
};

#define check_invalid(check, ...)                                                                  \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

/* Require `value` to be absent or one of `words`. `unsupported` lists the values that AWS supports
 * and Cais does not. */
void check_word(struct check *check, const char *member, const char *value, const char *words,
                const char *unsupported);
void check_given(struct check *check, const char *member, bool is_given);
/* Check the name of a load balancer or target group. */
void check_balancing_name(struct check *check, const char *name);
/* Check a required ARN. */
void check_arn(struct check *check, const char *member, const char *arn, enum balancing_kind kind);
void check_arns(struct check *check, const char *member, size_t count, char *const *arns,
                enum balancing_kind kind);
void check_balancing_port(struct check *check, bool has_port, int32_t port);

/* An operation's `prepare` hook: remove empty strings that mean the same as an absent member.
 * Terraform sends them for unset arguments. */
int drop_blanks(ProtobufCMessage *request, random_source *random_fill, char *secret);

#define BALANCING_PAGE_SIZE(request) PAGE_SIZE_IN(request, page_size, BALANCING_PAGE_MAX)
