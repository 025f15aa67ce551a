/* Tests how the cluster adopts flags, and how a manager combines its flags with the settings. */
#include <stdio.h>

#include "server/api/operator/settings/api.h"
#include "server/api/operator/settings/catalog.h"
#include "server/base/text.h"
#include "server/manager/settings/resolve.h"
#include "tests/unit/cases.h"

static Operator__StoredSettings *stored;
static struct manager_options flags, options;

static void set_up(void)
{
    stored = (Operator__StoredSettings *)message_new(&operator__stored_settings__descriptor);
    flags = (struct manager_options){.dir = "/m", .metrics_mb = 1};
    for (size_t i = 0; i < setting_count; i++)
        ck_assert_ptr_null(manager_options_set(&flags, &setting_catalog[i], NULL));
}

static void tear_down(void)
{
    stored_settings_free(stored);
}

static Operator__Setting *new_setting(const char *name, const char *value)
{
    Operator__Setting *setting = (Operator__Setting *)message_new(&operator__setting__descriptor);

    setting->name = mem_string(name);
    setting->value = mem_string(value);
    return setting;
}

static void store(const char *name, const char *value, bool from_flags)
{
    Operator__UpdateSettingsRequest request = OPERATOR__UPDATE_SETTINGS_REQUEST__INIT;
    Operator__Setting *setting = new_setting(name, value);

    request.set = &setting;
    request.n_set = 1;
    stored_settings_update(stored, &request);
    stored_settings_find(stored, name)->from_flags = from_flags;
    message_free(&setting->base);
}

/* Ids are single letters. `flag` and `active` may be NULL. */
static void report(char id, const char *members, const char *name, const char *flag,
                   const char *active)
{
    Operator__ManagerSettings *sent =
        (Operator__ManagerSettings *)message_new(&operator__manager_settings__descriptor);

    sent->id = mem_format("%c", id);
    for (; *members; members++)
        ADD(sent, members, mem_format("%c", *members));
    if (flag)
        ADD(sent, flags, new_setting(name, flag));
    if (active)
        ADD(sent, active, new_setting(name, active));
    stored_settings_report(stored, sent);
    message_free(&sent->base);
}

/* "a1:ab" is a report of manager a, whose flag is 1 (- for no flag), with the members a and b. */
static const struct {
    const char *why, *reports[5], *value;
} adoptions[] = {
    {"the first manager's flag", {"a1:a", "b-:ab"}, "1"},
    {"a member has not reported", {"a1:ab"}, NULL},
    {"only one has the flag", {"b-:ab", "a1:ab"}, NULL},
    {"they disagree", {"a1:ab", "b2:ab"}, NULL},
    {"they agree", {"a1:ab", "b1:ab"}, "1"},
    {"a new manager disagrees", {"a1:a", "b2:ab"}, "1"},
    {"one of two changes it", {"a1:ab", "b1:ab", "a2:ab"}, "1"},
    {"both change it", {"a1:ab", "b1:ab", "a2:ab", "b2:ab"}, "2"},
    {"the only one with the flag changes it", {"a1:a", "b-:ab", "a2:ab"}, "2"},
    {"one of two removes it", {"a1:ab", "b1:ab", "a-:ab"}, "1"},
    {"both remove it", {"a1:ab", "b1:ab", "a-:ab", "b-:ab"}, NULL},
    {"a differing flag is removed", {"a1:a", "b2:bc", "b-:bc"}, "1"},
    {"its manager is replaced", {"a1:a", "b-:b", "b-:b"}, "1"},
    {"the one that disagreed is removed", {"a1:ab", "b2:ab", "a1:a"}, "1"},
    {"the members are unknown", {"a1:"}, NULL},
};

static const char *value_after(const char *const *reports)
{
    const Operator__StoredSetting *found;

    for (; *reports; reports++) {
        const char flag[] = {(*reports)[1], '\0'};

        report(**reports, *reports + 3, "voters", *flag == '-' ? NULL : flag, NULL);
    }
    found = stored_settings_find(stored, "voters");
    return found ? found->value : NULL;
}

TEST(flags_are_adopted, .rows = ROWS(adoptions))
{
    ck_assert_msg(setting_values_equal(value_after(adoptions[_i].reports), adoptions[_i].value),
                  "%s", adoptions[_i].why);
}

