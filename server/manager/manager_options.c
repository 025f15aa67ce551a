#include "server/manager/manager_options.h"

#include <argp.h>
#include <string.h>

#include "proto/level/level.h"
#include "proto/limits/consensus.h"
#include "server/api/operator/settings/catalog.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/consensus/core/core.h"
#include "server/manager/outsiders.h"
#include "server/model/arn/arn.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/aws_times.h"
#include "server/model/task/repository.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/join_token.h"
#include "server/system/settings.h"

/* A smaller map cannot hold a new manager's state, and a process cannot map a larger one. */
enum { MAP_MB_MIN = 16, MAP_MB_MAX = 64 << 20 };
enum { AUDIT_MB = 64, AUDIT_MB_MAX = 1 << 20 };
enum { METRICS_MB = 1024, METRICS_MB_MAX = 1 << 20, METRICS_EVERY_MS = 60000 };
enum { LOGS_MB = 4096, LOGS_MB_MAX = 64 << 20 };

static void set_dns_port(struct argp_state *state, const char *value)
{
    struct manager_options *out = state->input;
    unsigned port = settings_number(state, "dns-port", value, 0, UINT16_MAX);

    out->dns_port = port ? port : MANAGER_DNS_NONE;
}

static void set_max_level(struct argp_state *state, const char *value)
{
    struct manager_options *out = state->input;
    uint64_t level;

    if (number_parse(value, levels_known.lowest, levels_known.previous - 1, &level))
        argp_error(state,
                   "--max-level must be %u or %u, because this version serves at no lower level: "
                   "to stay at level %s, install the version that you had",
                   levels_known.previous, levels_known.highest, value);
    out->max_level =
        settings_number(state, "max-level", value, levels_known.previous, levels_known.highest);
}

#define FIELD(member) FLAG_FIELD(struct manager_options, member)

