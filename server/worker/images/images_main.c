#include "server/worker/images/images_main.h"

#include <errno.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/net/web/proxy.h"
#include "server/system/clock.h"
#include "server/system/directory_lock.h"
#include "server/system/flags.h"
#include "server/system/output.h"
#include "server/system/settings.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/runtime/names.h"
#include "server/worker/supervisor/message_file.h"

#define CLEAR_LINE "\r\033[K"

enum { DISPLAY_MS = 500, OPERANDS_MAX = 64, SHORT_HEX = 12, TIME_BYTES = 20, MIN_PREFIX = 6 };

/* ---- arguments */

struct request {
    char **arguments; /* Owns the strings that the other fields point to. */
    const char *dir;
    const char *operands[OPERANDS_MAX];
    size_t count;
    bool unused;
    bool json;
    bool needs_operands;
};

static const struct flag flags[] = {
    {"dir", "DIR", "the worker's directory [from " SETTINGS_WORKER_FILE ", or /var/lib/cais]",
     FLAG_FIELD(struct request, dir), .letter = 'd'},
    FLAG_CONFIG,
    {"unused", NULL, "remove: remove all images that no task uses",
     FLAG_FIELD(struct request, unused), .letter = 'u'},
    {"json", NULL, "print JSON", FLAG_FIELD(struct request, json), .letter = 'j'},
    {0},
};

static void add_operand(struct argp_state *state, char *text)
{
    struct request *request = state->input;

    if (request->count == OPERANDS_MAX)
        argp_error(state, "at most %d images can be given at once", OPERANDS_MAX);
    request->operands[request->count++] = text;
}

static void check_request(struct argp_state *state)
{
    const struct request *request = state->input;

    if (request->unused && !text_ends_with(state->name, " remove"))
        argp_error(state, "--unused only affects `cais images remove`");
    if (!request->needs_operands && request->count > 0)
        argp_error(state, "unexpected argument: %s", request->operands[0]);
    if (request->needs_operands && !request->count && !request->unused)
        argp_error(state, "which image?");
}

static void request_fini(struct request request)
{
    settings_free(request.arguments);
}
SCOPED(struct request, request_fini);

static struct request parse_request(int argc, char **argv, const char *form, const char *doc)
{
    static const struct flag settings[] = {{.name = "dir", .value = "DIR"}, {0}};
    /* If the file is not readable, it belongs to another user's worker. */
    const char *file = access(SETTINGS_WORKER_FILE, R_OK) == 0 ? SETTINGS_WORKER_FILE : "/dev/null";
    const struct syntax syntax = {.flags = flags,
                                  .usage = form,
                                  .doc = doc,
                                  .on_argument = add_operand,
                                  .on_end = check_request};
    struct request request = {.dir = "/var/lib/cais", .needs_operands = form != NULL};

    if (settings_arguments(settings, file, argc, argv, &argc, &request.arguments) < 0)
        exit(2);
    flags_parse(&syntax, argc, request.arguments, &request);
    return request;
}

static const char *reason_of(int r)
{
    return r == -ENOTDIR ? "not a worker's directory" : strerror(-r);
}

static int fail(const char *command, const char *what, const char *why)
{
    fflush(stdout);
    fprintf(stderr, "%s: %s: %s\n", command, what, why);
    return EXIT_FAILURE;
}

/* Takes ownership of `result`. */
static void print_json(json_t *result)
{
    json_dumpf(result, stdout, JSON_INDENT(2));
    putchar('\n');
    json_decref(result);
}

/* ---- names of images */

struct references {
    Oci__Name **list;
    size_t count;
};

static void references_free(struct references references)
{
    for (size_t i = 0; i < references.count; i++)
        oci__name__free_unpacked(references.list[i], NULL);
    free(references.list);
}

static int references_read(const struct image_store *store, struct references *out)
{
    scope(text_free) char *directory = mem_format("%s/by-name", store->path);
    scope(names_free) struct names names = {0};
    int r = names_read(directory, &names);

    out->list = mem_new_array(Oci__Name *, names.count);
    for (size_t i = 0; i < names.count && r >= 0; i++) {
        ProtobufCMessage *name;

        r = message_file_read(directory, names.list[i], &oci__name__descriptor, &name);
        if (r == 0)
            out->list[out->count++] = (Oci__Name *)name;
    }
    return r < 0 ? err_up(r) : 0;
}

/* ---- reading the store */

struct view {
    struct image_store store;
    struct references references;
    struct names images; /* The images' digests (HEX). */
};

static void view_free(struct view view)
{
    image_store_fini(&view.store);
    references_free(view.references);
    names_free(view.images);
}
SCOPED(struct view, view_free);

/* Return -ENOTDIR if `dir` has no worker store, without creating one. */
static int view_read(const char *dir, struct view *out)
{
    scope(text_free) char *path = NULL;
    int r;

    if (!directory_has(dir, "images") && !directory_has(dir, "db"))
        return err_new(-ENOTDIR);
    r = image_store_open(dir, &out->store);

    if (r == 0)
        r = references_read(&out->store, &out->references);
    if (r < 0)
        return err_up(r);
    path = mem_format("%s/by-digest", out->store.path);
    return err_up(names_read(path, &out->images));
}

