#include "server/worker/images/image_reference.h"
#include "tests/unit/cases.h"

#include <check.h>
#include <stdlib.h>

#define HEX "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

static const struct {
    const char *text;
    const char *name; /* NULL if the reference is invalid. */
    const char *host;
    const char *path;
    const char *digest;
} cases[] = {
    {"busybox", "docker.io/library/busybox:latest", "docker.io", NULL, NULL},
    {"busybox:1.35", "docker.io/library/busybox:1.35", "docker.io", NULL, NULL},
    {"amazon/amazon-ecs-sample", "docker.io/amazon/amazon-ecs-sample:latest", "docker.io", NULL,
     NULL},
    {"index.docker.io/busybox", "docker.io/library/busybox:latest", "docker.io", NULL, NULL},
    {"localhost/a", "localhost/a:latest", "localhost", NULL, NULL},
    {"local/a", "docker.io/local/a:latest", "docker.io", NULL, NULL},
    {"127.0.0.1:5000/a/b__c-d.e:v1", "127.0.0.1:5000/a/b__c-d.e:v1", "127.0.0.1:5000", NULL, NULL},
    {"public.ecr.aws/x/nginx:stable", "public.ecr.aws/x/nginx:stable", "public.ecr.aws", NULL,
     NULL},
    {"h:1/a@sha256:" HEX, "h:1/a@sha256:" HEX, "h:1", NULL, HEX},
    {"h:1/a:v1@sha256:" HEX, "h:1/a@sha256:" HEX, "h:1", NULL, HEX},
    {"oci:/srv/busybox:v1", "oci:/srv/busybox:v1", NULL, "/srv/busybox", NULL},
    {"docker-archive:/srv/a.tar", "docker-archive:/srv/a.tar", NULL, "/srv/a.tar", NULL},
    {"", NULL, NULL, NULL, NULL},
    {"Busybox", NULL, NULL, NULL, NULL},
    {"busybox:", NULL, NULL, NULL, NULL},
    {"busybox:-v", NULL, NULL, NULL, NULL},
    {"busy box", NULL, NULL, NULL, NULL},
    {"--help", NULL, NULL, NULL, NULL},
    {"a//b", NULL, NULL, NULL, NULL},
    {"a/", NULL, NULL, NULL, NULL},
    {"/a", NULL, NULL, NULL, NULL},
    {"a..b", NULL, NULL, NULL, NULL},
    {"h:x/a", NULL, NULL, NULL, NULL},
    {"h:/a", NULL, NULL, NULL, NULL},
    {"a@sha256:abc", NULL, NULL, NULL, NULL},
    {"a@md5:" HEX, NULL, NULL, NULL, NULL},
    {"https://h/a", NULL, NULL, NULL, NULL},
    {"oci:srv/busybox", NULL, NULL, NULL, NULL},
    {"dir:/srv/busybox", NULL, NULL, NULL, NULL},
};

TEST(a_reference_is_read_as_docker_does, .rows = ROWS(cases))
{
    struct image_reference reference;
    bool is_valid = image_reference_parse(cases[_i].text, &reference);

    ck_assert_msg(is_valid == (cases[_i].name != NULL), "%s", cases[_i].text);
    if (!is_valid)
        return;
    ck_assert_str_eq(reference.name, cases[_i].name);
    ck_assert_pstr_eq(reference.host, cases[_i].host);
    ck_assert_pstr_eq(reference.path, cases[_i].path);
    ck_assert_pstr_eq(reference.digest, cases[_i].digest);
    image_reference_fini(&reference);
}

TEST(an_image_may_come_another_way_under_its_name)
{
    struct image_reference reference;

    ck_assert(image_reference_parse("h:1/a/b:v1", &reference));
    image_reference_redirect(&reference, "127.0.0.1:61000");
    ck_assert_str_eq(reference.name, "h:1/a/b:v1");
    ck_assert_str_eq(reference.source, "docker://127.0.0.1:61000/a/b:v1");
    ck_assert_str_eq(reference.host, "127.0.0.1:61000");
    image_reference_fini(&reference);
}