const struct flag manager_flags[] = {
    FLAG_CONFIG,
    {"dir", "DIR", "directory for this manager's state (created if missing)", FIELD(dir),
     .letter = 'd'},
    {"name", "NAME", "its name in the cluster; needed only for the first start", FIELD(name),
     .letter = 'n'},
    {"zone", "ZONE", "its availability zone; needed only for the first start", FIELD(zone),
     .letter = 'z'},
    {"bootstrap", NULL, "create a new cluster with only this manager; ignored if DIR holds a state",
     FIELD(bootstrap)},
    {"new-authority", NULL,
     "with --bootstrap of a restored backup: create a new certificate authority, so that nobody "
     "who may have read the backup is trusted",
     FIELD(new_authority)},
    {"join", "HOST[:PORT]",
     "join the cluster of the manager at this address and peer port [4512]; ignored if DIR holds a "
     "state",
     FIELD(join)},
    {"token", "TOKEN", "the join token", FIELD(token)},
    {"token-file", "FILE", "a file with the join token; waits for it if it is missing",
     FIELD(token_file)},
    {"recover", NULL,
     "after the majority is permanently lost: continue as a cluster of this manager only; data "
     "that only the lost managers had is lost",
     FIELD(recover)},
    DISK_FLAGS(struct manager_options),
    {"bind", "HOST", "address to listen on and to connect from [127.0.0.1]", FIELD(bind),
     .letter = 'b'},
    {"advertise", "HOST", "address at which others reach it [same as --bind]", FIELD(advertise)},
    {"api-port", "PORT", "ECS API [4510]", FIELD(api_port)},
    {"rpc-port", "PORT", "worker RPC [4511]", FIELD(rpc_port)},
    {"peer-port", "PORT", "traffic between managers [4512]", FIELD(peer_port)},
    {"dns-port", "PORT", "DNS for service discovery [4513, or the API port plus 3]; 0 disables it",
     .set = set_dns_port},
    {"any-key", NULL,
     "accept API requests signed with any key, from anyone who reaches the API; for labs",
     FIELD(any_key)},
    {"fault-injection", NULL,
     "allow experiments that cut its zone's power to silence this manager temporarily",
     FIELD(fault_injection)},
    {"lab-panel", "URL", "URL of the lab's control panel, for the console; set by `cais lab up`",
     FIELD(lab_panel)},
    {"lab-aws-speed", "N", "for a lab: imitate AWS at this speed; fixed at --bootstrap",
     FIELD(lab_aws_speed), 1, AWS_SPEED_MAX, .is_hidden = true},
    {"lab-moto", "URL", "in a lab, forward the services that Cais lacks to moto at this URL",
     FIELD(lab_moto)},
    {"lab-outside-dns", NULL,
     "in a lab, treat a certificate's name as validated if it is in no hosted zone",
     FIELD(acme.trusts_outside_dns)},
    {"https-only", "off",
     "accept API requests only over HTTPS, except those to a loopback address; --any-key makes "
     "the default off [on]",
     FIELD(https_only), .is_value_optional = true},
    {"http-clients", "NETWORK,...",
     "addresses and networks that may call the API over plain HTTP, such as a proxy that "
     "terminates TLS [none]",
     FIELD(http_clients)},
    {"metrics-clients", "NETWORK,...",
     "addresses and networks that may read /metrics and all of /cais/status without a key [none]",
     FIELD(metrics_clients)},
    {"dns-clients", "NETWORK,...",
     "addresses and networks outside the cluster that may resolve private names, such as a "
     "forwarding DNS server [none]",
     FIELD(dns_clients)},
    {"api-names", "NAME,...",
     "host names and addresses for the API's certificate in addition to --advertise and localhost, "
     "such as those of a load balancer",
     FIELD(api_names)},
    {"api-certificate", "FILE",
     "serve this PEM certificate with its chain [one issued by the cluster's authority]",
     FIELD(certificate)},
    {"api-key", "FILE", "its PEM key; both files may be replaced at any time",
     FIELD(certificate_key)},
    {"registry", "URL",
     "an image registry, such as http://10.0.0.7:5000: pushes and pulls on the API port are "
     "forwarded to it if policies allow them [images are not served]",
     FIELD(registry)},
    {"registry-login", "FILE",
     "with --registry: a file with USER:PASSWORD, readable only by its owner [none]",
     FIELD(registry_login)},
    {"registry-authority", "FILE",
     "with --registry https://...: PEM certificates to verify it with [this machine's]",
     FIELD(registry_authority)},
    {"registry-name", "HOST[:PORT]",
     "the API's address in repository URIs, the same on all managers "
     "[ACCOUNT.dkr.ecr.REGION.amazonaws.com]",
     FIELD(registry_name)},
    {"registry-encryption", "MODE",
     "none, or disks to declare that the registry's storage is encrypted, which repositories with "
     "an encryptionConfiguration need; an upgrade may set unverified [none]",
     FIELD(registry_encryption)},
    {"oidc-issuers", "URL,...",
     "OpenID Connect issuers whose tokens may assume roles, separated by commas [none]",
     FIELD(oidc_issuers)},
    {"oidc-authority", "FILE",
     "PEM certificates to verify the --oidc-issuers with [this machine's]", FIELD(oidc_authority)},
    {"s3", "URL",
     "an S3-compatible store, such as http://10.0.0.7:8333: S3 requests are forwarded to it if "
     "policies allow them [S3 is not served]",
     FIELD(s3)},
    {"s3-keys", "FILE", "with --s3: the store's access key, in the format of ~/.aws/credentials",
     FIELD(s3_keys)},
    {"s3-authority", "FILE",
     "with --s3 https://...: PEM certificates to verify it with [this machine's]",
     FIELD(s3_authority)},
    {"notify", "HOST,...",
     "hosts and networks that topics may send to, such as hooks.example.com:443 or 10.0.0.0/8; * "
     "allows all except this machine and link-local addresses [none]",
     FIELD(notify)},
    {"notify-url", "URL",
     "URL at which receivers reach the API, for the links in notifications "
     "[https://ADVERTISE:API-PORT]",
     FIELD(notify_url)},
    {"smtp", "URL",
     "the server for topics' email, such as smtp://10.0.0.7:25 or smtps://mail.example [no email "
     "is sent]",
     FIELD(smtp)},
    {"smtp-login", "FILE",
     "with --smtp: a file with USER:PASSWORD, readable only by its owner [none]",
     FIELD(smtp_login)},
    {"smtp-authority", "FILE", "with --smtp: PEM certificates to verify it with [this machine's]",
     FIELD(smtp_authority)},
    {"smtp-insecure", NULL,
     "with --smtp smtp://... and no login: accept any certificate, and a server without TLS",
     FIELD(smtp_insecure)},
    {"smtp-from", "ADDRESS", "sender address of email [cais@localhost]", FIELD(smtp_from)},
    {"prometheus", "URL",
     "where the leader sends all metrics by remote write, such as "
     "http://10.0.0.7:9090/api/v1/write [nowhere]",
     FIELD(prometheus)},
    {"prometheus-token", "FILE", "with --prometheus: a file with a bearer token [none]",
     FIELD(prometheus_token)},
    {"prometheus-login", "FILE", "with --prometheus: a file with USER:PASSWORD [none]",
     FIELD(prometheus_login)},
    {"prometheus-authority", "FILE",
     "with --prometheus https://...: PEM certificates to verify it with [this machine's]",
     FIELD(prometheus_authority)},
    {"prometheus-job", "NAME", "the `job` label of all series [cais]", FIELD(prometheus_job)},
    {"acme-server", "URL",
     "the directory of an ACME server that issues requested certificates; naming it accepts its "
     "terms of service [the cluster's private authority issues them]",
     FIELD(acme.server)},
    {"acme-authority", "FILE",
     "with --acme-server: PEM certificates to verify it with [this machine's]",
     FIELD(acme.authority)},
    PROXY_FLAGS(struct manager_options),
    {"backup-schedule", "WHEN",
     "when the leader takes a backup, in UTC: an interval such as 6h, rate(1 day), cron(30 2 * * ? "
     "*), or off [12h]",
     FIELD(backup.schedule)},
    {"backup-keep", "N", "how many backups this manager keeps, and how many copies [5]",
     FIELD(backup.keep), 1, BACKUP_KEEP_MAX},
    {"backup-dir", "DIR", "directory for backups, on a local disk [backups, in --dir]",
     FIELD(backup.dir)},
    {"backup-key", "FILE",
     "encrypt backups with the key or passphrase in this file [the recovery key]",
     FIELD(backup.key)},
    {"backup-copy", "TARGET",
     "copy each backup to a directory, such as /mnt/nas/cais, or to an rclone remote (SSH, S3 and "
     "others), as NAME:PATH [nowhere]",
     FIELD(backup.copy)},
    {"backup-rclone-config", "FILE",
     "rclone's configuration, which describes the remote of --backup-copy [rclone's default]",
     FIELD(backup.rclone_config)},
    {"backup-copy-timeout", "TIME", "timeout for each step of a copy [15m]",
     FIELD(backup.copy_timeout_s), 1, 86400},
    {"region", "REGION", "region in ARNs; fixed at --bootstrap [us-east-1]", FIELD(region)},
    {"account", "DIGITS", "account in ARNs; fixed at --bootstrap [000000000000]", FIELD(account)},
    {"voters", "N", "maximum number of voting managers; the others are standbys [3]", FIELD(voters),
     1, LIMIT_MANAGERS},
    {"max-level", "N",
     "keep the cluster at this feature level, so that it can be downgraded to an older version of "
     "cais "
     "[the highest that all managers support]",
     .set = set_max_level},
    {"map-mb", "MIB", "maximum size of its state, in MiB; writes beyond it are refused [no limit]",
     FIELD(map_mb), MAP_MB_MIN, MAP_MB_MAX},
    {"audit-mb", "MIB",
     "maximum size of its audit trail, in MiB; the oldest records are deleted first; 0 disables it "
     "[64]",
     FIELD(audit_mb), 0, AUDIT_MB_MAX},
    {"metrics-mb", "MIB",
     "maximum size of its metrics, in MiB; the oldest are deleted first; 0 stores none [1024]",
     FIELD(metrics_mb), 0, METRICS_MB_MAX},
    {"metrics-every-ms", "MS", "interval between data points for tasks and load balancers [60000]",
     FIELD(metrics_every_ms), 1000, METRICS_EVERY_MS},
    {"logs-mb", "MIB",
     "maximum size of its logs, in MiB; the oldest are deleted first; 0 stores none [4096]",
     FIELD(logs_mb), 0, LOGS_MB_MAX},
    {"election-timeout-ms", "MS",
     "a follower without a leader starts an election after one to two times this [adapts to "
     "measured delays]",
     FIELD(election_ms), 50, 60000},
    {"election-timeout-min-ms", "MS",
     "lower bound of the election timeout, unless --election-timeout-ms is set [140]",
     FIELD(election_min_ms), 50, 60000},
    {"election-timeout-max-ms", "MS",
     "upper bound of the election timeout, unless --election-timeout-ms is set [3000]",
     FIELD(election_max_ms), 50, 60000},
    {"heartbeat-ms", "MS", "interval between a leader's heartbeats [50]", FIELD(heartbeat_ms), 5,
     10000},
    {"worker-lost-ms", "MS",
     "a worker's tasks are replaced after it has been silent this long; unless this is set, sooner "
     "if its machine is unreachable, and later if it answers [3000]",
     FIELD(worker_lost_ms), 1000, 3600000},
    {"worker-lost-min-ms", "MS",
     "minimum time until an unreachable worker is lost, unless --worker-lost-ms is set [300]",
     FIELD(worker_lost_min_ms), 300, 3600000},
    {"worker-lost-max-ms", "MS",
     "maximum time until a silent worker whose machine answers is lost, unless --worker-lost-ms is "
     "set [15000]",
     FIELD(worker_lost_max_ms), 1000, 3600000},
    {"worker-grace-ms", "MS",
     "a lost worker's tasks are replaced at once, but go on if it returns before it has been "
     "silent this long; 0 gives them up at once [30000]",
     FIELD(worker_grace_ms), 0, 86400000},
    {"probe-port", "PORT",
     "TCP port at which workers' machines are probed; nothing needs to listen there; 0 sends no "
     "probes [4514]",
     FIELD(probe_port), 0, UINT16_MAX},
    {"test-commit-delay-ms", "MS", "for tests: how long deferred tables may wait for their commit",
     FIELD(commit_delay_ms), 0, 1000, .is_hidden = true},
    {"test-retention-ms", "MS", "for tests: how long stopped tasks and client tokens are kept",
     FIELD(retention_ms), 1000, 3600000, .is_hidden = true},
    {"healthy-after-ms", "MS",
     "a task without health checks counts as healthy once it has been RUNNING this long [40000]",
     FIELD(healthy_after_ms), 0, 3600000},
    {"worker-flapping-ms", "MS",
     "a worker that is lost three times in a row is avoided until it has stayed connected this "
     "long, and longer after further losses; 0 never avoids it [30000]",
     FIELD(worker_flapping_ms), 0, 3600000},
    {"scale-out-after-ms", "MS",
     "a service scales out once its load has been above a policy's target this long [30000]",
     FIELD(scale_out_after_ms), 1000, 3600000},
    {"scale-in-after-ms", "MS",
     "a service scales in once its load has been below nine tenths of the target this long "
     "[300000]",
     FIELD(scale_in_after_ms), 1000, 86400000},
    {"experiment-limit", "PERCENT",
     "maximum share of all tasks, and of all workers, that Fault Injection Service experiments may "
     "affect at once; a whole service may be affected; 0 allows none [50]",
     FIELD(experiment_limit), 0, 100},
    {"rds-cluster", "NAME", "the cluster whose workers run new DB instances [default]",
     FIELD(rds.cluster)},
    {"rds-image-postgres", "IMAGE",
     "the image of PostgreSQL DB instances [docker.io/library/postgres:{version}]",
     FIELD(rds.postgres)},
    {"rds-image-mysql", "IMAGE",
     "the image of MySQL DB instances [docker.io/library/mysql:{version}]", FIELD(rds.mysql)},
    {"rds-image-mariadb", "IMAGE",
     "the image of MariaDB DB instances [docker.io/library/mariadb:{version}]", FIELD(rds.mariadb)},
    {"rds-file-system", "fs-ID",
     "the workers' shared file system for new Multi-AZ DB instances; without one, PostgreSQL "
     "replicates itself [none]",
     FIELD(rds.file_system)},
    {"rds-fallback-file-system", "fs-ID",
     "the same, but only for instances that cannot be replicated [none]",
     FIELD(rds.fallback_file_system)},
    {"rds-encryption", "MODE",
     "for DB instances with StorageEncrypted: none refuses them; disks declares that the workers' "
     "disks and the shared file system are encrypted; lab uses a lab's encrypted disks [none]",
     FIELD(rds.encryption)},
    {"rds-backups", "REPOSITORY", "the restic repository for new DB snapshots [the cluster's own]",
     FIELD(rds.backups)},
    {"rds-backup-secret", "NAME",
     "the secret with the password and credentials for --rds-backups [a generated password]",
     FIELD(rds.backup_secret)},
    {"task-encryption", "MODE",
     "encrypt tasks' traffic between machines: on; off, except across routers; or when-ready, "
     "which becomes on once all workers have tried their tunnels [on]",
     FIELD(task_encryption)},
    {"unchecked-roles", "NAMES",
     "roles, separated by spaces, or *: ECS and CodeDeploy ignore their trust policies, and their "
     "tasks get any of a worker's own secrets; an upgrade may set this [none]",
     FIELD(unchecked_roles)},
    {"capacity-command", "COMMAND",
     "adds and removes machines for capacity providers with managed scaling; it gets the arguments "
     "`grow CLUSTER POOL COUNT` or `remove CLUSTER POOL WORKER` [none]",
     FIELD(capacity_command)},
    {"capacity-timeout-ms", "MS", "timeout after which --capacity-command is killed [120000]",
     FIELD(capacity_timeout_ms), 100, 3600000},
    {"capacity-in-after-ms", "MS",
     "machines are removed once their pool has been too large this long [900000]",
     FIELD(capacity_in_after_ms), 1000, 86400000},
    {"reboot-command", "COMMAND",
     "the shell command with which `cais machines reboot` starts an orderly reboot, such as "
     "`systemctl reboot` [none]",
     FIELD(reboot_command)},
    {"manager-lost-ms", "MS", "a standby replaces a voter that has been silent this long [10000]",
     FIELD(manager_lost_ms), 1000, 86400000},
    {"certificate-life", "TIME",
     "lifetime of the certificates that it signs as leader; each is renewed at 50 to 80 % of it "
     "[90d]",
     FIELD(certificate_life_s), AUTHORITY_LIFE_MIN_S, AUTHORITY_LIFE_MAX_S},
    {0},
};
FLAGS_ARE_SETTINGS(manager_flags, "manager");

