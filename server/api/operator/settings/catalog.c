#include "server/api/operator/settings/catalog.h"

#include "proto/limits/settings.h"
#include "server/base/text.h"

#define PART      .is_part = true
#define PART_FILE .is_part = true, .is_path = true

const struct setting setting_catalog[] = {
    {"https-only", .default_value = "on"},
    {.name = "http-clients"},
    {.name = "metrics-clients"},
    {.name = "dns-clients"},
    {"any-key", "off", .kind = SETTING_FLAG_ONLY},
    {.name = "api-names"},
    {"certificate-life", "90d", .kind = SETTING_RESTART},
    {"registry", .is_server = true},
    {"registry-login", PART_FILE},
    {"registry-authority", PART_FILE},
    {.name = "registry-name"},
    {"registry-encryption", .default_value = "none"},
    {"s3", .is_server = true},
    {"s3-keys", PART_FILE},
    {"s3-authority", PART_FILE},
    {"notify", .is_server = true},
    {.name = "notify-url"},
    {"smtp", .is_server = true},
    {"smtp-login", PART_FILE},
    {"smtp-authority", PART_FILE},
    {"smtp-insecure", "off", PART},
    {"smtp-from", "cais@localhost", PART},
    {"prometheus", .is_server = true},
    {"prometheus-token", PART_FILE},
    {"prometheus-login", PART_FILE},
    {"prometheus-authority", PART_FILE},
    {"prometheus-job", "cais", PART},
    {"oidc-issuers", .is_server = true},
    {"oidc-authority", PART_FILE},
    {"acme-server", .is_server = true},
    /* Not a part: a manager without the ACME server would issue private certificates. */
    {"acme-authority", .is_server = true, .is_path = true},
    {"backup-schedule", .default_value = "12h"},
    {"backup-keep", .default_value = "5"},
    {"backup-key", .is_path = true},
    {"backup-copy", .is_server = true},
    {"backup-rclone-config", PART_FILE},
    {"backup-copy-timeout", "15m", PART},
    /* Apply reads RDS's defaults, so changing one needs a new level. */
    {"rds-cluster", .default_value = "default"},
    {"rds-image-postgres", .default_value = "docker.io/library/postgres:{version}"},
    {"rds-image-mysql", .default_value = "docker.io/library/mysql:{version}"},
    {"rds-image-mariadb", .default_value = "docker.io/library/mariadb:{version}"},
    {.name = "rds-file-system"},
    {.name = "rds-fallback-file-system"},
    {"rds-encryption", .default_value = "none"},
    {"rds-backups", .is_server = true},
    {.name = "rds-backup-secret"},
    {"task-encryption", .default_value = "on"},
    {.name = "unchecked-roles"},
    {"voters", .default_value = "3"},
    {"manager-lost-ms", .default_value = "10000"},
    {"worker-lost-ms", "3000", .kind = SETTING_RESTART},
    {"worker-lost-min-ms", "300", .kind = SETTING_RESTART},
    {"worker-lost-max-ms", "15000", .kind = SETTING_RESTART},
    {"worker-grace-ms", .default_value = "30000"},
    {"healthy-after-ms", .default_value = "40000"},
    {"worker-flapping-ms", .default_value = "30000"},
    {"metrics-every-ms", "60000", .kind = SETTING_RESTART},
    {"scale-out-after-ms", "30000", .kind = SETTING_RESTART},
    {"scale-in-after-ms", .default_value = "300000"},
    {"experiment-limit", .default_value = "50"},
    {"capacity-command", .kind = SETTING_FLAG_ONLY, .is_path = true},
    {"capacity-timeout-ms", "120000", .kind = SETTING_RESTART},
    {"capacity-in-after-ms", "900000", .kind = SETTING_RESTART},
};

const size_t setting_count = sizeof setting_catalog / sizeof *setting_catalog;
_Static_assert(sizeof setting_catalog / sizeof *setting_catalog <= LIMIT_SETTINGS,
               "Raise LIMIT_SETTINGS. Apply enforces it, so that needs a new level.");

const struct setting *setting_named(const char *name)
{
    for (size_t i = 0; i < setting_count; i++)
        if (text_equals(name, setting_catalog[i].name))
            return &setting_catalog[i];
    return NULL;
}

bool setting_values_equal(const char *a, const char *b)
{
    return b ? text_equals(a, b) : !a;
}
