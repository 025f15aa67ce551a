#include "server/manager/manager_options.h"

#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/base/mem.h"
#include "proto/level/level.h"
#include "proto/limits/consensus.h"
#include "server/base/option_fields.h"
#include "server/base/settings.h"
#include "server/manager/core/core.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/join_token.h"

enum {
    OPT_API_PORT = 256,
    OPT_RPC_PORT,
    OPT_PEER_PORT,
    OPT_DNS_PORT,
    OPT_ADVERTISE,
    OPT_BOOTSTRAP,
    OPT_NEW_AUTHORITY,
    OPT_JOIN,
    OPT_TOKEN,
    OPT_TOKEN_FILE,
    OPT_RECOVER,
    OPT_ANY_KEY,
    OPT_FAULT_INJECTION,
    OPT_LAB_PANEL,
    OPT_HTTPS_ONLY,
    OPT_API_NAMES,
    OPT_API_CERTIFICATE,
    OPT_API_KEY,
    OPT_REGISTRY,
    OPT_REGISTRY_LOGIN,
    OPT_REGISTRY_AUTHORITY,
    OPT_REGISTRY_NAME,
    OPT_S3,
    OPT_S3_KEYS,
    OPT_S3_AUTHORITY,
    OPT_NOTIFY,
    OPT_NOTIFY_URL,
    OPT_SMTP,
    OPT_SMTP_LOGIN,
    OPT_SMTP_FROM,
    OPT_PROMETHEUS,
    OPT_PROMETHEUS_TOKEN,
    OPT_PROMETHEUS_LOGIN,
    OPT_PROMETHEUS_AUTHORITY,
    OPT_PROMETHEUS_JOB,
    OPT_BACKUP_SCHEDULE,
    OPT_BACKUP_KEEP,
    OPT_BACKUP_DIR,
    OPT_BACKUP_KEY,
    OPT_BACKUP_COPY,
    OPT_BACKUP_RCLONE_CONFIG,
    OPT_BACKUP_COPY_TIMEOUT,
    OPT_REGION,
    OPT_ACCOUNT,
    OPT_VOTERS,
    OPT_MAX_LEVEL,
    OPT_MAP,
    OPT_AUDIT,
    OPT_METRICS,
    OPT_METRICS_EVERY,
    OPT_LOGS,
    OPT_ELECTION,
    OPT_HEARTBEAT,
    OPT_WORKER_LOST,
    OPT_HEALTHY_AFTER,
    OPT_COMMIT_DELAY,
    OPT_SCALE_OUT_AFTER,
    OPT_SCALE_IN_AFTER,
    OPT_EXPERIMENT_LIMIT,
    OPT_CAPACITY_COMMAND,
    OPT_CAPACITY_TIMEOUT,
    OPT_CAPACITY_IN_AFTER,
    OPT_MANAGER_LOST,
    OPT_CERTIFICATE_LIFE,
};

/* Less cannot hold a new manager's state; more than a process can map. */
enum { MAP_MB_MIN = 16, MAP_MB_MAX = 64 << 20 };
enum { AUDIT_MB = 64, AUDIT_MB_MAX = 1 << 20 };
enum { METRICS_MB = 1024, METRICS_MB_MAX = 1 << 20, METRICS_EVERY_MS = 60000 };
enum { LOGS_MB = 4096, LOGS_MB_MAX = 64 << 20 };

