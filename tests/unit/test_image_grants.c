/* Tests for who may use a stored image. */
#include "server/system/program.h"
#include "tests/unit/image_world.h"

#define REGISTRY "127.0.0.1:1" /* Nothing listens there: the fake skopeo responds for it. */

/* The repository `private` needs the password "right", and `public` none. `other` has another
 * image under any name. None responds while the file `down` exists. */
static void install_registry(void)
{
    free(world_layout("private", NO_CONFIG, plain, 1));
    free(world_layout("public", NO_CONFIG, plain, 1));
    free(world_layout("other", NO_CONFIG, other, 1));
    install_fake_skopeo("[ -e down ] && { echo down >&2; exit 1; }\n"
                        "login=$(cat); for word; do shift; case $word in\n"
                        "*authfile=*|*no-creds) continue;;\n"
                        "docker://*) word=${word##*/}; name=${word%%[:@]*}; word=oci:$name;; esac\n"
                        "set -- \"$@\" \"$word\"; done\n"
                        "case $name,$login in private,*dXNlcjpyaWdodA*) ;;\n"
                        "private,*) echo unauthorized >&2; exit 1;; esac\n"
                        "exec /usr/bin/skopeo \"$@\"");
}

struct attempt {
    const char *repository, *identity, *password;
    bool succeeds;
};

/* Acquire the image by its tag, or by `digest` unless that is NULL. The caller frees the result. */
static Oci__Image *attempt(struct attempt attempt, const char *digest)
{
    scope(text_free) char *reference = mem_format(REGISTRY "/%s", attempt.repository);
    scope(text_free) char *problem = NULL;
    const struct image_request request = {.reference = reference,
                                          .digest = digest,
                                          .task_id = TASK,
                                          .username = attempt.identity ? "user" : NULL,
                                          .password = attempt.password,
                                          .identity = attempt.identity};
    Oci__Image *image = NULL;

    image_acquire(world, &request, &image, &problem);
    ck_assert_msg(!image == !attempt.succeeds, "%s", problem ? problem : "it was not refused");
    return image;
}

static const struct attempt owner = {"private", "ann", "right", true};

static const struct attempt others[] = {
    {"private", NULL, NULL, false},
    {"private", "eve", "wrong", false}, /* The user name is the same. */
    {"other", NULL, NULL, false},
    {"other", "ann", "right", false},
    {"private", "bob", "right", true},
    {"public", NULL, NULL, true},
};

TEST(a_digest_is_not_enough_to_use_a_private_image, .rows = ROWS(others))
{
    scope(image_free) Oci__Image *image = NULL;

    install_registry();
    image = attempt(owner, NULL);
    image_free(attempt(others[_i], image->digest));
    layout_write(world, "down", "");
    image_free(attempt(others[_i], image->digest));
    image_free(attempt(owner, image->digest));
}

TEST(a_cached_tag_serves_only_those_who_have_pulled_it, .rows = 4)
{
    world_configure((Oci__PullBehavior)_i, 0);
    install_registry();
    image_free(attempt(owner, NULL));
    image_free(attempt((struct attempt){"private", "eve", "wrong", false}, NULL));
    layout_write(world, "down", "");
    image_free(attempt((struct attempt){"private", "bob", "right", false}, NULL));
    image_free(attempt(
        (struct attempt){"private", "ann", "rotated", _i != OCI__PULL_BEHAVIOR__ALWAYS}, NULL));
}

TEST(an_image_that_needed_no_login_serves_everyone)
{
    scope(image_free) Oci__Image *image = NULL;

    install_registry();
    image = attempt((struct attempt){"public", NULL, NULL, true}, NULL);
    layout_write(world, "down", "");
    image_free(attempt(owner, image->digest));
}

TEST(an_image_without_grants_needs_its_source_once)
{
    scope(image_free) Oci__Image *image = NULL;
    scope(text_free) char *directory = NULL, *grants = NULL;

    install_registry();
    image = attempt(owner, NULL);
    directory = stored_image_dir(image);
    grants = mem_format("%s/grants", directory);
    ck_assert_int_eq(tree_remove(grants), 0);
    image_free(attempt((struct attempt){"private", "eve", "wrong", false}, image->digest));
    image_free(attempt(owner, image->digest));
    layout_write(world, "down", "");
    image_free(attempt(owner, image->digest));
}

