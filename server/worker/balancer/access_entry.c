#include "server/worker/balancer/access_entry.h"

#include <inttypes.h>
#include <string.h>

#include "server/base/base64.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"

enum { SWITCHING_PROTOCOLS = 101 };

struct entry {
    struct buffer *out;
    const struct request_line *line;
    const Balancer__Listener *listener;
    const Balancer__TargetGroup *group;
    bool is_tls;
    struct buffer text; /* The last field that was decoded. */
};

/* ---- data sent by the client */

/* Decode a base64 field; the result is empty if the field has no value. It is valid until the next
 * call. */
static struct bytes decode(struct entry *entry, enum request_field field)
{
    buffer_clear(&entry->text);
    base64_read(entry->line->fields[field], &entry->text);
    return (struct bytes){buffer_text(&entry->text), entry->text.len};
}

/* `lowest` is the lowest byte value that is written unescaped. */
static void append_escaped(struct buffer *out, struct bytes text, uint8_t lowest)
{
    const uint8_t *at = text.base, *end = at + text.len;

    while (at < end) {
        const uint8_t *plain = at;

        while (at < end && *at >= lowest && *at <= '~' && *at != '"' && *at != '\\')
            at++;
        buffer_append(out, plain, (size_t)(at - plain));
        if (at < end)
            buffer_append_format(out, "\\x%02X", *at++);
    }
}

static void append_word(struct entry *entry, struct bytes word)
{
    if (word.len == 0)
        buffer_append_text(entry->out, "-");
    append_escaped(entry->out, word, '!');
}

static void append_quoted(struct entry *entry, enum request_field field)
{
    struct bytes text = decode(entry, field);

    buffer_append_text(entry->out, text.len > 0 ? " \"" : " \"-");
    append_escaped(entry->out, text, ' ');
    buffer_append_text(entry->out, "\"");
}

/* Always log the listener's port, whichever port the client named. */
static void append_host(struct entry *entry)
{
    struct bytes host = decode(entry, FIELD_HOST);
    const char *colon = strrchr(host.base, ':');

    if (colon && !strchr(colon, ']'))
        host.len = (size_t)(colon - (const char *)host.base);
    if (host.len == 0)
        host = text_bytes(entry->listener->address);
    append_word(entry, host);
    buffer_append_format(entry->out, ":%u", entry->listener->port);
}

static void append_request(struct entry *entry)
{
    struct bytes version;

    buffer_append_text(entry->out, " \"");
    append_word(entry, decode(entry, FIELD_METHOD));
    buffer_append_text(entry->out, entry->is_tls ? " https://" : " http://");
    append_host(entry);
    append_word(entry, decode(entry, FIELD_PATH));
    version = decode(entry, FIELD_VERSION);
    buffer_append_text(entry->out, version.len > 0 ? " HTTP/" : " ");
    append_word(entry, version);
    buffer_append_text(entry->out, "\"");
}

/* ---- times */

/* AWS has six digits for the fraction of a second. */
static void append_time(struct buffer *out, int64_t us)
{
    us = us < 0 ? 0 : us;
    buffer_append_text(out, " ");
    timestamp_print(us / 1000, out);
    out->len--; /* Drop the "Z". */
    buffer_append_format(out, "%03dZ", (int)(us % 1000));
}

/* Return an HAProxy timer's value, or 0 if the timer did not run. */
static int64_t timer_ms(const struct request_line *line, enum request_field field)
{
    int64_t ms = request_line_number(line, field);

    return ms < 0 || ms > UINT32_MAX ? 0 : ms;
}

/* The third duration is always 0, because HAProxy forwards a response as soon as it has the
 * headers. */
static void append_durations(struct buffer *out, const struct request_line *line)
{
    int64_t before_ms = timer_ms(line, FIELD_HEAD_MS) + timer_ms(line, FIELD_QUEUE_MS) +
                        timer_ms(line, FIELD_CONNECT_MS);
    int64_t target_ms = timer_ms(line, FIELD_TARGET_MS);

    if (line->weight == 0)
        buffer_append_text(out, " -1 -1 -1");
    else
        buffer_append_format(out, " %" PRId64 ".%03d %" PRId64 ".%03d 0.000", before_ms / 1000,
                             (int)(before_ms % 1000), target_ms / 1000, (int)(target_ms % 1000));
}

/* ---- other fields */

static const char *type_of(struct entry *entry)
{
    if (entry->line->status == SWITCHING_PROTOCOLS)
        return entry->is_tls ? "wss" : "ws";
    if (!entry->is_tls)
        return "http";
    if (entry->group && strcmp(entry->group->protocol_version, "GRPC") == 0)
        return "grpcs";
    return strcmp(decode(entry, FIELD_VERSION).base, "2.0") == 0 ? "h2" : "https";
}

/* HAProxy does not report which of several certificates it presented. */
static const char *certificate_of(const struct entry *entry)
{
    if (request_line_number(entry->line, FIELD_RESUMED) == 1)
        return "session-reused";
    return entry->is_tls && entry->listener->n_certificates == 1 ? entry->listener->certificates[0]
                                                                 : "-";
}

void access_entry_append(struct buffer *out, const struct request_line *line,
                         const Balancer__Listener *listener, const Balancer__TargetGroup *group)
{
    struct entry entry = {out, line, listener, group, strcmp(listener->protocol, "HTTPS") == 0,
                          {0}};
    const char *const *fields = line->fields;
    const char *target = fields[FIELD_TARGET];
    const char *target_status = line->weight > 0 ? fields[FIELD_STATUS] : "-";
    int64_t end_us = request_line_number(line, FIELD_END_US);

    buffer_append_text(out, type_of(&entry));
    append_time(out, end_us);
    buffer_append_format(out, " %s %s %s", listener->load_balancer, fields[FIELD_CLIENT], target);
    append_durations(out, line);
    buffer_append_format(out, " %03u %s %s %s", line->status, target_status, fields[FIELD_RECEIVED],
                         fields[FIELD_SENT]);
    append_request(&entry);
    append_quoted(&entry, FIELD_USER_AGENT);
    buffer_append_format(out, " %s %s %s", fields[FIELD_CIPHER], fields[FIELD_TLS_VERSION],
                         group ? group->arn : "-");
    append_quoted(&entry, FIELD_TRACE);
    append_quoted(&entry, FIELD_SERVER_NAME);
    buffer_append_format(out, " \"%s\" %s", certificate_of(&entry), fields[FIELD_PRIORITY]);
    append_time(out, end_us - 1000 * timer_ms(line, FIELD_TOTAL_MS));
    buffer_append_format(out, " \"%s\"", fields[FIELD_ACTION]);
    if (strcmp(fields[FIELD_ACTION], "redirect") == 0)
        append_quoted(&entry, FIELD_LOCATION);
    else
        buffer_append_text(out, " \"-\"");
    buffer_append_format(out, " \"-\" \"%s\" \"%s\" \"-\" \"-\"\n", target, target_status);
    buffer_fini(&entry.text);
}