const struct argp_option manager_flags[] = {
    SETTINGS_OPTION,
    {"dir", 'd', "DIR", 0, "where this manager keeps its state (made if absent)", 0},
    {"name", 'n', "NAME", 0, "its name in the cluster; needed once, to come to be", 0},
    {"zone", 'z', "ZONE", 0, "its availability zone; likewise", 0},
    {"bootstrap", OPT_BOOTSTRAP, NULL, 0,
     "begin a new cluster, of this manager alone; ignored if DIR holds a state", 0},
    {"new-authority", OPT_NEW_AUTHORITY, NULL, 0,
     "with --bootstrap of a restored backup: trust nobody who may have read it", 0},
    {"join", OPT_JOIN, "HOST[:PORT]", 0,
     "join the cluster of this manager, by its peer port [4512]; ignored likewise", 0},
    {"token", OPT_TOKEN, "TOKEN", 0, "to join with", 0},
    {"token-file", OPT_TOKEN_FILE, "FILE", 0, "the same, in a file; waited for if absent", 0},
    {"recover", OPT_RECOVER, NULL, 0,
     "the majority is lost for good: go on alone, as a cluster of this manager only; what only the "
     "lost ones had is lost",
     0},
    DISK_OPTIONS,
    {"bind", 'b', "HOST", 0, "address to listen on and to dial from [127.0.0.1]", 0},
    {"advertise", OPT_ADVERTISE, "HOST", 0, "where others reach it [as --bind]", 0},
    {"api-port", OPT_API_PORT, "PORT", 0, "ECS API [4510]", 0},
    {"rpc-port", OPT_RPC_PORT, "PORT", 0, "worker RPC [4511]", 0},
    {"peer-port", OPT_PEER_PORT, "PORT", 0, "managers among themselves [4512]", 0},
    {"dns-port", OPT_DNS_PORT, "PORT", 0,
     "who asks by DNS where tasks are [4513, or the API's port and 3]; 0: nobody may", 0},
    {"any-key", OPT_ANY_KEY, NULL, 0,
     "let everybody in who reaches the API, whatever key he signs with: for laboratories", 0},
    {"fault-injection", OPT_FAULT_INJECTION, NULL, 0,
     "let experiments that cut the power of its zone silence this manager for a time", 0},
    {"lab-panel", OPT_LAB_PANEL, "URL", 0,
     "where the console finds the buttons of a laboratory; `cais lab up` sets it", 0},
    {"https-only", OPT_HTTPS_ONLY, NULL, 0,
     "take requests of the API over HTTPS alone, but those to a loopback address", 0},
    {"api-names", OPT_API_NAMES, "NAME,...", 0,
     "host names and addresses that clients reach the API by, for its certificate: those of a load "
     "balancer, for one; besides --advertise and localhost",
     0},
    {"api-certificate", OPT_API_CERTIFICATE, "FILE", 0,
     "show this one, PEM, with its chain [one of the cluster's authority]", 0},
    {"api-key", OPT_API_KEY, "FILE", 0, "its key, PEM; both files may be replaced at any time", 0},
    {"registry", OPT_REGISTRY, "URL", 0,
     "a registry of images, such as http://10.0.0.7:5000: pushes and pulls at the API's port go on "
     "to it, as far as policies allow them [images are not served]",
     0},
    {"registry-login", OPT_REGISTRY_LOGIN, "FILE", 0,
     "with --registry: USER:PASSWORD for it, in a file for its owner alone [none]", 0},
    {"registry-authority", OPT_REGISTRY_AUTHORITY, "FILE", 0,
     "with --registry https://...: PEM, the certificates by which to know it [those of this "
     "machine]",
     0},
    {"registry-name", OPT_REGISTRY_NAME, "HOST[:PORT]", 0,
     "where clients reach the API for images, the same at all managers: repositories' URIs begin "
     "so "
     "[ACCOUNT.dkr.ecr.REGION.amazonaws.com]",
     0},
    {"s3", OPT_S3, "URL", 0,
     "a store that speaks S3, such as http://10.0.0.7:8333: requests for S3 go on to it, as far as "
     "policies allow them [S3 is not served]",
     0},
    {"s3-keys", OPT_S3_KEYS, "FILE", 0,
     "with --s3: the store's access key, as ~/.aws/credentials has it", 0},
    {"s3-authority", OPT_S3_AUTHORITY, "FILE", 0,
     "with --s3 https://...: PEM, the certificates by which to know it [those of this machine]", 0},
    {"notify", OPT_NOTIFY, "HOST,...", 0,
     "hosts and networks that topics may send to, such as hooks.example.com:443 or 10.0.0.0/8; "
     "*: any but this machine and its link [none]",
     0},
    {"notify-url", OPT_NOTIFY_URL, "URL", 0,
     "where receivers reach the API, for the links in what they are sent "
     "[http://ADVERTISE:API-PORT]",
     0},
    {"smtp", OPT_SMTP, "URL", 0,
     "the server that takes mails of topics, such as smtp://10.0.0.7:25 or smtps://mail.example "
     "[mails are not sent]",
     0},
    {"smtp-login", OPT_SMTP_LOGIN, "FILE", 0,
     "with --smtp: USER:PASSWORD for it, in a file for its owner alone [none]", 0},
    {"smtp-from", OPT_SMTP_FROM, "ADDRESS", 0, "the mails' sender [cais@localhost]", 0},
    {"prometheus", OPT_PROMETHEUS, "URL", 0,
     "where the leader sends all metrics by remote write, such as "
     "http://10.0.0.7:9090/api/v1/write [nowhere]",
     0},
    {"prometheus-token", OPT_PROMETHEUS_TOKEN, "FILE", 0,
     "with --prometheus: a bearer token for it, in a file [none]", 0},
    {"prometheus-login", OPT_PROMETHEUS_LOGIN, "FILE", 0, "or USER:PASSWORD, in a file [none]", 0},
    {"prometheus-authority", OPT_PROMETHEUS_AUTHORITY, "FILE", 0,
     "with --prometheus https://...: PEM, the certificates by which to know it [those of this "
     "machine]",
     0},
    {"prometheus-job", OPT_PROMETHEUS_JOB, "NAME", 0, "the label job of all series [cais]", 0},
    {"backup-schedule", OPT_BACKUP_SCHEDULE, "WHEN", 0,
     "when the leader makes a backup, in UTC: a time such as 6h, rate(1 day), cron(30 2 * * ? *), "
     "or off [12h]",
     0},
    {"backup-keep", OPT_BACKUP_KEEP, "N", 0,
     "how many backups this manager keeps, and how many copies [5]", 0},
    {"backup-dir", OPT_BACKUP_DIR, "DIR", 0,
     "where it keeps them, on a disk of this machine [backups, in --dir]", 0},
    {"backup-key", OPT_BACKUP_KEY, "FILE", 0,
     "encipher them by the key or passphrase in this file [by the disk key, if there is one]", 0},
    {"backup-copy", OPT_BACKUP_COPY, "TARGET", 0,
     "copy each backup to a directory, such as /mnt/nas/cais, or to a remote of rclone's (SSH, S3 "
     "and others), as NAME:PATH [nowhere]",
     0},
    {"backup-rclone-config", OPT_BACKUP_RCLONE_CONFIG, "FILE", 0,
     "rclone's configuration, which describes that remote [rclone's default]", 0},
    {"backup-copy-timeout", OPT_BACKUP_COPY_TIMEOUT, "TIME", 0,
     "each step of a copy is given up after this time [15m]", 0},
    {"region", OPT_REGION, "REGION", 0, "of the ARNs; fixed by --bootstrap [us-east-1]", 0},
    {"account", OPT_ACCOUNT, "DIGITS", 0, "of the ARNs, likewise [000000000000]", 0},
    {"voters", OPT_VOTERS, "N", 0, "managers that vote, if there are as many; others stand by [3]",
     0},
    {"max-level", OPT_MAX_LEVEL, "N", 0,
     "keep the cluster at this level, so that an older version of cais can take it up again "
     "[as high as all managers know]",
     0},
    {"map-mb", OPT_MAP, "N", 0,
     "the most that its state may take, in MiB; writes are refused beyond it [no limit]", 0},
    {"audit-mb", OPT_AUDIT, "N", 0,
     "the most that its part of the audit trail takes, in MiB: then the oldest records go; 0: it "
     "records no calls [64]",
     0},
    {"metrics-mb", OPT_METRICS, "N", 0,
     "the most that the metrics which it keeps take, in MiB: then the oldest go; 0: it keeps none "
     "[1024]",
     0},
    {"metrics-every-ms", OPT_METRICS_EVERY, "MS", 0,
     "between two points of what is measured of tasks and load balancers [60000]", 0},
    {"logs-mb", OPT_LOGS, "N", 0,
     "the most that log lines take, in MiB: then the oldest go; 0: it keeps none [4096]", 0},
    {"election-timeout-ms", OPT_ELECTION, "MS", 0,
     "a follower without a leader campaigns after this to twice this [300]", 0},
    {"heartbeat-ms", OPT_HEARTBEAT, "MS", 0, "between a leader's signs of life [50]", 0},
    {"worker-lost-ms", OPT_WORKER_LOST, "MS", 0,
     "silence after which a worker's tasks are replaced [3000]", 0},
    {"test-commit-delay-ms", OPT_COMMIT_DELAY, "MS", OPTION_HIDDEN,
     "for tests: how long deferred tables may wait for their commit", 0},
    {"healthy-after-ms", OPT_HEALTHY_AFTER, "MS", 0,
     "a task without health checks counts as healthy when it has been RUNNING so long [40000]", 0},
    {"scale-out-after-ms", OPT_SCALE_OUT_AFTER, "MS", 0,
     "a service is scaled out when its load has been above a policy's target for so long [30000]",
     0},
    {"scale-in-after-ms", OPT_SCALE_IN_AFTER, "MS", 0,
     "and in when it has been below nine tenths of it for so long [300000]", 0},
    {"experiment-limit", OPT_EXPERIMENT_LIMIT, "PERCENT", 0,
     "the share of all tasks, and of all workers, that experiments of the Fault Injection Service "
     "may hit at once; a service may be hit whole; 0: none [50]",
     0},
    {"capacity-command", OPT_CAPACITY_COMMAND, "COMMAND", 0,
     "adds and removes machines for capacity providers with managed scaling; it gets the arguments "
     "`grow CLUSTER POOL COUNT` or `remove CLUSTER POOL WORKER` [none]",
     0},
    {"capacity-timeout-ms", OPT_CAPACITY_TIMEOUT, "MS", 0,
     "that command is killed after this time [120000]", 0},
    {"capacity-in-after-ms", OPT_CAPACITY_IN_AFTER, "MS", 0,
     "machines are removed when their pool has been too large for so long [900000]", 0},
    {"manager-lost-ms", OPT_MANAGER_LOST, "MS", 0,
     "silence after which a stand-by votes in a manager's place [10000]", 0},
    {"certificate-life", OPT_CERTIFICATE_LIFE, "TIME", 0,
     "of the certificates it signs as the leader; each is renewed at 50 to 80 % of it [90d]", 0},
    {0},
};

