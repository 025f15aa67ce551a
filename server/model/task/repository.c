#include "server/model/task/repository.h"

#include <inttypes.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

bool repository_is_vault(const char *location)
{
    return location && (text_equals(location, VAULT_LOCATION) ||
                        text_starts_with(location, VAULT_LOCATION "/"));
}

char *repository_derive(const char *key, const char *purpose)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char digits[2 * sizeof digest + 1];

    mem_must_have(HMAC(EVP_sha256(), key, (int)strlen(key), (const uint8_t *)purpose,
                       strlen(purpose), digest, NULL));
    return mem_string(hex_put(digest, sizeof digest, digits));
}

char *repository_vault_login(uint64_t job_id, const char *repository_password)
{
    scope(text_free) char *user = mem_format("%" PRIu64, job_id);
    scope(text_free) char *password = repository_derive(repository_password, user);

    return mem_format("%s:%s", user, password);
}

/* [USER@]HOST:PATH, or //[USER@]HOST[:PORT]/PATH. */
static bool is_plain_login(const char *rest)
{
    bool is_url = text_starts_with(rest, "//");
    const char *login = is_url ? rest + 2 : rest;
    size_t len = strspn(login, is_url ? NAME_CHARS "@:[]" : NAME_CHARS "@");

    return len > 0 && login[len] == (is_url ? '/' : ':') && *login != '-' &&
           !memmem(login, len, "@-", 2) && !memmem(login, len, "[-", 2);
}

/* REMOTE:PATH, without the parameters of a connection string. */
static bool is_plain_remote(const char *rest)
{
    size_t len = strspn(rest, NAME_CHARS);

    return len > 0 && rest[len] == ':' && *rest != '-';
}

const char *repository_problem(const char *location)
{
    for (const char *at = location; *at; at++)
        if ((unsigned char)*at < ' ' || *at == '\177')
            return "must not contain control characters";
    if (*location != '/' && (*location == '-' || !strchr(location, ':')))
        return "must be an absolute path, or a restic repository with a prefix such as s3: or "
               "sftp:";
    if (text_starts_with(location, "local:") && location[strlen("local:")] != '/')
        return "must have an absolute path after local:";
    if (text_starts_with(location, "sftp:") && !is_plain_login(location + strlen("sftp:")))
        return "must have the form sftp:USER@HOST:PATH or sftp://USER@HOST:PORT/PATH";
    if (text_starts_with(location, "rclone:") && !is_plain_remote(location + strlen("rclone:")))
        return "must have the form rclone:REMOTE:PATH, with a remote from the workers' rclone.conf";
    return NULL;
}

/* Hide what is between "://" and the line's last '@', since a password may contain anything. */
static void hide_user_info(const char *rest, struct buffer *out)
{
    for (const char *start; (start = url_after_scheme(rest));) {
        const char *at = memrchr(start, '@', strcspn(start, "\n"));

        buffer_append(out, rest, (size_t)(start - rest));
        buffer_append_text(out, at ? REPOSITORY_HIDDEN : "");
        rest = at ? at : start;
    }
    buffer_append_text(out, rest);
}

/* Hide the rest of the line from the first '?' in a URL. */
static char *hide_parameters(const char *text)
{
    const char *from = url_after_scheme(text);
    const char *end = from ? strchrnul(from, '\n') : NULL;
    const char *at = from ? memchr(from, '?', (size_t)(end - from)) : NULL;

    return at ? mem_format("%.*s" REPOSITORY_HIDDEN "%s", (int)(at + 1 - text), text, end)
              : mem_string(text);
}

char *repository_hide(const char *text)
{
    scope(buffer_fini) struct buffer hidden = {0};

    hide_user_info(text, &hidden);
    return hide_parameters(buffer_text(&hidden));
}