TEST(flags_never_change_what_was_set, .rows = ROWS(adoptions))
{
    store("voters", "1", false);
    ck_assert_pstr_eq(value_after(adoptions[_i].reports), "1");
}

static const struct {
    const char *name, *adopted, *set, *flag, *active, *reason;
} differences[] = {
    {"voters", .flag = "3", .active = "3"},
    {"voters", .set = "3"},
    {"voters", .adopted = "5", .active = "5"},
    {"voters", .flag = "5", .active = "5", .reason = "flag"},
    {"voters", .set = "5", .flag = "7", .active = "7", .reason = "pending"},
    {"voters", .set = "5", .flag = "7", .active = "5", .reason = "ignored-flag"},
    {"notify", .active = "*", .reason = "pending"},
    {"worker-lost-ms", .set = "9000", .reason = "restart"},
    {"s3-keys", .adopted = "/a", .flag = "/b", .active = "/b"},
    {"s3-keys", .flag = "/b", .active = "/b", .reason = "flag"},
    {"capacity-command", .adopted = "grow", .reason = "no-flag"},
};

TEST(differences_have_a_reason, .rows = ROWS(differences))
{
    const __typeof__(*differences) *row = &differences[_i];
    Operator__ManagerDifferences *found;

    if (row->adopted || row->set)
        store(row->name, row->set ? row->set : row->adopted, !row->set);
    report('a', "ab", row->name, row->flag, row->active);
    found = stored_settings_compare(stored, "a");
    ck_assert_pstr_eq(found->n_differences ? found->differences[0]->reason : NULL, row->reason);
    message_free(&found->base);
}

/* ---- a manager's options */

static void give_flag(const char *name, const char *value)
{
    ck_assert_ptr_null(manager_options_set(&flags, setting_named(name), value));
}

TEST(the_help_names_each_default)
{
    for (const struct flag *flag = manager_flags; flag->name; flag++) {
        const struct setting *row = setting_named(flag->name);
        char end[64];

        if (!row || !row->default_value || !flag->value)
            continue;
        snprintf(end, sizeof end, "[%s]", row->default_value);
        ck_assert_msg(text_ends_with(flag->help, end), "%s", flag->name);
    }
}

TEST(a_flag_overrides_only_an_adopted_value, .rows = 2)
{
    give_flag("voters", "7");
    store("voters", "5", _i);
    ck_assert_ptr_null(settings_resolve(&flags, NULL, stored, &options));
    ck_assert_uint_eq(options.voters, _i ? 7 : 5);
}

TEST(signatures_and_commands_are_never_inherited, .rows = 2)
{
    store("any-key", "on", _i);
    store("capacity-command", "true", _i);
    ck_assert_ptr_null(settings_resolve(&flags, NULL, stored, &options));
    ck_assert(!options.any_key && !options.capacity_command);
}

TEST(another_server_does_not_get_the_adopted_login)
{
    give_flag("smtp", "smtp://other.example");
    store("smtp", "smtp://mail.example", true);
    store("smtp-login", "/nonexistent", true);
    ck_assert_ptr_null(settings_resolve(&flags, NULL, stored, &options));
    ck_assert_ptr_null(options.smtp_login);
}

TEST(a_missing_file_disables_only_what_needs_it)
{
    scope(text_free) char *problem = NULL;

    store("https-only", "on", false);
    store("notify", "*", false);
    store("smtp", "smtp://mail.example", false);
    store("smtp-login", "/nonexistent/login", false);
    store("backup-key", "/nonexistent/key", false);
    problem = settings_resolve(&flags, NULL, stored, &options);
    ck_assert(strstr(problem, "/nonexistent/login") && strstr(problem, "/nonexistent/key"));
    ck_assert(options.https_only && options.notify && !options.smtp);
    ck_assert_str_eq(options.backup.schedule, "off");
}

TEST(some_settings_wait_for_a_restart, .rows = 2)
{
    store("worker-lost-ms", "9000", false);
    ck_assert_ptr_null(settings_resolve(&flags, _i ? &flags : NULL, stored, &options));
    ck_assert_uint_eq(options.worker_lost_ms, _i ? 3000 : 9000);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
