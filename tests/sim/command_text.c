#include "tests/sim/command_text.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "proto/command.pb-c.h"
#include "server/base/mem.h"

/* Return the name of a command's body message, or "?" if it has none. */
static const char *body_name(const Command__Command *command)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(
        command->base.descriptor, (unsigned)command->body_case);
    const ProtobufCMessageDescriptor *type = field ? field->descriptor : NULL;

    return type ? type->short_name : "?";
}

static const char *state_name(State__TaskState state)
{
    const ProtobufCEnumValue *value =
        protobuf_c_enum_descriptor_get_value(&state__task_state__descriptor, (int)state);

    return value ? value->name + strlen("TASK_") : "?";
}

static void add_placements(struct buffer *text, Command__Placement *const *items, size_t count)
{
    for (size_t i = 0; i < count; i++)
        buffer_append_format(text, " %s", items[i]->task_id);
}

static void add_reports(struct buffer *text, const Command__ReportTasks *report)
{
    for (size_t i = 0; i < report->n_reports; i++)
        buffer_append_format(text, " %s=%s", report->reports[i]->task_id,
                             state_name(report->reports[i]->state));
}

static void add_notes(struct buffer *text, const Command__NoteService *note)
{
    for (size_t i = 0; i < note->n_events; i++)
        buffer_append_format(text, " \"%s\"", note->events[i]->message);
}

static void add_worker_state(struct buffer *text,
                             const Command__UpdateContainerInstancesState *change)
{
    const ProtobufCEnumValue *value =
        change->request
            ? protobuf_c_enum_descriptor_get_value(
                  &ecs__container_instance_status__value__descriptor, (int)change->request->status)
            : NULL;

    buffer_append_format(text, " %s %s", change->worker, value ? value->name : "?");
}

static void add_details(struct buffer *text, const Command__Command *command)
{
    switch (command->body_case) {
    case COMMAND__COMMAND__BODY_RUN_TASK:
        add_placements(text, command->run_task->placements, command->run_task->n_placements);
        break;
    case COMMAND__COMMAND__BODY_PLACE_TASKS:
        add_placements(text, command->place_tasks->placements, command->place_tasks->n_placements);
        break;
    case COMMAND__COMMAND__BODY_REPORT_TASKS:
        add_reports(text, command->report_tasks);
        break;
    case COMMAND__COMMAND__BODY_REPORT_WORKERS:
        for (size_t i = 0; i < command->report_workers->n_workers; i++)
            add_reports(text, command->report_workers->workers[i]);
        break;
    case COMMAND__COMMAND__BODY_REGISTER_WORKER:
        buffer_append_format(text, " %s", command->register_worker->name);
        break;
    case COMMAND__COMMAND__BODY_LOSE_WORKERS:
        buffer_append_format(text, " workers=%zu reason=\"%s\"",
                             command->lose_workers->n_worker_seqs, command->lose_workers->reason);
        break;
    case COMMAND__COMMAND__BODY_STOP_TASKS:
        buffer_append_format(text, " tasks=%zu reason=\"%s\"", command->stop_tasks->n_task_seqs,
                             command->stop_tasks->reason);
        break;
    case COMMAND__COMMAND__BODY_UPDATE_CONTAINER_INSTANCES_STATE:
        add_worker_state(text, command->update_container_instances_state);
        break;
    case COMMAND__COMMAND__BODY_NOTE_SERVICE:
        add_notes(text, command->note_service);
        break;
    default:
        break;
    }
}

char *command_text(struct bytes packed)
{
    Command__Command *command = command__command__unpack(&unpacking, packed.len, packed.base);
    struct buffer text = {0};
    char *result;

    if (!command)
        return mem_string("?");
    buffer_append_text(&text, body_name(command));
    add_details(&text, command);
    result = mem_string(buffer_text(&text));
    buffer_fini(&text);
    command__command__free_unpacked(command, NULL);
    return result;
}
