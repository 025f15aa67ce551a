/* Test tags that configure the scheduler, and ARNs of taggable resources. */
#include <check.h>
#include <string.h>

#include "server/model/arn/arn_resource.h"
#include "server/model/task/service_tags.h"
#include "tests/unit/cases.h"

static const struct {
    const char *key, *value;
    const char *problem; /* Substring of the error message; NULL: no error. */
    struct service_tags expected;
} rows[] = {
    {"team", "quay", NULL, {0}},
    {"cais:lost-after", "90", NULL, {.lost_after_ms = 90000}},
    {"cais:lost-after", "never", NULL, {.lost_after_ms = SERVICE_TAG_NEVER}},
    {"cais:lost-after", "0", "a number of seconds", {0}},
    {"cais:lost-after", "90s", "a number of seconds", {0}},
    {"cais:lost-after", "", "a number of seconds", {0}},
    {"cais:lost-after", "2592001", "a number of seconds", {0}},
    {"cais:stop-first", "oldest", NULL, {.stop_first = STOP_FIRST_OLDEST}},
    {"cais:stop-first", "fullest", NULL, {.stop_first = STOP_FIRST_FULLEST}},
    {"cais:stop-first", "eldest", "oldest, newest, fullest or balanced", {0}},
    {"cais:rebalance", "on", NULL, {.rebalance = true}},
    {"cais:rebalance", "off", NULL, {0}},
    {"cais:rebalance", "yes", "on or off", {0}},
    {"cais:volumes", "hold", NULL, {.volumes = VOLUMES_HOLD}},
    {"cais:volumes", "any", NULL, {.volumes = VOLUMES_ANY}},
    {"cais:volumes", "share", NULL, {.volumes = VOLUMES_HOLD, .shares = true}},
    {"cais:volumes", "", "hold, share, prefer or any", {0}},
    {"cais:failover-after", "5", NULL, {.exclusive = true, .lease_ms = 5000, .failover_ms = 5000}},
    {"cais:failover-after", "4", "from 5 to 3600", {0}},
    {"cais:failover-after", "3601", "from 5 to 3600", {0}},
    {"cais:members", "on", NULL, {.members = true}},
    {"cais:members", "3", "on or off", {0}},
    {"cais:exclusive", "on", NULL, {.exclusive = true}},
    {"cais:exclusive", "true", "on or off", {0}},
    {"cais:lease", "2", NULL, {.lease_ms = 2000}},
    {"cais:lease", "1", "from 2 to 3600", {0}},
    {"cais:rebalanced", "on", "A tag that begins with cais:", {0}},
    {"cais:lost_after", "9", "A tag that begins with cais:", {0}},
};

TEST(service_tags_are_parsed_or_refused, .rows = ROWS(rows))
{
    Ecs__Tag tag = ECS__TAG__INIT, *tags[] = {&tag};
    struct service_tags out;
    const char *problem;

    tag.key = (char *)rows[_i].key;
    tag.value = (char *)rows[_i].value;
    problem = service_tags_read(1, tags, &out);
    if (rows[_i].problem) {
        ck_assert_ptr_nonnull(problem);
        ck_assert_ptr_nonnull(strstr(problem, rows[_i].problem));
        return;
    }
    ck_assert_ptr_null(problem);
    ck_assert_uint_eq(out.lost_after_ms, rows[_i].expected.lost_after_ms);
    ck_assert_int_eq(out.stop_first, rows[_i].expected.stop_first);
    ck_assert_int_eq(out.rebalance, rows[_i].expected.rebalance);
    ck_assert_int_eq(out.volumes, rows[_i].expected.volumes);
    ck_assert_int_eq(out.shares, rows[_i].expected.shares);
    ck_assert_int_eq(out.failover_ms, rows[_i].expected.failover_ms);
    ck_assert_int_eq(out.members, rows[_i].expected.members);
    ck_assert_int_eq(out.exclusive, rows[_i].expected.exclusive);
    ck_assert_int_eq(out.lease_ms, rows[_i].expected.lease_ms);
}

#define OURS "arn:aws:ecs:us-east-1:000000000000:"
#define ID   "0123456789abcdef0123456789abcdef"

static const struct {
    const char *arn;
    enum arn_kind kind; /* ARN_KINDS: the ARN is invalid. */
    const char *cluster, *name;
} arns[] = {
    {OURS "cluster/blue", ARN_CLUSTER, NULL, "blue"},
    {OURS "task-definition/web:3", ARN_TASK_DEFINITION, NULL, "web"},
    {OURS "service/blue/web", ARN_SERVICE, "blue", "web"},
    {OURS "service/web", ARN_SERVICE, NULL, "web"},
    {OURS "task/blue/" ID, ARN_TASK, "blue", ID},
    {OURS "container-instance/blue/" ID, ARN_CONTAINER_INSTANCE, "blue", ID},
    {OURS "capacity-provider/pool", ARN_CAPACITY_PROVIDER, NULL, "pool"},
    {OURS "task-set/blue/web/ecs-svc/1", ARN_TASK_SET, "blue", "ecs-svc/1"},
    {OURS "capacity-provider/blue/pool", ARN_KINDS, NULL, NULL},
    {OURS "task-set/web/ecs-svc/1", ARN_KINDS, NULL, NULL},
    {OURS "service/blue/web/3", ARN_KINDS, NULL, NULL},
    {OURS "queue/blue", ARN_KINDS, NULL, NULL},
    {"arn:aws:sqs:us-east-1:000000000000:cluster/blue", ARN_KINDS, NULL, NULL},
    {"web", ARN_KINDS, NULL, NULL},
    {"", ARN_KINDS, NULL, NULL},
};

TEST(an_arn_is_parsed, .rows = ROWS(arns))
{
    scope(arn_resource_fini) struct arn_resource out = {0};
    int r = arn_parse_resource(arns[_i].arn, &out);

    if (arns[_i].kind == ARN_KINDS) {
        ck_assert_int_eq(r, ARN_MALFORMED);
        return;
    }
    ck_assert_int_eq(r, 0);
    ck_assert_int_eq(out.kind, arns[_i].kind);
    ck_assert_str_eq(out.name, arns[_i].name);
    ck_assert_str_eq(out.cluster ? out.cluster : "", arns[_i].cluster ? arns[_i].cluster : "");
}
