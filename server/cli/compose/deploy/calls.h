/*
 * API calls for a deployment. Once the project has an error, nothing more is sent and all results
 * are NULL or empty, so a step need not check each call.
 */
#pragma once

#include "server/cli/compose/deploy/deploy.h"

#define ACM       "CertificateManager."
#define CAIS      "Cais."
#define CLOUD_MAP "Route53AutoNaming_v20170314."
#define EC2       "AmazonEC2."
#define ECR       "AmazonEC2ContainerRegistry_V20150921."
#define ECS       "AmazonEC2ContainerServiceV20141113."
#define ELB       "ElasticLoadBalancing_v10."
#define RDS       "AmazonRDSv19."
#define SECRETS   "secretsmanager."

/* Takes ownership of `request`, and the caller frees the response. A refusal whose type matches the
 * pattern `tolerated` (may be NULL) gives NULL without an error. */
json_t *call_send(struct deploy *deploy, const char *target, const char *tolerated,
                  json_t *request);

/* These take the request as for json_pack(). */
#define call_unless(deploy, tolerated, target, ...)                                                \
    pool_keep((deploy)->project, call_send(deploy, target, tolerated, json_pack(__VA_ARGS__)))
#define call(deploy, target, ...) call_unless(deploy, NULL, target, __VA_ARGS__)

/* Return the items of the member `list` of all pages; none if their owner is gone. Takes ownership
 * of `request`. */
json_t *call_pages(struct deploy *deploy, const char *target, const char *list, json_t *request);
#define call_list(deploy, target, list, ...)                                                       \
    call_pages(deploy, target, list, json_pack(__VA_ARGS__))

/* Return the workers' attributes of this name. They are read again only after deploy_pause(). */
json_t *call_attributes(struct deploy *deploy, const char *name);

/* Return the address that all load balancer nodes share, as in a lab, or NULL. */
const char *call_shared_address(struct deploy *deploy);

/* Return the value of a tag in a list of either spelling, or NULL. */
const char *tag_value(json_t *tags, const char *key);

/* Return whether `actual` has everything that `wanted` has. Lists must be equally long. */
bool value_covers(const json_t *actual, json_t *wanted);

/* Print progress to standard error. deploy_changed() also records it, unless a call has failed. */
void deploy_report(const char *subject, const char *text);
void deploy_changed(struct deploy *deploy, const char *subject, const char *text);

/* Sleep briefly, for polling. Return false instead after an error, or add one if the timeout has
 * passed since `start_ms` (clock_steady_ms()). */
bool deploy_pause(struct deploy *deploy, uint64_t start_ms, const char *awaited);
