#include "server/worker/balancer/haproxy/master_responses.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/number.h"
#include "server/base/text.h"

enum { MAX_FIELD_BYTES = 128 };

/* ---- show proc */

static const char *next_line(const char *at)
{
    at = strchr(at, '\n');
    return at ? at + 1 : NULL;
}

static void read_process(const char *line, bool is_old, struct processes *out)
{
    int pid;
    char type[16];

    if (sscanf(line, "%d %15s", &pid, type) != 2)
        return;
    if (strcmp(type, "master") == 0) {
        out->master = pid;
        sscanf(line, "%*d master %" SCNu32 " [failed: %" SCNu32 "]", &out->reloads, &out->failures);
    } else if (strcmp(type, "worker") == 0 && !is_old) {
        out->worker = pid;
    } else if (strcmp(type, "worker") == 0 && out->old_count < MAX_OLD_WORKERS) {
        out->old[out->old_count++] = pid;
    }
}

bool processes_read(const char *text, struct processes *out)
{
    bool is_old = false;

    *out = (struct processes){0};
    if (!text_starts_with(text, "#<PID>"))
        return false;
    for (const char *line = text; line && *line; line = next_line(line)) {
        if (*line == '#')
            is_old = text_starts_with(line, "# old");
        else
            read_process(line, is_old, out);
    }
    return out->master > 0;
}

/* ---- show stat */

enum column {
    PROXY,
    SERVER,
    SESSIONS,
    STATUS,
    ADDRESS,
    REQUESTS,
    CONNECTION_ERRORS,
    ACCEPTED,
    CONNECTED,
    USED_CONNECTIONS,
    IDLE_CONNECTIONS,
    BYTES_IN,
    BYTES_OUT,
    RESPONSES, /* Followed by the columns of the other status classes. */
    COLUMNS = RESPONSES + STATUS_CLASSES,
};

static const char *const names[COLUMNS] = {
    "pxname", "svname",   "scur",     "status",        "addr",     "req_tot",
    "econ",   "conn_tot", "connect",  "used_conn_cur", "srv_icur", "bin",
    "bout",   "hrsp_2xx", "hrsp_3xx", "hrsp_4xx",      "hrsp_5xx"};

enum { MAX_FIELDS = 256 };

/* Maps each CSV field to its column, or to COLUMNS if it is not needed. */
struct header {
    enum column column[MAX_FIELDS];
};

struct line {
    char fields[COLUMNS][MAX_FIELD_BYTES];
};

/* Fields with commas are quoted. None of the needed fields has any, but descriptions before them
 * may. */
static void read_line(const char *line, const struct header *header, struct line *out)
{
    size_t lens[COLUMNS + 1] = {0};
    bool is_quoted = false;

    for (size_t at = 0; *line && *line != '\n' && at < MAX_FIELDS; line++) {
        enum column column = header->column[at];

        if (*line == '"')
            is_quoted = !is_quoted;
        else if (*line == ',' && !is_quoted)
            at++;
        else if (column != COLUMNS && lens[column] < MAX_FIELD_BYTES - 1)
            out->fields[column][lens[column]++] = *line;
    }
    for (size_t i = 0; i < COLUMNS; i++)
        out->fields[i][lens[i]] = '\0';
}

static enum column column_of(const char *name, size_t len)
{
    for (size_t i = 0; i < COLUMNS; i++)
        if (strlen(names[i]) == len && memcmp(names[i], name, len) == 0)
            return (enum column)i;
    return COLUMNS;
}

/* Return false if a column is missing. */
static bool read_header(const char *text, struct header *out)
{
    size_t found = 0;

    for (size_t at = 0; at < MAX_FIELDS; at++) {
        size_t len = strcspn(text, ",\n");

        out->column[at] = column_of(text, len);
        found += out->column[at] != COLUMNS;
        text += len + (text[len] == ',');
    }
    return found == COLUMNS;
}

static bool read_address(const char *text, struct server_row *out)
{
    const char *colon = strrchr(text, ':');
    size_t len = colon ? (size_t)(colon - text) : 0;

    if (len == 0 || len >= sizeof out->address)
        return false;
    memcpy(out->address, text, len);
    out->address[len] = '\0';
    out->port = (uint32_t)number_prefix(colon + 1);
    return true;
}

/* Return false if the line is not of a group's backend or fallback. */
static bool read_group(const struct line *line, uint64_t *out)
{
    return sscanf(line->fields[PROXY], "%*1[gf]%" SCNu64, out) == 1;
}

static bool is_of_fallback(const struct line *line)
{
    return *line->fields[PROXY] == 'f';
}

static bool read_server(const struct line *line, struct server_row *out)
{
    *out = (struct server_row){.is_fallback = is_of_fallback(line)};
    if (!read_group(line, &out->group) || sscanf(line->fields[SERVER], "s%zu", &out->slot) != 1)
        return false;
    out->sessions = (uint32_t)number_prefix(line->fields[SESSIONS]);
    out->is_open = !text_starts_with(line->fields[STATUS], "MAINT");
    return read_address(line->fields[ADDRESS], out);
}

static uint64_t number_in(const struct line *line, size_t column)
{
    return number_prefix(line->fields[column]);
}

