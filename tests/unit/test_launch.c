#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/operator/settings/catalog.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/launch.h"
#include "tests/unit/cases.h"

static struct layout *small_layout(void)
{
    struct layout_options options;

    layout_options_default(&options);
    options.api_port = 5000;
    options.workers = 2;
    strcpy(options.insecure_registry, "127.0.0.1:5000");
    return layout_new(&options);
}

static void expect(size_t node, const char *const *words)
{
    scope(layout_free) struct layout *layout = small_layout();
    scope(launch_free) struct launch *launch = launch_new(layout, node, "/bin/cais", "/lab");
    size_t i;

    for (i = 0; words[i]; i++) {
        ck_assert_ptr_nonnull(launch->argv[i]);
        ck_assert_str_eq(launch->argv[i], words[i]);
    }
    ck_assert_uint_eq(launch->count, i);
    ck_assert_ptr_null(launch->argv[i]);
}

TEST(a_manager_listens_at_home_and_knows_the_others_by_their_faces)
{
    static const char *const words[] = {
        "/bin/cais",
        "manager",
        "--dir",
        "/lab/m2",
        "--name",
        "m2",
        "--zone",
        "us-east-1b",
        "--fault-injection",
        "--bind",
        "127.2.1.1",
        "--api-port",
        "5000",
        "--rpc-port",
        "5001",
        "--peer-port",
        "5002",
        "--probe-port",
        "5002",
        "--advertise",
        "127.2.101.1",
        "--api-names",
        "127.1.1.1,127.2.1.1,127.3.1.1,127.0.0.1",
        "--any-key",
        "--lab-panel",
        "http://127.0.0.1:5001",
        "--backup-schedule",
        "off",
        "--registry-name",
        "127.0.0.1:5000",
        "--notify",
        "127.0.0.0/8,[::1]",
        "--notify-url",
        "http://127.0.0.1:5000",
        "--healthy-after-ms",
        "500",
        "--scale-out-after-ms",
        "3000",
        "--scale-in-after-ms",
        "10000",
        "--experiment-limit",
        "100",
        "--rds-fallback-file-system",
        "fs-rds",
        "--rds-backups",
        "/lab/rds-backups",
        "--join",
        "127.1.101.1:5002",
        "--token-file",
        "/lab/m1/manager.token",
        NULL,
    };

    expect(1, words);
}

/* Return the flags that are settings of the cluster, as one line. The caller frees it. */
static char *settings_of(const struct layout *layout, size_t node)
{
    scope(launch_free) struct launch *launch = launch_new(layout, node, "/bin/cais", "/lab");
    scope(buffer_fini) struct buffer line = {0};

    for (size_t i = 0; i + 1 < launch->count; i++)
        if (text_starts_with(launch->argv[i], "--") && setting_named(launch->argv[i] + 2))
            buffer_append_format(&line, "%s %s ", launch->argv[i], launch->argv[i + 1]);
    return mem_string(buffer_text(&line));
}

/* `cais doctor` reports a manager whose settings differ as a problem. */
TEST(all_managers_have_the_same_settings)
{
    scope(layout_free) struct layout *layout = small_layout();
    scope(text_free) char *first = settings_of(layout, 0);

    ck_assert_ptr_nonnull(strstr(first, "--api-names "));
    for (size_t node = 1; node < layout->manager_count; node++) {
        scope(text_free) char *other = settings_of(layout, node);

        ck_assert_str_eq(other, first);
    }
}

TEST(the_first_manager_begins_the_cluster)
{
    static const char *const words[] = {
        "/bin/cais",
        "manager",
        "--dir",
        "/lab/m1",
        "--name",
        "m1",
        "--zone",
        "us-east-1a",
        "--fault-injection",
        "--bind",
        "127.1.1.1",
        "--api-port",
        "5000",
        "--rpc-port",
        "5001",
        "--peer-port",
        "5002",
        "--probe-port",
        "5002",
        "--advertise",
        "127.1.101.1",
        "--api-names",
        "127.1.1.1,127.2.1.1,127.3.1.1,127.0.0.1",
        "--any-key",
        "--lab-panel",
        "http://127.0.0.1:5001",
        "--backup-schedule",
        "off",
        "--registry-name",
        "127.0.0.1:5000",
        "--notify",
        "127.0.0.0/8,[::1]",
        "--notify-url",
        "http://127.0.0.1:5000",
        "--healthy-after-ms",
        "500",
        "--scale-out-after-ms",
        "3000",
        "--scale-in-after-ms",
        "10000",
        "--experiment-limit",
        "100",
        "--rds-fallback-file-system",
        "fs-rds",
        "--rds-backups",
        "/lab/rds-backups",
        "--bootstrap",
        "--region",
        "us-east-1",
        "--account",
        "000000000000",
        NULL,
    };

    expect(0, words);
}

TEST(a_worker_leaves_from_its_address_for_the_managers_faces)
{
    static const char *const words[] = {
        "/bin/cais",
        "worker",
        "--dir",
        "/lab/w1",
        "--name",
        "w1",
        "--zone",
        "us-east-1a",
        "--fault-injection",
        "--address",
        "127.1.2.1",
        "--managers",
        "127.1.101.1:5001,127.2.101.1:5001,127.3.101.1:5001",
        "--token-file",
        "/lab/m1/worker.token",
        "--cluster",
        "default",
        "--cpu",
        "4096",
        "--memory",
        "8192",
        "--runtime",
        "process",
        "--lab-file-systems",
        "/lab/file-systems",
        "--lab-power",
        "/lab",
        "--insecure-registry",
        "127.0.0.1:5000",
        NULL,
    };

    expect(3, words);
}

static void expect_balancer(size_t node, unsigned port, const char *addresses)
{
    scope(layout_free) struct layout *layout = small_layout();
    scope(text_free) char *found = NULL;

    layout->options.balancers = true;
    layout->options.api_port = port;
    found = layout_balancer(layout, node);
    if (addresses)
        ck_assert_str_eq(found, addresses);
    else
        ck_assert_ptr_null(found);
}

TEST(the_first_worker_of_a_zone_serves_load_balancers)
{
    expect_balancer(0, 4510, NULL);
    expect_balancer(3, 4510, "127.1.112.1-127.1.112.250+127.0.0.1");
    expect_balancer(4, 4510, "127.2.112.1-127.2.112.250+127.0.0.1");
    expect_balancer(4, 4520, "127.2.114.1-127.2.114.250+127.0.0.114");
}

TEST(managers_call_a_lab_that_has_spare_workers)
{
    scope(layout_free) struct layout *layout = small_layout();
    scope(launch_free) struct launch *launch = NULL;
    size_t at = 0;

    layout->options.spare_workers = 1;
    launch = launch_new(layout, 0, "/my bin/cais", "/it's $here");
    while (launch->argv[at] && strcmp(launch->argv[at], "--capacity-command") != 0)
        at++;
    ck_assert_uint_lt(at + 1, launch->count);
    ck_assert_str_eq(launch->argv[at + 1],
                     "'/my bin/cais' lab capacity --dir '/it'\\''s $here' --");
}
