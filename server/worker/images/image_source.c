/*
 * Runs skopeo, which talks to registries and reads layouts and archives. setpriv makes skopeo die
 * with this process; the lock that skopeo inherits covers the moment in between.
 */
#include <errno.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/system/procfs.h"
#include "server/system/program.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/images/image_progress.h"
#include "server/worker/impair/offline.h"
#include "server/worker/runtime/tree.h"

enum {
    ARGUMENTS_MAX = 24,
    STALL_MS = 120 * 1000, /* A fetch fails after stalling for this long. */
    FETCH_MAX_MS = 6 * 3600 * 1000,
    SIZE_QUERY_MAX_MS = 10 * 1000,
    HEAD_MAX_MS = 10 * 1000,
};

/* ---- skopeo's arguments */

struct arguments {
    const char *list[ARGUMENTS_MAX];
    size_t count;
};

static void add(struct arguments *arguments, const char *argument)
{
    must(arguments->count + 1 < ARGUMENTS_MAX);
    arguments->list[arguments->count++] = argument;
}

static bool is_insecure(const struct image_source *source)
{
    const Oci__Settings *settings = source->store->settings;

    if (source->request->through && *source->request->through)
        return true; /* The proxy is on this machine, and uses TLS from there on. */
    for (size_t i = 0; source->reference->host && i < settings->n_insecure_registries; i++)
        if (!strcmp(settings->insecure_registries[i], source->reference->host))
            return true;
    return false;
}

/* Add the credential options. `skopeo copy` has separate ones for source and destination, and only
 * the source needs them. */
static void add_credentials(struct arguments *arguments, const struct image_source *source,
                            bool copying)
{
    if (!source->reference->host)
        return;
    if (source->request->username)
        add(arguments, copying ? "--src-authfile=/dev/stdin" : "--authfile=/dev/stdin");
    else if (*source->store->settings->auth_file) {
        add(arguments, copying ? "--src-authfile" : "--authfile");
        add(arguments, source->store->settings->auth_file);
    } else {
        add(arguments, copying ? "--src-no-creds" : "--no-creds");
    }
    if (is_insecure(source))
        add(arguments, copying ? "--src-tls-verify=false" : "--tls-verify=false");
}

/* Render an auth file (containers-auth.json(5)). It is passed through a descriptor, so that it
 * appears neither on disk nor in `ps`. */
static void render_auth_file(const struct image_source *source, struct buffer *out)
{
    const struct image_request *request = source->request;
    scope(text_free) char *pair = mem_format("%s:%s", request->username ? request->username : "",
                                             request->password ? request->password : "");
    size_t len = strlen(pair);
    scope(text_free) char *encoded = mem_zeroed(1, 4 * ((len + 2) / 3) + 1);

    if (!request->username || !source->reference->host)
        return;
    EVP_EncodeBlock((unsigned char *)encoded, (const unsigned char *)pair, (int)len);
    buffer_append_format(out, "{\"auths\":{\"%s\":{\"auth\":\"%s\"}}}", source->reference->host,
                         encoded);
}

/* ---- progress */

/* An image that is being fetched. */
struct fetch {
    const char *hex, *layout;
    int held_fd;
    uint64_t began_ms;    /* Wall clock. */
    bool sizes_requested; /* Its sizes have been requested. */
    struct image_download download;
};

struct watch {
    const struct image_source *source;
    uint64_t bytes_read;
    uint64_t since_ms; /* When skopeo last read something. */
    bool is_stalled;   /* It has read nothing for STALL_MS. */
    bool has_network;
    bool is_cut_off;     /* skopeo started with a network, and the worker has since gone offline. */
    struct fetch *fetch; /* NULL if skopeo is only running a query. */
};

static bool is_offline(const struct image_source *source)
{
    return source->reference->host && offline_is_set(source->store->dir);
}

/* Return the bytes that skopeo has read, mostly from the network. */
static uint64_t bytes_read(pid_t pid)
{
    char text[64];

    procfs_read_text(pid, "io", text, sizeof text);
    return text_starts_with(text, "rchar:") ? number_prefix(text + strlen("rchar:")) : 0;
}

static void count_fetched(struct fetch *fetch, const struct image_source *source,
                          struct image_progress *progress);

static bool should_continue(void *context, pid_t pid)
{
    struct watch *watch = context;
    const struct image_request *request = watch->source->request;
    uint64_t bytes = bytes_read(pid), now_ms = clock_steady_ms();
    struct image_progress progress = {.phase = IMAGE_FETCHING, .bytes = bytes};

    if (bytes != watch->bytes_read) {
        watch->bytes_read = bytes;
        watch->since_ms = now_ms;
    }
    progress.silent_ms = now_ms - watch->since_ms;
    if (watch->fetch)
        count_fetched(watch->fetch, watch->source, &progress);
    if (request->progress)
        request->progress(request->context, &progress);
    watch->is_stalled = progress.silent_ms >= STALL_MS;
    watch->is_cut_off = watch->has_network && is_offline(watch->source);
    return !watch->is_stalled && !watch->is_cut_off;
}

