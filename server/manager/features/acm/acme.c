#include "server/manager/features/acm/acme.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <unistd.h>

#include "server/api/acm/order.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/net/tls/pem.h"
#include "server/net/web/proxy.h"
#include "server/system/clock.h"
#include "server/system/program.h"
#include "server/system/program_path.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { TIMEOUT_MS = 180000, PROBLEM_CHARS = 700 };

/* acme-tiny has no timeouts of its own. This one stops it if the manager was killed. */
#define ORPHAN_TIMEOUT_S "200"

/* Arguments: the program, the server, its authority or "", the directory, and "direct" or "".
 * Python cannot match the networks in no_proxy, so the last one decides about the proxy. acme-tiny
 * passes paths on to openssl, which picks the key or the request out of acme-tiny's standard input.
 * Its own check of the challenge is off, because a manager need not reach the public address. */
static const char script[] =
    "[ -z \"$2\" ] || export SSL_CERT_FILE=\"$2\" SSL_CERT_DIR=/dev/null\n"
    "[ -z \"$4\" ] || export no_proxy='*'\n"
    "export PYTHONPATH=\"$3${PYTHONPATH:+:$PYTHONPATH}\" PYTHONDONTWRITEBYTECODE=1\n"
    "exec \"$0\" --quiet --disable-check --directory-url=\"$1\" --acme-dir=\"$3\" "
    "--account-key=/proc/$$/fd/0 --csr=/proc/$$/fd/0";

/* A challenge's file cannot have these names, because acme-tiny replaces the dots in tokens. */
#define HOOK_FILE "sitecustomize.py"
#define WAIT_FILE "retry-after.seconds"

/* acme-tiny ignores Retry-After (RFC 8555, sections 6.6 and 7.5.1), so Python loads this module
 * before it. After an error, the module writes the seconds into WAIT_FILE. After a success, it
 * delays the next request for that URL, but not so long that the attempt times out. */
static const char hook[] =
    "import calendar, email.utils, os, time, urllib.request\n"
    "def seconds(value):\n"
    "    try:\n"
    "        if value.isdecimal():\n"
    "            return min(int(value), 1 << 31)\n"
    "        return max(0, int(calendar.timegm(email.utils.parsedate(value)) - time.time()) + 1)\n"
    "    except (TypeError, ValueError):\n"
    "        return 0\n"
    "class RetryAfter(urllib.request.BaseHandler):\n"
    "    due = {}\n"
    "    def https_request(self, request):\n"
    "        time.sleep(max(0, self.due.pop(request.full_url, 0) - time.monotonic()))\n"
    "        return request\n"
    "    def https_response(self, request, response):\n"
    "        wait = seconds(response.headers.get('Retry-After', '').strip())\n"
    "        if response.status >= 400:\n"
    "            with open(os.path.join(os.path.dirname(__file__), '" WAIT_FILE "'), 'w') as f:\n"
    "                f.write(str(wait))\n"
    "        elif request.data:\n"
    "            self.due[request.full_url] = time.monotonic() + min(wait, 15)\n"
    "        return response\n"
    "urllib.request.install_opener(urllib.request.build_opener(RetryAfter))\n";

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

static int create_directory(const char *path)
{
    scope(text_free) char *file = mem_format("%s/" HOOK_FILE, path);
    int r;

    remove_directory(path); /* A manager that was killed may have left a WAIT_FILE. */
    r = directory_make(path);
    return err_up(r < 0 ? r : file_write(file, O_CREAT, 0600, text_bytes(hook)));
}

/* Return the seconds that the server's last error asked to wait, or 0. */
static uint64_t read_wait_s(const char *dir)
{
    scope(text_free) char *file = mem_format("%s/" WAIT_FILE, dir);
    char text[32];

    return file_read_text(file, text, sizeof text) > 0 ? MIN(number_prefix(text), ORDER_WAIT_MAX_S)
                                                       : 0;
}

static char *run_client(const struct acme_client *client, const char *path, struct bytes input,
                        struct buffer *out, uint64_t *out_wait_ms)
{
    const struct acme_options *options = client->options;
    const char *authority = options->authority ? options->authority : "";
    const char *route = proxy_is_exported() && !*proxy_for(options->server) ? "direct" : "";
    const char *const argv[] = {"timeout",       ORPHAN_TIMEOUT_S, "sh",        "-c",  script, path,
                                options->server, authority,        client->dir, route, NULL};
    scope(buffer_fini) struct buffer errors = {0};
    scope(text_free) char *problem = NULL;
    const struct program program = {.argv = argv,
                                    .input = input,
                                    .timeout_ms = TIMEOUT_MS,
                                    .is_foreign = true,
                                    .should_continue = client->should_continue,
                                    .context = client->context,
                                    .errors = &errors};
    uint64_t began_ms = clock_steady_ms(), wait_s;
    int r = create_directory(client->dir);

    if (r == 0)
        r = program_run(&program, out, &problem);
    wait_s = problem ? read_wait_s(client->dir) : 0;
    if (wait_s > 0)
        *out_wait_ms = clock_steady_ms() - began_ms + wait_s * 1000;
    remove_directory(client->dir);
    if (r < 0)
        return mem_format("cannot run acme-tiny in %s: %s", client->dir, strerror(-r));
    return problem ? describe_errors(errors.len > 0 ? buffer_text(&errors) : problem) : NULL;
}

char *acme_issue(const struct acme_client *client, struct bytes account_key, struct bytes request,
                 struct buffer *out, uint64_t *out_wait_ms)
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
    return run_client(client, path, (struct bytes){input.base, input.len}, out, out_wait_ms);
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
