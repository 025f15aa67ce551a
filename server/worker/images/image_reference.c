#include "server/worker/images/image_reference.h"

#include <string.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"

#define LOWER    "abcdefghijklmnopqrstuvwxyz"
#define DIGITS   "0123456789"
#define UPPER    "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define SHA256   "sha256:"
#define IN(text) (text), strlen(text)

enum { NAME_MAX_CHARS = 255, TAG_MAX_CHARS = 128, DIGEST_BYTES = 32 };

static bool consists_of(const char *text, size_t len, const char *characters)
{
    return strspn(text, characters) >= len;
}

/* "repository/image": letters and digits with single separators between them. */
static bool is_repository(const char *text)
{
    for (const char *at = text; *at;) {
        size_t word = strspn(at, LOWER DIGITS), separator;

        at += word;
        if (word == 0)
            return false;
        separator = *at == '-' ? strspn(at, "-") : text_starts_with(at, "__") ? 2 : *at ? 1 : 0;
        if (separator && !strchr("-_./", *at))
            return false;
        at += separator;
        if (separator && !*at)
            return false;
    }
    return *text;
}

static bool is_host(const char *text, size_t len)
{
    const char *colon = memchr(text, ':', len);
    size_t name = colon ? (size_t)(colon - text) : len;

    if (len == 0 || name == 0 || !consists_of(text, name, LOWER UPPER DIGITS ".-") ||
        strchr(".-", *text))
        return false;
    return !colon || (len > name + 1 && consists_of(colon + 1, len - name - 1, DIGITS));
}

static bool is_tag(const char *text)
{
    size_t len = strlen(text);

    return len > 0 && len <= TAG_MAX_CHARS && !strchr(".-", *text) &&
           consists_of(text, len, LOWER UPPER DIGITS "_.-");
}

/* Return the 64 digits of "sha256:...", or NULL. */
static const char *digest_of(const char *text)
{
    uint8_t bytes[DIGEST_BYTES];
    const char *digits = text + strlen(SHA256);

    if (strncmp(text, IN(SHA256)) != 0 || strlen(digits) != 2 * sizeof bytes ||
        !hex_get(digits, sizeof bytes, bytes))
        return NULL;
    return digits;
}

/* Return the length of the registry host, or 0. The part before the first slash is a host if it
 * contains a character that repository names cannot. */
static size_t host_length(const char *text)
{
    size_t len = strcspn(text, "/");
    bool has_host_char = strcspn(text, ".:" UPPER) < len;

    return text[len] && (has_host_char || !strncmp(text, "localhost/", len + 1)) ? len : 0;
}

static char *full_host(const char *text, size_t len)
{
    if (len == 0 || !strncmp(text, "index." DOCKER_HUB "/", len + 1))
        return mem_string(DOCKER_HUB);
    return mem_format("%.*s", (int)len, text);
}

static bool parse_registry(const char *text, struct image_reference *out)
{
    size_t host_len = host_length(text);
    scope(text_free) char *rest = mem_string(text + host_len + (host_len > 0));
    char *digest = strchr(rest, '@'), *tag;
    const char *digits = digest ? digest_of(digest + 1) : NULL;
    scope(text_free) char *host = NULL, *image = NULL;
    bool is_official;

    if (digest)
        *digest = '\0';
    tag = strchr(rest, ':');
    if (tag)
        *tag++ = '\0';
    if ((host_len && !is_host(text, host_len)) || !is_repository(rest) || (tag && !is_tag(tag)) ||
        (digest && !digits))
        return false;
    host = full_host(text, host_len);
    is_official = !strcmp(host, DOCKER_HUB) && !strchr(rest, '/');
    image = mem_format("%s/%s%s", host, is_official ? "library/" : "", rest);
    if (strlen(image) > NAME_MAX_CHARS)
        return false;
    if (digits)
        out->name = mem_format("%s@" SHA256 "%s", image, digits);
    else
        out->name = mem_format("%s:%s", image, tag ? tag : "latest");
    out->source = mem_format("docker://%s", out->name);
    out->digest = mem_string(digits);
    out->host = steal(host);
    out->path = NULL;
    return true;
}

/* Parse the "PATH[:tag]" that follows the transport. The path must be absolute. */
static bool parse_file(const char *text, const char *path, struct image_reference *out)
{
    if (*path != '/')
        return false;
    *out = (struct image_reference){
        .name = mem_string(text),
        .source = mem_string(text),
        .path = mem_format("%.*s", (int)strcspn(path, ":"), path),
    };
    return true;
}

bool image_reference_parse(const char *text, struct image_reference *out)
{
    static const char *const transports[] = {"oci:", "docker-archive:"};

    for (size_t i = 0; i < sizeof transports / sizeof *transports; i++)
        if (!strncmp(text, IN(transports[i])))
            return parse_file(text, text + strlen(transports[i]), out);
    return parse_registry(text, out);
}

void image_reference_pin(struct image_reference *reference, const char *digest)
{
    const char *digits = digest ? digest_of(digest) : NULL;
    bool is_layout = reference->path && !strncmp(reference->name, IN("oci:"));
    size_t len = strlen(reference->name);
    char *name;

    if (!digits || reference->digest || (reference->path && !is_layout))
        return;
    if (reference->host) /* The full name always has a tag. */
        len = (size_t)(strrchr(reference->name, ':') - reference->name);
    name = mem_format("%.*s@" SHA256 "%s", (int)len, reference->name, digits);
    text_free(reference->name);
    reference->name = name;
    reference->digest = mem_string(digits);
    if (reference->host) {
        text_free(reference->source);
        reference->source = mem_format("docker://%s", name);
    }
}

void image_reference_redirect(struct image_reference *reference, const char *address)
{
    if (!reference->host)
        return;
    text_free(reference->source);
    reference->source = mem_format("docker://%s%s", address, strchr(reference->name, '/'));
    text_free(reference->host);
    reference->host = mem_string(address);
}

void image_reference_fini(struct image_reference *reference)
{
    text_free(reference->name);
    text_free(reference->source);
    text_free(reference->host);
    text_free(reference->path);
    text_free(reference->digest);
    *reference = (struct image_reference){0};
}