/* ---- translating skopeo's errors to ECS's wording */

/* Extract MESSAGE from `... level=fatal msg="Error parsing image name \"...\": MESSAGE"`. The
 * caller frees the result. */
static char *message_of(const char *errors)
{
    static const char named[] = "Error parsing image name \"", before[] = " msg=\"";
    const char *from = errors;
    scope(buffer_fini) struct buffer text = {0};
    const char *message, *after;

    for (const char *at = strstr(errors, before); at; at = strstr(from, before))
        from = at + strlen(before);
    for (const char *at = from; *at && *at != '"' && *at != '\n'; at++) {
        if (*at == '\\' && at[1])
            at++;
        buffer_append(&text, at, 1);
    }
    message = buffer_text(&text);
    after = strncmp(message, named, strlen(named)) ? NULL : strstr(message, "\": ");
    return mem_string(after ? after + 3 : message);
}

static const char no_login[] = ", repository does not exist or may require a login, which the "
                               "worker reads from --registry-auth FILE";

/* Substrings of skopeo's messages, and what to report for each: `before`, the reference,
 * `after`. */
static const struct {
    const char *substring;
    const char *before;
    const char *after;
} translations[] = {
#define NOT_FOUND "manifest for ", " not found"
#define DENIED    "pull access denied for ", no_login
    {"no space left", "no space left for ", ""},
    {"manifest unknown", NOT_FOUND},
    {"name unknown", NOT_FOUND},
    {"no descriptor found", NOT_FOUND},
    {"no such file", NOT_FOUND},
    {"unauthorized", DENIED},
    {"denied", DENIED},
    {"toomanyrequests", "the registry is rate-limiting requests for ", " now"},
    {"HTTP response to HTTPS", "the registry of ",
     " uses plain HTTP; allow that on the worker with --insecure-registry HOST:PORT"},
    {"x509:", "the registry of ",
     " presents a certificate that this worker does not trust; --insecure-registry HOST:PORT "
     "allows it"},
    {"no image found", "there is no ", " for this worker's CPU architecture"},
    {"unsupported docker v2s2 media type", "the Docker manifest of ",
     " has layers that this skopeo refuses: upgrade it, or build with oci-mediatypes=true"},
    {"Digest did not match", "a layer of ", " is damaged at its source"},
    {"", "failed to resolve ref ", ""},
};

static char *explain(const struct image_source *source, const char *errors)
{
    scope(text_free) char *message = message_of(errors);
    bool comes_with_login = source->request->through && *source->request->through;
    const char *after;
    size_t i = 0;

    while (!strstr(message, translations[i].substring))
        i++;
    after = translations[i].after == no_login && comes_with_login ? "" : translations[i].after;
    return mem_format("%s%s%s: %s", translations[i].before, source->reference->name, after,
                      message);
}

/* ---- running skopeo */

static struct arguments without_network(const struct arguments *arguments)
{
    struct arguments all = {{"unshare", "--net"}, 2};

    for (size_t i = 0; i < arguments->count; i++)
        add(&all, arguments->list[i]);
    return all;
}

static char *explain_failure(const struct watch *watch, const char *errors)
{
    const char *name = watch->source->reference->name;

    if (watch->is_cut_off)
        return mem_format("failed to resolve ref %s: network is unreachable", name);
    if (watch->is_stalled)
        return mem_format("failed to resolve ref %s: no data received for %d s", name,
                          STALL_MS / 1000);
    return explain(watch->source, errors);
}

static int run(const struct image_source *source, const struct arguments *arguments,
               uint64_t timeout_ms, struct fetch *fetch, struct buffer *output, char **out_problem)
{
    scope(buffer_fini) struct buffer auth_file = {0};
    scope(text_free) char *problem = NULL;
    struct watch watch = {.source = source,
                          .since_ms = clock_steady_ms(),
                          .has_network = !is_offline(source),
                          .fetch = fetch};
    struct arguments all = watch.has_network ? *arguments : without_network(arguments);
    struct program program = {
        .argv = all.list,
        .timeout_ms = timeout_ms,
        .held_fd = fetch ? fetch->held_fd : -1,
        .should_continue = should_continue,
        .context = &watch,
    };
    int r;

    render_auth_file(source, &auth_file);
    program.input = (struct bytes){auth_file.base, auth_file.len};
    r = program_run(&program, output, &problem);
    if (r != PROGRAM_FAILED)
        return err_up(r);
    *out_problem = explain_failure(&watch, problem);
    return IMAGE_REFUSED;
}

