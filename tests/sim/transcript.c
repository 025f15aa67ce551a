#include "tests/sim/transcript.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/sim_manager.h"

enum { ID_CHARS = 32, NAME_CHARS = 8 };

/* ---- names */

static bool is_id(const char *text)
{
    for (size_t i = 0; i < ID_CHARS; i++)
        if (!isxdigit((unsigned char)text[i]) || isupper((unsigned char)text[i]))
            return false;
    return !isxdigit((unsigned char)text[ID_CHARS]);
}

static size_t find_name(char names[][33], size_t count, const char *id)
{
    for (size_t i = 0; i < count; i++)
        if (!strncmp(names[i], id, ID_CHARS))
            return i;
    return count;
}

const char *transcript_name(struct transcript *transcript, const char *task_id, char out[8])
{
    size_t at = find_name(transcript->workers, NAMED_MAX, task_id);
    bool is_worker = at < NAMED_MAX;

    if (!is_worker) {
        at = find_name(transcript->tasks, transcript->task_count, task_id);
        if (at == transcript->task_count && at < NAMED_MAX)
            snprintf(transcript->tasks[transcript->task_count++], 33, "%.32s", task_id);
    }
    snprintf(out, NAME_CHARS, "%c%zu", is_worker ? 'w' : 't', (at + 1) % 100000);
    return out;
}

const char *transcript_task(const struct transcript *transcript, const char *name)
{
    size_t at = *name == 't' ? strtoul(name + 1, NULL, 10) : 0;

    return at > 0 && at <= transcript->task_count ? transcript->tasks[at - 1] : NULL;
}

void transcript_learn(struct transcript *transcript, const struct fact *fact)
{
    if (fact->kind == FACT_AGENT && fact->node <= NAMED_MAX)
        snprintf(transcript->workers[fact->node - 1], 33, "%016llx%016llx",
                 (unsigned long long)fact->agent.id.high, (unsigned long long)fact->agent.id.low);
}

/* Return the number of the manager with this member id, or 0. */
static unsigned manager_of(const struct transcript *transcript, uint64_t id)
{
    for (unsigned i = 0; i < PLAN_MANAGERS; i++)
        if (transcript->managers[i] == id)
            return i + 1;
    return 0;
}

/* If an ARN starts at `at`, return the start of its last part; otherwise return `at`. */
static const char *skip_arn(const char *at)
{
    const char *end = at + strcspn(at, " \"");
    const char *last = at;

    if (strncmp(at, "arn:aws:ecs:", 12) != 0)
        return at;
    for (const char *c = at; c < end; c++)
        if (*c == '/')
            last = c + 1;
    return last;
}

/* Skip an error's trace: source locations do not belong in a transcript. */
static const char *skip_trace(const char *at)
{
    const char *end;

    if (strncmp(at, " trace=\"", 8) != 0)
        return at;
    end = strchr(at + 8, '"');
    return end ? end + 1 : at;
}

/* Append the digits at `at`, replacing a member id with the manager's name. Return the end of the
 * digits. */
static const char *add_number(struct transcript *transcript, const char *at)
{
    struct buffer *out = &transcript->lines;
    size_t len = strspn(at, "0123456789");
    unsigned number = len > 15 ? manager_of(transcript, strtoull(at, NULL, 10)) : 0;

    if (number)
        buffer_append_format(out, "m%u", number);
    else
        buffer_append(out, at, len);
    return at + len;
}

static void add_named(struct transcript *transcript, const char *text)
{
    struct buffer *out = &transcript->lines;
    bool in_word = false;

    for (const char *at = text; *at;) {
        char name[NAME_CHARS];

        at = skip_trace(skip_arn(at));
        if (!in_word && is_id(at)) {
            buffer_append_text(out, transcript_name(transcript, at, name));
            at += ID_CHARS;
        } else if (!in_word && isdigit((unsigned char)*at)) {
            at = add_number(transcript, at);
        } else if (*at) {
            in_word = isalnum((unsigned char)*at);
            buffer_append(out, at++, 1);
            continue;
        }
        in_word = false;
    }
}

/* ---- lines */

