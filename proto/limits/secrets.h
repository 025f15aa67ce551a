/*
 * Limits on secrets and parameters, as in AWS Secrets Manager and Systems Manager.
 */
#pragma once

#define LIMIT_BATCH_SECRETS            20u
#define LIMIT_SECRET_BYTES             65536u /* A secret's value. */
#define LIMIT_SECRET_ID_CHARS          2048u
#define LIMIT_SECRET_DESCRIPTION_CHARS 2048u
#define LIMIT_SECRET_TOKEN_CHARS_MIN   32u
#define LIMIT_SECRET_TOKEN_CHARS       64u
#define LIMIT_SECRET_STAGES            20u /* Staging labels on all versions of a secret. */
#define LIMIT_SECRET_STAGE_CHARS       256u
#define LIMIT_SECRET_DEPRECATED        20u /* Versions without a staging label that are kept. */
#define LIMIT_SECRET_FILTERS           10u /* Filters per request, and values per filter. */
#define LIMIT_PASSWORD_CHARS           4096u
#define LIMIT_PARAMETER_BYTES          4096u /* Systems Manager's standard tier. */
#define LIMIT_PARAMETER_NAMES          10u   /* In one request. */
#define LIMIT_PARAMETER_VERSIONS       100u  /* Kept per parameter, as in AWS. */
/* Total size of the values of a parameter's older versions. */
#define LIMIT_PARAMETER_HISTORY_BYTES  65536u
#define LIMIT_SECRETS_SENT_BYTES       (2u << 20) /* Sent to a worker in one response. */

#define LIMIT_SECRET_POLICY_BYTES 20480u