static bool is_account(const char *text)
{
    return strlen(text) == 12 && strspn(text, "0123456789") == 12;
}

static bool is_region(const char *text)
{
    return *text && strlen(text) <= 64 &&
           strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-") == strlen(text);
}

static void check_names(struct argp_state *state, const struct manager_options *out)
{
    if (!out->dir)
        settings_error(state, "--dir is missing");
    if (out->name && !name_is_valid(out->name))
        settings_error(state, "--name: \"%s\" is not a valid name (letters, digits, - and _)",
                       out->name);
    if (out->zone && !name_is_valid(out->zone))
        settings_error(state, "--zone: \"%s\" is not a valid name (letters, digits, - and _)",
                       out->zone);
    if (!is_account(out->account))
        settings_error(state, "--account: \"%s\" is not twelve digits", out->account);
    if (!is_region(out->region))
        settings_error(state, "--region: \"%s\" is not a region", out->region);
}

/* Validate a token as far as possible without contacting a manager. */
static void check_token(struct argp_state *state, const char *text)
{
    struct token token;

    if (token_parse(text, &token) != 0)
        settings_error(state, "--token: this is not a token: expected CAIS1-manager-...");
    if (token.role != TOKEN_MANAGER)
        settings_error(state, "--token: this is a worker's token; a manager's is needed");
}

