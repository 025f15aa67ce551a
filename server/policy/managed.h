/*
 * The AWS managed policies that are commonly attached to ECS identities. They are built in and
 * read-only.
 *
 * They follow AWS's documentation, for the services that Cais has. Their ARNs are AWS's, so that
 * existing references work unchanged.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* The description of a policy that can be attached, but has no effect. */
#define MANAGED_POLICY_INERT "Allows nothing in Cais, which lacks what this policy is for"

struct managed_policy {
    const char *arn;         /* "arn:aws:iam::aws:policy/service-role/NAME" */
    const char *path;        /* "/service-role/" */
    const char *name;        /* The last part of `arn`. */
    const char *description; /* One sentence. */
    const char *document;    /* JSON that policy_parse() accepts as POLICY_IDENTITY. */
};

size_t managed_policy_count(void);

/* `index` must be less than managed_policy_count(). */
const struct managed_policy *managed_policy_at(size_t index);

/* Return NULL if no policy has this ARN. */
const struct managed_policy *managed_policy_find(const char *arn);