static void read_statuses(const char *table, struct traffic_row *sum)
{
    char key[MAX_FIELD_BYTES];
    const char *at;

    snprintf(key, sizeof key, " key=g%" PRIu64 " ", sum->seq);
    at = table ? strstr(table, key) : NULL;
    at = at ? strstr(at, " gpc0=") : NULL;
    if (at && sscanf(at, " gpc0=%" SCNu64 " gpc1=%" SCNu64, &sum->requests, &sum->failed) != 2)
        sum->requests = 0;
}

static void add_slot_traffic(const struct line *line, struct traffic_row *sum)
{
    for (size_t i = 0; i < STATUS_CLASSES; i++)
        sum->responses[i] += number_in(line, RESPONSES + i);
    sum->connections += number_in(line, CONNECTED);
    sum->open_connections += number_in(line, USED_CONNECTIONS) + number_in(line, IDLE_CONNECTIONS);
}

/* A group's rows are those of its fallback and then those of its backend, whose own row completes
 * the sum. */
static void add_traffic(const struct line *line, const char *table,
                        const struct stat_reader *reader, struct traffic_row *sum)
{
    uint64_t group;

    if (!read_group(line, &group))
        return;
    if (group != sum->seq)
        *sum = (struct traffic_row){.of = TRAFFIC_OF_GROUP, .seq = group};
    if (*line->fields[SERVER] == 's')
        add_slot_traffic(line, sum);
    if (strcmp(line->fields[SERVER], "BACKEND") != 0)
        return;
    sum->connection_errors += number_in(line, CONNECTION_ERRORS);
    if (is_of_fallback(line))
        return;
    sum->requests = number_in(line, REQUESTS);
    sum->failed = number_in(line, RESPONSES + STATUS_CLASSES - 1);
    read_statuses(table, sum);
    reader->traffic(reader->context, sum);
}

static void read_listener(const struct line *line, const struct stat_reader *reader)
{
    struct traffic_row row = {.of = TRAFFIC_OF_LISTENER};

    if (sscanf(line->fields[PROXY], "l%" SCNu64, &row.seq) != 1)
        return;
    row.connections = number_in(line, ACCEPTED);
    row.open_connections = number_in(line, SESSIONS);
    row.bytes = number_in(line, BYTES_IN) + number_in(line, BYTES_OUT);
    reader->traffic(reader->context, &row);
}

static void read_info(const char *text, uint64_t sessions, const struct stat_reader *reader)
{
    static const char name[] = "\nDroppedLogs: ";
    const char *at = strstr(text, name);
    struct traffic_row row = {.of = TRAFFIC_OF_PROCESS, .sessions = sessions};

    if (!at)
        return;
    row.dropped_lines = number_prefix(at + strlen(name));
    reader->traffic(reader->context, &row);
}

bool shape_read(const char *text, char out[SHAPE_CHARS + 1])
{
    static const char before[] = "\nshape,";
    const char *at = strstr(text, before);

    if (!at || strcspn(at + strlen(before), ",\n") != SHAPE_CHARS)
        return false;
    memcpy(out, at + strlen(before), SHAPE_CHARS);
    out[SHAPE_CHARS] = '\0';
    return true;
}

bool stat_read(const char *text, const struct stat_reader *reader)
{
    struct header header;
    struct line fields;
    struct server_row row;
    struct traffic_row sum = {0};
    uint64_t sessions = 0;
    const char *line, *table = strstr(text, "# table: " STATUS_TABLE);

    if (strncmp(text, "# ", 2) != 0 || !read_header(text + 2, &header))
        return false;
    for (line = next_line(text); line && *line && *line != '\n'; line = next_line(line)) {
        read_line(line, &header, &fields);
        if (read_server(&fields, &row))
            reader->server(reader->context, &row);
        add_traffic(&fields, table, reader, &sum);
        read_listener(&fields, reader);
        if (strcmp(fields.fields[SERVER], "BACKEND") == 0)
            sessions += number_in(&fields, SESSIONS);
    }
    if (line)
        read_info(line, sessions, reader);
    return true;
}

/* ---- show sess */

/* "scb=[STATE,FLAGS,fd=N" describes the session's side towards the target. The state is from
 * HAProxy's enum sc_state. */
static void read_target_side(const char *line, struct session_row *row)
{
    enum { SC_ST_RDY = 7 };
    const char *at = strstr(line, " scb=[");
    int state = SC_ST_RDY;

    if (!at || sscanf(at, " scb=[%2d,%*[^,],fd=%9d", &state, &row->target_fd) < 2)
        row->target_fd = -1;
    row->is_connecting = state < SC_ST_RDY;
}

bool session_read(const char **text, struct session_row *out)
{
    while (*text && **text) {
        /* Copy the line, or sscanf() would call strlen() on the whole response each time. */
        char line[MAX_FIELD_BYTES * 4], frontend;
        struct session_row row = {0};
        int count;

        snprintf(line, sizeof line, "%.*s", (int)strcspn(*text, "\n"), *text);
        *text = next_line(*text);
        count = sscanf(
            line, "%" SCNx64 ": proto=%*s src=%*s fe=%c%" SCNu64 " be=%*1[gf]%" SCNu64 " srv=s%zu",
            &row.id, &frontend, &row.listener, &row.group, &row.slot);
        if (count < 3)
            continue;
        if (count < 5)
            row.group = 0;
        if (frontend != 'l')
            row.listener = 0;
        read_target_side(line, &row);
        *out = row;
        return true;
    }
    return false;
}
