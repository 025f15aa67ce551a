/*
 * Printing and parsing of facts. Both use one table that lists each kind's fields with their
 * offsets and types.
 */
#include "tests/sim/fact.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/endian.h"
#include "server/base/hex.h"
#include "server/base/mem.h"

enum field_type {
    FIELD_NUMBER,
    FIELD_ID,
    FIELD_TEXT,
};

struct field {
    const char *name;
    enum field_type type;
    size_t offset;
};

enum { FIELDS_MAX = 17 };

/* Describe a number (N), id (I) or string (T) field in the kind's union member. */
#define N(part, name)                                                                              \
    {                                                                                              \
#name, FIELD_NUMBER, offsetof(struct fact, part.name)                                      \
    }
#define I(part)                                                                                    \
    {                                                                                              \
        "id", FIELD_ID, offsetof(struct fact, part.id)                                             \
    }
#define T(part, name)                                                                              \
    {                                                                                              \
#name, FIELD_TEXT, offsetof(struct fact, part.name)                                        \
    }
#define AT     N(at, index), N(at, some)
#define QUEUE  N(message, time_ms), N(message, queue)
#define HANDLE N(message, seq), N(message, receipt)
#define OUTPUT N(output, time_ms), N(output, source), N(output, value)
#define ENTRY  N(entry, index), N(entry, term), N(entry, hash), N(entry, kind)

