#include "server/worker/spec/secrets.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/bom.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/model/arn/arn.h"
#include "server/model/task/secret.h"
#include "server/worker/supervisor/root.h"
#include "storage/files/file.h"

/* ---- files */

/* Return whether no segment is empty, "." or "..". Policies evaluate a name as written, so it must
 * not resolve to another name's file. */
static bool is_canonical(const char *name)
{
    for (;;) {
        size_t len = strcspn(name, "/");

        if (len <= 2 && strncmp(name, "..", len) == 0)
            return false;
        if (!name[len])
            return true;
        name += len + 1;
    }
}

/* Open a regular file, and return a descriptor or -errno. Uses O_NONBLOCK because opening a FIFO
 * would block. */
static int open_file(const char *dir, const char *name)
{
    int fd = is_canonical(name) ? root_open(dir, name, O_RDONLY | O_NONBLOCK) : -ENOENT;
    struct stat status;

    if (fd < 0)
        return fd;
    if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode))
        return fd;
    close(fd);
    return -EINVAL;
}

/* Append the file's text to *out. Returns 0 or -errno. */
static int read_text(const char *dir, const char *name, size_t max_bytes, struct buffer *out)
{
    scope(file_close) int fd = open_file(dir, name);
    int r = fd < 0 ? fd : file_read_fd(fd, max_bytes, out);

    if (r == 0 && (bom_remove(out) || (out->len && memchr(out->base, '\0', out->len))))
        r = -EILSEQ;
    return r;
}

/* ---- secrets */

static char *describe_error(const char *what, const char *name, const char *flag, int error)
{
    switch (error) {
    case -ENOENT:
        return mem_format("%s %s: there is no such file in the worker's %s directory", what, name,
                          flag);
    case -EFBIG:
        return mem_format("%s %s: its file is too large", what, name);
    case -EILSEQ:
        return mem_format("%s %s: its file is UTF-16 or binary: save it as UTF-8", what, name);
    case -EINVAL:
        return mem_format("%s %s: not a regular file in the worker's %s directory", what, name,
                          flag);
    default:
        return mem_format("%s %s: %s", what, name, strerror(-error));
    }
}

static bool matches_name(const Worker__Secret *given, const char *value_from)
{
    return !*given->registry && !*given->link && strcmp(given->value_from, value_from) == 0;
}

static bool matches_registry(const Worker__Secret *given, const char *image)
{
    size_t len = strlen(given->registry);

    return len > 0 && strncmp(image, given->registry, len) == 0 && image[len] == '/';
}

/* A secret given for the task's own role takes precedence over one available to all tasks. */
static const Worker__Secret *find_given(const struct secret_sources *sources, const char *name,
                                        bool (*matches)(const Worker__Secret *given,
                                                        const char *name))
{
    const char *role = sources->execution_role ? sources->execution_role : "";
    const Worker__Secret *found = NULL;

    for (size_t i = 0; i < sources->given.count; i++) {
        const Worker__Secret *given = sources->given.items[i];

        if (!matches(given, name))
            continue;
        if (strcmp(given->execution_role, role) == 0)
            return given;
        if (!*given->execution_role)
            found = given;
    }
    return found;
}

const Worker__Secret *secret_login(const struct secret_sources *sources, const char *image)
{
    return find_given(sources, image, matches_registry);
}

static void strip_last_char(struct buffer *text, char end)
{
    if (text->len && ((char *)text->base)[text->len - 1] == end)
        text->len--;
}

static char *value_from_file(struct buffer *text, const struct secret_reference *reference,
                             char **out)
{
    strip_last_char(text, '\n');
    strip_last_char(text, '\r');
    *out = *reference->key ? secret_member(buffer_text(text), reference->key)
                           : mem_string(buffer_text(text));
    explicit_bzero(text->base, text->len);
    return *out ? NULL
                : mem_format("secret %s: it is not a JSON object with a member \"%s\"",
                             reference->name, reference->key);
}

static char *value_from_given(const Worker__Secret *given, const char *name, char **out)
{
    if (*given->problem)
        return mem_format("secret %s: %s", name, given->problem);
    *out = mem_string(given->value);
    return NULL;
}

/* Return whether the error means that the operator has no file for this secret, so that the
 * managers' value is used. */
static bool is_no_file(int r)
{
    return r == -ENOENT || r == -ENOTDIR || r == -ENAMETOOLONG || r == -EINVAL;
}

char *secret_read(const struct secret_sources *sources, const char *value_from, char **out)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};
    scope(buffer_fini) struct buffer text = {0};
    const Worker__Secret *given = find_given(sources, value_from, matches_name);
    int r = -ENOENT;

    secret_reference_read(value_from, &reference);
    if (sources->dir) /* Parameter names may start with a slash. */
        r = read_text(sources->dir, reference.name + (*reference.name == '/'), SECRET_MAX_BYTES,
                      &text);
    if (r == 0)
        return value_from_file(&text, &reference, out);
    if (given && is_no_file(r))
        return value_from_given(given, reference.name, out);
    return sources->dir ? describe_error("secret", reference.name, "--secrets", r)
                        : mem_format("secret %s: this worker has no secrets directory (--secrets)",
                                     reference.name);
}

