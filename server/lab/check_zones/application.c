#include "server/lab/check_zones/application.h"

#include <ctype.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/lab/load/discovery.h"
#include "server/lab/rehearsal/scenario.h"

enum { SERVICES_MAX = 100 };

/* ---- the user's choices */

/* `name` has `len` bytes. A service's cluster may be omitted. */
static bool is_named(const char *subject, const char *name, size_t len)
{
    size_t subject_len = strlen(subject);

    return len < subject_len && strncmp(subject + subject_len - len, name, len) == 0 &&
           strchr(" /", subject[subject_len - len - 1]);
}

bool application_skips(const struct application *application, const char *subject)
{
    const struct application_choices *choices = &application->choices;

    for (size_t i = 0; i < choices->skip_count; i++)
        if (is_named(subject, choices->skips[i], strlen(choices->skips[i])))
            return true;
    return false;
}

static const char *path_of(const char *choice)
{
    return *choice != '/' && strchr(choice, '=') ? strchr(choice, '=') + 1 : choice;
}

/* It must be one word of a scenario. */
static bool is_path(const char *path)
{
    for (const char *at = path; *at; at++)
        if (!isgraph((unsigned char)*at) || strchr("#;", *at))
            return false;
    return *path == '/' && strlen(path) < LOAD_PATH_SIZE;
}

char *application_check_choices(const struct application_choices *choices)
{
    for (size_t i = 0; i < choices->path_count; i++)
        if (!is_path(path_of(choices->paths[i])))
            return mem_format("--path %s: expected /PATH or SERVICE=/PATH, where PATH has at most "
                              "%d characters, and spaces, # and ; are percent-encoded",
                              choices->paths[i], LOAD_PATH_SIZE - 2);
    return NULL;
}

/* ---- paths */

/* Return whether a GET of the path leads to the service. */
static bool is_routed(const struct application *application, const struct deployed_service *service,
                      const char *path, struct service_entry *out)
{
    scope(text_free) char *problem = discovery_find_entry(&application->api, application->layout,
                                                          service->name, NULL, path, out);

    return !problem && out->is_routed;
}

/* A service that the user names may be behind an internal load balancer. */
static bool takes_path(const struct application *application,
                       const struct deployed_service *service, const char *choice)
{
    const char *path = path_of(choice);
    struct service_entry entry;

    if (path != choice && !is_named(service->subject, choice, (size_t)(path - choice) - 1))
        return false;
    return is_routed(application, service, path, &entry) && (entry.is_public || path != choice);
}

static char *assign_path(struct application *application, const char *choice)
{
    bool is_taken = false;

    for (size_t i = 0; i < application->count; i++) {
        if (!takes_path(application, &application->services[i], choice))
            continue;
        buffer_append_format(&application->services[i].paths, " path %s", path_of(choice));
        application->services[i].chosen_count++;
        is_taken = true;
    }
    return is_taken ? NULL
                    : mem_format("--path %s: no listener forwards that path to %s", choice,
                                 *choice == '/' ? "a public service" : "a service of that name");
}

/* Return whether it wants tasks, and has a target group. */
static bool gets_requests(const json_t *described)
{
    const json_t *task_sets = json_object_get(described, "taskSets");
    size_t count = json_array_size(json_object_get(described, "loadBalancers"));

    for (size_t i = 0; i < json_array_size(task_sets); i++)
        count += json_array_size(json_object_get(json_array_get(task_sets, i), "loadBalancers"));
    return count > 0 && reply_number(described, "desiredCount") > 0;
}

/* Such a service is not passed over unless it is known to be internal. */
static char *assign_default_path(const struct application *application,
                                 struct deployed_service *service)
{
    json_auto_t *described = service_describe(&application->api, service->name);
    scope(text_free) char *problem = NULL, *health = NULL;
    struct service_entry entry;

    if (service->paths.len > 0 || (described && !gets_requests(described)))
        return NULL;
    problem = discovery_find_entry(&application->api, application->layout, service->name, NULL,
                                   NULL, &entry);
    if (problem)
        return mem_format("%s cannot be loaded: %s; exclude it with --skip", service->subject,
                          problem);
    if (!entry.is_public)
        return NULL;
    buffer_append_format(&service->paths, " path %s", is_path(entry.path) ? entry.path : "/");
    health = service_health_path(&application->api, described);
    if (health && is_path(health) && !text_equals(health, entry.path) &&
        is_routed(application, service, health, &entry))
        service->health_path = steal(health);
    return NULL;
}

/* ---- services */

