#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/account_setting.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"

enum { PAGE = 10 };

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
static const struct page_format by_index = {PAGE_POSITION_LEN(1), .holds_next = true};

int render_list_account_settings(struct render *render)
{
    const Ecs__ListAccountSettingsRequest *request = render->request;
    Ecs__ListAccountSettingsResponse *response = render->response;
    struct page page;
    int r = page_open(&page, render, &by_index, request->next_token, PAGE_SIZE_OR(request, PAGE));

    for (uint8_t i = page.after.at[0];
         r == 0 && i < ACCOUNT_SETTINGS && page_visit(&page, key_byte(i), response->n_settings);
         i++) {
        const char *value = listed_value(render, &account_settings[i]);

        if (value)
            ADD(response, settings, setting_new(render, account_settings[i].name, value));
    }
    return page_end(&page, &response->next_token);
}
