/*
 * Builds images with the user's podman, buildah or docker, and delivers them to the cluster. The
 * latest image of a build has the build's name as a tag in the project's repository (store.h).
 */
#include <errno.h>
#include <sys/mman.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/store.h"
#include "server/cli/compose/read/variables.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

#define ARCHIVE "docker-archive:"

static const char *find_builder(struct project *project)
{
    static const char *const builders[] = {"podman", "buildah", "docker", NULL};
    const char *chosen = variable_get(project, NULL, "COMPOSE_BUILDER"), *path = getenv("PATH");

    for (const char *const *name = builders; *name; name++)
        foreach_item (dir, path && (!chosen || strcmp(chosen, *name) == 0)
                               ? pool_split(project, path, ':')
                               : NULL)
            if (access(pool_format(project, "%s/%s", json_string_value(dir), *name), X_OK) == 0)
                return *name;
    return NULL;
}

/* Run the builder with these arguments. Its output goes to standard error. `input` may be NULL. */
static void run_builder(struct project *project, json_t *arguments, const char *input)
{
    scope(file_close) int fd = memfd_create("input", MFD_CLOEXEC);
    const struct spawn_fd fds[] = {{fd, STDIN_FILENO}, {STDERR_FILENO, STDOUT_FILENO}};
    const char **argv;
    pid_t pid = 0;
    int r;

    if (project_failed(project))
        return;
    argv = mem_new_array(const char *, json_array_size(arguments) + 2);
    argv[0] = find_builder(project);
    foreach_item (argument, arguments)
        argv[argument_index + 1] = json_string_value(argument);
    r = file_write_all(fd, text_bytes(input ? input : ""));
    lseek(fd, 0, SEEK_SET);
    if (r == 0)
        r = spawn_start(&(struct spawn){.argv = argv, .fds = fds, .fd_count = 2}, &pid);
    if (r < 0 || spawn_wait(pid) != 0)
        project_error(project, NULL, "`%s %s` failed: %s", argv[0], argv[1],
                      r < 0 ? strerror(-r) : "see its output above");
    free(argv);
}

/* Return the image's id. `dir` is for temporary files. */
static const char *build(struct project *project, const json_t *image, json_t *more,
                         const char *dir)
{
    const char *file = pool_format(project, "%s/id", dir);
    json_t *own = value_at(image, "arguments"),
           *arguments =
               pool_pack(project, "[s, s, s, s*]", "build", "--iidfile", file,
                         text_equals(find_builder(project), "buildah") ? "--layers" : NULL);
    char id[sizeof "sha256:" + 64];

    foreach_item (argument, own) {
        if (argument_index + 1 == json_array_size(own)) /* The context comes last. */
            json_array_extend(arguments, more);
        json_array_append(arguments, argument);
    }
    run_builder(project, arguments, text_at(image, "input"));
    file_read_text(file, id, sizeof id);
    unlink(file);
    if (!text_starts_with(id, "sha256:"))
        return project_error(project, project_origin(project, image, NULL), "no image was built");
    return pool_format(project, "%s", id + strlen("sha256:"));
}

static void save(struct project *project, const char *id, const char *path)
{
    run_builder(project,
                text_equals(find_builder(project), "buildah")
                    ? pool_pack(project, "[s, s, s, s+]", "push", "--quiet", id, ARCHIVE, path)
                    : pool_pack(project, "[s, s, s, s]", "save", "--output", path, id),
                NULL);
}

/* ---- delivery */

/* Return whether images go to the operator's registry, and not to the managers' store. A push needs
 * an endpoint. */
static bool uses_registry(struct deploy *deploy)
{
    const json_t *response = contact_is_local(deploy->contact)
                                 ? NULL
                                 : call_unless(deploy, "*", CAIS "ListSettings", "{}");

    return value_at(array_find(value_at(response, "settings"), "name", "registry"), "value");
}

static const char *deliver_to_registry(struct deploy *deploy, const char *id, const char *name)
{
    struct project *project = deploy->project;
    const char *uri = repository_ensure(deploy),
               *token = text_at(call(deploy, ECR "GetAuthorizationToken", "{}"),
                                "authorizationData.0.authorizationToken"),
               *insecure;
    scope(buffer_fini) struct buffer login = {0};

    if (!uri || !token || !base64_read(token, &login) ||
        !text_starts_with(buffer_text(&login), "AWS:"))
        return project_error(project, NULL, "cannot log in to the cluster's registry");
    /* docker allows plain HTTP on loopback by itself. */
    insecure = text_starts_with(uri, "127.") && !text_equals(find_builder(project), "docker")
                   ? "--tls-verify=false"
                   : NULL;
    run_builder(project,
                pool_pack(project, "[s, s*, s, s, s%]", "login", insecure, "--username=AWS",
                          "--password-stdin", uri, strcspn(uri, "/")),
                buffer_text(&login) + strlen("AWS:"));
    for (const char *const *tag = (const char *[]){id, name, NULL}; *tag; tag++) {
        const char *image = pool_format(project, "%s:%s", uri, *tag);

        run_builder(project, pool_pack(project, "[s, s, s]", "tag", id, image), NULL);
        run_builder(project, pool_pack(project, "[s, s*, s]", "push", insecure, image), NULL);
    }
    return pool_format(project, "%s:%s", uri, id);
}