#define FIELD(member) offsetof(struct manager_options, member)

/* levels_known is no constant, and the DNS server's port 0 has a meaning: these are set below. */
static const struct option_field fields[] = {
    {'d', OPTION_TEXT, FIELD(dir), 0, 0},
    {'n', OPTION_TEXT, FIELD(name), 0, 0},
    {'z', OPTION_TEXT, FIELD(zone), 0, 0},
    {'b', OPTION_TEXT, FIELD(bind), 0, 0},
    {OPT_ADVERTISE, OPTION_TEXT, FIELD(advertise), 0, 0},
    {OPT_BOOTSTRAP, OPTION_SWITCH, FIELD(bootstrap), 0, 0},
    {OPT_NEW_AUTHORITY, OPTION_SWITCH, FIELD(new_authority), 0, 0},
    {OPT_JOIN, OPTION_TEXT, FIELD(join), 0, 0},
    {OPT_TOKEN, OPTION_TEXT, FIELD(token), 0, 0},
    {OPT_TOKEN_FILE, OPTION_TEXT, FIELD(token_file), 0, 0},
    {OPT_RECOVER, OPTION_SWITCH, FIELD(recover), 0, 0},
    {OPT_ANY_KEY, OPTION_SWITCH, FIELD(any_key), 0, 0},
    {OPT_FAULT_INJECTION, OPTION_SWITCH, FIELD(fault_injection), 0, 0},
    {OPT_LAB_PANEL, OPTION_TEXT, FIELD(lab_panel), 0, 0},
    {OPT_HTTPS_ONLY, OPTION_SWITCH, FIELD(https_only), 0, 0},
    {OPT_API_NAMES, OPTION_TEXT, FIELD(api_names), 0, 0},
    {OPT_API_CERTIFICATE, OPTION_TEXT, FIELD(certificate), 0, 0},
    {OPT_API_KEY, OPTION_TEXT, FIELD(certificate_key), 0, 0},
    {OPT_REGISTRY, OPTION_TEXT, FIELD(registry), 0, 0},
    {OPT_REGISTRY_LOGIN, OPTION_TEXT, FIELD(registry_login), 0, 0},
    {OPT_REGISTRY_AUTHORITY, OPTION_TEXT, FIELD(registry_authority), 0, 0},
    {OPT_REGISTRY_NAME, OPTION_TEXT, FIELD(registry_name), 0, 0},
    {OPT_S3, OPTION_TEXT, FIELD(s3), 0, 0},
    {OPT_S3_KEYS, OPTION_TEXT, FIELD(s3_keys), 0, 0},
    {OPT_S3_AUTHORITY, OPTION_TEXT, FIELD(s3_authority), 0, 0},
    {OPT_NOTIFY, OPTION_TEXT, FIELD(notify), 0, 0},
    {OPT_NOTIFY_URL, OPTION_TEXT, FIELD(notify_url), 0, 0},
    {OPT_SMTP, OPTION_TEXT, FIELD(smtp), 0, 0},
    {OPT_SMTP_LOGIN, OPTION_TEXT, FIELD(smtp_login), 0, 0},
    {OPT_SMTP_FROM, OPTION_TEXT, FIELD(smtp_from), 0, 0},
    {OPT_PROMETHEUS, OPTION_TEXT, FIELD(prometheus), 0, 0},
    {OPT_PROMETHEUS_TOKEN, OPTION_TEXT, FIELD(prometheus_token), 0, 0},
    {OPT_PROMETHEUS_LOGIN, OPTION_TEXT, FIELD(prometheus_login), 0, 0},
    {OPT_PROMETHEUS_AUTHORITY, OPTION_TEXT, FIELD(prometheus_authority), 0, 0},
    {OPT_PROMETHEUS_JOB, OPTION_TEXT, FIELD(prometheus_job), 0, 0},
    {OPT_BACKUP_SCHEDULE, OPTION_TEXT, FIELD(backup.schedule), 0, 0},
    {OPT_BACKUP_KEEP, OPTION_NUMBER, FIELD(backup.keep), 1, BACKUP_KEEP_MOST},
    {OPT_BACKUP_DIR, OPTION_TEXT, FIELD(backup.dir), 0, 0},
    {OPT_BACKUP_KEY, OPTION_TEXT, FIELD(backup.key), 0, 0},
    {OPT_BACKUP_COPY, OPTION_TEXT, FIELD(backup.copy), 0, 0},
    {OPT_BACKUP_RCLONE_CONFIG, OPTION_TEXT, FIELD(backup.rclone_config), 0, 0},
    {OPT_BACKUP_COPY_TIMEOUT, OPTION_DURATION, FIELD(backup.copy_timeout_s), 1, 86400},
    {OPT_REGION, OPTION_TEXT, FIELD(region), 0, 0},
    {OPT_ACCOUNT, OPTION_TEXT, FIELD(account), 0, 0},
    {OPT_API_PORT, OPTION_PORT, FIELD(api_port), 0, 0},
    {OPT_RPC_PORT, OPTION_PORT, FIELD(rpc_port), 0, 0},
    {OPT_PEER_PORT, OPTION_PORT, FIELD(peer_port), 0, 0},
    {OPT_VOTERS, OPTION_NUMBER, FIELD(voters), 1, LIMIT_MANAGERS},
    {OPT_MAP, OPTION_NUMBER, FIELD(map_mb), MAP_MB_MIN, MAP_MB_MAX},
    {OPT_AUDIT, OPTION_NUMBER, FIELD(audit_mb), 0, AUDIT_MB_MAX},
    {OPT_METRICS, OPTION_NUMBER, FIELD(metrics_mb), 0, METRICS_MB_MAX},
    {OPT_METRICS_EVERY, OPTION_NUMBER, FIELD(metrics_every_ms), 1000, METRICS_EVERY_MS},
    {OPT_LOGS, OPTION_NUMBER, FIELD(logs_mb), 0, LOGS_MB_MAX},
    {OPT_ELECTION, OPTION_NUMBER, FIELD(election_ms), 50, 60000},
    {OPT_HEARTBEAT, OPTION_NUMBER, FIELD(heartbeat_ms), 5, 10000},
    {OPT_WORKER_LOST, OPTION_NUMBER, FIELD(worker_lost_ms), 1000, 3600000},
    {OPT_COMMIT_DELAY, OPTION_NUMBER, FIELD(commit_delay_ms), 0, 1000},
    {OPT_HEALTHY_AFTER, OPTION_NUMBER, FIELD(healthy_after_ms), 0, 3600000},
    {OPT_SCALE_OUT_AFTER, OPTION_NUMBER, FIELD(scale_out_after_ms), 1000, 3600000},
    {OPT_EXPERIMENT_LIMIT, OPTION_NUMBER, FIELD(experiment_limit), 0, 100},
    {OPT_SCALE_IN_AFTER, OPTION_NUMBER, FIELD(scale_in_after_ms), 1000, 86400000},
    {OPT_CAPACITY_COMMAND, OPTION_TEXT, FIELD(capacity_command), 0, 0},
    {OPT_CAPACITY_TIMEOUT, OPTION_NUMBER, FIELD(capacity_timeout_ms), 100, 3600000},
    {OPT_CAPACITY_IN_AFTER, OPTION_NUMBER, FIELD(capacity_in_after_ms), 1000, 86400000},
    {OPT_MANAGER_LOST, OPTION_NUMBER, FIELD(manager_lost_ms), 1000, 86400000},
    {OPT_CERTIFICATE_LIFE, OPTION_DURATION, FIELD(certificate_life_s), AUTHORITY_LIFE_LEAST_S,
     AUTHORITY_LIFE_MOST_S},
    DISK_OPTION_FIELDS(FIELD(disk)),
    {0},
};

