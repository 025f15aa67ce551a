#include "server/worker/network/names/dns_query.h"

#include <string.h>

enum {
    LABEL_BYTES = 63,
    OPT_BYTES = 11, /* The OPT record: root name, type, size, code, version, flags and length. */
    OPT_TYPE = 41,
    RECORD_HEADER_BYTES = 10, /* After the name: type, class, TTL and length. */
    NAME_POINTER = 0xc000,    /* Marks the offset of an earlier name. */

    /* Offsets in the header. */
    FLAGS = 2,
    CODE = 3,
    QUESTIONS = 4,
    ANSWERS = 6,
    AUTHORITIES = 8,
    ADDITIONALS = 10,

    IS_ANSWER = 0x80, /* This and the next two apply to the FLAGS byte. */
    OPCODE_SHIFT = 3,
    WANTS_RECURSION = 0x01,
    HAS_RECURSION = 0x80, /* A bit in the CODE byte. */
};

static uint16_t number_at(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

static uint8_t lower(uint8_t letter)
{
    return letter >= 'A' && letter <= 'Z' ? (uint8_t)(letter + 'a' - 'A') : letter;
}

/* Label lengths are smaller than all letters, so whole names can be compared. */
static int compare_ignoring_case(const uint8_t *a, const uint8_t *b, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (lower(a[i]) != lower(b[i]))
            return lower(a[i]) - lower(b[i]);
    return 0;
}

/* ---- reading */

static bool has_header(struct bytes message, bool is_answer)
{
    const uint8_t *wire = message.base;

    return message.len >= DNS_HEADER_BYTES && !!(wire[FLAGS] & IS_ANSWER) == is_answer;
}

/* Return the offset after the single question, or 0. The first name in a message has nothing before
 * it to point to, so it is never compressed. */
static size_t read_question(struct bytes message, struct dns_query *out)
{
    const uint8_t *wire = message.base, *name = wire + DNS_HEADER_BYTES;
    size_t left = message.len - DNS_HEADER_BYTES, len = 0;

    if (number_at(wire + QUESTIONS) != 1)
        return 0;
    while (len < left && name[len] != 0 && name[len] <= LABEL_BYTES)
        len += 1 + (size_t)name[len];
    if (len >= DNS_NAME_BYTES || len + 5 > left || name[len] != 0)
        return 0;
    out->name_len = len + 1;
    memcpy(out->name, name, out->name_len);
    out->type = number_at(name + len + 1);
    out->class = number_at(name + len + 3);
    return DNS_HEADER_BYTES + len + 5;
}

/* In a query the EDNS record follows the question. */
static void read_edns(struct bytes message, size_t at, struct dns_query *out)
{
    const uint8_t *wire = message.base, *record = wire + at;

    if (number_at(wire + ANSWERS) != 0 || number_at(wire + AUTHORITIES) != 0 ||
        number_at(wire + ADDITIONALS) == 0 || message.len - at < OPT_BYTES || record[0] != 0 ||
        number_at(record + 1) != OPT_TYPE)
        return;
    out->has_edns = true;
    out->edns_bytes = number_at(record + 3);
    out->edns_version = record[6];
}

/* Walk the records from `at` on to the EDNS record. */
static void read_view(struct bytes message, size_t at, struct dns_query *out)
{
    const uint8_t *wire = message.base;

    for (;;) {
        size_t data, len;

        while (at < message.len && wire[at] != 0 && wire[at] <= LABEL_BYTES)
            at += 1 + (size_t)wire[at];
        at += at < message.len && wire[at] != 0 ? 2 : 1; /* A pointer, or the root. */
        data = at + RECORD_HEADER_BYTES;
        if (data > message.len)
            return;
        len = number_at(wire + data - 2);
        if (number_at(wire + at) == OPT_TYPE && len <= message.len - data)
            (void)dns_view_read((struct bytes){wire + data, len}, out->view);
        at = data + len;
    }
}

int dns_query_parse(struct bytes message, struct dns_query *out)
{
    const uint8_t *wire = message.base;
    size_t end;

    *out = (struct dns_query){0};
    if (!has_header(message, false))
        return DNS_QUERY_NONE;
    out->id = number_at(wire);
    out->opcode = wire[FLAGS] >> OPCODE_SHIFT;
    out->wants_recursion = wire[FLAGS] & WANTS_RECURSION;
    end = out->opcode == 0 ? read_question(message, out) : 0;
    if (end == 0)
        return DNS_QUERY_INVALID;
    read_edns(message, end, out);
    if (out->has_edns)
        read_view(message, end, out);
    return 0;
}

bool dns_query_of_answer(struct bytes answer, struct dns_query *out)
{
    size_t end;

    *out = (struct dns_query){0};
    end = has_header(answer, true) ? read_question(answer, out) : 0;
    if (end != 0)
        read_view(answer, end, out);
    return end != 0;
}

enum dns_code dns_code_of(struct bytes message)
{
    return ((const uint8_t *)message.base)[CODE] & 0x0f;
}

/* ---- comparing */

int dns_query_compare(const struct dns_query *a, const struct dns_query *b)
{
    if (a->name_len != b->name_len)
        return a->name_len < b->name_len ? -1 : 1;
    if (a->type != b->type)
        return a->type - b->type;
    if (a->class != b->class)
        return a->class - b->class;
    if (strcmp(a->view, b->view) != 0)
        return strcmp(a->view, b->view);
    return compare_ignoring_case(a->name, b->name, a->name_len);
}

static bool labels_equal(const uint8_t *labels, const char *domain)
{
    for (; *labels; labels += 1 + *labels) {
        size_t len = strcspn(domain, ".");

        if (len != *labels || compare_ignoring_case(labels + 1, (const uint8_t *)domain, len) != 0)
            return false;
        domain += len + (domain[len] == '.');
    }
    return *domain == '\0';
}

bool dns_query_is_for(const struct dns_query *query, const char *name)
{
    return labels_equal(query->name, name);
}

bool dns_query_is_in(const struct dns_query *query, const char *domain)
{
    for (const uint8_t *labels = query->name; *labels; labels += 1 + *labels)
        if (labels_equal(labels, domain))
            return true;
    return false;
}

bool dns_query_is_host_in(const struct dns_query *query, const char *domain)
{
    return query->name[0] != 0 && labels_equal(query->name + 1 + query->name[0], domain);
}

/* A server that does not understand a query, such as one without EDNS support, may answer with only
 * a header. */
bool dns_query_is_answered(const struct dns_query *query, uint16_t id, struct bytes message)
{
    const uint8_t *wire = message.base;
    struct dns_query repeated;

    if (!has_header(message, true) || number_at(wire) != id)
        return false;
    if (number_at(wire + QUESTIONS) == 0)
        return dns_code_of(message) != DNS_NOERROR && dns_code_of(message) != DNS_NXDOMAIN;
    return dns_query_of_answer(message, &repeated) && dns_query_compare(query, &repeated) == 0;
}

/* ---- writing */

static void append_number(struct buffer *out, unsigned number)
{
    buffer_append(out, (uint8_t[]){(uint8_t)(number >> 8), (uint8_t)number}, 2);
}

static void append_question(const struct dns_query *query, struct buffer *out)
{
    buffer_append(out, query->name, query->name_len);
    append_number(out, query->type);
    append_number(out, query->class);
}

static void append_edns(const struct dns_query *query, enum dns_code code, struct buffer *out)
{
    const uint8_t start[OPT_BYTES - 2] = {
        0, 0, OPT_TYPE, DNS_DATAGRAM_BYTES >> 8, 0, (uint8_t)(code >> 4)};
    unsigned len = (unsigned)strlen(query->view);

    buffer_append(out, start, sizeof start);
    append_number(out, len > 0 ? DNS_OPTION_HEADER_BYTES + len : 0);
    if (len > 0) {
        append_number(out, DNS_VIEW_OPTION);
        append_number(out, len);
        buffer_append(out, query->view, len);
    }
}

void dns_query_write(const struct dns_query *query, struct buffer *out)
{
    bool has_view = query->view[0] != '\0';
    const uint8_t header[DNS_HEADER_BYTES] = {[QUESTIONS + 1] = 1, [ADDITIONALS + 1] = has_view};

    buffer_append(out, header, sizeof header);
    append_question(query, out);
    if (has_view)
        append_edns(query, DNS_NOERROR, out);
}

static void append_record(const struct dns_query *query, const struct dns_record *record,
                          struct buffer *out)
{
    append_number(out, NAME_POINTER | DNS_HEADER_BYTES); /* The question's name. */
    append_number(out, record->type);
    append_number(out, query->class);
    append_number(out, 0); /* The upper half of the TTL. */
    append_number(out, record->ttl_s);
    append_number(out, (unsigned)record->data.len);
    buffer_append(out, record->data.base, record->data.len);
}

/* `record` may be NULL. */
static void append_answer(const struct dns_query *query, enum dns_code code,
                          const struct dns_record *record, struct buffer *out)
{
    const uint8_t header[DNS_HEADER_BYTES] = {
        (uint8_t)(query->id >> 8),
        (uint8_t)query->id,
        [FLAGS] = (uint8_t)(IS_ANSWER | query->opcode << OPCODE_SHIFT | query->wants_recursion),
        [CODE] = HAS_RECURSION | (code & 0x0f),
        [QUESTIONS + 1] = query->name_len > 0,
        [ANSWERS + 1] = record != NULL,
        [ADDITIONALS + 1] = query->has_edns,
    };

    buffer_append(out, header, sizeof header);
    if (query->name_len > 0)
        append_question(query, out);
    if (record)
        append_record(query, record, out);
    if (query->has_edns)
        append_edns(query, code, out);
}

void dns_query_fail(const struct dns_query *query, enum dns_code code, struct buffer *out)
{
    append_answer(query, code, NULL, out);
}

void dns_query_answer(const struct dns_query *query, const struct dns_record *record,
                      struct buffer *out)
{
    append_answer(query, DNS_NOERROR, record, out);
}
