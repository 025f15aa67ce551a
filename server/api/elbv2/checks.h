/*
 * Validation of members that several Elastic Load Balancing requests share.
 */
#pragma once

#include "server/api/elbv2/names.h"
#include "server/api/elbv2/words.h"
#include "server/api/kit/rules.h"
#include "server/base/random.h"

enum {
    BALANCING_PAGE_MAX = 400,
    BALANCING_PORT_MAX = 65535,
    BALANCING_NAMED_MAX = 20, /* Resources that one request may name. */
};

#define check_invalid(check, ...)                                                                  \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

/* Parts of rows. */
#define REQUIRED .missing = "{name} is missing."
#define PRESENT  .present = true, REQUIRED
#define ONE_OF(...)                                                                                \
    .choices = CHOICES(__VA_ARGS__),                                                               \
    .error = "'{value}' is not a valid {name}. It must be one of: {choices}"
#define BUT_NOT(...) .unsupported_choices = CHOICES(__VA_ARGS__)
#define BETWEEN(low, high)                                                                         \
    .min = (low), .max = (high), .error = "{name} must be between {min} and {max}"
#define NUMBER(low, high)                                                                          \
    .min = (low), .max = (high), .error = "{name} must be a number from {min} to {max}."

/* Check the name of a load balancer or target group. */
void check_balancing_name(struct check *check, const char *name);
/* Check an ARN, which must not be NULL. */
void check_balancer_arn(struct check *check, const char *arn);
void check_target_group_arn(struct check *check, const char *arn);
void check_listener_arn(struct check *check, const char *arn);
void check_rule_arn(struct check *check, const char *arn);
void check_balancing_arn(struct check *check, const char *arn);

/* An operation's `prepare` hook: remove empty strings that mean the same as an absent member.
 * Terraform sends them for unset arguments. */
int drop_blanks(ProtobufCMessage *request, random_source *random_fill, char *secret);

#define BALANCING_PAGE_SIZE(request) PAGE_SIZE_IN(request, page_size, BALANCING_PAGE_MAX)
