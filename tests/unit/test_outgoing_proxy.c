/* Tests which requests go through the operator's proxy. No connections are made. */
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/net/web/proxy.h"
#include "tests/unit/cases.h"

#define PROXY "http://proxy.example:3128"

static const struct {
    const char *url;
    bool is_proxied;
} routes[] = {
    {"https://hooks.example.com/a", true},
    {"http://user:10.0.0.1@hooks.example.com/@10.0.0.1", true},
    {"smtps://mail.example.com", true},
    {"https://192.0.2.1", true},
    {"https://[2001:db8:1::1]:8443", true},
    /* This machine and private networks. */
    {"http://LocalHost.:80", false},
    {"http://a.localhost", false},
    {"http://127.1", false},
    {"http://2130706433", false},
    {"http://0.0.0.0", false},
    {"http://[::1]", false},
    {"http://[::ffff:10.0.0.1]", false},
    {"http://172.31.0.1:5000", false},
    {"http://172.32.0.1:5000", true},
    {"http://[fd00::1]", false},
    {"http://web.elb.internal", false},
    /* --no-proxy. */
    {"https://corp.example", false},
    {"https://git.corp.example", false},
    {"https://notcorp.example", true},
    {"https://below.example", true},
    {"https://a.below.example", false},
    {"https://port.example", false},
    {"http://port.example", true},
    {"https://198.51.100.7", false},
    /* The cluster's machines. */
    {"https://203.0.113.1:4510", false},
    {"https://m2.example:4510", false},
    {"https://[2001:db8::3]", false},
    {"https://[2001:db8::4]", false},
};

TEST(only_requests_to_other_networks_use_the_proxy, .rows = ROWS(routes))
{
    const struct proxy_options options = {
        PROXY, "corp.example, *.below.example,port.example:443,198.51.100.0/24"};
    const char *const own[] = {"203.0.113.1", NULL, "m2.example:4511", "2001:db8::3",
                               "[2001:db8::4]:4511"};

    ck_assert_ptr_null(proxy_options_check(&options));
    proxy_export(&options, own, sizeof own / sizeof *own);
    ck_assert_str_eq(proxy_for(routes[_i].url), routes[_i].is_proxied ? PROXY : "");
}

TEST(variables_apply_only_to_other_programs_without_the_setting)
{
    ck_assert_int_eq(clearenv(), 0);
    ck_assert_int_eq(setenv("https_proxy", PROXY, 1), 0);
    proxy_export(&(struct proxy_options){0}, NULL, 0);
    ck_assert_str_eq(proxy_for("https://a.example"), "");
    ck_assert_str_eq(proxy_of_environment("https://a.example"), PROXY);
    ck_assert_str_eq(proxy_of_environment("http://a.example"), "");
}

TEST(a_restart_without_the_setting_removes_the_variables)
{
    proxy_export(&(struct proxy_options){.url = PROXY}, NULL, 0);
    ck_assert_pstr_eq(getenv("HTTPS_PROXY"), PROXY);
    proxy_export(&(struct proxy_options){0}, NULL, 0);
    ck_assert_ptr_null(getenv("HTTPS_PROXY"));
    ck_assert(!proxy_is_exported());
}

static const struct proxy_options invalid[] = {
    {"proxy.example:3128", NULL},
    {"socks5://u:secret@proxy.example:1080", NULL},
    {"http://u:secret@x@proxy.example:3128", NULL},
    {"http://u:secret\\x@proxy.example:3128", NULL},
    {"http://proxy.example", NULL},
    {"http://proxy.example:99999", NULL},
    {"http://proxy.example:3128/path", NULL},
    {"http://:3128", NULL},
    {PROXY, "http://a.example"},
    {PROXY, "10.0.0.0/33"},
    {PROXY, "a.example:x"},
    {PROXY, "a*.example"},
};

TEST(an_invalid_setting_is_refused_without_its_password, .rows = ROWS(invalid))
{
    scope(text_free) char *problem = proxy_options_check(&invalid[_i]);

    ck_assert_ptr_nonnull(problem);
    ck_assert_ptr_null(strstr(problem, "secret"));
}
