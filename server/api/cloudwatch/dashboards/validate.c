/* Validates dashboard requests. The properties of widgets are left to the console. */
#include <jansson.h>

#include "proto/limits/cloudwatch.h"
#include "server/api/cloudwatch/dashboards/api.h"
#include "server/api/kit/rules.h"
#include "server/base/text.h"

#define check_body(check, ...)                                                                     \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "DashboardBody " __VA_ARGS__)

SCOPED(json_t *, json_decref);

bool dashboard_name_is_valid(const char *name)
{
    return name && *name && strlen(name) <= LIMIT_NAME_CHARS &&
           !name[strspn(name, ALPHANUMERIC "-_")];
}

static void check_dashboard_name(struct check *check, const char *name)
{
    if (!dashboard_name_is_valid(name))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "DashboardName must have 1 to %u letters, digits, - and _.", LIMIT_NAME_CHARS);
}

static void check_widgets(struct check *check, const char *text)
{
    json_error_t error;
    scope(json_decref) json_t *body = json_loads(text, 0, &error);
    const json_t *widgets = json_object_get(body, "widgets");

    if (!body)
        check_body(check, "is not valid JSON: see line %d, column %d.", error.line, error.column);
    if (!json_is_array(widgets) || json_array_size(widgets) > LIMIT_DASHBOARD_WIDGETS)
        check_body(check, "must have a list of at most %u widgets.", LIMIT_DASHBOARD_WIDGETS);
    for (size_t i = 0; i < json_array_size(widgets) && !check->problem; i++)
        if (!json_is_object(json_object_get(json_array_get(widgets, i), "properties")))
            check_body(check, "must have an object at /widgets/%zu/properties.", i);
}

const struct field_rule dashboard_rules[] = {
    {"dashboard_name", .text = check_dashboard_name},
    {"dashboard_body", .present = true, .max = LIMIT_DASHBOARD_BYTES, .text = check_widgets,
     .code = COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
     .error = "DashboardBody must have 1 to {max} bytes."},
    {"dashboard_names", .required = true, .max = LIMIT_DASHBOARDS_PAGE,
     .text = check_dashboard_name, .code = COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
     .error = "DashboardNames must have 1 to {max} names."},
    {0},
};

void complete_put_dashboard(const void *request, void *response)
{
    const Cloudwatch__PutDashboardRequest *put = request;
    Cloudwatch__PutDashboardResponse *out = response;
    scope(json_decref) json_t *body = json_loads(put->dashboard_body, 0, NULL);
    const json_t *widgets = json_object_get(body, "widgets");

    for (size_t i = 0; i < json_array_size(widgets); i++) {
        const char *type = json_string_value(json_object_get(json_array_get(widgets, i), "type"));
        Cloudwatch__DashboardValidationMessage *warning;

        if (!type || text_in_list(type, CHOICES("metric", "text", "alarm")))
            continue;
        warning = (void *)message_new(&cloudwatch__dashboard_validation_message__descriptor);
        warning->data_path = mem_format("/widgets/%zu", i);
        warning->message = mem_string("The console only draws metric, text and alarm widgets.");
        ADD(out, dashboard_validation_messages, warning);
    }
}
