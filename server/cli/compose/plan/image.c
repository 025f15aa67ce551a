/* A service's image. One that is built is a resource with the builder's `arguments`. */
#include <unistd.h>

#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"

static void add_option(json_t *image, const char *option, const char *value)
{
    append_packed(image, "arguments", "s++", option, "=", value);
}

/* These are spelled alike by docker, podman and buildah. */
static void add_build_options(struct compose_plan *plan, json_t *build, json_t *image)
{
    static const char *const options[][2] = {
        {"additional_contexts", "--build-context"},
        {"args", "--build-arg"},
        {"labels", "--label"},
        {"network", "--network"},
        {"no_cache", "--no-cache"},
        {"pull", "--pull"},
        {"shm_size", "--shm-size"},
        {"ssh", "--ssh"},
        {"tags", "--tag"},
        {"target", "--target"},
    };

    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        json_t *value = take_map(plan, build, options[i][0]);

        if (json_is_string(value) || json_is_true(value))
            add_option(image, options[i][1],
                       json_is_true(value) ? "true" : json_string_value(value));
        foreach_item (item, value)
            add_option(image, options[i][1], json_string_value(item));
        foreach_item (key, sorted_keys(plan->project, value))
            add_option(
                image, options[i][1],
                pool_format(plan->project, "%s=%s", json_string_value(key),
                            json_string_value(json_object_get(value, json_string_value(key)))));
    }
    take_with_note(plan, build, "cache_from", "only the builder's local cache is used");
    take_with_note(plan, build, "cache_to", "only the builder's local cache is used");
    take_with_warning(plan, build, "platforms",
                      "the image is built for the service's platform, or else this machine's");
}

static void add_build_secrets(struct compose_plan *plan, json_t *build, json_t *image)
{
    foreach_item (secret, take(plan, build, "secrets")) {
        const char *name = take_text(plan, secret, "source"),
                   *id = take_text(plan, secret, "target");
        json_t *source = plan_definition(plan, "secrets", name);

        take(plan, source, "name");
        if (take(plan, source, "file"))
            add_option(image, "--secret",
                       pool_format(plan->project, "id=%s,src=%s", id ? id : name,
                                   text_at(source, "file")));
        else
            refuse(plan, secret, NULL, "a build's secret must come from a file");
    }
}

/* Add the image that `owner` builds, and return its name. It changes with the build's settings. */
static const char *add_build(struct compose_plan *plan, const struct plan_service *owner)
{
    struct project *project = plan->project;
    json_t *build = take(plan, owner->model, "build");
    const char *context = take_text(plan, build, "context"),
               *file = take_text(plan, build, "dockerfile");
    json_t *image = pool_pack(project, "{s:s, s:s*}", "service", owner->name, "input",
                              take_text(plan, build, "dockerfile_inline"));
    const char *name;

    if (file && *file != '/' && *context == '/')
        file = pool_format(project, "%s/%s", context, file);
    if (file && *file == '/' && access(file, R_OK) < 0)
        refuse(plan, build, "dockerfile", "cannot read %s", file);
    add_option(image, "--file", file ? file : "-");
    if (value_at(owner->model, "platform"))
        add_option(image, "--platform", text_at(owner->model, "platform"));
    if (value_at(owner->model, "image"))
        add_option(image, "--tag", text_at(owner->model, "image"));
    add_build_options(plan, build, image);
    add_build_secrets(plan, build, image);
    if (*context == '-')
        refuse(plan, build, "context", "must be a directory or a URL");
    append_packed(image, "arguments", "s", context);
    name = pool_digest(project, image, 16);
    project_set_origin(project, image, NULL, origin_at(plan, build, NULL));
    plan_resource(plan, KIND_IMAGE, name, image);
    return name;
}

static const struct plan_service *builder_of(const struct compose_plan *plan,
                                             const struct plan_service *service)
{
    if (value_at(service->model, "build"))
        return service;
    foreach_service (other, plan)
        if (value_at(other->model, "build") &&
            json_equal(value_at(other->model, "image"), value_at(service->model, "image")))
            return other;
    return NULL;
}

static void plan_platform(struct compose_plan *plan, struct plan_service *service)
{
    const char *platform = take_text(plan, service->model, "platform");
    bool is_arm;

    if (!platform || strcmp(platform, "linux") == 0)
        return;
    is_arm = text_starts_with(platform, "linux/arm64") || strcmp(platform, "linux/aarch64") == 0;
    if (!is_arm && !text_starts_with(platform, "linux/amd64") &&
        strcmp(platform, "linux/x86_64") != 0)
        refuse(plan, service->model, "platform", "must be linux/amd64 or linux/arm64");
    set_text(ensure_object(service->definition, "runtimePlatform"), "cpuArchitecture",
             is_arm ? "ARM64" : "X86_64");
}

/* ---- pull policies */

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 24 * HOUR_S, WEEK_S = 7 * DAY_S };

/* Parse a duration such as "1d12h". Return -1 if it is invalid. */
static json_int_t parse_period(const char *text)
{
    enum { DIGITS_MAX = 6, TEXT_MAX = 40 };
    static const char units[] = "wdhms";
    static const json_int_t seconds[] = {WEEK_S, DAY_S, HOUR_S, MINUTE_S, 1};
    json_int_t sum = 0;

    do {
        const size_t digits = strspn(text, "0123456789");
        const char *unit = text[digits] ? strchr(units, text[digits]) : NULL;

        if (digits == 0 || digits > DIGITS_MAX || !unit || strlen(text) > TEXT_MAX)
            return -1;
        sum += (json_int_t)number_prefix(text) * seconds[unit - units];
        text += digits + 1;
    } while (*text);
    return sum;
}

json_int_t plan_pull_period(const char *policy)
{
    static const char *const once[] = {"missing", "if_not_present", "never", "build", NULL};

    if (!policy || text_in_list(policy, once))
        return PULL_NEVER;
    if (text_starts_with(policy, "every_"))
        return parse_period(policy + strlen("every_"));
    return text_equals(policy, "always")   ? 0
           : text_equals(policy, "daily")  ? DAY_S
           : text_equals(policy, "weekly") ? WEEK_S
                                           : -1;
}

static void plan_pull_policy(struct compose_plan *plan, struct plan_service *service, bool is_built)
{
    const char *policy = take_text(plan, service->model, "pull_policy");

    service->pull_policy = policy;
    service->pull_period_s = plan_pull_period(service->pull_policy);
    if (!policy)
        return;
    if (service->pull_period_s < 0)
        warn(plan, service->model, "pull_policy",
             "counts as missing, because it is not always, never, build, daily, weekly, or such as "
             "every_12h");
    else if (is_built && !text_equals(service->pull_policy, "build"))
        note(plan, service->model, "pull_policy",
             "the image is built the first time, and then with `up --build`");
    else if (text_equals(policy, "never"))
        note(plan, service->model, "pull_policy", "a worker pulls the image if it lacks it");
}

void plan_image(struct compose_plan *plan, struct plan_service *service)
{
    const struct plan_service *builder = builder_of(plan, service);
    const char *image = take_text(plan, service->model, "image");

    plan_platform(plan, service);
    plan_pull_policy(plan, service, builder);
    if (builder) {
        service->build = add_build(plan, builder);
        json_object_set(service->container, "image",
                        plan_resource(plan, KIND_IMAGE, service->build, NULL));
    } else {
        /* In a lab, a bare word would select a plain process. */
        set_text(service->container, "image",
                 pool_format(plan->project, "%s%s", image, strpbrk(image, ":/") ? "" : ":latest"));
    }
}