static const struct {
    const char *name;
    struct field fields[FIELDS_MAX];
} kinds[FACT_KINDS] = {
    [FACT_UP] = {"UP", {AT}},
    [FACT_DOWN] = {"DOWN", {{0}}},
    [FACT_STORED] = {"STORED", {ENTRY}},
    [FACT_VOTE] = {"VOTE", {N(vote, term), N(vote, voted_for)}},
    [FACT_VOTERS] = {"VOTERS", {N(voters, bits), N(voters, index)}},
    [FACT_LEADS] = {"LEADS", {N(leads, term), N(leads, ready)}},
    [FACT_FOLLOWS] = {"FOLLOWS", {{0}}},
    [FACT_COMMITTED] = {"COMMITTED", {ENTRY}},
    [FACT_APPLIED] = {"APPLIED", {AT}},
    [FACT_LOST] = {"LOST", {N(lost, index), I(lost)}},
    [FACT_PLACED] = {"PLACED",
                     {N(placed, index), N(placed, service_seq), N(placed, tasks),
                      N(placed, desired)}},
    [FACT_GIVEN] = {"GIVEN",
                    {N(given, index), I(given), N(given, worker_seq), N(given, status),
                     N(given, connected), N(given, resumes)}},
    [FACT_EXPIRED] = {"EXPIRED", {I(run)}},
    [FACT_KNOWS] = {"KNOWS", {N(level, level)}},
    [FACT_NEEDED] = {"NEEDED", {N(level, level), N(level, index)}},
    [FACT_RAISED] = {"RAISED", {N(level, level), N(level, index)}},
    [FACT_UNHEARD] = {"UNHEARD", {{0}}},
    [FACT_HEARD] = {"HEARD", {{0}}},
    [FACT_SCAN] = {"SCAN", {AT}},
    [FACT_STATE] = {"STATE", {N(state, index), N(state, hash)}},
    [FACT_DAMAGE] = {"DAMAGE", {T(note, text)}},
    [FACT_WORKER] = {"WORKER",
                     {N(worker, seq), I(worker), T(worker, zone), N(worker, status),
                      N(worker, connected), N(worker, cpu), N(worker, memory), N(worker, cpu_used),
                      N(worker, memory_used), N(worker, flapping)}},
    [FACT_SERVICE] = {"SERVICE",
                      {N(service, seq), T(service, name), N(service, status), N(service, desired),
                       N(service, deployment_seq), N(service, running), N(service, pending),
                       N(service, stopping), N(service, older), N(service, failures),
                       N(service, cpu), N(service, memory), N(service, ports), N(service, tied),
                       N(service, waits)}},
    [FACT_TASK] = {"TASK",
                   {N(task, seq), I(task), N(task, worker_seq), N(task, service_seq),
                    N(task, deployment_seq), N(task, state), N(task, desired_stopped),
                    N(task, silent), N(task, absent), N(task, leaving), N(task, stop_code),
                    N(task, has_reason), N(task, version), N(task, cpu), N(task, memory),
                    N(task, stopped_ms), T(task, token)}},
    [FACT_SCAN_DONE] = {"SCAN_DONE", {AT}},
    [FACT_CALL] = {"CALL",
                   {N(call, call), N(call, op), T(call, object), T(call, token), N(call, value)}},
    [FACT_MADE] = {"MADE", {N(made, call), I(made), N(made, index)}},
    [FACT_RETURN] = {"RETURN",
                     {N(returned, call), N(returned, outcome), N(returned, value),
                      N(returned, index)}},
    [FACT_AGENT] = {"AGENT", {I(agent), N(agent, session)}},
    [FACT_GONE] = {"GONE", {{0}}},
    [FACT_ORDER] = {"ORDER", {N(order, term), N(order, version)}},
    [FACT_TOLD] = {"TOLD", {I(run)}},
    [FACT_BEGUN] = {"BEGUN", {I(run), N(run, volume)}},
    [FACT_START] = {"START", {I(run), N(run, how), N(run, exclusive), T(run, member)}},
    [FACT_END] = {"END", {I(run), N(run, how)}},
    [FACT_HINDERED] = {"HINDERED", {{0}}},
    [FACT_FREE] = {"FREE", {{0}}},
    [FACT_FAULT] = {"FAULT", {T(note, text)}},
    [FACT_FAULT_ENDED] = {"FAULT_ENDED", {T(note, text)}},
    [FACT_QUIET] = {"QUIET", {{0}}},
    [FACT_NOISE] = {"NOISE", {{0}}},
    [FACT_CALLED] = {"CALLED", {I(run)}},
    [FACT_ANSWERED] = {"ANSWERED", {I(run)}},
    [FACT_SENT] = {"SENT",
                   {QUEUE, I(message), N(message, body), N(message, group), N(message, token),
                    N(message, for_ms)}},
    [FACT_RECEIVED] = {"RECEIVED",
                       {QUEUE, I(message), HANDLE, N(message, body), N(message, for_ms)}},
    [FACT_DELETED] = {"DELETED", {QUEUE, HANDLE}},
    [FACT_HIDDEN] = {"HIDDEN", {QUEUE, HANDLE, N(message, for_ms)}},
    [FACT_HELD] = {"HELD", {QUEUE, N(message, held)}},
    [FACT_ACKNOWLEDGED] = {"ACKNOWLEDGED", {N(message, kind), I(message), HANDLE}},
    [FACT_METRIC] = {"METRIC", {N(output, value)}},
    [FACT_EMITTED] = {"EMITTED", {OUTPUT}},
    [FACT_PUBLISHED] = {"PUBLISHED", {OUTPUT, N(output, seq)}},
    [FACT_REMOVED] = {"REMOVED", {N(output, seq)}},
    [FACT_SCALED] = {"SCALED", {N(output, time_ms), N(output, value)}},
    [FACT_POSTED] = {"POSTED",
                     {N(posted, receiver), N(posted, id), N(posted, term), N(posted, taken)}},
    [FACT_MAP] = {"MAP", {N(map, version), N(map, hash)}},
    [FACT_MAP_COPY] = {"MAP_COPY", {N(map, version), N(map, hash)}},
    [FACT_DEMAND] = {"DEMAND", {N(pool, count)}},
    [FACT_POWERED_ON] = {"POWERED_ON", {N(pool, machine), N(pool, count)}},
    [FACT_POWERED_OFF] = {"POWERED_OFF", {N(pool, machine), N(pool, count)}},
    [FACT_IN_SERVICE] = {"IN_SERVICE", {N(pool, machine), N(pool, count)}},
    [FACT_SCALED_IN] = {"SCALED_IN", {N(pool, machine), N(pool, count)}},
    [FACT_DEREGISTERED] = {"DEREGISTERED", {N(pool, machine), N(pool, count)}},
    [FACT_EXPERIMENTS] = {"EXPERIMENTS", {N(log, count)}},
    [FACT_LOG_STORED] = {"LOG_STORED", {I(log), N(log, first), N(log, count), N(log, time_ms)}},
    [FACT_LOG_TRIMMED] = {"LOG_TRIMMED", {I(log), N(log, count)}},
    [FACT_WRITTEN] = {"WRITTEN", {I(backup)}},
    [FACT_BACKUP] = {"BACKUP", {I(backup), N(backup, due_ms), N(backup, time_ms)}},
    [FACT_COPIED] = {"COPIED", {I(backup)}},
    [FACT_UNLINKED] = {"UNLINKED", {I(backup)}},
    [FACT_MEASURED] = {"MEASURED", {N(minute, at_s)}},
    [FACT_EXPORTED] = {"EXPORTED", {N(minute, at_s), N(minute, has_samples)}},
    [FACT_DIRECTORY] = {"DIRECTORY", {T(volume, name), I(volume), N(volume, version)}},
    [FACT_CLAIMED] = {"CLAIMED", {T(volume, name), I(volume), N(volume, warned)}},
    [FACT_DISCARDED] = {"DISCARDED", {T(volume, name)}},
    [FACT_MEMBER] = {"MEMBER",
                     {N(member, service_seq), N(member, number), I(member), N(member, state),
                      N(member, health), N(member, silent), N(member, desired_stopped),
                      N(member, desired), N(member, scheduled)}},
    [FACT_GIVEN_UP] = {"GIVEN_UP",
                       {I(given_up), N(given_up, silent_ms), N(given_up, is_back),
                        N(given_up, has_room)}},
    [FACT_WORK_DUE] = {"WORK_DUE", {T(work, name)}},
    [FACT_WORK_STEP] = {"WORK_STEP", {T(work, name), N(work, value)}},
    [FACT_WORK_DONE] = {"WORK_DONE", {T(work, name), N(work, value)}},
};