static void check_start_mode(struct argp_state *state, const struct manager_options *out)
{
    if (out->bootstrap && out->join)
        settings_error(state, "--bootstrap and --join cannot be used together");
    if (out->recover && (out->bootstrap || out->join))
        settings_error(
            state,
            "--recover uses the stored state and cannot be combined with --bootstrap or --join");
    if (out->lab_aws_speed && !out->lab_panel)
        settings_error(state, "--lab-aws-speed is only for the managers of a lab");
    if (out->new_authority && !out->bootstrap)
        settings_error(state, "--new-authority requires --bootstrap");
    if (out->token && out->token_file)
        settings_error(state, "--token and --token-file cannot be used together");
    if (out->join && !out->token && !out->token_file)
        settings_error(state, "--join needs a --token or a --token-file");
    if (!out->join && (out->token || out->token_file))
        settings_error(state, "--token requires --join");
    if (out->token)
        check_token(state, out->token);
}

static char *check_https(const struct manager_options *options)
{
    if (options->api_names && !authority_names_are_valid(options->api_names))
        return mem_format(
            "--api-names: \"%s\" is not a comma-separated list of host names and addresses",
            options->api_names);
    if (!options->certificate != !options->certificate_key)
        return mem_string("--api-certificate and --api-key must be given together");
    if (options->certificate && options->api_names)
        return mem_string(
            "--api-names cannot be used with --api-certificate, which has its own names");
    return NULL;
}