static int parse_option(int key, char *arg, struct argp_state *state)
{
    struct manager_options *out = state->input;

    switch (key) {
    case SETTINGS_KEY:
        return 0;
    case OPT_DNS_PORT:
        out->dns_port = settings_number(state, "dns-port", arg, 0, 65535);
        out->dns_port = out->dns_port ? out->dns_port : MANAGER_DNS_NONE;
        return 0;
    case OPT_MAX_LEVEL:
        out->max_level =
            settings_number(state, "max-level", arg, levels_known.lowest, levels_known.highest);
        return 0;
    default:
        return option_fields_set(state, manager_flags, fields, key, arg);
    }
}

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
        settings_error(state, "--name: \"%s\" is not a name (letters, digits, - and _)", out->name);
    if (out->zone && !name_is_valid(out->zone))
        settings_error(state, "--zone: \"%s\" is not a name (letters, digits, - and _)", out->zone);
    if (!is_account(out->account))
        settings_error(state, "--account: \"%s\" is not twelve digits", out->account);
    if (!is_region(out->region))
        settings_error(state, "--region: \"%s\" is not a region", out->region);
}

/* Check a token as far as possible without asking a manager. */
static void check_token(struct argp_state *state, const char *text)
{
    struct token token;

    if (token_parse(text, &token) != 0)
        settings_error(state, "--token: this is not a token: CAIS1-manager-... is needed");
    if (token.role != TOKEN_MANAGER)
        settings_error(state, "--token: this is a worker's token; a manager's is needed");
}