/* ---- list */

/* The caller frees the result. */
static json_t *names_of(const struct references *references, const char *hex)
{
    json_t *names = json_array();

    for (size_t i = 0; i < references->count; i++)
        if (!strcmp(references->list[i]->digest, hex))
            json_array_append_new(names, json_string(references->list[i]->reference));
    return names;
}

/* Return NULL if the image is being removed. The caller frees the result. */
static json_t *describe_image(const struct view *view, const char *hex)
{
    scope(text_free) char *directory = mem_format("%s/by-digest/%s", view->store.path, hex);
    scope(text_free) char *uses = mem_format("%s/uses", directory);
    scope(names_free) struct names tasks = {0};
    scope(image_free) Oci__Image *image = NULL;
    ProtobufCMessage *message;
    struct stat st;

    if (message_file_read(directory, "image", &oci__image__descriptor, &message) != 0)
        return NULL;
    image = (Oci__Image *)message;
    if (stat(uses, &st) < 0 || names_read(uses, &tasks) < 0)
        return NULL;
    return json_pack("{s:s, s:I, s:I, s:I, s:I, s:o}", "digest", hex, "bytes",
                     (json_int_t)image->size, "ownBytes",
                     (json_int_t)image_layers_unshared_size(&view->store, image), "tasks",
                     (json_int_t)tasks.count, "changedAt", (json_int_t)st.st_mtime, "names",
                     names_of(&view->references, hex));
}

/* The caller frees the result. */
static json_t *describe_pulls(const struct view *view)
{
    scope(text_free) char *making = mem_format("%s/making", view->store.path);
    scope(names_free) struct names pulls = {0};
    json_t *all = json_array();

    if (names_read(making, &pulls) < 0)
        return all;
    for (size_t i = 0; i < pulls.count; i++) {
        scope(text_free) char *text = NULL;
        Oci__Pull *pull;

        if (image_pull_read(&view->store, pulls.list[i], &pull) != 0)
            continue;
        text = image_pull_text(pull);
        json_array_append_new(all,
                              json_pack("{s:s, s:s}", "image", pull->reference, "progress", text));
        oci__pull__free_unpacked(pull, NULL);
    }
    return all;
}

