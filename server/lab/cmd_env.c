/*
 * `cais lab env`: prints the settings that point AWS's tools at a lab, and hide the user's real
 * keys from them.
 */
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/connection/aws_profile.h"
#include "server/cli/no_lab.h"
#include "server/cli/reply.h"
#include "server/lab/clients/client_files.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/system/flags.h"
#include "storage/files/file.h"

#define DUMMY_KEY  "cais"
#define WORD_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

enum { NAMES_MAX = 32, CREDENTIALS_BYTES_MAX = 1 << 20 };

struct names {
    const char *items[NAMES_MAX];
    size_t count;
};

struct invocation {
    const char *dir;
    bool terraform, json, is_provider_3;
    struct names profiles, aliases;
};

static bool consists_of(const char *text, const char *allowed)
{
    return *text && !text[strspn(text, allowed)];
}

/* ---- profiles */

static void add_profile(void *credentials, const char *name)
{
    scope(text_free) char *head = mem_format("[%s]\n", name);

    if (*name && !strstr(buffer_text(credentials), head))
        buffer_append_format(credentials, "%saws_access_key_id = %s\naws_secret_access_key = %s\n",
                             head, DUMMY_KEY, DUMMY_KEY);
}

/* A stack that names a profile bypasses the key in the environment, so each profile gets a
 * namesake with a dummy key. Earlier ones stay, since other shells may use them. */
static int write_credentials(const char *path, const struct names *profiles)
{
    scope(buffer_fini) struct buffer credentials = {0};
    scope(text_free) char *temporary = mem_format("%s.%d", path, (int)getpid());
    int r = file_read(path, CREDENTIALS_BYTES_MAX, &credentials);

    if (r < 0 && r != -ENOENT)
        return r;
    add_profile(&credentials, "default");
    aws_profile_each(add_profile, &credentials);
    for (size_t i = 0; i < profiles->count; i++)
        add_profile(&credentials, profiles->items[i]);
    return file_replace_via(path, temporary, text_bytes(buffer_text(&credentials)), 0600,
                            FILE_NO_SYNC);
}

/* ---- variables */

/* Clients of S3 Control put the account in front of the host, which therefore must be a name. The
 * caller frees the result. */
static char *s3_control_endpoint(const char *endpoint)
{
    return text_starts_with(endpoint, "http://127.0.0.1:")
               ? mem_format("http://localhost%s", strrchr(endpoint, ':'))
               : mem_string(endpoint);
}

/* Only a lab with its own store is checked, so that others never wait for a resolver. */
static void check_s3_control(const char *dir, const char *account)
{
    scope(text_free) char *store = mem_format("%s/s3", dir),
                          *host = mem_format("%s.localhost", account);
    struct addrinfo *found;

    if (access(store, F_OK) < 0)
        return;
    if (getaddrinfo(host, NULL, NULL, &found) == 0)
        freeaddrinfo(found);
    else
        fprintf(stderr,
                "note: for buckets, version 6 of Terraform's AWS provider calls %s, which does not "
                "resolve here. Run it as `HTTP_PROXY=$AWS_ENDPOINT_URL terraform ...`, or give "
                "that name the address 127.0.0.1 in /etc/hosts\n",
                host);
}