const char *fact_name(enum fact_kind kind)
{
    return (unsigned)kind < FACT_KINDS ? kinds[kind].name : NULL;
}

const char *fact_source_name(uint64_t source)
{
    static const char *const names[SOURCES] = {"event", "schedule", "alarm", "scheduled action"};

    return names[source % SOURCES];
}

bool fact_id_parse(const char *text, struct fact_id *out)
{
    uint8_t bytes[16];

    if (strlen(text) != 32 || !hex_get(text, sizeof bytes, bytes))
        return false;
    *out = (struct fact_id){be64_get(bytes), be64_get(bytes + 8)};
    return true;
}

/* ---- printing */

/* Escape whitespace, '%' and '=' as %XX, so that a line can be split at spaces. */
static void print_text(struct buffer *line, const char *text)
{
    for (; text && *text; text++)
        if (*text <= ' ' || *text == '%' || *text == '=')
            buffer_append_format(line, "%%%02x", (unsigned char)*text);
        else
            buffer_append(line, text, 1);
}

static void print_field(struct buffer *line, const struct fact *fact, const struct field *field)
{
    const char *at = (const char *)fact + field->offset;
    const struct fact_id *id = (const void *)at;

    buffer_append_format(line, " %s=", field->name);
    if (field->type == FIELD_NUMBER)
        buffer_append_format(line, "%" PRIu64, *(const uint64_t *)(const void *)at);
    else if (field->type == FIELD_ID)
        buffer_append_format(line, "%016" PRIx64 "%016" PRIx64, id->high, id->low);
    else
        print_text(line, *(const char *const *)(const void *)at);
}

char *fact_print(const struct fact *fact)
{
    scope(buffer_fini) struct buffer line = {0};

    buffer_append_format(&line, "%" PRIu64 " %s %" PRIu32, fact->at_us, fact_name(fact->kind),
                         fact->node);
    for (size_t i = 0; i < FIELDS_MAX && kinds[fact->kind].fields[i].name; i++)
        print_field(&line, fact, &kinds[fact->kind].fields[i]);
    return mem_string(buffer_text(&line));
}

/* ---- parsing */

static bool parse_number(const char *text, uint64_t *out)
{
    char *end;

    if (*text < '0' || *text > '9')
        return false;
    errno = 0;
    *out = strtoull(text, &end, 10);
    return *end == '\0' && errno == 0;
}

static bool parse_text(char *text)
{
    char *to = text;

    for (; *text; text++) {
        uint8_t byte;

        if (*text != '%') {
            *to++ = *text;
            continue;
        }
        if (!hex_get(text + 1, 1, &byte) || byte == 0)
            return false;
        *to++ = (char)byte;
        text += 2;
    }
    *to = '\0';
    return true;
}

static bool parse_value(char *text, const struct field *field, struct fact *out)
{
    char *at = (char *)out + field->offset;

    if (field->type == FIELD_NUMBER)
        return parse_number(text, (uint64_t *)(void *)at);
    if (field->type == FIELD_ID)
        return fact_id_parse(text, (struct fact_id *)(void *)at);
    *(const char **)(void *)at = text;
    return parse_text(text);
}

static bool parse_field(char *word, struct fact *out)
{
    const char *name = strsep(&word, "=");

    for (size_t i = 0; word && i < FIELDS_MAX && kinds[out->kind].fields[i].name; i++)
        if (strcmp(kinds[out->kind].fields[i].name, name) == 0)
            return parse_value(word, &kinds[out->kind].fields[i], out);
    return false;
}

/* Default all string fields to "". */
static void clear_texts(struct fact *fact)
{
    for (size_t i = 0; i < FIELDS_MAX && kinds[fact->kind].fields[i].name; i++)
        if (kinds[fact->kind].fields[i].type == FIELD_TEXT)
            *(const char **)(void *)((char *)fact + kinds[fact->kind].fields[i].offset) = "";
}

static bool parse_kind(const char *word, enum fact_kind *out)
{
    for (size_t i = 0; word && i < FACT_KINDS; i++)
        if (strcmp(kinds[i].name, word) == 0) {
            *out = (enum fact_kind)i;
            return true;
        }
    return false;
}

bool fact_parse(char *line, struct fact *out)
{
    char *at = strsep(&line, " "), *kind = strsep(&line, " "), *node = strsep(&line, " ");
    struct fact fact = {0};
    uint64_t number;

    if (!node || !parse_number(at, &fact.at_us) || !parse_kind(kind, &fact.kind) ||
        !parse_number(node, &number) || number > UINT32_MAX)
        return false;
    fact.node = (uint32_t)number;
    clear_texts(&fact);
    while (line) {
        char *word = strsep(&line, " ");

        if (*word && !parse_field(word, &fact))
            return false;
    }
    *out = fact;
    return true;
}