TEST(admitting_a_task_without_a_login_admits_only_its_family)
{
    struct image_request request = {
        .reference = REGISTRY "/private", .task_id = TASK, .identity = "family web"};
    scope(image_free) Oci__Image *image = NULL, *again = NULL;
    scope(text_free) char *problem = NULL;

    install_registry();
    image = attempt(owner, NULL);
    request.digest = image->digest;
    ck_assert_int_eq(image_admit(world, &request, image), 0);
    ck_assert_int_eq(image_acquire(world, &request, &again, &problem), 0);

    image_free(attempt((struct attempt){"private", NULL, NULL, false}, image->digest));
    request.identity = "family other";
    ck_assert_int_eq(image_acquire(world, &request, &again, &problem), IMAGE_REFUSED);
}

/* "link" leads to the volume, where "out" leads out of it again. */
static const char *const private_paths[] = {"images", "volumes/l", "tasks/../volumes/l", "link/l",
                                            "link/out"};

TEST(a_local_image_is_not_read_from_the_store_or_from_tasks, .rows = ROWS(private_paths))
{
    scope(text_free) char *reference = mem_format("oci:%s/%s", world, private_paths[_i]);
    scope(text_free) char *problem = NULL;
    Oci__Image *image;

    world_mkdir("volumes");
    free(world_layout("volumes/l", NO_CONFIG, plain, 1));
    free(world_layout("volumes-l", NO_CONFIG, plain, 1));
    ck_assert_int_eq(chdir(world), 0);
    ck_assert(symlink("volumes", "link") == 0 && symlink("../volumes-l", "volumes/out") == 0);
    problem = world_acquire(reference, TASK, &image);
    ck_assert_msg(problem && strstr(problem, "copy it elsewhere"), "%s", problem);
    text_free(reference);
    reference = mem_format("oci:%s/volumes-l", world);
    expect_motd(reference, "hello");
}

/* Each row has a command that runs in a world with the public layouts "a/l" and "other". */
static const struct {
    const char *command, *setting;
    bool is_allowed;
} local_images[] = {
    {"true", "none", true},
    {"chmod 700 a", "none", false},
    {"chmod 700 a", "all", true},
    {"chmod 700 a", "/nowhere, WORLD/a", true},
    {"chmod 700 a", "WORLD/other", false},
    {"chmod 700 a; rm -r a/l", "none", false}, /* Whether it exists is private too. */
    {"chmod 600 a/l/index.json", "none", false},
    {"chmod 600 a/l/blobs/sha256/*", "none", false},
    {"chmod 700 other; rm -r a/l; ln -s ../other a/l", "WORLD/a", false},
    {"chmod 700 other; rm -r a/l/blobs; ln -s ../../other/blobs a/l", "none", false},
};

TEST(a_local_image_must_be_public_or_allowed, .rows = ROWS(local_images))
{
    const char *setting = local_images[_i].setting, *mark = strstr(setting, "WORLD");
    scope(text_free) char *paths =
        mark ? mem_format("%.*s%s%s", (int)(mark - setting), setting, world, mark + strlen("WORLD"))
             : mem_string(setting);
    scope(text_free) char *command = mem_format(
        "cd %s && chmod -R a+rX a other && chmod a+x . && %s", world, local_images[_i].command);
    scope(text_free) char *reference = NULL, *problem = NULL;
    Oci__Settings settings = OCI__SETTINGS__INIT;
    Oci__Image *image;

    world_mkdir("a");
    reference = world_layout("a/l", NO_CONFIG, plain, 1);
    free(world_layout("other", NO_CONFIG, plain, 1));
    ck_assert_int_eq(
        program_run(&(struct program){.argv = (const char *[]){"sh", "-c", command, NULL},
                                      .timeout_ms = HANG_MS},
                    NULL, &problem),
        0);
    ck_assert_ptr_null(problem);
    settings.allowed_paths = paths;
    ck_assert_int_eq(image_configure(world, &settings), 0);
    if (local_images[_i].is_allowed) {
        expect_motd(reference, "hello");
        return;
    }
    problem = world_acquire(reference, TASK, &image);
    ck_assert_msg(problem && strstr(problem, "allow-image-paths"), "%s", problem);
}

SUITE(.set_up = image_world_setup, .tear_down = image_world_teardown, .skip = image_world_missing);
