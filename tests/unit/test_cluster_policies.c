#include <check.h>

#include "proto/state.pb-c.h"
#include "server/model/task/cluster_policies.h"
#include "tests/unit/cases.h"

static const struct {
    uint32_t speed;
    bool is_like_aws;
    uint32_t fargate_start_ms, failover_ms, target_connect_timeout_ms, proxy_connect_timeout_ms;
} speeds[] = {
    {0, false, 0, 0, 0, 0},
    {1, true, 45000, 60000, 10000, 5000},
    {10, true, 4500, 6000, 1000, 500},
    {AWS_SPEED_MAX, true, 2250, 3000, 500, 250},
};

static struct cluster_policies policies_at(uint32_t speed)
{
    return cluster_policies_of(&(State__Settings){.aws_speed = speed});
}

TEST(a_lab_like_aws_has_no_rescues_at_any_speed, .rows = ROWS(speeds))
{
    const struct cluster_policies policies = policies_at(speeds[_i].speed);
    const bool expected = !speeds[_i].is_like_aws;

    ck_assert_int_eq(policies.retries_targets, expected);
    ck_assert_int_eq(policies.drops_lost_targets, expected);
    ck_assert_int_eq(policies.avoids_silent_machines, expected);
    ck_assert_int_eq(policies.resets_connections, expected);
    ck_assert_int_eq(policies.keeps_database_address, expected);
    ck_assert_int_eq(policies.revives_tasks, expected);
    ck_assert_int_eq(policies.avoids_workers, expected);
}

TEST(only_a_lab_like_aws_has_the_rules_of_aws, .rows = ROWS(speeds))
{
    const struct cluster_policies policies = policies_at(speeds[_i].speed);
    const bool expected = speeds[_i].is_like_aws;

    ck_assert_int_eq(policies.refuses_like_aws, expected);
    ck_assert_int_eq(policies.checks_api_routes, expected);
    ck_assert_int_eq(policies.starts_like_aws, expected);
    ck_assert_int_eq(policies.offers_foreign_endpoints, expected);
    ck_assert_int_eq(policies.checks_at_fixed_rate, expected);
}

TEST(the_speed_divides_the_times_of_aws, .rows = ROWS(speeds))
{
    const struct cluster_policies policies = policies_at(speeds[_i].speed);

    ck_assert_uint_eq(policies.fargate_start_ms, speeds[_i].fargate_start_ms);
    ck_assert_uint_eq(policies.failover_ms, speeds[_i].failover_ms);
    ck_assert_uint_eq(policies.target_connect_timeout_ms, speeds[_i].target_connect_timeout_ms);
    ck_assert_uint_eq(policies.proxy_connect_timeout_ms, speeds[_i].proxy_connect_timeout_ms);
}

static const struct {
    uint32_t speed, ms, expected_ms;
} checks[] = {
    {0, 30000, 30000}, {0, 200, 200},     {1, 30000, 30000},
    {1, 200, 200},     {10, 30000, 3000}, {10, 5000, 1000},
};

TEST(a_faster_health_check_keeps_a_second, .rows = ROWS(checks))
{
    const struct cluster_policies policies = policies_at(checks[_i].speed);

    ck_assert_uint_eq(cluster_check_ms(&policies, checks[_i].ms), checks[_i].expected_ms);
}
