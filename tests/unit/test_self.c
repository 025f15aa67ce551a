/* Test a manager's identity: it is given once and stored, and later flags must not contradict
 * it. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/consensus/members/join.h"
#include "server/manager/identity.h"
#include "tests/unit/cases.h"

static const struct manager_options GOOD = {
    .name = "m1", .zone = "z", .bind = "10.0.0.1", .api_port = 1, .rpc_port = 2, .peer_port = 3};

static const struct {
    const char *why;
    struct manager_options options;
    const char *message;
} incomplete[] = {
    {"no name", {.zone = "z"}, "--name is missing"},
    {"no zone", {.name = "m"}, "--zone is missing"},
    {"everywhere", {.name = "m", .zone = "z", .bind = "0.0.0.0"}, "--advertise is missing"},
    {"everywhere of IPv6", {.name = "m", .zone = "z", .bind = "::"}, "--advertise is missing"},
    {"no host", {.name = "m", .zone = "z", .advertise = "a b"}, "\"a b\" is not a valid host"},
};

TEST(a_missing_identity_option_is_named, .rows = ROWS(incomplete))
{
    struct member member;
    char *problem = manager_identity_describe(&incomplete[_i].options, &member);

    ck_assert_msg(problem && strstr(problem, incomplete[_i].message), "%s: %s", incomplete[_i].why,
                  problem);
    free(problem);
}

TEST(ports_and_hosts_have_defaults)
{
    struct manager_options options = {.name = "m1", .zone = "z"};
    struct member member;

    ck_assert_ptr_null(manager_identity_describe(&options, &member));
    ck_assert_str_eq(member.host, "127.0.0.1");
    ck_assert_uint_eq(member.api_port, 4510);
    ck_assert_uint_eq(member.rpc_port, 4511);
    ck_assert_uint_eq(member.peer_port, 4512);
    options.bind = "0.0.0.0";
    options.advertise = "manager-1.example";
    ck_assert_ptr_null(manager_identity_describe(&options, &member));
    ck_assert_str_eq(member.host, "manager-1.example");
}

TEST(flags_may_repeat_what_is_stored_but_not_change_it)
{
    const struct {
        struct manager_options options;
        const char *message; /* NULL: no error. */
    } cases[] = {
        {{.dir = "/d"}, NULL},
        {GOOD, NULL},
        {{.bind = "0.0.0.0"}, NULL},
        {{.name = "m2"}, "--name is \"m2\""},
        {{.zone = "y"}, "--zone is \"y\""},
        {{.advertise = "10.0.0.2"}, "--advertise is \"10.0.0.2\""},
        {{.api_port = 9}, "--api-port is \"9\""},
        {{.rpc_port = 9}, "--rpc-port is \"9\""},
        {{.peer_port = 9}, "--peer-port is \"9\""},
    };
    struct manager_identity self = {0};

    ck_assert_ptr_null(manager_identity_describe(&GOOD, &self.member));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *problem = manager_identity_check_flags(&cases[i].options, &self);

        ck_assert_int_eq(problem == NULL, cases[i].message == NULL);
        ck_assert(!problem || strstr(problem, cases[i].message));
        free(problem);
    }
}

TEST(a_stored_identity_is_loaded_again)
{
    char dir[] = "/tmp/self-XXXXXX";
    struct manager_identity self, found;
    struct member described;
    struct env *env;

    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(env_open(dir, 16 << 20, table_names, TABLE_COUNT, &env), 0);
    ck_assert_int_eq(manager_identity_load(env, &found), MANAGER_IDENTITY_NONE);
    ck_assert_ptr_null(manager_identity_describe(&GOOD, &described));
    ck_assert_int_eq(manager_identity_create(&described, &self), 0);
    ck_assert(member_id_is_valid(self.member.id));
    ck_assert_uint_eq(strlen(self.cluster), 32);
    ck_assert_int_eq(manager_identity_save(env, &self), 0);
    ck_assert_int_eq(manager_identity_load(env, &found), 0);
    ck_assert_uint_eq(found.member.id, self.member.id);
    ck_assert_str_eq(found.member.host, "10.0.0.1");
    ck_assert_str_eq(found.cluster, self.cluster);
    env_free(env);
    ck_assert_int_eq(env_remove(dir), 0);
}

TEST(the_port_to_join_by_may_be_left_out)
{
    static const char *const cases[][2] = {
        {"h", "h:4512"}, {"h:1", "h:1"}, {"[::1]", "[::1]:4512"}, {"[::1]:7", "[::1]:7"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *address = join_address(cases[i][0]);

        ck_assert_str_eq(address, cases[i][1]);
        free(address);
    }
}