static void check_beginning(struct argp_state *state, const struct manager_options *out)
{
    if (out->bootstrap && out->join)
        settings_error(state,
                       "--bootstrap begins a cluster and --join joins one: it cannot be both");
    if (out->recover && (out->bootstrap || out->join))
        settings_error(state,
                       "--recover goes on from what is stored: without --bootstrap and --join");
    if (out->new_authority && !out->bootstrap)
        settings_error(state, "--new-authority is of use with --bootstrap only");
    if (out->token && out->token_file)
        settings_error(state, "--token and --token-file: one of them is enough");
    if (out->join && !out->token && !out->token_file)
        settings_error(state, "--join needs a --token or a --token-file");
    if (!out->join && (out->token || out->token_file))
        settings_error(state, "--token is of use with --join only");
    if (out->token)
        check_token(state, out->token);
}

static void check_https(struct argp_state *state, const struct manager_options *out)
{
    if (out->api_names && !authority_names_are_valid(out->api_names))
        settings_error(state, "--api-names: \"%s\" is not host names and addresses between commas",
                       out->api_names);
    if (!out->certificate != !out->certificate_key)
        settings_error(state, "--api-certificate and --api-key go together");
    if (out->certificate && out->api_names)
        settings_error(state, "--api-names is of no use with --api-certificate, which has its own");
}

