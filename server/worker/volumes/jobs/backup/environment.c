#include "server/worker/volumes/jobs/backup/environment.h"

#include <jansson.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/repository.h"

#define SPACE    " \t\r\n"
#define PASSWORD "RESTIC_PASSWORD"

enum { HIDDEN_MIN_CHARS = 4 }; /* Shorter values would match by accident. */

/* From restic's manual. Not among them are AWS_SHARED_CREDENTIALS_FILE and RCLONE_CONFIG_…, through
 * which a command can be named. */
static const char *const allowed[] = {PASSWORD,
                                      "AWS_ACCESS_KEY_ID",
                                      "AWS_DEFAULT_REGION",
                                      "AWS_PROFILE",
                                      "AWS_SECRET_ACCESS_KEY",
                                      "AWS_SESSION_TOKEN",
                                      "AZURE_ENDPOINT_SUFFIX",
                                      "GOOGLE_ACCESS_TOKEN",
                                      "GOOGLE_APPLICATION_CREDENTIALS",
                                      "GOOGLE_PROJECT_ID",
                                      "RCLONE_BWLIMIT",
                                      "RESTIC_CACERT",
                                      "RESTIC_COMPRESSION",
                                      "RESTIC_KEY_HINT",
                                      "RESTIC_PACK_SIZE",
                                      "RESTIC_READ_CONCURRENCY",
                                      "RESTIC_TLS_CLIENT_CERT",
                                      NULL};
static const char *const allowed_prefixes[] = {
    "AZURE_ACCOUNT_", "B2_ACCOUNT_", "OS_", "RESTIC_AWS_ASSUME_ROLE_", "RESTIC_REST_", "ST_", NULL};

static const char *const inherited[] = {
    "PATH",        "HOME",     "SSH_AUTH_SOCK", "SSL_CERT_FILE", "SSL_CERT_DIR", "HTTP_PROXY",
    "HTTPS_PROXY", "NO_PROXY", "http_proxy",    "https_proxy",   "no_proxy",     "RCLONE_CA_CERT",
    NULL};

void environment_add(struct environment *environment, const char *name, const char *value)
{
    environment->variables =
        mem_resize(environment->variables, environment->count + 2, sizeof(char *));
    environment->variables[environment->count++] = mem_format("%s=%s", name, value);
    environment->variables[environment->count] = NULL;
}

static bool is_name(const char *text)
{
    return !text[strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")];
}

static bool is_allowed(const char *name)
{
    for (const char *const *prefix = allowed_prefixes; *prefix; prefix++)
        if (text_starts_with(name, *prefix))
            return is_name(name);
    return text_in_list(name, allowed);
}

/* A generated password may start with a brace, but a mistyped object must not become one. */
static bool is_object(const char *secret)
{
    secret += strspn(secret, SPACE);
    return *secret == '{' && secret[1 + strspn(secret + 1, SPACE)] == '"';
}

static char *add_object(struct environment *environment, const char *secret)
{
    json_auto_t *object = json_loads(secret, JSON_REJECT_DUPLICATES, NULL);
    const char *name;
    json_t *value;

    if (!object)
        return mem_string("the secret starts like a JSON object, but is not a valid one");
    json_object_foreach(object, name, value)
    {
        if (!is_allowed(name))
            return mem_format("the secret must not set %.64s: it may only have restic's variables "
                              "for credentials, such as " PASSWORD " and AWS_ACCESS_KEY_ID",
                              is_name(name) ? name : "a name that is not in capitals");
        if (!json_is_string(value))
            return mem_format("%.64s in the secret must be a string", name);
        environment_add(environment, name, json_string_value(value));
    }
    if (json_string_length(json_object_get(object, PASSWORD)) == 0)
        return mem_string("the secret is a JSON object, and must have " PASSWORD);
    return NULL;
}

char *environment_init(struct environment *environment, const char *repository, const char *secret,
                       const char *temporary_dir)
{
    char *problem = NULL;

    *environment = (struct environment){0};
    if (!*secret)
        return mem_string("the secret is empty, or was deleted");
    if (is_object(secret))
        problem = add_object(environment, secret);
    else
        environment_add(environment, PASSWORD, secret);
    environment->secret_count = environment->count;
    environment_add(environment, "RESTIC_REPOSITORY", repository);
    environment_add(environment, "TMPDIR", temporary_dir);
    for (const char *const *name = inherited; *name; name++) {
        const char *value = getenv(*name);

        if (value)
            environment_add(environment, *name, value);
    }
    return problem;
}

void environment_fini(struct environment *environment)
{
    for (size_t i = 0; i < environment->count; i++)
        free(environment->variables[i]);
    free(environment->variables);
    *environment = (struct environment){0};
}

/* Return the length of the longest value from the secret that `text` starts with, or 0. */
static size_t secret_at(const struct environment *environment, const char *text)
{
    size_t longest = 0;

    for (size_t i = 0; i < environment->secret_count; i++) {
        const char *value = strchrnul(environment->variables[i], '=') + 1;
        size_t len = strlen(value);

        if (len >= HIDDEN_MIN_CHARS && len > longest && text_starts_with(text, value))
            longest = len;
    }
    return longest;
}

char *environment_hide(const struct environment *environment, const char *text)
{
    scope(buffer_fini) struct buffer hidden = {0};

    while (*text) {
        size_t len = secret_at(environment, text);

        if (len > 0)
            buffer_append_text(&hidden, REPOSITORY_HIDDEN);
        else
            buffer_append(&hidden, text, 1);
        text += len > 0 ? len : 1;
    }
    return repository_hide(buffer_text(&hidden));
}
