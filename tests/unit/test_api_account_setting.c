/* Tests account settings: valid values, ownership and effects. */
#include "server/api/state/tables_write.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

#define SETTING(name, value) "{\"name\":\"" name "\",\"value\":\"" value "\"}"
#define ROOT                 "arn:aws:iam::000000000000:root"

static const char *insights_of(const char *cluster)
{
    static char value[32];
    json_t *json =
        ecs_ok("DescribeClusters", "{\"clusters\":[\"%s\"],\"include\":[\"SETTINGS\"]}", cluster);

    snprintf(value, sizeof value, "%s", text_at(json, "clusters.0.settings.0.value"));
    json_decref(json);
    return value;
}

TEST(an_account_setting_is_listed_until_it_is_deleted)
{
    json_t *json = ecs_ok("ListAccountSettings", "{}");

    ck_assert_uint_eq(count_at(json, "settings"), 0);
    json_decref(json);
    json = ecs_ok("PutAccountSettingDefault", SETTING("containerInsights", "enhanced"));
    ck_assert_str_eq(text_at(json, "setting.value"), "enhanced");
    ck_assert_str_eq(text_at(json, "setting.principalArn"), ROOT);
    json_decref(json);
    do_ok("PutAccountSetting", SETTING("containerInsights", "enabled"));
    do_ok("PutAccountSetting", SETTING("awsvpcTrunking", "enabled"));
    json = ecs_ok("ListAccountSettings", "{}");
    ck_assert_uint_eq(count_at(json, "settings"), 2);
    ck_assert_str_eq(text_at(json, "settings.1.name"), "containerInsights");
    ck_assert_str_eq(text_at(json, "settings.1.value"), "enabled");
    json_decref(json);
    json = ecs_ok("DeleteAccountSetting", "{\"name\":\"containerInsights\"}");
    ck_assert_str_eq(text_at(json, "setting.value"), "disabled");
    json_decref(json);
    json = ecs_ok("ListAccountSettings", "{\"name\":\"containerInsights\"}");
    ck_assert_uint_eq(count_at(json, "settings"), 0);
    json_decref(json);
    json = ecs_ok("ListAccountSettings",
                  "{\"name\":\"containerInsights\",\"effectiveSettings\":true}");
    ck_assert_str_eq(text_at(json, "settings.0.value"), "disabled");
    json_decref(json);
}

TEST(they_are_listed_in_pages)
{
    json_t *json = ecs_ok("ListAccountSettings", "{\"effectiveSettings\":true,\"maxResults\":7}");
    json_t *next = ecs_ok("ListAccountSettings",
                          "{\"effectiveSettings\":true,\"maxResults\":7,\"nextToken\":\"%s\"}",
                          text_at(json, "nextToken"));

    ck_assert_uint_eq(count_at(json, "settings"), 7);
    ck_assert_uint_eq(count_at(next, "settings"), 3);
    ck_assert_str_eq(text_at(next, "nextToken"), "(absent)");
    json_decref(json);
    json_decref(next);
}

TEST(new_clusters_have_the_accounts_insights)
{
    do_ok("CreateCluster", "{\"clusterName\":\"early\"}");
    do_ok("PutAccountSettingDefault", SETTING("containerInsights", "enabled"));
    do_ok("CreateCluster", "{\"clusterName\":\"late\"}");
    do_ok("CreateCluster",
          "{\"clusterName\":\"own\",\"settings\":[" SETTING("containerInsights", "disabled") "]}");
    ck_assert_str_eq(insights_of("early"), "(absent)");
    ck_assert_str_eq(insights_of("late"), "enabled");
    ck_assert_str_eq(insights_of("own"), "disabled");
}

/* Clients cannot create a nameless setting, but a log can contain one. */
TEST(one_without_a_name_is_passed_over)
{
    Ecs__KeyValuePair nameless = ECS__KEY_VALUE_PAIR__INIT, *all[] = {&nameless};
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings;

    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    settings->account_settings = all;
    settings->n_account_settings = 1;
    ck_assert_int_eq(table_put_settings(txn, settings), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
    settings->n_account_settings = 0;
    settings->account_settings = NULL;
    state__settings__free_unpacked(settings, NULL);
    do_ok("CreateCluster", "{\"clusterName\":\"one\"}");
    do_ok("PutAccountSetting", SETTING("awsvpcTrunking", "enabled"));
    ck_assert_str_eq(insights_of("one"), "(absent)");
}

/* test_access_delegation.c shows that tags at creation need ecs:TagResource. */
TEST(tag_authorization_is_on)
{
    json_t *json = ecs_ok("ListAccountSettings",
                          "{\"name\":\"tagResourceAuthorization\",\"effectiveSettings\":true}");

    ck_assert_str_eq(text_at(json, "settings.0.value"), "on");
    json_decref(json);
    do_ok("PutAccountSetting", SETTING("tagResourceAuthorization", "off"));
    do_ok("PutAccountSetting", SETTING("tagResourceAuthorization", "on"));
}

static const struct {
    const char *operation, *request, *error_text;
} refused[] = {
    {"PutAccountSetting", "{\"name\":\"containerInsights\"}", "value cannot be blank"},
    {"PutAccountSetting", "{\"value\":\"enabled\"}", "name cannot be blank"},
    {"PutAccountSettingDefault", SETTING("coffee", "enabled"), "Invalid account setting name"},
    {"PutAccountSettingDefault", SETTING("containerInsights", "maybe"), "cannot be 'maybe'"},
    {"PutAccountSettingDefault", SETTING("taskLongArnFormat", "disabled"), "the long format"},
    {"PutAccountSetting",
     "{\"name\":\"containerInsights\",\"value\":\"enabled\",\"principalArn\":"
     "\"arn:aws:iam::000000000000:user/ann\"}",
     "cannot have its own settings"},
    {"DeleteAccountSetting", "{\"name\":\"coffee\"}", "Invalid account setting name"},
    {"ListAccountSettings", "{\"value\":\"enabled\"}", "together with name"},
    {"ListAccountSettings", "{\"maxResults\":11}", "maxResults"},
    {"ListAccountSettings", "{\"nextToken\":\"x\"}", "Invalid token"},
};

TEST(invalid_account_settings_are_refused, .rows = ROWS(refused))
{
    ck_assert_ecs_refused(refused[_i].operation, refused[_i].request, "InvalidParameterException",
                          refused[_i].error_text);
}

SUITE(.set_up = world_open, .tear_down = world_close);