static const char *text_in(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static json_int_t number_in(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static void print_image(const json_t *image)
{
    const json_t *names = json_object_get(image, "names");
    const time_t changed = (time_t)number_in(image, "changedAt");
    char used[TIME_BYTES];
    struct tm when;

    strftime(used, sizeof used, "%F %T", gmtime_r(&changed, &when));
    printf("%.*s  %8.1f  %8.1f  %5lld  %s  ", SHORT_HEX, text_in(image, "digest"),
           (double)number_in(image, "bytes") / 1e6, (double)number_in(image, "ownBytes") / 1e6,
           number_in(image, "tasks"), used);
    for (size_t i = 0; i < json_array_size(names); i++)
        printf("%s%s", i > 0 ? ", " : "", json_string_value(json_array_get(names, i)));
    puts(json_array_size(names) > 0 ? "" : "-");
}

/* Takes ownership of `images` and `pulls`. */
static void print_list(json_t *images, json_t *pulls)
{
    const json_t *entry;
    size_t i;

    printf("%-*s  %8s  %8s  %5s  %-19s  %s\n", SHORT_HEX, "DIGEST", "MB", "OWN MB", "TASKS",
           "LAST CHANGE (UTC)", "NAMES");
    json_array_foreach(images, i, entry) print_image(entry);
    if (json_array_size(pulls) > 0)
        printf("\nBEING PULLED\n");
    json_array_foreach(pulls, i, entry)
        printf("%s  %s\n", text_in(entry, "image"), text_in(entry, "progress"));
    json_decref(images);
    json_decref(pulls);
}

int images_list_main(int argc, char **argv)
{
    scope(request_fini) struct request request =
        parse_request(argc, argv, NULL, "List the container images of a worker.");
    scope(view_free) struct view view = {0};
    int r = view_read(request.dir, &view);
    json_t *images;

    if (r < 0)
        return fail(argv[0], request.dir, reason_of(r));
    images = json_array();
    for (size_t i = 0; i < view.images.count; i++)
        json_array_append_new(images, describe_image(&view, view.images.list[i]));
    if (request.json)
        print_json(json_pack("{s:o, s:o}", "images", images, "pulls", describe_pulls(&view)));
    else
        print_list(images, describe_pulls(&view));
    return EXIT_SUCCESS;
}

/* ---- pull */

/* Progress on a terminal: one line that is overwritten. */
struct display {
    Oci__Pull pull;
    uint64_t next_draw_ms;
};

static void show(void *context, const struct image_progress *progress)
{
    struct display *display = context;
    uint64_t now_ms = clock_steady_ms();
    char *text;

    if (now_ms < display->next_draw_ms)
        return;
    display->next_draw_ms = now_ms + DISPLAY_MS;
    image_pull_update(&display->pull, progress);
    text = image_pull_text(&display->pull);
    output_raw_text(STDERR_FILENO, CLEAR_LINE);
    fputs(text, stderr);
    free(text);
}

/* For --json, the image is appended to `pulled`. If that is NULL, the digest is printed. */
static int pull(const char *command, const char *dir, const char *reference, json_t *pulled)
{
    struct display display = {.pull = OCI__PULL__INIT};
    bool is_terminal = isatty(STDERR_FILENO);
    const struct image_request request = {
        .reference = reference, .progress = is_terminal ? show : NULL, .context = &display};
    scope(text_free) char *problem = NULL;
    scope(image_free) Oci__Image *image = NULL;
    int r = image_acquire(dir, &request, &image, &problem);

    if (is_terminal)
        output_raw_text(STDERR_FILENO, CLEAR_LINE);
    if (r != 0)
        return fail(command, reference, problem);
    if (pulled)
        json_array_append_new(pulled,
                              json_pack("{s:s, s:s}", "image", reference, "digest", image->digest));
    else
        puts(image->digest);
    return EXIT_SUCCESS;
}

/* Use the worker's proxy, if it has one. pull() reports a store that cannot be opened. */
static void export_proxy(const char *dir)
{
    scope(image_store_fini) struct image_store store = {0};

    if (image_store_open(dir, &store) == 0 && *store.settings->outgoing_proxy)
        proxy_export(
            &(struct proxy_options){store.settings->outgoing_proxy, store.settings->no_proxy}, NULL,
            0);
}

int images_pull_main(int argc, char **argv)
{
    scope(request_fini) struct request request =
        parse_request(argc, argv, "IMAGE...", "Fetch container images for a worker.");
    json_t *pulled = request.json ? json_array() : NULL;
    int code = EXIT_SUCCESS;

    export_proxy(request.dir);
    for (size_t i = 0; i < request.count && code == EXIT_SUCCESS; i++)
        code = pull(argv[0], request.dir, request.operands[i], pulled);
    if (pulled)
        print_json(json_pack("{s:o}", "pulled", pulled));
    return code;
}

/* ---- remove */

/* Return whether `word` is a reference to this image or a prefix of its digest. */
static bool matches_image(const struct references *references, const char *hex, const char *word)
{
    const char *digits = strncmp(word, "sha256:", 7) ? word : word + 7;
    struct image_reference reference;
    bool matches = strlen(digits) >= MIN_PREFIX && text_starts_with(hex, digits);

    if (matches || !image_reference_parse(word, &reference))
        return matches;
    for (size_t i = 0; i < references->count && !matches; i++)
        matches = !strcmp(references->list[i]->digest, hex) &&
                  !strcmp(references->list[i]->reference, reference.name);
    image_reference_fini(&reference);
    return matches;
}

/* Remove all images that match `word`. Return an exit status. */
static int remove_matching(const struct view *view, const char *command, const char *word)
{
    bool found = false;

    for (size_t i = 0; i < view->images.count; i++) {
        int r = matches_image(&view->references, view->images.list[i], word)
                    ? image_remove(&view->store, view->images.list[i])
                    : IMAGE_ABSENT;

        if (r == IMAGE_IN_USE || r == IMAGE_HELD)
            return fail(command, word, r == IMAGE_HELD ? "it is being fetched" : "a task uses it");
        if (r < 0)
            return fail(command, word, strerror(-r));
        found |= r == 0;
    }
    return found ? EXIT_SUCCESS : fail(command, word, "there is no such image");
}

/* Print the images in `view` that no longer exist. */
static void print_removed(const struct view *view)
{
    json_t *removed = json_array();

    for (size_t i = 0; i < view->images.count; i++) {
        scope(text_free) char *directory = mem_format("by-digest/%s", view->images.list[i]);

        if (!directory_has(view->store.path, directory))
            json_array_append_new(removed, json_string(view->images.list[i]));
    }
    print_json(json_pack("{s:o}", "removed", removed));
}

int images_remove_main(int argc, char **argv)
{
    scope(request_fini) struct request request =
        parse_request(argc, argv, "IMAGE|DIGEST...", "Remove container images of a worker.");
    scope(view_free) struct view view = {0};
    int code = EXIT_SUCCESS, r = view_read(request.dir, &view);
    size_t count;

    for (size_t i = 0; i < request.count && r == 0; i++)
        code |= remove_matching(&view, argv[0], request.operands[i]);
    if (r == 0)
        r = request.unused ? image_collect(&view.store, true, &count)
                           : image_collect_orphans(&view.store);
    if (r >= 0 && request.json)
        print_removed(&view);
    return r < 0 ? fail(argv[0], request.dir, reason_of(r)) : code;
}
