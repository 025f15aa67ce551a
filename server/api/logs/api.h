/*
 * The operations and commands of CloudWatch Logs. operations.c has a row for each.
 *
 * Groups and their metric filters are in the replicated state. Log events are not: each manager
 * stores lines on its own (storage/logs).
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition logs_api;

extern const struct field_rule log_group_rules[];

/* Return whether AWS allows this retention period for a log group. */
bool retention_is_valid(int32_t days);
extern const struct field_rule log_stream_rules[], metric_filter_rules[];

/* Renderers fill the response from the tables (render.h). */
int render_describe_log_groups(struct render *render);
int render_list_tags_of_log_resource(struct render *render);
int render_list_tags_log_group(struct render *render);
int render_describe_metric_filters(struct render *render);
int render_test_metric_filter(struct render *render);

/* These renderers combine the replies of all managers. */
int render_create_log_stream(struct render *render);
int render_delete_log_stream(struct render *render);
int render_describe_log_streams(struct render *render);
int render_put_log_events(struct render *render);
int render_get_log_events(struct render *render);
int render_filter_log_events(struct render *render);
int render_find_task_logs(struct render *render);

/* Put the id for the request's events into the request (operation.h). */
int prepare_put_log_events(ProtobufCMessage *message, random_source *random_fill, char *secret);

/* Apply a Raft command to the tables (state/apply_internal.h). */
command_applier apply_change_logs;

/* Collect the permissions that an operation needs (access.h). */
access_collector access_logs;
/* Require an action on a stream. Other APIs use this too. */
int access_log_stream(struct access *access, const char *action, const char *group,
                      const char *stream);