static char *check_clients(const struct manager_options *options)
{
    const char *const lists[][2] = {{"http-clients", options->http_clients},
                                    {"metrics-clients", options->metrics_clients},
                                    {"dns-clients", options->dns_clients}};

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        if (!outsider_list_is_valid(lists[i][1]))
            return mem_format("--%s: \"%s\" is not a comma-separated list of addresses and "
                              "networks, such as 10.0.0.53,10.1.0.0/16",
                              lists[i][0], lists[i][1]);
    return NULL;
}

static const char *const encryptions[] = {"none", "disks", "lab", NULL};

static char *check_registry(const struct manager_options *options)
{
    static const char *const modes[] = {"none", "disks", "unverified", NULL};
    const char *name = options->registry_name;

    if ((options->registry_login || options->registry_authority) && !options->registry)
        return mem_string("--registry-login and --registry-authority need a --registry");
    if (options->registry_encryption && !text_in_list(options->registry_encryption, modes))
        return mem_string("--registry-encryption must be none, disks or unverified");
    if (name && (!*name || strpbrk(name, "/@ ?#\"") || !strpbrk(name, ".:")))
        return mem_format(
            "--registry-name: \"%s\" is not HOST or HOST:PORT; without a port the host "
            "must contain a dot, or docker would treat it as a Docker Hub user",
            name);
    return NULL;
}

