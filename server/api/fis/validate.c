/* Validates Fault Injection Service requests. */
#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/api/fis/api.h"
#include "server/api/fis/names.h"

enum { ID_CHARS = 128, ARN_CHARS = 2048, TOKEN_CHARS = 1024, PAGE_SIZE_MAX = 100 };

void check_fis_tags(struct check *check, Ecs__MapEntry *const *tags, size_t count)
{
    check_count(check, "tags", count, LIMIT_TAGS);
    for (size_t i = 0; i < count; i++) {
        Ecs__Tag tag = ECS__TAG__INIT;

        tag.key = tags[i]->key;
        tag.value = tags[i]->value;
        check_tags(check, 1, (Ecs__Tag *[]){&tag});
    }
}

static void check_required(struct check *check, const char *member, const char *text, size_t max)
{
    if (!text_or(text, NULL))
        check_parameter(check, "%s is required.", member);
    check_length(check, member, text, max);
}

static const ProtobufCFieldDescriptor *field_of(const ProtobufCMessage *request, const char *name)
{
    return protobuf_c_message_descriptor_get_field_by_name(request->descriptor, name);
}

void validate_fis_names(struct check *check, const void *message)
{
    static const struct {
        const char *field, *member;
        size_t max;
    } required[] = {
        {"id", "id", ID_CHARS},
        {"experiment_id", "experimentId", ID_CHARS},
        {"resource_type", "resourceType", ID_CHARS},
        {"resource_arn", "resourceArn", ARN_CHARS},
    };
    const ProtobufCMessage *request = message;
    const ProtobufCFieldDescriptor *max = field_of(request, "max_results");

    for (size_t i = 0; i < sizeof required / sizeof *required; i++)
        if (field_of(request, required[i].field))
            check_required(check, required[i].member, access_text_in(request, required[i].field),
                           required[i].max);
    if (max)
        check_range(check, "maxResults", message_has(request, max),
                    message_const_member(request, int32_t, max->offset), 1, PAGE_SIZE_MAX);
}

void validate_create_template(struct check *check, const void *message)
{
    const Fis__CreateExperimentTemplateRequest *request = message;
    scope(message_free) ProtobufCMessage *template =
        message_copy_as(&fis__experiment_template__descriptor, message);

    check_client_token(check, request->client_token, TOKEN_CHARS);
    check_template(check, (const Fis__ExperimentTemplate *)template);
}

/* Apply checks the new members against the unchanged ones. It cannot distinguish an empty list from
 * an absent one, so that is checked here. */
void validate_update_template(struct check *check, const void *message)
{
    const Fis__UpdateExperimentTemplateRequest *request = message;
    scope(message_free) ProtobufCMessage *template =
        message_copy_as(&fis__experiment_template__descriptor, message);

    validate_fis_names(check, message);
    if (request->actions && request->n_actions == 0)
        check_parameter(check, ACTIONS_EMPTY);
    if (request->stop_conditions && request->n_stop_conditions == 0)
        check_parameter(check, STOP_CONDITIONS_EMPTY);
    check_template_members(check, (const Fis__ExperimentTemplate *)template);
}

void validate_start_experiment(struct check *check, const void *message)
{
    const Fis__StartExperimentRequest *request = message;
    const char *mode =
        request->experiment_options ? request->experiment_options->actions_mode : NULL;

    check_required(check, "experimentTemplateId", request->experiment_template_id, ID_CHARS);
    check_client_token(check, request->client_token, TOKEN_CHARS);
    check_fis_tags(check, request->tags, request->n_tags);
    if (mode && !text_same(mode, MODE_RUN_ALL) && !text_same(mode, MODE_SKIP_ALL))
        check_parameter(check, "actionsMode must be run-all or skip-all.");
}

void validate_update_lever(struct check *check, const void *message)
{
    const Fis__SafetyLeverState *state =
        ((const Fis__UpdateSafetyLeverStateRequest *)message)->state;

    validate_fis_names(check, message);
    if (!state ||
        !(text_same(state->status, LEVER_ENGAGED) || text_same(state->status, LEVER_DISENGAGED)))
        check_parameter(check, "state.status must be engaged or disengaged.");
    else
        check_required(check, "state.reason", state->reason, FIS_REASON_BYTES);
}

void validate_fis_tag(struct check *check, const void *message)
{
    const Fis__TagResourceRequest *request = message;

    validate_fis_names(check, message);
    check_fis_tags(check, request->tags, request->n_tags);
}

void validate_fis_untag(struct check *check, const void *message)
{
    const Fis__UntagResourceRequest *request = message;

    validate_fis_names(check, message);
    check_count(check, "tagKeys", request->n_tag_keys, LIMIT_TAGS);
}
