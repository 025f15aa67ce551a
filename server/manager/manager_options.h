/*
 * The options of `cais manager`, from flags, settings and the environment, validated as far as
 * possible without the stored state. Unset strings are NULL, and unset ports are 0.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/limits/settings.h"
#include "server/encryption/disk_options.h"
#include "server/manager/features/acm/acme_options.h"
#include "server/manager/features/backups/backup_options.h"
#include "server/net/web/proxy.h"
#include "server/system/flags.h"

struct setting;

struct manager_options {
    char **arguments; /* Storage that the strings point into. */
    /* The cluster's settings as text, by their index in the catalog; NULL for the default. */
    const char *values[LIMIT_SETTINGS];
    const char *dir;
    const char *name;
    const char *zone;
    const char *bind;
    const char *advertise;
    uint16_t api_port;
    uint16_t rpc_port;
    uint16_t peer_port;
    uint32_t dns_port; /* 0 means the API port plus MANAGER_DNS_OFFSET. */

    /* How to start; none of these is needed if the manager already has a state. */
    bool bootstrap;
    bool new_authority;     /* With `bootstrap`, from a restored backup. */
    const char *join;       /* HOST or HOST:PORT. */
    const char *token;      /* With `join`. */
    const char *token_file; /* With `join`: a file with the token, instead of `token`. */
    bool recover;

    struct disk_options disk; /* Encryption at rest. */
    struct backup_options backup;
    struct acme_options acme;
    struct proxy_options proxy;

    /* The API. */
    bool fault_injection;  /* Experiments may silence this manager. */
    bool any_key;          /* Signatures are not checked. */
    const char *lab_panel; /* A URL; NULL if the manager is not part of a lab. */
    const char *lab_moto;  /* A URL, or NULL (http/proxy/moto_gateway.h). */
    bool https_only;       /* Requests from this machine are exempt. */
    /* Networks, as in outsiders.h; or NULL. */
    const char *http_clients, *metrics_clients, *dns_clients;
    /* The cluster lacks LEVEL_CLOSED_TO_OUTSIDERS. Like any_key, that makes https-only default to
     * off, and admits everyone to /metrics and DNS. */
    bool awaits_level;
    const char *api_names; /* Additional names for the API's certificate. */
    /* PEM files of a certificate and key to use instead of the generated one. */
    const char *certificate;
    const char *certificate_key;

    /* The upstream image registry that requests are forwarded to. */
    const char *registry; /* Its URL, or NULL. */
    const char *registry_login;
    const char *registry_authority;
    const char *oidc_issuers, *oidc_authority;
    const char *registry_encryption;
    const char *registry_name; /* HOST[:PORT] at which clients reach this manager's registry. */

    /* The upstream object store that S3 requests are forwarded to. */
    const char *s3; /* Its URL, or NULL. */
    const char *s3_keys;
    const char *s3_authority;

    /* Notifications; see notifications.h for the rules. */
    const char *notify;
    const char *notify_url;
    const char *smtp;
    const char *smtp_login;
    const char *smtp_authority;
    bool smtp_insecure;
    const char *smtp_from;
    const char *prometheus;
    const char *prometheus_token;
    const char *prometheus_login;
    const char *prometheus_authority;
    const char *prometheus_job;

    /* Managed scaling of capacity providers. */
    const char *capacity_command; /* If NULL, no machines are added or removed. */
    unsigned capacity_timeout_ms;
    unsigned capacity_in_after_ms;

    const char *reboot_command; /* If NULL or empty, operators cannot reboot the machine. */
    const char *region;
    const char *account;
    unsigned lab_aws_speed;
    unsigned voters;
    uint32_t max_level;  /* The highest level that the cluster may rise to (proto/level/level.h). */
    unsigned map_mb;     /* 0 means no limit. */
    unsigned audit_mb;   /* If 0, calls are not recorded. */
    unsigned logs_mb;    /* If 0, no logs are stored. */
    unsigned metrics_mb; /* If 0, no metrics are stored. */
    unsigned metrics_every_ms;
    unsigned commit_delay_ms;
    unsigned retention_ms;
    unsigned election_ms; /* 0 if it adapts. */
    unsigned election_min_ms, election_max_ms;
    unsigned heartbeat_ms;
    unsigned worker_lost_ms, worker_lost_min_ms, worker_lost_max_ms, worker_grace_ms;
    unsigned probe_port; /* 0 for no probes. */
    unsigned healthy_after_ms;
    unsigned worker_flapping_ms;
    unsigned scale_out_after_ms, scale_in_after_ms;
    unsigned experiment_limit; /* In percent. */
    struct {                   /* Only validated here: RDS reads the cluster's stored settings. */
        const char *cluster, *postgres, *mysql, *mariadb, *file_system, *backups, *backup_secret;
        const char *fallback_file_system, *encryption;
    } rds;
    const char *task_encryption; /* Only validated here, like `rds`. */
    const char *unchecked_roles; /* Read from the tables (iam/service_role.h). */
    unsigned manager_lost_ms;
    int64_t certificate_life_s;
};

enum {
    MANAGER_PEER_PORT = 4512,
    MANAGER_DNS_OFFSET = 3,   /* Added to the API port, giving 4513 by default. */
    MANAGER_DNS_NONE = 65536, /* No DNS server. */
};

extern const struct flag manager_flags[];

/* Parse and validate the options. On error, prints a message and exits with status 2. */
void manager_options_parse(int argc, char **argv, struct manager_options *out);
void manager_options_fini(struct manager_options *out);

/* The next two functions return NULL, or an error message that the caller frees. */

/* Set one of the cluster's settings. Borrows `value`; NULL restores the default. */
char *manager_options_set(struct manager_options *options, const struct setting *setting,
                          const char *value);
/* Check the form of the cluster's settings, and that they fit together. */
char *manager_options_check_settings(const struct manager_options *options);

/* Return whether the operator has given this cluster setting a value. */
bool manager_options_is_set(const struct manager_options *options, const char *name);
