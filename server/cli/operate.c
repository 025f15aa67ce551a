#include "server/cli/operate.h"

#include <stdio.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/system/disk_secret.h"

enum {
    TIMEOUT_MS = 10000, /* Longer than the manager's own timeout. */
};

static const char *const missing_errors[] = {"missing argument"};

static size_t add_flags(unsigned flags, struct operate *operate, struct flag *out)
{
    size_t count = 0;

    if (flags & OPERATE_JSON)
        out[count++] = reply_json_flag(&operate->json);
    if (flags & OPERATE_FORCE)
        out[count++] = (struct flag){
            "force", NULL, "Proceed even if a majority of the other managers is unreachable",
            FLAG_AT(&operate->force), .letter = 'f'};
    if (flags & OPERATE_TTL)
        out[count++] = (struct flag){
            "ttl", "TIME", "How long the token is valid: 90m, 24h, 30d, at most 366d [24h]",
            FLAG_AT(&operate->ttl), .letter = 't'};
    if (flags & OPERATE_DEADLINE)
        out[count++] = (struct flag){"deadline", "TIME",
                                     "Stop any remaining tasks after this time: 90s, 10m, 2h",
                                     FLAG_AT(&operate->deadline), .letter = 'D'};
    if (flags & OPERATE_NOTICE)
        out[count++] =
            (struct flag){"notice", "TIME", "How long its tasks may keep running: 30s, 2m [2m]",
                          FLAG_AT(&operate->notice), .letter = 'n'};
    if (flags & OPERATE_NO_WAIT)
        out[count++] =
            (struct flag){"no-wait", NULL, "Return immediately instead of waiting for completion",
                          FLAG_AT(&operate->no_wait), .letter = 'n'};
    if (flags & OPERATE_READ_ONLY)
        out[count++] = (struct flag){"read-only", NULL,
                                     "Allow only describing and listing, with no access to secrets",
                                     FLAG_AT(&operate->read_only), .letter = 'r'};
    if (flags & OPERATE_DISK_KEY)
        out[count++] =
            (struct flag){"disk-key", "FILE",
                          "Encrypt it with the key or passphrase in this file [the recovery key]",
                          FLAG_AT(&operate->disk_key), .letter = 'k'};
    if (flags & OPERATE_STALE)
        out[count++] = (struct flag){"stale", NULL,
                                     "Use this manager's own state, which works without a majority",
                                     FLAG_AT(&operate->stale), .letter = 's'};
    must(CONTACT_FLAG_COUNT + count + operate->own_count <= ARGUMENTS_FLAGS);
    for (size_t i = 0; i < operate->own_count; i++)
        out[count++] = operate->own[i];
    return count;
}

static size_t max_names(const char *args, const struct operate *operate)
{
    if (text_ends_with(args, "..."))
        return sizeof operate->names / sizeof *operate->names;
    return strchr(args, ' ') ? 2 : 1;
}

void operate_parse(int argc, char **argv, unsigned flags, const char *args, const char *doc,
                   struct operate *out)
{
    struct contact_options contact = {0};
    struct flag known[ARGUMENTS_FLAGS] = {CONTACT_FLAGS(&contact)};
    const struct arguments arguments = {
        .flags = known,
        .flag_count = CONTACT_FLAG_COUNT + add_flags(flags, out, known + CONTACT_FLAG_COUNT),
        .usage = args,
        .doc = doc,
        .positional = out->names,
        .min = args && args[0] != '[',
        .max = args ? max_names(args, out) : 0,
        .missing_errors = missing_errors};

    out->name_count = arguments_parse(argc, argv, &arguments);
    out->contact = contact_find(argv[0], &contact);
}

void operate_fini(struct operate *operate)
{
    contact_free(operate->contact);
}

json_t *operate_request(const char *program, const struct operate *operate, const char *action,
                        json_t *request)
{
    scope(text_free) char *target = mem_format("Cais.%s", action);

    return contact_request(program, operate->contact, target, request, TIMEOUT_MS);
}

json_t *operate_try(const struct operate *operate, const char *action, json_t *request)
{
    return operate_request(NULL, operate, action, request);
}

int operate_finish(struct operate *operate, json_t *response, const char *subject,
                   const char *done_text)
{
    const int code = response ? EXIT_DONE : EXIT_FAILED;

    if (response && operate->json)
        reply_print(response);
    else if (response)
        advice_print(stdout, "%s %s\n", subject, done_text);
    json_decref(response);
    operate_fini(operate);
    return code;
}

/* Append the header that carries the --disk-key key, if one was given. Return NULL, or an error
 * message that the caller frees. */
static char *add_disk_key(const struct operate *operate, struct buffer *headers)
{
    scope(disk_secret_fini) struct buffer secret = {0};
    char *problem = operate->disk_key ? disk_secret_read(operate->disk_key, NULL, &secret) : NULL;

    if (problem || !operate->disk_key)
        return problem;
    buffer_append_text(headers, "X-Cais-Disk-Key: ");
    for (size_t i = 0; i < secret.len; i++)
        buffer_append_format(headers, "%02x", secret.base[i]);
    buffer_append_text(headers, "\r\n");
    return NULL;
}

/* Takes ownership of `stream`. */
static int read_stream(struct contact_stream *stream,
                       int (*on_data)(void *context, struct bytes bytes), void *context)
{
    int r = 0;

    while (r == 0) {
        r = on_data(context, (struct bytes){stream->first.base, stream->first.len});
        buffer_clear(&stream->first);
        if (r == 0)
            r = channel_await(&stream->channel, channel_deadline(TIMEOUT_MS), &stream->first);
    }
    channel_close(&stream->channel);
    buffer_fini(&stream->first);
    return r < 0 ? err_up(r) : 0;
}

bool operate_stream(const char *program, const struct operate *operate, const char *action,
                    int (*on_data)(void *context, struct bytes bytes), void *context)
{
    scope(disk_secret_fini) struct buffer headers = {0};
    scope(text_free) char *problem = add_disk_key(operate, &headers);
    scope(text_free) char *target = mem_format("Cais.%s", action);
    struct contact_stream stream;
    int r;

    if (operate->stale)
        buffer_append_text(&headers, "X-Cais-Consistency: stale\r\n");
    if (problem || contact_download(operate->contact, target, buffer_text(&headers), TIMEOUT_MS,
                                    &stream) != 0) {
        cli_failed(program, "%s", problem ? problem : contact_problem(operate->contact));
        return false;
    }
    r = read_stream(&stream, on_data, context);
    if (r < 0)
        cli_failed(program, "the transfer was interrupted: %s", client_reason(r));
    return r == 0;
}
