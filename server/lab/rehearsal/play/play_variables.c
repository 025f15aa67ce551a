/*
 * The variables through which a user's commands find the lab, its services and their members.
 */
#include <ctype.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/clients/client_files.h"
#include "server/lab/load/discovery.h"
#include "server/lab/rehearsal/play/play.h"
#include "server/lab/rehearsal/stateful.h"

enum { SERVICES_MAX = 100 };

char *play_variable_name(const char *service, const char *suffix)
{
    char *name = mem_format("%s_%s", service, suffix);

    for (char *at = name; *at; at++)
        *at = (char)(strchr("-/", *at) ? '_' : toupper((unsigned char)*at));
    return name;
}

/* Takes ownership of `value`. */
static void set(json_t *variables, const char *prefix, const char *suffix, json_t *value)
{
    scope(text_free) char *name = play_variable_name(prefix, suffix);

    json_object_set_new(variables, name, value);
}

/* Without an address the variables are empty: an inherited DB_URL could lead out of the lab. */
static void set_address(json_t *variables, const char *prefix, const char *address)
{
    const char *colon = strrchr(address, ':');

    set(variables, prefix, "ADDRESS", json_string(address));
    set(variables, prefix, "URL", json_sprintf("%s%s", colon ? "http://" : "", address));
    set(variables, prefix, "HOST", json_stringn(address, colon ? (size_t)(colon - address) : 0));
    set(variables, prefix, "PORT", json_string(colon ? colon + 1 : ""));
}

static bool add_service(const struct service_api *api, const struct lab_inventory *inventory,
                        const char *name, json_t *variables)
{
    struct service_entry entry = {0};
    scope(text_free) char *problem =
        discovery_find_entry(api, inventory->layout, name, NULL, NULL, &entry);
    bool is_balanced = !problem && discovery_resolve(inventory->layout, &entry);
    scope(text_free) char *address = is_balanced ? entry_address(&entry) : NULL;
    scope(buffer_fini) struct buffer all = {0};
    struct service_tasks tasks;

    if (!service_tasks_list(api, name, &tasks))
        return false;
    for (size_t i = 0; i < tasks.count; i++) {
        const struct service_task *task = &tasks.all[i];
        const struct lab_task *alive = lab_inventory_find(inventory, task->id);

        if (!alive || !task->address)
            continue;
        buffer_append_format(&all, "%s%s", all.len > 0 ? " " : "", task->address);
        if (!address)
            address = mem_string(task->address);
        if (lab_task_member(alive) >= 0) {
            scope(text_free) char *member = mem_format("%s-%d", name, lab_task_member(alive));

            set_address(variables, member, task->address);
        }
    }
    set_address(variables, name, address ? address : "");
    if (is_balanced && entry.is_tls)
        set(variables, name, "URL", json_sprintf("https://%s", address));
    if (is_balanced && *entry.host)
        set(variables, name, "SERVER_NAME", reply_string(entry.host));
    set(variables, name, "TASKS", json_string(buffer_text(&all)));
    service_tasks_fini(&tasks);
    return true;
}

static bool refresh(struct rehearsal *rehearsal, bool stale)
{
    const struct service_api api = {rehearsal->api.endpoint, rehearsal->api.timeout_ms, stale};
    json_t *names = service_names(&api, SERVICES_MAX), *variables = json_object();
    bool is_complete = names != NULL;
    struct lab_inventory inventory;

    lab_inventory_init(&inventory, rehearsal->scenario->layout, rehearsal->options.dir);
    lab_inventory_refresh(&inventory);
    for (size_t i = 0; is_complete && i < json_array_size(names); i++)
        is_complete =
            add_service(&api, &inventory, json_string_value(json_array_get(names, i)), variables);
    if (is_complete) {
        json_decref(rehearsal->variables);
        rehearsal->variables = json_incref(variables);
    }
    lab_inventory_fini(&inventory);
    json_decref(variables);
    json_decref(names);
    return is_complete;
}

json_t *play_variables(struct rehearsal *rehearsal)
{
    bool is_current = refresh(rehearsal, false) || refresh(rehearsal, true);
    scope(text_free) char *data =
        client_files_search_path("AWS_DATA_PATH", rehearsal->options.dir, CLIENT_DATA_DIR);
    json_t *variables;

    if (!rehearsal->variables &&
        (rehearsal->scenario->step_count == 0 ||
         rehearsal->scenario->steps[rehearsal->step_index].service_count > 0))
        return NULL;
    if (!is_current && rehearsal->variables)
        play_log(rehearsal, "no manager responds, so the addresses are those of the last command");
    variables = json_pack("{s:o, s:s}", "CAIS_LAB_DIR", reply_string(rehearsal->options.dir),
                          "AWS_ENDPOINT_URL", rehearsal->options.endpoint);
    json_object_set_new(variables, "AWS_DATA_PATH", reply_string(data));
    json_object_update_missing(variables, rehearsal->variables);
    json_object_update_new(variables, stateful_variables(rehearsal->scenario));
    return variables;
}
