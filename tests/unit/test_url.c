/*
 * Tests finding the parts of URLs.
 */
#include <check.h>

#include "server/base/url.h"
#include "tests/unit/cases.h"

static const struct {
    const char *url, *after_scheme, *after_http, *path, *host;
    uint16_t port;
} urls[] = {
    {"http://a", "a", "a", NULL, "a", 80},
    {"https://a/b?c=d://e", "a/b?c=d://e", "a/b?c=d://e", "/b?c=d://e", "a", 443},
    {"http://u:p@[::1]:8/@", "u:p@[::1]:8/@", "u:p@[::1]:8/@", "/@", "::1", 8},
    {"http://a:65536/", "a:65536/", "a:65536/", "/", "a", 0},
    {"http://", "", "", NULL, "", 80},
    {"HTTPS://a", "a", "", NULL, "a", 443},
    {"smtp://a", "a", "", NULL, "a", 0},
    {"a:25/b", NULL, "", NULL, "a", 25},
    {"", NULL, "", NULL, "", 0},
};

TEST(a_url_is_split_into_its_parts, .rows = ROWS(urls))
{
    const char *url = urls[_i].url;
    struct url_target target = url_target_of(url);

    ck_assert_pstr_eq(url_after_scheme(url), urls[_i].after_scheme);
    ck_assert(url_has_scheme(url) == (urls[_i].after_scheme != NULL));
    ck_assert_str_eq(url_after_http(url), urls[_i].after_http);
    ck_assert_pstr_eq(url_path(url), urls[_i].path);
    ck_assert_str_eq(target.host, urls[_i].host);
    ck_assert_uint_eq(target.port, urls[_i].port);
}
