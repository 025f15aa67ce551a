/*
 * The certificates of DB instances (docs/dev/rds.md).
 *
 * A secret holds each instance's key, its certificate and the CA's certificate. The secret has one
 * version for each CA that the cluster has had, and a task definition names one of them.
 */
#pragma once

#include "proto/operator_doctor.pb-c.h"
#include "server/services/rds/api/replicas.h"

#define DB_AUTHORITY_ID "RDS_AUTHORITY_ID" /* The variable that has that version. */

struct render;

/* The caller frees the results of these two. */
char *db_certificate_secret_name(const Database__Instance *instance);
char *db_authority_id(const State__Settings *settings);

/* Get the id of the CA that has signed the certificate of the member's task, or of its next task if
 * it has none. *out stays NULL if that is unknown; the caller frees it. */
int db_member_authority(struct txn *txn, const struct db_replicas *replicas, int number,
                        char **out);

/* Report each instance that runs without a certificate from the cluster's current CA. */
int db_inspect_certificates(const struct render *render, Operator__Inspection *inspection);