char *secret_read_bytes(const struct secret_sources *sources, const char *value_from,
                        struct buffer *out)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};
    scope(file_close) int fd = -ENOENT;
    scope(text_free) char *text = NULL;
    const Worker__Secret *given = find_given(sources, value_from, matches_name);
    char *problem;

    secret_reference_read(value_from, &reference);
    if (sources->dir && !*reference.key)
        fd = open_file(sources->dir, reference.name + (*reference.name == '/'));
    if (!is_no_file(fd)) {
        int r = fd < 0 ? fd : file_read_fd(fd, SECRET_MAX_BYTES, out);

        return r < 0 ? describe_error("secret", reference.name, "--secrets", r) : NULL;
    }
    if (given && given->binary.len) {
        buffer_append(out, given->binary.data, given->binary.len);
        return NULL;
    }
    problem = secret_read(sources, value_from, &text);
    if (text)
        buffer_append_text(out, text);
    return problem;
}

char *secret_read_login(const struct secret_sources *sources, const char *value_from,
                        char **out_username, char **out_password)
{
    char *text = NULL;
    char *problem = secret_read(sources, value_from, &text);

    if (!text)
        return problem;
    *out_username = secret_member(text, "username");
    *out_password = secret_member(text, "password");
    explicit_bzero(text, strlen(text));
    free(text);
    if (*out_username && *out_password)
        return NULL;
    free(steal(*out_username));
    free(steal(*out_password));
    return mem_format("secret %s: it is not a JSON object with \"username\" and \"password\"",
                      value_from);
}

char *secret_image_login(const struct secret_sources *sources, const char *image,
                         const char *credentials, const char *api, struct image_login *out)
{
    const Worker__Secret *login = secret_login(sources, image);
    const char *host = login && api ? url_after_scheme(api) : NULL;

    if (credentials) {
        out->identity = mem_format("secret %s", credentials);
        return secret_read_login(sources, credentials, &out->username, &out->password);
    }
    if (host)
        *out = (struct image_login){mem_string("AWS"), mem_string(login->value), mem_string(host),
                                    mem_format("role %s", login->execution_role)};
    return NULL;
}

char *image_family_identity(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    return mem_format("family %s", definition->family ? definition->family : "");
}

void image_login_fini(struct image_login *login)
{
    free(login->username);
    free(login->password);
    free(login->address);
    free(login->identity);
}

/* ---- environment files */

/* Windows ends lines with "\r\n". */
static void strip_cr(char *line)
{
    size_t len = strlen(line);

    if (len && line[len - 1] == '\r')
        line[len - 1] = '\0';
}

/* Return NAME=VALUE, which the caller frees, or NULL for a comment or a line that sets nothing.
 * Blanks and `export` before the name are dropped. So are blanks after the name, and in that case
 * also those before the value. */
static char *read_variable(const char *line)
{
    static const char blanks[] = " \t", export[] = "export";
    const char *name = line + strspn(line, blanks), *equals = strchr(line, '='), *end = equals;
    const char *value;

    if (!equals || *name == '#' || name == equals)
        return NULL;
    while (strchr(blanks, end[-1]))
        end--;
    value = equals + 1 + (end < equals ? strspn(equals + 1, blanks) : 0);
    if (strcspn(name, blanks) == strlen(export) && name + strlen(export) < end &&
        text_starts_with(name, export))
        name += strlen(export) + strspn(name + strlen(export), blanks);
    return mem_format("%.*s=%s", (int)(end - name), name, value);
}

/* In a file without any LF, lines end with CR. */
static void read_lines(char *text, void (*each)(void *context, char *text), void *context)
{
    const char *line_end = strchr(text, '\n') ? "\n" : "\r";
    size_t len = strlen(text);
    char *rest = text, *line, *variable;

    while ((line = strsep(&rest, line_end))) {
        strip_cr(line);
        variable = read_variable(line);
        if (variable)
            each(context, variable);
    }
    explicit_bzero(text, len);
}

bool environment_file_is_local(const char *dir, const char *arn)
{
    const char *name = arn_resource_part(arn, "s3");
    scope(file_close) int fd = dir && name ? open_file(dir, name) : -1;

    return fd >= 0;
}

char *object_read(const struct secret_sources *sources, const char *dir, const char *what,
                  const char *arn, char **out)
{
    const char *name = arn_resource_part(arn, "s3");
    const Worker__Secret *given = find_given(sources, arn, matches_name);
    scope(buffer_fini) struct buffer text = {0};
    int r = -ENOENT;

    if (!name)
        return mem_format("%s %s: it is not arn:aws:s3:::BUCKET/KEY", what, arn);
    if (dir)
        r = read_text(dir, name, ENVIRONMENT_FILE_MAX_BYTES, &text);
    if (given && is_no_file(r)) {
        if (*given->problem)
            return mem_format("%s %s: %s", what, name, given->problem);
        buffer_append_text(&text, given->value + bom_length(given->value));
    } else if (!dir) {
        return mem_format("%s %s: this worker has no --environment-files directory, and the "
                          "managers have no object store (cais manager --s3)",
                          what, name);
    } else if (r < 0) {
        return describe_error(what, name, "--environment-files", r);
    }
    *out = mem_string(buffer_text(&text));
    explicit_bzero(text.base, text.len);
    return NULL;
}

char *environment_file_read(const struct secret_sources *sources, const char *dir, const char *arn,
                            void (*each)(void *context, char *text), void *context)
{
    scope(text_free) char *text = NULL;
    char *problem = object_read(sources, dir, "environment file", arn, &text);

    if (text)
        read_lines(text, each, context);
    return problem;
}
