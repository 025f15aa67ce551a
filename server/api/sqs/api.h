/*
 * The operations and commands of the Simple Queue Service. operations.c has a row for each.
 */
#pragma once

#include "server/api/operation.h"

extern const struct api_definition queue_api;

/* Is a request well formed? (validate_check.h) What depends on the queue, and what fails only one
 * entry of a batch, is looked at by apply. */
validate_operation validate_create_queue;
validate_operation validate_queue; /* Those that name a queue, and say no more. */
validate_operation validate_get_queue_url;
validate_operation validate_list_queues;
validate_operation validate_get_queue_attributes;
validate_operation validate_set_queue_attributes;
validate_operation validate_add_queue_permission;
validate_operation validate_remove_queue_permission;
validate_operation validate_tag_queue;
validate_operation validate_untag_queue;
validate_operation validate_send_message;
validate_operation validate_send_message_batch;
validate_operation validate_receive_message;
validate_operation validate_delete_message;
validate_operation validate_delete_message_batch;
validate_operation validate_change_visibility;
validate_operation validate_change_visibility_batch;
validate_operation validate_list_source_queues;
validate_operation validate_start_move_task;
validate_operation validate_cancel_move_task;
validate_operation validate_list_move_tasks;

/* What the manager that gets a request puts into it. A form that is posted to a queue's URL need
 * not name the queue again: this takes it from the path. */
void queue_request_locate(ProtobufCMessage *request, const char *uri);
void queue_request_name_sender(ProtobufCMessage *request, const struct caller *caller);

/* Renderers: fill the answer from the tables (render.h). */
int render_create_queue(struct render *render);
int render_get_queue_url(struct render *render);
int render_list_queues(struct render *render);
int render_get_queue_attributes(struct render *render);
int render_list_queue_tags(struct render *render);
int render_list_source_queues(struct render *render);
int render_list_move_tasks(struct render *render);
int render_receive_message(struct render *render);

/* Add the MD5 digests, which clients check (operation.complete). */
void complete_send_message(const void *request, void *response);
void complete_send_message_batch(const void *request, void *response);
void complete_receive_message(const void *request, void *response);

/* Apply a command of the log to the tables (state/apply_internal.h). */
command_applier apply_change_queue, apply_advance_queues;

/* What operations need of policies (access.h). */
access_asker access_queue, access_start_move_task, access_cancel_move_task;
/* An action on the queue of this name, under its tags and policy. */
int access_queue_action(struct access *access, const char *action, const char *name);

/* Checks messages against their bodies, indexes, timers and counts (state/tables_check.h). */
int check_queues(struct tables_check *check);
