/* Validates requests on launch templates. */
#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/launch_templates/launch.h"
#include "server/base/base64.h"
#include "server/base/text.h"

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

static const struct field_rule data_rules[] = {
    {"image_id", .text = check_image_id},
    {"instance_type", .text = check_instance_type},
    {"user_data", .text = check_user_data},
    {"network_interface", .name = "NetworkInterfaces", .max = 1},
    {0},
};

const struct field_rule launch_template_rules[] = {
    {"launch_template_name", .only = "CreateLaunchTemplate", .required = true,
     .min = NAME_CHARS_MIN, .max = NAME_CHARS_MAX, .charset = ALPHANUMERIC "().-/_",
     .error = "LaunchTemplateName must have {min} to {max} letters, digits and ().-/_",
     .error_name = "InvalidLaunchTemplateName.MalformedException"},
    {"version_description", .max = LIMIT_NAME_CHARS},
    {"launch_template_data", REQUIRED, .rules = data_rules, .check = check_launch_size},
    {0},
};