/* Return an object with the variables to set, and null for those to unset. */
static json_t *variables_new(const char *dir, const char *endpoint, const char *region,
                             const char *credentials)
{
    scope(text_free) char *s3_control = s3_control_endpoint(endpoint);
    scope(text_free) char *authority = mem_format("%s" CLIENT_AUTHORITY, dir);
    scope(text_free) char *data = client_files_search_path("AWS_DATA_PATH", dir, CLIENT_DATA_DIR);
    scope(text_free) char *path = client_files_search_path("PATH", dir, CLIENT_BIN_DIR);
    const struct {
        const char *name, *value;
    } rows[] = {
        {"AWS_ENDPOINT_URL", endpoint},
        {"AWS_REGION", region},
        {"AWS_DEFAULT_REGION", region},
        {"AWS_ACCESS_KEY_ID", DUMMY_KEY},
        {"AWS_SECRET_ACCESS_KEY", DUMMY_KEY},
        {"AWS_SHARED_CREDENTIALS_FILE", credentials},
        {"AWS_CONFIG_FILE", "/dev/null"},
        {"AWS_EC2_METADATA_DISABLED", "true"},
        {"AWS_ENDPOINT_URL_S3_CONTROL", s3_control},
        {"AWS_CA_BUNDLE", authority},
        {"AWS_DATA_PATH", data},
    };
    /* Prefixes of the variables that lead to other keys or endpoints. */
    static const char *const conflicting[] = {
        "AWS_PROFILE",       "AWS_DEFAULT_PROFILE",
        "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN",
        "AWS_CREDENTIAL_",   "AWS_ROLE_",
        "AWS_WEB_IDENTITY_", "AWS_CONTAINER_",
        "AWS_ENDPOINT_URL_", "AWS_IGNORE_CONFIGURED_",
        "AWS_USE_",
    };
    json_t *variables = json_object();

    for (char **entry = environ; *entry; entry++) {
        scope(text_free) char *name = mem_format("%.*s", (int)strspn(*entry, WORD_CHARS), *entry);

        for (size_t i = 0; i < sizeof conflicting / sizeof *conflicting; i++)
            if (text_starts_with(name, conflicting[i]))
                json_object_set_new(variables, name, json_null());
    }
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        json_object_set_new(variables, rows[i].name, reply_string(rows[i].value));
    if (getenv("PATH")) /* Otherwise the shell has a default, which would be lost. */
        json_object_set_new(variables, "PATH", reply_string(path));
    return variables;
}

static void print_assignment(const char *name, const char *value)
{
    const char *quote = !value || consists_of(value, WORD_CHARS "-.:/") ? "" : "'";

    if (!value) {
        printf("unset %s\n", name);
        return;
    }
    printf("export %s=%s", name, quote);
    for (; *value; value++)
        printf(*value == '\'' ? "'\\%c'" : "%c", *value);
    printf("%s\n", quote);
}

/* Takes ownership of `variables`. */
static void print_variables(json_t *variables, bool as_json)
{
    const char *name;
    json_t *value;

    if (as_json)
        reply_print(variables);
    else
        json_object_foreach(variables, name, value)
            print_assignment(name, json_string_value(value));
    json_decref(variables);
}

/* ---- Terraform's override file */

/* `alias` is NULL for the default provider. */
static void print_provider(const char *endpoint, const char *alias, bool is_provider_3)
{
    /* The names that all providers from 3.74 on accept. */
    static const char *const services[] = {
        "acm",
        "applicationautoscaling",
        "autoscaling",
        "cloudtrail",
        "cloudwatch",
        "cloudwatchevents",
        "cloudwatchlogs",
        "codedeploy",
        "ec2",
        "ecr",
        "ecs",
        "efs",
        "elb",
        "elbv2",
        "fis",
        "iam",
        "kms",
        "rds",
        "route53",
        "s3",
        "secretsmanager",
        "servicediscovery",
        "sns",
        "sqs",
        "ssm",
        "sts",
    };
    scope(text_free) char *s3_control = s3_control_endpoint(endpoint);

    printf("\nprovider \"aws\" {\n");
    if (alias)
        printf("  alias      = \"%s\"\n", alias);
    printf("  profile    = \"\"\n"
           "  access_key = \"" DUMMY_KEY "\"\n"
           "  secret_key = \"" DUMMY_KEY "\"\n"
           "\n  %s = true\n"
           "  endpoints {\n",
           is_provider_3 ? "s3_force_path_style" : "s3_use_path_style");
    for (size_t i = 0; i < sizeof services / sizeof *services; i++)
        printf("    %-22s = \"%s\"\n", services[i], endpoint);
    printf("    %-22s = \"%s\"\n", "s3control", s3_control);
    printf("    # For aws_scheduler_* with provider 4; its early versions refuse the name.\n"
           "    # scheduler = \"%s\"\n"
           "  }\n"
           "}\n",
           endpoint);
}

static void print_override(const char *endpoint, const struct invocation *invocation)
{
    const struct names *aliases = &invocation->aliases;

    printf("terraform {\n  backend \"local\" {}\n}\n");
    print_provider(endpoint, NULL, invocation->is_provider_3);
    for (size_t i = 0; i < aliases->count; i++)
        print_provider(endpoint, aliases->items[i], invocation->is_provider_3);
}