static char *check_s3(const struct manager_options *options)
{
    if (!options->s3 != !options->s3_keys)
        return mem_string("--s3 and --s3-keys must be given together");
    if (options->s3_authority && !options->s3)
        return mem_string("--s3-authority requires --s3");
    return NULL;
}

static char *check_prometheus(const struct manager_options *options)
{
    if ((options->prometheus_token || options->prometheus_login || options->prometheus_authority) &&
        !options->prometheus)
        return mem_string("--prometheus-token, -login and -authority need a --prometheus");
    if (options->prometheus_token && options->prometheus_login)
        return mem_string("--prometheus-token and --prometheus-login cannot be used together");
    if (options->prometheus && options->metrics_mb == 0)
        return mem_string("--prometheus sends the stored metrics, but --metrics-mb is 0");
    if (!name_is_valid(options->prometheus_job))
        return mem_format("--prometheus-job: \"%s\" is not a valid name (letters, digits, - and _)",
                          options->prometheus_job);
    return NULL;
}

static char *check_acme(const struct manager_options *options)
{
    return mem_string(acme_options_check(&options->acme));
}

static char *check_rds(const struct manager_options *options)
{
    const char *backups = options->rds.backups;
    scope(text_free) char *hidden = backups ? repository_hide(backups) : NULL;

    if (options->rds.encryption && !text_in_list(options->rds.encryption, encryptions))
        return mem_string("--rds-encryption must be none, disks or lab");
    if (options->rds.file_system && !efs_id_is_valid(options->rds.file_system, "fs-"))
        return mem_string("--rds-file-system must be an id such as fs-databases");
    if (options->rds.fallback_file_system &&
        !efs_id_is_valid(options->rds.fallback_file_system, "fs-"))
        return mem_string("--rds-fallback-file-system must be an id such as fs-databases");
    if (backups && repository_problem(backups))
        return mem_format("--rds-backups %s", repository_problem(backups));
    if (backups && !text_starts_with(backups, "sftp:") && !text_equals(hidden, backups))
        return mem_string("--rds-backups must have no credentials: use --rds-backup-secret");
    return NULL;
}

