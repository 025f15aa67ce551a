/*
 * Instance profiles. They are records for launch templates to name, and grant nothing: a worker
 * authenticates with its certificate, and tasks get only their own roles.
 */
#pragma once

#include "server/api/access.h"
#include "server/api/kit/resource.h"

extern const struct record_table instance_profile_table; /* By name, in lower case. */
extern const struct api_resource instance_profile_kind;

static inline void profile_free(Fleet__InstanceProfile *profile)
{
    fleet__instance_profile__free_unpacked(profile, NULL);
}

SCOPED(Fleet__InstanceProfile *, profile_free);

int role_is_in_profile(struct txn *txn, const char *role, bool *out);

/* Describe a profile without its role. The caller frees the result. */
Iam__InstanceProfile *describe_profile(const State__Settings *settings,
                                       const Fleet__InstanceProfile *profile);

int render_get_profile(struct render *render);
int render_list_profiles(struct render *render);
int render_profile_tags(struct render *render);

/* For requests that name a profile. */
access_collector access_profile;

/* Require iam:PassRole for the role in the profile with this name or ARN, which may be NULL. */
int access_pass_profile(struct access *access, const char *id);
/* The same for EC2's reference to a profile. */
int access_pass_ec2_profile(struct access *access,
                            const Ec2__InstanceProfileSpecification *profile);
