/*
 * Limits on the scaling of services.
 */
#pragma once

#define LIMIT_SCALING_POLICIES   20u  /* Per service. */
#define LIMIT_STEP_ADJUSTMENTS   20u  /* Per policy, as in AWS. */
#define LIMIT_SCALING_ACTIVITIES 20u  /* Kept per service. */
#define LIMIT_SCHEDULED_ACTIONS  200u /* Per service. */
#define LIMIT_SCHEDULE_CHARS     256u
#define LIMIT_SCALING_COOLDOWN_S 86400u
#define LIMIT_SCALING_PERCENT    1000u       /* Target value for a utilisation metric. */
#define LIMIT_SCALING_REQUESTS   1000000000u /* Target value for requests per minute. */
