#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/account_setting.h"
#include "server/api/page.h"
#include "server/api/render.h"

enum { PAGE = 10 };

static const char listing[] = "ListAccountSettings";

static Ecs__Setting *setting_new(const struct render *render, const char *name, const char *value)
{
    Ecs__Setting *setting = mem_new(Ecs__Setting);

    ecs__setting__init(setting);
    setting->name = mem_string(name);
    setting->value = mem_string(value);
    setting->principal_arn = mem_format("arn:aws:iam::%s:root", render->settings->account);
    setting->type = mem_string("user");
    return setting;
}

int render_put_account_setting(struct render *render)
{
    const Ecs__PutAccountSettingRequest *request = render->request;
    Ecs__PutAccountSettingResponse *response = render->response;

    response->setting = setting_new(render, request->name, request->value);
    return 0;
}

int render_put_account_setting_default(struct render *render)
{
    const Ecs__PutAccountSettingDefaultRequest *request = render->request;
    Ecs__PutAccountSettingDefaultResponse *response = render->response;

    response->setting = setting_new(render, request->name, request->value);
    return 0;
}

/* Respond with the default value, which now applies. */
int render_delete_account_setting(struct render *render)
{
    const Ecs__DeleteAccountSettingRequest *request = render->request;
    Ecs__DeleteAccountSettingResponse *response = render->response;

    response->setting =
        setting_new(render, request->name, account_setting_named(request->name)->default_value);
    return 0;
}

/* Return the value to list, or NULL if the setting does not match the request. */
static const char *listed_value(const struct render *render, const struct account_setting *setting)
{
    const Ecs__ListAccountSettingsRequest *request = render->request;
    const char *value = account_setting_of(render->settings, setting->name);

    if (!value && request->effective_settings)
        value = setting->default_value;
    if (request->name && strcmp(request->name, setting->name) != 0)
        return NULL;
    return value && request->value && strcmp(request->value, value) != 0 ? NULL : value;
}

/* A token holds the index of the next setting. */
static int first_index(struct render *render, const char *token, size_t *out)
{
    uint8_t position[PAGE_POSITION_MAX];
    size_t len = 0;

    *out = 0;
    if (!token)
        return 0;
    if (page_position(listing, token, position, &len) == PAGE_BAD_TOKEN || len != 1)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid token.");
    *out = position[0];
    return 0;
}

int render_list_account_settings(struct render *render)
{
    const Ecs__ListAccountSettingsRequest *request = render->request;
    Ecs__ListAccountSettingsResponse *response = render->response;
    size_t max_results = request->has_max_results ? (size_t)request->max_results : PAGE, i;
    int r = first_index(render, request->next_token, &i);

    for (; r == 0 && i < ACCOUNT_SETTINGS && response->n_settings < max_results; i++) {
        const char *value = listed_value(render, &account_settings[i]);

        if (value)
            ADD(response, settings, setting_new(render, account_settings[i].name, value));
    }
    if (r == 0 && i < ACCOUNT_SETTINGS)
        response->next_token = page_token(listing, (struct bytes){&(uint8_t){(uint8_t)i}, 1});
    return r;
}
