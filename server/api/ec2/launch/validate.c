/* Validates requests on launch templates. */
#include "proto/base/base64.h"
#include "proto/base/text.h"
#include "server/api/ec2/change/change.h"
#include "server/api/ec2/launch/launch.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum { USER_DATA_BYTES_MAX = 16384, NAME_CHARS_MIN = 3, NAME_CHARS_MAX = 128 };

static bool is_word(const char *text, const char *allowed)
{
    return !text[strspn(text, allowed)] && strlen(text) <= NAME_CHARS_MAX;
}

/* The image and the type are passed to the capacity command, so they have no special characters. */
void check_image_id(struct check *check, const char *id)
{
    if (is_given(id) && !(is_word(id, ALPHANUMERIC "-_./:") &&
                          (text_starts_with(id, "ami-") || text_starts_with(id, "resolve:ssm:"))))
        check_parameter(check, "ImageId '" QUOTED "' must be ami-ID or resolve:ssm:PARAMETER.", id);
}

void check_instance_type(struct check *check, const char *type)
{
    if (is_given(type) && (!is_word(type, ALPHANUMERIC "-.") || strchr("-.", *type)))
        check_parameter(check, "InstanceType '" QUOTED "' must be a name such as t3.large.", type);
}

void check_user_data(struct check *check, const char *encoded)
{
    scope(buffer_fini) struct buffer data = {0};

    if (is_given(encoded) && (!base64_read(encoded, &data) || data.len > USER_DATA_BYTES_MAX))
        check_parameter(check, "UserData must be the base64 encoding of at most %d bytes.",
                        USER_DATA_BYTES_MAX);
}

void check_launch_size(struct check *check, const void *message)
{
    if (protobuf_c_message_get_packed_size(message) > LAUNCH_DATA_BYTES_MAX)
        check_parameter(check, "The launch settings must have at most %d bytes in total.",
                        LAUNCH_DATA_BYTES_MAX);
}

static void check_version(struct check *check, const char *description,
                          const Ec2__RequestLaunchTemplateData *data)
{
    check_length(check, "VersionDescription", description, LIMIT_NAME_CHARS);
    check_present(check, data != NULL, "LaunchTemplateData");
    if (!data)
        return;
    check_image_id(check, data->image_id);
    check_instance_type(check, data->instance_type);
    check_user_data(check, data->user_data);
    check_count(check, "NetworkInterfaces", data->n_network_interface, 1);
    check_launch_size(check, data);
}

void check_create_launch_template(struct check *check, const void *message)
{
    const Ec2__CreateLaunchTemplateRequest *request = message;
    const char *name = request->launch_template_name;

    if (!name || strlen(name) < NAME_CHARS_MIN || !is_word(name, ALPHANUMERIC "().-/_"))
        check_named(check, "InvalidLaunchTemplateName.MalformedException",
                    "LaunchTemplateName must have %d to %d letters, digits and ().-/_",
                    NAME_CHARS_MIN, NAME_CHARS_MAX);
    check_version(check, request->version_description, request->launch_template_data);
}

void check_create_template_version(struct check *check, const void *message)
{
    const Ec2__CreateLaunchTemplateVersionRequest *request = message;

    check_version(check, request->version_description, request->launch_template_data);
}
