#include "server/system/log.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "server/base/safe_text.h"

enum {
    LINE_MAX_BYTES = 4096,
    QUOTA_EVENTS = 10, /* Events allowed per window. */
    QUOTA_WINDOW_MS = 60000,
};

static const char *log_node = "cais";
static enum log_level log_min_level = LOG_INFO;
static void (*log_sink)(void *context, enum log_level level, const char *event);
static void *log_context;
static bool log_to_journal;

/* Return whether standard error is the systemd journal, which reads the level from a line's prefix
 * (sd-daemon(3)). */
static bool is_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    unsigned long long device, inode;
    struct stat st;

    return stream && sscanf(stream, "%llu:%llu", &device, &inode) == 2 &&
           fstat(STDERR_FILENO, &st) == 0 && st.st_dev == device && st.st_ino == inode;
}

void log_setup(const char *node, enum log_level min_level)
{
    log_node = node;
    log_min_level = min_level;
    log_to_journal = is_journal();
}

void log_divert(void (*sink)(void *context, enum log_level level, const char *event), void *context)
{
    log_sink = sink;
    log_context = context;
}

static int line_head(char *line, size_t size, enum log_level level)
{
    static const char *const names[] = {"debug", "info", "warning", "error"};
    static const char *const prefixes[] = {"<7>", "<6>", "<4>", "<3>"};
    struct timeval now;
    struct tm utc;

    gettimeofday(&now, NULL);
    gmtime_r(&now.tv_sec, &utc);
    return snprintf(line, size, "%s%04d-%02d-%02dT%02d:%02d:%02d.%03ldZ %s %s ",
                    log_to_journal ? prefixes[level] : "", utc.tm_year + 1900, utc.tm_mon + 1,
                    utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec, now.tv_usec / 1000, log_node,
                    names[level]);
}

/* Return whether this quote closes a value, in which case the end of the line or the next key
 * follows. */
static bool ends_value(const char *quote)
{
    const char *key = quote + 2;

    if (quote[1] == '\0')
        return true;
    return quote[1] == ' ' && key[strspn(key, "abcdefghijklmnopqrstuvwxyz_")] == '=' && *key != '=';
}

/* Escape unsafe characters, so that an event is one line of text, and quotes inside values, so that
 * each value ends at its closing quote. */
static size_t escape_event(const char *body, char *out, size_t size)
{
    bool is_inside = false, is_escaped = false; /* is_escaped: preceded by a backslash. */
    char escape[SAFE_TEXT_ESCAPE_BYTES];
    char *to = out;

    for (const char *at = body; *at && to + sizeof escape < out + size;) {
        size_t len = safe_text_next(at, escape);

        if (*at == '"' && !is_inside) {
            is_inside = at > body && at[-1] == '=';
        } else if (*at == '"' && !is_escaped) {
            is_inside = !ends_value(at);
            if (is_inside)
                *to++ = '\\';
        }
        is_escaped = *at == '\\' && !is_escaped;
        to = *escape ? stpcpy(to, escape) : mempcpy(to, at, len);
        at += len;
    }
    return (size_t)(to - out);
}

void log_relay(enum log_level level, const char *event)
{
    char line[LINE_MAX_BYTES];
    size_t len;

    if (level < log_min_level)
        return;
    if (log_sink) {
        log_sink(log_context, level, event);
        return;
    }
    len = (size_t)line_head(line, sizeof line, level);
    len += escape_event(event, line + len, sizeof line - len - 1);
    line[len++] = '\n';
    fwrite(line, 1, len, stderr); /* A single write, so that lines do not interleave. */
}

void log_event(enum log_level level, const char *format, ...)
{
    char body[LINE_MAX_BYTES];
    va_list args;
    int r;

    if (level < log_min_level)
        return;
    va_start(args, format);
    r = vsnprintf(body, sizeof body, format, args);
    va_end(args);
    if (r >= 0)
        log_relay(level, body);
}

size_t log_preformat(char *out, size_t size, const char *format, ...)
{
    va_list args;
    size_t len;

    snprintf(out, size, "%s error ", log_node);
    len = strlen(out);
    va_start(args, format);
    vsnprintf(out + len, size - len, format, args);
    va_end(args);
    len = strlen(out);
    if (len == size - 1)
        len--;
    out[len++] = '\n';
    return len;
}

void log_write_preformatted(const char *line, size_t len)
{
    while (write(STDERR_FILENO, line, len) < 0 && errno == EINTR)
        continue;
}

bool log_quota_admits(struct log_quota *quota, uint64_t now_ms, uint64_t *out_suppressed)
{
    if (now_ms >= quota->since_ms + QUOTA_WINDOW_MS) {
        quota->since_ms = now_ms;
        quota->count = 0;
    }
    if (quota->count++ >= QUOTA_EVENTS) {
        quota->suppressed++;
        return false;
    }
    *out_suppressed = quota->suppressed;
    quota->suppressed = 0;
    return true;
}