/* ---- the command */

static void add_name(struct names *names, const char *name, struct argp_state *state)
{
    if (!consists_of(name, WORD_CHARS "-.@+/: "))
        argp_error(state, "invalid name: %s", name);
    else if (names->count == NAMES_MAX)
        argp_error(state, "at most %d profiles and %d aliases can be named", NAMES_MAX, NAMES_MAX);
    else
        names->items[names->count++] = name;
}

static void set_profile(struct argp_state *state, const char *name)
{
    add_name(&((struct invocation *)state->input)->profiles, name, state);
}

static void set_alias(struct argp_state *state, const char *name)
{
    add_name(&((struct invocation *)state->input)->aliases, name, state);
}

static void check_flags(struct argp_state *state)
{
    struct invocation *invocation = state->input;

    invocation->terraform |= invocation->is_provider_3;
    if (invocation->terraform && (invocation->json || invocation->profiles.count > 0))
        argp_error(state, "--terraform cannot be combined with --json or --profile");
    if (!invocation->terraform && invocation->aliases.count > 0)
        argp_error(state, "--alias needs --terraform");
}

static int print_settings(const char *program, const char *dir, const struct layout_options *lab,
                          const struct invocation *invocation)
{
    scope(text_free) char *endpoint = mem_format("http://%s:%u", lab->api_host, lab->api_port);
    scope(text_free) char *credentials = mem_format("%s/aws-credentials", dir);
    int r = invocation->terraform ? 0 : write_credentials(credentials, &invocation->profiles);

    if (r < 0)
        return cli_failed(program, "cannot write %s: %s", credentials, strerror(-r));
    r = invocation->terraform ? 0 : client_files_write(dir, lab);
    if (r < 0)
        return cli_failed(program, "cannot write %s/clients: %s", dir, strerror(-r));
    if (invocation->terraform)
        print_override(endpoint, invocation);
    else
        print_variables(variables_new(dir, endpoint, lab->region, credentials), invocation->json);
    check_s3_control(dir, lab->account);
    return EXIT_DONE;
}

int lab_env_main(int argc, char **argv)
{
    static const struct flag flags[] = {
        {"dir", "DIR", "The lab's directory (default as for `cais lab up`)",
         FLAG_FIELD(struct invocation, dir), .letter = 'd'},
        {"profile", "NAME", "Also define this profile, besides those in ~/.aws", .set = set_profile,
         .letter = 'p'},
        {"json", NULL, "Print JSON, with null for variables to unset",
         FLAG_FIELD(struct invocation, json), .letter = 'j'},
        {"terraform", NULL,
         "Print a lab_override.tf instead: local state, a dummy key, and the endpoints, which "
         "providers before version 5 do not read from the environment",
         FLAG_FIELD(struct invocation, terraform), .letter = 't'},
        {"provider-3", NULL, "Like --terraform, for version 3 of the AWS provider",
         FLAG_FIELD(struct invocation, is_provider_3), .letter = '3'},
        {"alias", "NAME", "With --terraform: also override this provider alias", .set = set_alias,
         .letter = 'a'},
        {0},
    };
    static const struct syntax syntax = {
        .flags = flags,
        .on_end = check_flags,
        .doc = "Print the variables that point Terraform, the aws CLI and the SDKs at the lab. "
               "Use it as: eval \"$(cais lab env)\""};
    struct invocation invocation = {0};
    scope(record_free) struct record *record = NULL;
    scope(text_free) char *dir = NULL, *no_lab = NULL;
    int code;

    flags_parse(&syntax, argc, argv, &invocation);
    dir = lab_dir_path(argv[0], invocation.dir);
    if (!dir)
        return EXIT_FAILED;
    if (record_load(dir, &record) == 0) {
        code = print_settings(argv[0], dir, &record->options, &invocation);
    } else {
        no_lab = no_lab_message(dir);
        code = cli_failed(argv[0], "%s", no_lab);
    }
    if (code != EXIT_DONE && !invocation.json)
        puts("false"); /* With no output, `eval ... && terraform apply` would go on, to AWS. */
    return code;
}
