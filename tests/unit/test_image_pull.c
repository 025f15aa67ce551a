/* Tests for concurrent pulls of an image, and for registries and pulls that stall or fail. */
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>

#include "tests/unit/image_world.h"

static pid_t acquire_in_child(const char *reference,
                              void (*progress)(void *, const struct image_progress *),
                              void *context)
{
    struct image_request request = {
        .reference = reference, .task_id = TASK, .progress = progress, .context = context};
    char *problem = NULL;
    Oci__Image *image;
    pid_t pid = fork();

    ck_assert_int_ge(pid, 0);
    if (pid == 0)
        _exit(image_acquire(world, &request, &image, &problem));
    return pid;
}

/* On the first progress report, signal that the pull has started. */
static void notify_once(void *context, const struct image_progress *progress)
{
    int *fd = context;

    (void)progress;
    if (*fd >= 0 && write(*fd, "x", 1) == 1)
        *fd = -1;
}

/* The password appears neither in `ps` nor in a file, only on skopeo's standard input. */
TEST(credentials_go_where_only_skopeo_sees_them)
{
    scope(text_free) char *arguments = NULL, *input = NULL, *problem = NULL;
    struct image_request request = {
        .reference = "127.0.0.1:1/a", .task_id = TASK, .username = "user", .password = "pass"};
    Oci__Image *image;

    install_fake_skopeo(
        "echo \"$@\" >arguments; cat /dev/stdin >input; echo unauthorized >&2; exit 1");
    ck_assert_int_eq(image_acquire(world, &request, &image, &problem), IMAGE_REFUSED);
    ck_assert_msg(strstr(problem, "pull access denied for 127.0.0.1:1/a:latest") != NULL, "%s",
                  problem);
    arguments = read_text(world, "arguments");
    input = read_text(world, "input");
    ck_assert_pstr_eq(arguments,
                      "inspect --raw --authfile=/dev/stdin docker://127.0.0.1:1/a:latest\n");
    ck_assert_pstr_eq(input, "{\"auths\":{\"127.0.0.1:1\":{\"auth\":\"dXNlcjpwYXNz\"}}}");
}

TEST(zstd_in_a_docker_manifest_is_refused_with_the_way_out)
{
    scope(text_free) char *problem = NULL;
    Oci__Image *image;

    install_fake_skopeo("echo 'unsupported docker v2s2 media type: tar.zstd' >&2; exit 1");
    problem = world_acquire("127.0.0.1:1/a", TASK, &image);
    ck_assert_ptr_nonnull(strstr(problem, "oci-mediatypes=true"));
}

/* The registry's error for the first two calls, and the expected number of calls. */
static const struct {
    const char *message;
    int calls;
} registry_errors[] = {
    {"pinging container registry 127.0.0.1:1: dial tcp: connect: connection refused", 3},
    {"read: connection reset by peer", 3},
    {"received unexpected HTTP status: 503 Service Unavailable", 3},
    {"reading manifest a: StatusCode: 429, ", 3},
    {"reading manifest a: StatusCode: 404, ", 1},
    {"unauthorized: authentication required", 1},
    {"manifest unknown", 1},
};

TEST(an_unavailable_registry_is_retried, .rows = ROWS(registry_errors))
{
    scope(text_free) char *script = mem_format(
        "echo x >>calls; [ $(wc -l <calls) -lt 3 ] || { echo unauthorized >&2; exit 1; }\n"
        "echo '%s' >&2; exit 1",
        registry_errors[_i].message);
    scope(text_free) char *problem = NULL;
    scope(text_free) char *calls = NULL;
    Oci__Image *image;

    install_fake_skopeo(script);
    problem = world_acquire("127.0.0.1:1/a", TASK, &image);
    ck_assert_ptr_nonnull(problem);
    calls = read_text(world, "calls");
    ck_assert_uint_eq(strlen(calls), 2 * (size_t)registry_errors[_i].calls);
    ck_assert(registry_errors[_i].calls == 1 || strstr(problem, "unauthorized"));
}

/* That cache is outside the worker's directory, and grows with every image. */
TEST(a_pull_leaves_nothing_in_skopeos_cache)
{
    scope(text_free) char *reference = world_layout("l", NO_CONFIG, plain, 1), *log = NULL;

    install_fake_skopeo("exec /usr/bin/skopeo --debug \"$@\" 2>>log");
    oci__image__free_unpacked(world_image(reference, TASK), NULL);
    log = read_text(world, "log");
    ck_assert_msg(strstr(log, "using a memory-only cache") != NULL, "%s", log);
}

TEST(concurrent_requests_cause_one_pull)
{
    enum { COUNT = 8 };
    scope(text_free) char *reference = world_layout("l", NO_CONFIG, plain, 1), *calls = NULL;
    pid_t pids[COUNT];
    int ends[2], status;
    char byte;

    install_fake_skopeo("echo $1 >>calls; while [ ! -e go ]; do sleep 0.02; done\n"
                        "exec /usr/bin/skopeo \"$@\"");
    ck_assert_int_eq(pipe(ends), 0);
    for (int i = 0; i < COUNT; i++)
        pids[i] = acquire_in_child(reference, notify_once, &ends[1]);
    for (int i = 0; i < COUNT; i++)
        ck_assert_int_eq(read(ends[0], &byte, 1), 1);
    layout_write(world, "go", "");
    for (int i = 0; i < COUNT; i++) {
        ck_assert_int_eq(waitpid(pids[i], &status, 0), pids[i]);
        ck_assert_int_eq(status, 0);
    }
    calls = read_text(world, "calls");
    /* The last inspect checks that the image has not changed. */
    ck_assert_pstr_eq(calls, "inspect\ncopy\ninspect\n");
}