static void service_fini(struct deployed_service *service)
{
    free(service->name);
    free(service->subject);
    free(service->cluster);
    free(service->health_path);
    buffer_fini(&service->paths);
}

/* Returns false if the API does not describe it. */
static bool add_service(struct application *application, const char *name)
{
    json_auto_t *described = service_describe(&application->api, name);
    const char *arn = reply_text(described, "clusterArn");
    const char *own_name = reply_text(described, "serviceName");
    const char *cluster = arn && strchr(arn, '/') ? strrchr(arn, '/') + 1 : NULL;
    struct deployed_service service = {0};

    if (!cluster || !own_name)
        return false;
    service.name = mem_string(name);
    service.cluster = mem_string(cluster);
    service.subject = text_equals(cluster, "default")
                          ? mem_format("service %s", own_name)
                          : mem_format("service %s/%s", cluster, own_name);
    if (application_skips(application, service.subject))
        service_fini(&service);
    else
        application->services[application->count++] = service;
    return true;
}

static int compare_services(const void *left, const void *right)
{
    const struct deployed_service *a = left, *b = right;

    return strcmp(a->subject, b->subject);
}

static char *list_services(struct application *application)
{
    json_auto_t *names = service_names(&application->api, SERVICES_MAX);
    bool is_listed = names != NULL;

    if (json_array_size(names) >= SERVICES_MAX)
        return mem_format("the lab must have fewer than %d services", SERVICES_MAX);
    application->services = mem_new_array(struct deployed_service, json_array_size(names) + 1);
    for (size_t i = 0; is_listed && i < json_array_size(names); i++)
        is_listed = add_service(application, json_string_value(json_array_get(names, i)));
    qsort(application->services, application->count, sizeof *application->services,
          compare_services);
    return is_listed ? NULL : mem_string("the lab's managers do not list its services");
}

char *application_find(struct application *application)
{
    char *problem = list_services(application);
    size_t loaded = 0;

    application->zone_counts = json_object();
    for (size_t i = 0; !problem && i < application->choices.path_count; i++)
        problem = assign_path(application, application->choices.paths[i]);
    for (size_t i = 0; !problem && i < application->count; i++) {
        problem = assign_default_path(application, &application->services[i]);
        loaded += application->services[i].paths.len > 0;
    }
    if (problem)
        return problem;
    if (loaded > SCENARIO_SERVICES_MAX)
        return mem_format("the lab has %zu public services, but at most %d can be loaded at once; "
                          "exclude some with --skip",
                          loaded, SCENARIO_SERVICES_MAX);
    if (loaded == 0)
        return mem_format("%sthe lab has no service behind an internet-facing load balancer; "
                          "deploy one, or name an internal one with --path SERVICE=/PATH",
                          application->choices.skip_count > 0 ? "apart from --skip, " : "");
    return NULL;
}

void application_fini(struct application *application)
{
    for (size_t i = 0; i < application->count; i++)
        service_fini(&application->services[i]);
    free(application->services);
    json_decref(application->zone_counts);
}

/* ---- what is not tested */

static void append_item(struct buffer *list, const char *item)
{
    buffer_append_format(list, "%s%s", list->len > 0 ? ", " : "", item);
}

static void add_sentence(json_t *sentences, const char *start, struct buffer *list)
{
    scope(text_free) char *sentence = mem_format("%s%s", start, buffer_text(list));

    if (list->len > 0)
        json_array_append_new(sentences, reply_string(sentence));
    buffer_fini(list);
}

json_t *application_untested(const struct application *application)
{
    struct buffer requests = {0}, unloaded = {0}, skipped = {0};
    json_t *sentences = json_array();

    for (size_t i = 0; i < application->count; i++) {
        struct deployed_service *service = &application->services[i];

        append_item(service->paths.len > 0 ? &requests : &unloaded, service->name);
        buffer_append_text(&requests, buffer_text(&service->paths));
    }
    for (size_t i = 0; i < application->choices.skip_count; i++)
        append_item(&skipped, application->choices.skips[i]);
    add_sentence(sentences, "requests other than GET of ", &requests);
    if (application->choices.path_count == 0)
        json_array_append_new(
            sentences, json_string("databases and backends that those do not use; add --path"));
    add_sentence(sentences, "services without a load, except for their configuration: ", &unloaded);
    add_sentence(sentences, "what --skip names: ", &skipped);
    json_array_append_new(sentences, json_string("what responses contain: a redirect counts too"));
    json_array_append_new(sentences, json_string("lost writes, slow zones, and a zone's return"));
    return sentences;
}