/* skopeo records every blob that it fetches in a cache that it never trims, and that only pushes
 * need. No option disables it, but it stays in memory if its directory cannot be created. Root's
 * directory is fixed, so root passes for another user, unless it has signatures of images where
 * skopeo looks only for root. */
static void disable_blob_cache(struct arguments *out)
{
    add(out, "env");
    add(out, "XDG_DATA_HOME=/dev/null");
    if (geteuid() == 0 && access("/var/lib/containers/sigstore", F_OK) < 0)
        add(out, "_CONTAINERS_ROOTLESS_UID=65534");
}

static void start_arguments(struct arguments *out, const char *subcommand)
{
    const char *const first[] = {"setpriv", "--pdeathsig", "KILL", "skopeo", subcommand};

    disable_blob_cache(out);
    for (size_t i = 0; i < sizeof first / sizeof *first; i++)
        add(out, first[i]);
}

/* Read the raw manifest of `name`. */
static int inspect(const struct image_source *source, const char *name, uint64_t timeout_ms,
                   struct buffer *out, char **out_problem)
{
    struct arguments arguments = {0};

    start_arguments(&arguments, "inspect");
    add(&arguments, "--raw");
    add_credentials(&arguments, source, false);
    add(&arguments, name);
    return run(source, &arguments, timeout_ms, NULL, out, out_problem);
}

/* ---- resolving a tag */

/* Run image_head_digest() in a child, which can be killed while it waits for a DNS server, and
 * which takes libcurl's libraries and threads with it. The cluster's own registry has no limit to
 * spare. */