void transcript_add_line(struct transcript *transcript, const char *format, ...)
{
    uint64_t ms = transcript->sim ? transcript->sim->now_us / SIM_MS : 0;
    char line[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    buffer_append_format(&transcript->lines, "[%4llu.%02llu] ", (unsigned long long)(ms / 1000),
                         (unsigned long long)(ms % 1000 / 10));
    add_named(transcript, line);
    buffer_append_text(&transcript->lines, "\n");
}

static bool begins(const char *word, const char *topic)
{
    size_t len = strlen(topic);

    return !strncmp(word, topic, len) && strchr(". =\n", word[len]);
}

/* The topics of "[   1.234] m1 leads term=1" are m1 and leads. "... m1 apply 7 PlaceTasks t1" also
 *                    has the topic PlaceTasks. */
static bool is_shown(const struct transcript *transcript, const char *line)
{
    const char *node = strchr(line, ']') + 2;
    const char *event = strchr(node, ' ');
    const char *command = event && begins(event + 1, "apply") ? strchr(event + 7, ' ') : NULL;

    if (!event)
        return false;
    for (size_t i = 0; i < transcript->topic_count; i++) {
        const char *topic = transcript->topics[i];

        if (begins(node, topic) || (*node != 'c' && begins(event + 1, topic)) ||
            (command && begins(command + 1, topic)))
            return true;
    }
    return false;
}

/* Learn a joining manager's id from the member.added line, which also has its name. */
static void learn_manager(struct transcript *transcript, const char *line)
{
    const char *id = strstr(line, " member.added id=");
    const char *name = strstr(line, " name=m");
    size_t number = name ? strtoul(name + 7, NULL, 10) : 0;

    if (id && number > 0 && number <= PLAN_MANAGERS)
        transcript->managers[number - 1] = strtoull(id + 17, NULL, 10);
}

/* Return whether the line is an "apply" of an index that another manager has already applied. */
static bool is_repeated(struct transcript *transcript, const char *line)
{
    const char *apply = strstr(line, " apply ");
    uint64_t index = apply ? strtoull(apply + 7, NULL, 10) : 0;

    if (!index)
        return false;
    if (index <= transcript->applied)
        return true;
    transcript->applied = index;
    return false;
}

static void process_line(struct transcript *transcript, const char *line)
{
    size_t head = strcspn(line, "]");

    if (*line != '[')
        return;
    learn_manager(transcript, line);
    if (is_repeated(transcript, line) || !is_shown(transcript, line))
        return;
    buffer_append(&transcript->lines, line, head - 1); /* Keep only hundredths of a second. */
    add_named(transcript, line + head);
    buffer_append_text(&transcript->lines, "\n");
}

static ssize_t on_trace_write(void *cookie, const char *bytes, size_t len)
{
    struct transcript *transcript = cookie;

    for (size_t i = 0; i < len; i++) {
        if (bytes[i] != '\n') {
            buffer_append(&transcript->line, &bytes[i], 1);
            continue;
        }
        process_line(transcript, buffer_text(&transcript->line));
        buffer_clear(&transcript->line);
    }
    return (ssize_t)len;
}

/* ---- lifecycle */

bool transcript_show(struct transcript *transcript, const char *topic)
{
    if (transcript->topic_count == TOPICS_MAX || strlen(topic) >= TOPIC_CHARS)
        return false;
    snprintf(transcript->topics[transcript->topic_count++], TOPIC_CHARS, "%s", topic);
    return true;
}

void transcript_init(struct transcript *transcript)
{
    static const cookie_io_functions_t io = {.write = on_trace_write};

    *transcript = (struct transcript){0};
    for (uint32_t i = 0; i < PLAN_MANAGERS; i++) {
        struct member member;

        sim_manager_describe(i + 1, "a", &member);
        transcript->managers[i] = member.id;
    }
    transcript->trace = fopencookie(transcript, "w", io);
    must(transcript->trace);
    setvbuf(transcript->trace, NULL, _IOLBF, 4096);
}

void transcript_fini(struct transcript *transcript)
{
    fclose(transcript->trace);
    buffer_fini(&transcript->line);
    buffer_fini(&transcript->lines);
}