static void check_registry(struct argp_state *state, const struct manager_options *out)
{
    const char *name = out->registry_name;

    if ((out->registry_login || out->registry_authority) && !out->registry)
        settings_error(state, "--registry-login and --registry-authority need a --registry");
    if (name && (!*name || strpbrk(name, "/@ ?#\"") || !strpbrk(name, ".:")))
        settings_error(state,
                       "--registry-name: \"%s\" is not HOST or HOST:PORT; without a port the host "
                       "has a dot in it, or else docker would take it for a user of Docker Hub",
                       name);
}

static void check_s3(struct argp_state *state, const struct manager_options *out)
{
    if (!out->s3 != !out->s3_keys)
        settings_error(state, "--s3 and --s3-keys go together");
    if (out->s3_authority && !out->s3)
        settings_error(state, "--s3-authority is of use with --s3 only");
}

static void check_prometheus(struct argp_state *state, const struct manager_options *out)
{
    if ((out->prometheus_token || out->prometheus_login || out->prometheus_authority) &&
        !out->prometheus)
        settings_error(state, "--prometheus-token, -login and -authority need a --prometheus");
    if (out->prometheus_token && out->prometheus_login)
        settings_error(state, "--prometheus-token and --prometheus-login: one of them is enough");
    if (out->prometheus && out->metrics_mb == 0)
        settings_error(state, "--prometheus sends the metrics that are kept: --metrics-mb is 0");
    if (!name_is_valid(out->prometheus_job))
        settings_error(state, "--prometheus-job: \"%s\" is not a name (letters, digits, - and _)",
                       out->prometheus_job);
}

