#include "server/manager/services/issuer/acme.h"

#include <errno.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "server/base/program.h"
#include "server/base/program_path.h"
#include "server/net/tls/pem.h"
#include "storage/files/directory.h"

enum { TIMEOUT_MS = 180000, PROBLEM_CHARS = 700 };

/* acme-tiny has no timeouts of its own. This one stops it if the manager was killed. */
#define ORPHAN_TIMEOUT_S "200"

/* Arguments: the program, the server, its authority or "", and the directory. acme-tiny passes
 * paths on to openssl, which picks the key or the request out of acme-tiny's standard input. Its
 * own check of the challenge is off, because a manager need not reach the public address. */
static const char script[] =
    "[ -z \"$2\" ] || export SSL_CERT_FILE=\"$2\" SSL_CERT_DIR=/dev/null\n"
    "exec \"$0\" --quiet --disable-check --directory-url=\"$1\" --acme-dir=\"$3\" "
    "--account-key=/proc/$$/fd/0 --csr=/proc/$$/fd/0";

const char *acme_options_check(const struct acme_options *options)
{
    if (options->server && !text_starts_with(options->server, "https://"))
        return "--acme-server must be the https:// URL of an ACME directory";
    if (options->authority && !options->server)
        return "--acme-authority requires --acme-server";
    return NULL;
}

/* acme-tiny leaves the file of a failed challenge behind. */
static void remove_directory(const char *path)
{
    scope(directory_close) DIR *dir = NULL;

    (void)directory_open(path, &dir);
    for (const char *name; dir && (name = directory_read(dir, NULL));)
        unlinkat(dirfd(dir), name, 0);
    rmdir(path);
}

/* Reduce a Python traceback to its exception, or to the server's error object within that. */
static char *describe_errors(const char *text)
{
    const char *at;
    char *problem;

    while ((at = strstr(text, "\n  ")) && (at = strchr(at + 1, '\n')))
        text = at;
    at = strstr(text, "{'type': 'urn:ietf:params:acme:error:");
    problem = mem_format("acme-tiny: %.*s", PROBLEM_CHARS, at ? at : text + (*text == '\n'));
    for (char *c = problem; (c = strpbrk(c, "\n\""));)
        *c = *c == '\n' ? ' ' : '\'';
    return problem;
}

static char *run_client(const struct acme_client *client, const char *path, struct bytes input,
                        struct buffer *out)
{
    const struct acme_options *options = client->options;
    const char *authority = options->authority ? options->authority : "";
    const char *const argv[] = {"timeout", ORPHAN_TIMEOUT_S, "sh",      "-c",        script,
                                path,      options->server,  authority, client->dir, NULL};
    scope(buffer_fini) struct buffer errors = {0};
    scope(text_free) char *problem = NULL;
    const struct program program = {.argv = argv,
                                    .input = input,
                                    .timeout_ms = TIMEOUT_MS,
                                    .is_foreign = true,
                                    .should_continue = client->should_continue,
                                    .context = client->context,
                                    .errors = &errors};
    int r = directory_make(client->dir);

    if (r == 0)
        r = program_run(&program, out, &problem);
    remove_directory(client->dir);
    if (r < 0)
        return mem_format("cannot run acme-tiny in %s: %s", client->dir, strerror(-r));
    return problem ? describe_errors(errors.len > 0 ? buffer_text(&errors) : problem) : NULL;
}

char *acme_issue(const struct acme_client *client, struct bytes account_key, struct bytes request,
                 struct buffer *out)
{
    const struct acme_options *options = client->options;
    scope(text_free) char *path = program_path("acme-tiny");
    scope(pem_wipe) struct buffer input = {0};

    if (!options->server)
        return mem_string("the certificate needs an ACME server: set acme-server");
    if (!path)
        return mem_string("acme-tiny is not installed: install it on every manager");
    if (options->authority && access(options->authority, R_OK) != 0)
        return mem_format("cannot read the acme-authority %s: %s", options->authority,
                          strerror(errno));
    buffer_append(&input, request.base, request.len);
    buffer_append(&input, account_key.base, account_key.len);
    return run_client(client, path, (struct bytes){input.base, input.len}, out);
}

const char *acme_failure_reason(const char *problem)
{
    static const struct {
        const char *type, *reason;
    } rows[] = {
        {"acme:error:caa", "CAA_ERROR"},
        {"acme:error:rejectedIdentifier", "INVALID_PUBLIC_DOMAIN"},
        {"acme:error:connection", "DOMAIN_VALIDATION_DENIED"},
        {"acme:error:dns", "DOMAIN_VALIDATION_DENIED"},
        {"acme:error:incorrectResponse", "DOMAIN_VALIDATION_DENIED"},
        {"acme:error:unauthorized", "DOMAIN_VALIDATION_DENIED"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (strstr(problem, rows[i].type))
            return rows[i].reason;
    return "OTHER";
}