static char *check_task_encryption(const struct manager_options *options)
{
    static const char *const modes[] = {"on", "off", "when-ready", NULL};

    return options->task_encryption && !text_in_list(options->task_encryption, modes)
               ? mem_string("--task-encryption must be on, off or when-ready")
               : NULL;
}

char *manager_options_check_settings(const struct manager_options *options)
{
    static char *(*const checks[])(const struct manager_options *) = {
        check_registry, check_s3,   check_prometheus, check_https,
        check_clients,  check_acme, check_rds,        check_task_encryption};
    char *error = backup_options_plan(&options->backup, NULL);

    for (size_t i = 0; i < sizeof checks / sizeof *checks && !error; i++)
        error = checks[i](options);
    return error;
}

char *manager_options_set(struct manager_options *options, const struct setting *setting,
                          const char *value)
{
    char *error =
        flags_assign(manager_flags, setting->name, value ? value : setting->default_value, options);

    if (!error)
        options->values[setting - setting_catalog] = value;
    return error;
}

bool manager_options_is_set(const struct manager_options *options, const char *name)
{
    return options->values[setting_named(name) - setting_catalog] != NULL;
}

static void check(struct argp_state *state, struct manager_options *out)
{
    settings_refuse(state, manager_options_check_settings(out));
    settings_refuse(state, proxy_options_check(&out->proxy));
    disk_options_check(state, &out->disk);
    check_names(state, out);
    check_start_mode(state, out);
    if (out->capacity_command && !out->capacity_command[strspn(out->capacity_command, " \t")])
        settings_error(state, "--capacity-command is empty: name a program, or omit the flag");
    if (out->election_min_ms > out->election_max_ms)
        settings_error(state,
                       "--election-timeout-min-ms must be at most --election-timeout-max-ms");
    if (!out->election_ms && out->heartbeat_ms * 2 > out->election_max_ms)
        settings_error(state, "--heartbeat-ms must be at most half of --election-timeout-max-ms");
    if (out->election_ms && out->heartbeat_ms * 2 > out->election_ms)
        settings_error(state, "--heartbeat-ms must be at most half of --election-timeout-ms");
}

static bool set_cluster_setting(struct argp_state *state, const struct flag *flag,
                                const char *value)
{
    const struct setting *setting = setting_named(flag->name);
    bool is_on = true;

    /* Managers compare their flags as strings. */
    if (flag->type == FLAG_BOOL && (!value || settings_parse_switch(value, &is_on)))
        value = is_on ? "on" : "off";
    if (setting)
        settings_refuse(state, manager_options_set(state->input, setting, value));
    return setting != NULL;
}

static void refuse_argument(struct argp_state *state, char *text)
{
    argp_error(state,
               "this command runs a manager and takes only flags. Did you mean `cais managers %s`?",
               text);
}

static void on_end(struct argp_state *state)
{
    check(state, state->input);
}

void manager_options_parse(int argc, char **argv, struct manager_options *out)
{
    static const struct syntax syntax = {
        .flags = manager_flags,
        .on_flag = set_cluster_setting,
        .on_argument = refuse_argument,
        .on_end = on_end,
        .doc =
            "Run a manager: it votes in Raft, stores everything and serves the ECS API. Start a "
            "cluster's first manager with --bootstrap and the others with --join; to restart one, "
            "--dir is enough.\vEach flag may also be set by a line `flag = value` in " SETTINGS_FILE
            " or in the file given with --config, or by a variable CAIS_FLAG; flags take "
            "precedence, then variables. Values from `cais settings set` override them all.",
    };

    *out = (struct manager_options){
        .region = "us-east-1",
        .account = "000000000000",
        .commit_delay_ms = CORE_COMMIT_DELAY_MS,
        .election_min_ms = 140,
        .election_max_ms = 3000,
        .probe_port = 4514,
        .heartbeat_ms = 50,
        .max_level = levels_known.highest,
        .audit_mb = AUDIT_MB,
        .metrics_mb = METRICS_MB,
        .logs_mb = LOGS_MB,
    };
    for (size_t i = 0; i < setting_count; i++) {
        const char *error = manager_options_set(out, &setting_catalog[i], NULL);

        must(!error);
    }
    out->arguments = flags_parse_settings(&syntax, SETTINGS_FILE, argc, argv, out);
}

void manager_options_fini(struct manager_options *out)
{
    settings_free(out->arguments);
}