static void check_backups(struct argp_state *state, const struct manager_options *out)
{
    scope(text_free) char *problem = backup_options_plan(&out->backup, NULL);

    if (problem)
        settings_error(state, "%s", problem);
}

static void check(struct argp_state *state, struct manager_options *out)
{
    check_registry(state, out);
    disk_options_check(state, &out->disk);
    check_s3(state, out);
    check_prometheus(state, out);
    check_backups(state, out);
    check_names(state, out);
    check_https(state, out);
    check_beginning(state, out);
    if (out->capacity_command && !out->capacity_command[strspn(out->capacity_command, " \t")])
        settings_error(state, "--capacity-command is empty: name a program, or leave it out");
    if (out->heartbeat_ms * 2 > out->election_ms)
        settings_error(state, "--heartbeat-ms must be at most half of --election-timeout-ms");
}

static int parse(int key, char *arg, struct argp_state *state)
{
    if (key == ARGP_KEY_ARG)
        argp_error(state, "this runs a manager, and takes flags only. Is `cais managers %s` meant?",
                   arg);
    if (key == ARGP_KEY_END) {
        check(state, state->input);
        return 0;
    }
    return parse_option(key, arg, state);
}

void manager_options_parse(int argc, char **argv, struct manager_options *out)
{
    static const struct argp argp = {
        .options = manager_flags,
        .parser = parse,
        .doc =
            "Run a manager: it votes in Raft, stores everything and serves the ECS API. The first "
            "one of a cluster is begun with --bootstrap, every other one with --join; to start "
            "one again --dir is enough.\v"
            "Each flag may also be a line `flag = value` of " SETTINGS_FILE
            " or of the file that --config names, or a variable CAIS_FLAG; flags win, then "
            "variables.",
    };

    *out = (struct manager_options){
        .region = "us-east-1",
        .account = "000000000000",
        .commit_delay_ms = CORE_COMMIT_DELAY_MS,
        .election_ms = 300,
        .heartbeat_ms = 50,
        .worker_lost_ms = 3000,
        .healthy_after_ms = 40000,
        .scale_out_after_ms = 30000,
        .scale_in_after_ms = 300000,
        .experiment_limit = 50,
        .capacity_timeout_ms = 120000,
        .capacity_in_after_ms = 900000,
        .manager_lost_ms = 10000,
        .voters = 3,
        .max_level = levels_known.highest,
        .audit_mb = AUDIT_MB,
        .metrics_mb = METRICS_MB,
        .metrics_every_ms = METRICS_EVERY_MS,
        .prometheus_job = "cais",
        .backup = {.schedule = "12h", .keep = 5, .copy_timeout_s = 900},
        .logs_mb = LOGS_MB,
        .certificate_life_s = AUTHORITY_LIFE_S,
    };
    argp_err_exit_status = 2;
    if (settings_arguments(manager_flags, SETTINGS_FILE, argc, argv, &argc, &out->arguments) < 0)
        exit(2);
    argv = out->arguments;
    if (argp_parse(&argp, argc, argv, 0, NULL, out) != 0) {
        fprintf(stderr, "cais manager: out of memory\n"); /* argp reports all else itself. */
        exit(EXIT_FAILURE);
    }
}

void manager_options_fini(struct manager_options *out)
{
    settings_free(out->arguments);
}