static const char *deliver_to_store(struct deploy *deploy, const char *id, const char *name,
                                    const char *service, const char *dir)
{
    struct project *project = deploy->project;
    const char *path = pool_format(project, "%s/image.tar", dir), *reference = NULL;

    save(project, id, path);
    if (!project_failed(project))
        reference = store_saved_image(
            deploy, path,
            pool_pack(project, "[s, s]",
                      pool_format(project, LATEST_BUILD_PREFIX "%.100s", service), name));
    unlink(path);
    return reference;
}

/* ---- the plan's images. Each has the name of a KIND_IMAGE. */

static bool is_built(struct deploy *deploy, const char *name)
{
    return json_object_get(deploy->ids, plan_key(deploy->project, KIND_IMAGE, name));
}

static void check_build(struct deploy *deploy, const json_t *image)
{
    struct project *project = deploy->project;
    const char *origin = project_origin(project, image, NULL);

    if (project_failed(project))
        return;
    if (deploy->options.never_builds)
        project_error(project, origin, "its image has not been built, and --no-build forbids that");
    else if (!find_builder(project))
        project_error(project, origin,
                      "needs podman, buildah or docker in PATH (COMPOSE_BUILDER chooses one)");
}

static void build_and_deliver(struct deploy *deploy, const char *name, json_t *arguments)
{
    struct project *project = deploy->project;
    const json_t *image = json_object_get(deploy->plan->resources[KIND_IMAGE], name);
    const char *service = text_at(image, "service"), *parent = getenv("TMPDIR"), *id,
               *reference = NULL;
    /* /tmp is often in memory, and images are large. */
    scope(text_free) char *dir =
        mem_format("%s/cais-build-XXXXXX", parent && *parent ? parent : "/var/tmp");

    if (!mkdtemp(dir)) {
        project_error(project, dir, "%s", strerror(errno));
        return;
    }
    deploy_report(service, "building its image");
    arguments = arguments ? pool_keep(project, json_copy(arguments)) : pool_pack(project, "[]");
    /* In their default format, podman and buildah omit HEALTHCHECK. */
    if (!text_equals(find_builder(project), "docker"))
        json_array_append_new(arguments, json_string("--format=docker"));
    id = build(project, image, arguments, dir);
    if (id)
        reference = uses_registry(deploy) ? deliver_to_registry(deploy, id, name)
                                          : deliver_to_store(deploy, id, name, service, dir);
    rmdir(dir);
    set_text(deploy->ids, plan_key(project, KIND_IMAGE, name), reference);
}

/* Return the image of the service's definition, if that was built with the same settings. */
static const char *find_deployed(struct deploy *deploy, const struct plan_service *service)
{
    const char *current =
        text_at(json_object_get(deploy->services, service->ecs_name), "taskDefinition");
    const json_t *described = definition_find(deploy, current ? current : service->ecs_name);

    return text_equals(tag_value(value_at(described, "tags"), BUILD_TAG), service->build)
               ? text_at(described, "taskDefinition.containerDefinitions.0.image")
               : NULL;
}

/* As in Docker, an image is built again only on request, or here if its settings change. The
 * deployed name of an image is kept, because the registry's may have changed since. */
static void find_earlier_build(struct deploy *deploy, const struct plan_service *service)
{
    const char *deployed = find_deployed(deploy, service),
               *latest = repository_find(deploy, service->build);
    const bool is_current =
        !latest || (deployed && text_ends_with(deployed, latest + strlen(deploy->repository)));

    if (!deployed && !latest)
        return;
    set_text(deploy->ids, plan_key(deploy->project, KIND_IMAGE, service->build),
             is_current ? deployed : latest);
    project_note(deploy->project, service->name,
                 "uses the image that was built earlier; --build builds it again");
}

static bool always_builds(const struct deploy *deploy, const char *name)
{
    foreach_service (service, deploy->plan)
        if (text_equals(service->build, name) &&
            text_equals(text_at(service->model, "pull_policy"), "build"))
            return !deploy->options.never_builds;
    return false;
}

void images_check(struct deploy *deploy)
{
    foreach_service (service, deploy->plan)
        if (service->build && !deploy->options.rebuilds && !always_builds(deploy, service->build))
            find_earlier_build(deploy, service);
    foreach_member (image, deploy->plan->resources[KIND_IMAGE])
        if (!is_built(deploy, image.key))
            check_build(deploy, image.value);
}

void images_apply(struct deploy *deploy)
{
    foreach_member (image, deploy->plan->resources[KIND_IMAGE])
        if (!is_built(deploy, image.key) && !project_failed(deploy->project))
            build_and_deliver(deploy, image.key, NULL);
}

void images_build(struct deploy *deploy, const json_t *services, json_t *arguments, bool pushes)
{
    struct project *project = deploy->project;

    foreach_service (service, deploy->plan) {
        if (!value_at(service->model, "build") || !json_object_get(services, service->name))
            continue;
        check_build(deploy, json_object_get(deploy->plan->resources[KIND_IMAGE], service->build));
        if (project_failed(project))
            return;
        build_and_deliver(deploy, service->build, arguments);
        if (pushes && value_at(service->model, "image"))
            run_builder(project,
                        pool_pack(project, "[s, O]", "push", value_at(service->model, "image")),
                        NULL);
        deploy_changed(deploy, service->name, "its image is built");
    }
}
