/* Finds and describes launch templates and their versions. */
#include <errno.h>

#include "server/api/ec2/launch_templates/launch.h"
#include "server/api/kit/paging.h"
#include "server/base/number.h"
#include "storage/record.h"

enum { VERSIONS_PAGE_MAX = 200 };

const struct record_table template_version_table = {
    TABLE_TEMPLATE_VERSION, &fleet__template_version__descriptor, .key = {"template_id", "number"},
    .quota = {5000, "launch template versions", "ResourceLimitExceeded"}};

Vpc__Resource *template_find(const struct inventory *inventory, struct check *check, const char *id,
                             const char *name)
{
    Vpc__Resource *template = NULL;

    if (is_given(id)) {
        template = INVENTORY_WITH(inventory, KIND_LAUNCH_TEMPLATE, id, id);
        if (!template)
            check_not_found(check, KIND_LAUNCH_TEMPLATE, id);
    } else if (is_given(name)) {
        template = INVENTORY_WITH(inventory, KIND_LAUNCH_TEMPLATE, name, name);
        if (!template)
            check_name_not_found(check, KIND_LAUNCH_TEMPLATE, name);
    } else {
        check_named(check, "MissingParameter",
                    "The request must contain LaunchTemplateId or LaunchTemplateName");
    }
    return template;
}

uint32_t template_version_number(const Vpc__Resource *template, struct check *check,
                                 const char *text)
{
    uint32_t number = 0;

    if (!is_given(text) || same(text, "$Default"))
        return template->default_version;
    if (same(text, "$Latest"))
        return template->latest_version;
    if (!number_parse_u32(text, 1, template->latest_version, &number))
        check_named(check, "InvalidLaunchTemplateId.VersionNotFound",
                    "The launch template %s has no version '" QUOTED "'", template->id, text);
    return number;
}

int template_version_read(struct inventory *inventory, struct txn *txn,
                          const Vpc__Resource *template, uint32_t number,
                          Fleet__TemplateVersion **out)
{
    ProtobufCAllocator memory = arena_allocator(&inventory->arena);
    const struct key key = key_text_number(template->id, number);
    int r = record_get_in(&memory, txn, TABLE_TEMPLATE_VERSION, &key,
                          &fleet__template_version__descriptor, out);

    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

void *template_view(struct inventory *inventory, const Vpc__Resource *template)
{
    Ec2__LaunchTemplate *view = VIEW(inventory, launch_template);

    view->launch_template_id = template->id;
    view->launch_template_name = template->name;
    SET_TIME(view, create_time, template->created_ms);
    SET(view, default_version_number, template->default_version);
    SET(view, latest_version_number, template->latest_version);
    SHOW_TAGS(view, template);
    return view;
}

Ec2__LaunchTemplateVersion *template_version_view(struct inventory *inventory,
                                                  const Vpc__Resource *template,
                                                  const Fleet__TemplateVersion *version)
{
    Ec2__LaunchTemplateVersion *view = VIEW(inventory, launch_template_version);

    view->launch_template_id = template->id;
    view->launch_template_name = template->name;
    view->version_description = *version->description ? version->description : NULL;
    SET(view, version_number, (int64_t)version->number);
    SET(view, default_version, version->number == template->default_version);
    SET_TIME(view, create_time, version->created_ms);
    view->launch_template_data = inventory_copy_as(
        inventory, &ec2__response_launch_template_data__descriptor, &version->data->base);
    return view;
}

/* ---- DescribeLaunchTemplateVersions */

const struct field_rule template_version_rules[] = {
    {"launch_template_version", .name = "Versions", .max = VERSIONS_PAGE_MAX},
    {"max_results", .min = 1, .max = VERSIONS_PAGE_MAX},
    {0},
};

/* List the newest first. `requested` is indexed by version number. */
static int list_versions(struct render *render, struct inventory *inventory,
                         const Vpc__Resource *template, const bool *requested)
{
    const Ec2__DescribeLaunchTemplateVersionsRequest *request = render->request;
    Ec2__DescribeLaunchTemplateVersionsResponse *response = render->response;
    static const struct page_format format = {PAGE_POSITION_LEN(8), .holds_next = true};
    struct page page;
    int r = page_open(&page, render, &format, request->next_token,
                      PAGE_SIZE_OR(request, VERSIONS_PAGE_MAX));
    uint64_t last = page_after_number(&page);

    for (uint32_t number = template->latest_version; number > 0 && r == 0; number--) {
        Fleet__TemplateVersion *version;

        if ((last && number >= last) || (request->n_launch_template_version && !requested[number]))
            continue;
        if (!page_accept(&page, key_number(number + 1)))
            break;
        r = template_version_read(inventory, render->txn, template, number, &version);
        if (r == 0)
            ADD(response, launch_template_version_set,
                (void *)message_copy(&template_version_view(inventory, template, version)->base));
    }
    return r != 0 ? render_up(r) : page_end(&page, &response->next_token);
}

int render_describe_template_versions(struct render *render)
{
    const Ec2__DescribeLaunchTemplateVersionsRequest *request = render->request;
    scope(inventory_fini) struct inventory inventory = {0};
    bool requested[TEMPLATE_VERSIONS_MAX + 1] = {false};
    const Vpc__Resource *template;
    struct check check = {0};
    int r = inventory_read_records(&inventory, render->txn, render->settings);

    if (r < 0)
        return err_up(r);
    template = template_find(&inventory, &check, request->launch_template_id,
                             request->launch_template_name);
    for (size_t i = 0; template && i < request->n_launch_template_version; i++)
        requested[template_version_number(template, &check, request->launch_template_version[i])] =
            true;
    check_dry_run(&check, &request->base);
    render->problem = check.problem;
    if (!template || render->problem)
        return RENDER_PROBLEM;
    return render_up(list_versions(render, &inventory, template, requested));
}