static bool head(const struct image_source *source, uint64_t timeout_ms,
                 char out_hex[IMAGE_HEX_CHARS + 1])
{
    struct watch watch = {.source = source, .since_ms = clock_steady_ms(), .has_network = true};
    const struct program limits = {
        .timeout_ms = timeout_ms, .should_continue = should_continue, .context = &watch};
    const char *through = source->request->through;
    int status = -1;
    char *hex;
    pid_t pid;

    if (!source->reference->host || (through && *through) || is_offline(source))
        return false;
    hex =
        mmap(NULL, IMAGE_HEX_CHARS + 1, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (hex == MAP_FAILED)
        return false;
    pid = fork();
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        _exit(image_head_digest(source, is_insecure(source), hex) ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    if (pid > 0) {
        setpgid(pid, pid);
        (void)program_await(&limits, pid, &status);
    }
    if (status == 0)
        memcpy(out_hex, hex, IMAGE_HEX_CHARS + 1);
    munmap(hex, IMAGE_HEX_CHARS + 1);
    return status == 0;
}

/* HEAD is preferred, because Docker Hub counts skopeo's GET as a pull. */
static int query_digest(const struct image_source *source, uint64_t timeout_ms, bool may_use_head,
                        char out_hex[IMAGE_HEX_CHARS + 1], char **out_problem)
{
    scope(buffer_fini) struct buffer manifest = {0};
    uint64_t began_ms = clock_steady_ms(), used_ms;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    int r;

    if (may_use_head && head(source, MIN(timeout_ms, HEAD_MAX_MS), out_hex))
        return 0;
    used_ms = clock_steady_ms() - began_ms;
    r = inspect(source, source->reference->source, used_ms < timeout_ms ? timeout_ms - used_ms : 1,
                &manifest, out_problem);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    SHA256(manifest.base, manifest.len, digest);
    hex_put(digest, sizeof digest, out_hex);
    return 0;
}

static int query_with_retries(const struct image_source *source, uint32_t timeout_ms,
                              bool may_use_head, char out_hex[IMAGE_HEX_CHARS + 1],
                              char **out_problem)
{
    struct image_retry retry = {0};
    int r;

    do
        r = query_digest(source, timeout_ms ? timeout_ms : FETCH_MAX_MS, may_use_head, out_hex,
                         out_problem);
    while (r == IMAGE_REFUSED && !timeout_ms &&
           image_source_should_retry(source, &retry, out_problem));
    return r < 0 ? err_up(r) : r;
}

int image_source_digest(const struct image_source *source, uint32_t timeout_ms,
                        char out_hex[IMAGE_HEX_CHARS + 1], char **out_problem)
{
    int r = query_with_retries(source, timeout_ms, true, out_hex, out_problem);

    return r < 0 ? err_up(r) : r;
}

/* Any other registry than Docker Hub may be the requester's own, and respond to HEAD with any
 * digest. So it must send the manifest. */
int image_source_confirm(const struct image_source *source, const char *hex, char **out_problem)
{
    char found[IMAGE_HEX_CHARS + 1];
    int r = query_with_retries(source, 0, text_equals(source->reference->host, DOCKER_HUB), found,
                               out_problem);

    if (r != 0 || text_equals(found, hex))
        return r < 0 ? err_up(r) : r;
    *out_problem = mem_format("manifest for %s not found: its source has sha256:%s, not sha256:%s",
                              source->reference->name, found, hex);
    return IMAGE_REFUSED;
}

/* Return the image's source name, by digest if it is in a registry, because its tag may have moved.
 * The caller frees the result. */
static char *exact_source(const struct image_source *source, const char *hex)
{
    const char *name = source->reference->source;
    const char *end = source->reference->digest ? strchr(name, '@') : strrchr(name, ':');

    return source->reference->host ? mem_format("%.*s@sha256:%s", (int)(end - name), name, hex)
                                   : mem_string(name);
}

int image_source_configuration(const struct image_source *source, const char *hex,
                               struct buffer *out)
{
    scope(text_free) char *name = exact_source(source, hex), *problem = NULL;
    struct arguments arguments = {0};

    start_arguments(&arguments, "inspect");
    add(&arguments, "--raw");
    add(&arguments, "--config");
    add_credentials(&arguments, source, false);
    add(&arguments, name);
    return run(source, &arguments, source->store->settings->persistence_ms, NULL, out, &problem);
}

/* ---- measuring the download */

/* Query the sizes in the manifest. This is done only for long pulls, because it takes up to two
 * more requests. */
static void query_sizes(struct fetch *fetch, const struct image_source *source)
{
    struct image_request quiet = *source->request;
    const struct image_source quiet_source = {source->store, source->reference, &quiet};
    char hex[IMAGE_HEX_CHARS + 1];
    int r = IMAGE_DOWNLOAD_INDEX;

    quiet.progress = NULL;
    snprintf(hex, sizeof hex, "%s", fetch->hex);
    for (int i = 0; i < 2 && r == IMAGE_DOWNLOAD_INDEX; i++) {
        scope(text_free) char *name = exact_source(source, hex), *problem = NULL;
        scope(buffer_fini) struct buffer manifest = {0};

        r = inspect(&quiet_source, name, SIZE_QUERY_MAX_MS, &manifest, &problem);
        if (r == 0)
            r = image_download_plan(&fetch->download, source->store,
                                    (struct bytes){manifest.base, manifest.len}, fetch->began_ms,
                                    hex);
    }
}

static void count_fetched(struct fetch *fetch, const struct image_source *source,
                          struct image_progress *progress)
{
    uint64_t now_ms = clock_wall_ms();

    if (!fetch->sizes_requested && now_ms >= fetch->began_ms + IMAGE_PULL_QUIET_MS) {
        fetch->sizes_requested = true;
        query_sizes(fetch, source);
    }
    progress->total = fetch->download.total;
    if (progress->total)
        progress->bytes = image_download_measure(&fetch->download, source->store, fetch->layout);
}

static int copy(const struct image_source *source, const char *from, const char *hex,
                const char *layout, int held_fd, char **out_problem)
{
    scope(text_free) char *to = mem_format("oci:%s:image", layout);
    scope(text_free) char *blobs = mem_format("%s/blobs", source->store->path);
    scope(buffer_fini) struct buffer output = {0};
    struct fetch fetch = {
        .hex = hex, .layout = layout, .held_fd = held_fd, .began_ms = clock_wall_ms()};
    struct image_retry retry = {0};
    struct arguments arguments = {0};
    int r;

    start_arguments(&arguments, "copy");
    add(&arguments, "--retry-times=2");
    add(&arguments, "--dest-oci-accept-uncompressed-layers");
    add(&arguments, "--dest-shared-blob-dir");
    add(&arguments, blobs);
    add_credentials(&arguments, source, true);
    add(&arguments, from);
    add(&arguments, to);
    do
        r = run(source, &arguments, FETCH_MAX_MS, &fetch, &output, out_problem);
    while (r == IMAGE_REFUSED && image_source_should_retry(source, &retry, out_problem));
    return r < 0 ? err_up(r) : r;
}

int image_source_copy(const struct image_source *source, const char *hex, const char *layout,
                      int held_fd, char **out_problem)
{
    bool is_named = !source->reference->path || !source->reference->digest;
    scope(text_free) char *named = mem_format("%s-named", layout);
    scope(text_free) char *from =
        is_named ? exact_source(source, hex) : mem_format("oci:%s:image", named);
    scope(text_free) char *problem =
        is_named ? NULL : image_layout_create(source->reference->path, hex, named);
    int r = IMAGE_REFUSED, removed;

    if (problem)
        *out_problem = explain(source, problem);
    else
        r = copy(source, from, hex, layout, held_fd, out_problem);
    removed = tree_remove(named);
    r = r == 0 ? removed : r;
    return r < 0 ? err_up(r) : r;
}