TEST(only_so_many_are_fetched_at_once)
{
    enum { COUNT = 5, AT_ONCE = 2 };
    Oci__Settings settings = OCI__SETTINGS__INIT;
    scope(text_free) char *calls = NULL;
    int ends[2], status, open = 0, peak = 0;
    pid_t pids[COUNT];
    char byte;

    settings.parallel_pulls = AT_ONCE;
    ck_assert_int_eq(image_configure(world, &settings), 0);
    install_fake_skopeo("[ $1 = copy ] || exec /usr/bin/skopeo \"$@\"\n"
                        "echo + >>calls; while [ ! -e go ]; do sleep 0.02; done; echo - >>calls\n"
                        "exit 1");
    ck_assert_int_eq(pipe(ends), 0);
    for (int i = 0; i < COUNT; i++) {
        scope(text_free) char *name = mem_format("l%d", i), *config = mem_format("{\"a\":%d}", i);
        scope(text_free) char *reference = world_layout(name, config, plain, 1);

        pids[i] = acquire_in_child(reference, notify_once, &ends[1]);
    }
    for (int i = 0; i < COUNT; i++)
        ck_assert_int_eq(read(ends[0], &byte, 1), 1);
    layout_write(world, "go", "");
    for (int i = 0; i < COUNT; i++) {
        ck_assert_int_eq(waitpid(pids[i], &status, 0), pids[i]);
        ck_assert_int_eq(WEXITSTATUS(status), IMAGE_REFUSED);
    }
    calls = read_text(world, "calls");
    for (const char *at = calls; *at; at++) {
        open += *at == '+' ? 1 : *at == '-' ? -1 : 0;
        peak = open > peak ? open : peak;
    }
    ck_assert_int_ge(peak, 1);
    ck_assert_int_le(peak, AT_ONCE);
}

/* It does not block pulls of other images, and delays only briefly if a cached image can be
 * used. */
TEST(a_silent_registry_holds_nobody_up)
{
    scope(text_free) char *silent = world_layout("silent", NO_CONFIG, other, 1);
    scope(text_free) char *good = world_layout("good", NO_CONFIG, plain, 1);
    scope(text_free) char *asked_path = world_path("asked");
    Oci__Settings settings = OCI__SETTINGS__INIT;
    pid_t pid;

    settings.parallel_pulls = 1;
    settings.patience_ms = 50;
    ck_assert_int_eq(image_configure(world, &settings), 0);
    expect_motd(silent, "goodbye");
    install_fake_skopeo("case \"$*\" in *silent*) echo >asked; exec sleep 60;; esac\n"
                        "exec /usr/bin/skopeo \"$@\"");
    expect_motd(silent, "goodbye");
    collect(true, 0);
    ck_assert_int_eq(image_release(world, TASK), 0);
    collect(true, 1);
    ck_assert_int_eq(unlink(asked_path), 0);
    pid = acquire_in_child(silent, NULL, NULL);
    while (!world_has("asked"))
        poll(NULL, 0, 5);
    expect_motd(good, "hello");
    ck_assert_int_eq(kill(pid, SIGKILL), 0);
    ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
}

TEST(one_registry_response_serves_all_tasks_that_existed_by_then)
{
    scope(text_free) char *reference = world_layout("l", NO_CONFIG, plain, 1), *problem = NULL;
    scope(text_free) char *early = world_path("tasks/" TASK), *late = world_path("tasks/" TASK_2);
    scope(text_free) char *spec = world_path("tasks/" TASK_2 "/spec");
    struct timespec soon[2] = {{.tv_sec = time(NULL) + 60}, {.tv_sec = time(NULL) + 60}};
    Oci__Image *image;

    world_configure(OCI__PULL_BEHAVIOR__ALWAYS, 0);
    layout_write(early, "spec", "");
    image_free(world_image(reference, NULL));
    layout_write(late, "spec", "");
    ck_assert_int_eq(utimensat(AT_FDCWD, spec, soon, 0), 0);
    setenv("PATH", "/nowhere", 1); /* The registry cannot be queried now. */
    image_free(world_image(reference, TASK));
    problem = world_acquire(reference, TASK_2, &image);
    ck_assert_ptr_nonnull(problem);
}

/* Whenever a pull is killed, the next one finds a complete image or none, and cleans up. */
TEST(a_killed_pull_leaves_nothing_half)
{
    scope(text_free) char *reference = world_layout("l", NO_CONFIG, plain, 1);

    for (int i = 0; i < 10; i++) {
        pid_t pid = acquire_in_child(reference, NULL, NULL);

        poll(NULL, 0, 9 * i);
        kill(pid, SIGKILL);
        ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
        expect_motd(reference, "hello");
        ck_assert_uint_eq(world_count("images/making"), 0);
        ck_assert_int_eq(image_release(world, TASK), 0);
        collect(true, 1);
    }
}

SUITE(.set_up = image_world_setup, .tear_down = image_world_teardown, .skip = image_world_missing);
