/* A recursive descent that follows the schema, so the input cannot nest deeper than the schema. */
#include "proto/wire/xml_parse.h"

#include <ctype.h>

#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/reader.h"
#include "proto/limits/api.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/utf8.h"

#define SPACE " \t\r\n"

enum { NAME_CHARS = 64, CODE_POINT_MAX = 0x10ffff };

struct parser {
    struct reader reader;
    const char *start, *at;
    size_t element_count;
};

struct element {
    char name[NAME_CHARS + 1];
    bool is_empty; /* Written as <Name/>. */
};

static bool refuse_syntax(struct parser *parser)
{
    return reader_refuse_text(&parser->reader, "Invalid XML at byte %td",
                              parser->at - parser->start);
}

/* ---- tags */

static bool consume(struct parser *parser, const char *text)
{
    if (!text_starts_with(parser->at, text))
        return false;
    parser->at += strlen(text);
    return true;
}

/* Consume a section with these delimiters. Its content is appended to `out`, unless that is NULL.
 */
static bool consume_section(struct parser *parser, const char *opening, const char *closing,
                            struct buffer *out)
{
    const char *content, *end;

    if (!text_starts_with(parser->at, opening))
        return false;
    content = parser->at + strlen(opening);
    end = strstr(content, closing);
    if (!end)
        return false;
    if (out)
        buffer_append(out, content, (size_t)(end - content));
    parser->at = end + strlen(closing);
    return true;
}

static void skip_filler(struct parser *parser)
{
    do
        parser->at += strspn(parser->at, SPACE);
    while (consume_section(parser, "<!--", "-->", NULL) ||
           consume_section(parser, "<?", "?>", NULL));
}

static bool open_element(struct parser *parser, struct element *out)
{
    size_t len = consume(parser, "<") ? strcspn(parser->at, SPACE "/><!") : 0;

    if (len == 0 || len > NAME_CHARS)
        return refuse_syntax(parser);
    if (++parser->element_count > LIMIT_JSON_NODES)
        return reader_refuse_text(&parser->reader, "The body must have at most %u elements",
                                  LIMIT_JSON_NODES);
    memcpy(out->name, parser->at, len);
    out->name[len] = '\0';
    do
        parser->at += strcspn(parser->at, "\"'/><");
    while (consume_section(parser, "\"", "\"", NULL) || consume_section(parser, "'", "'", NULL));
    out->is_empty = consume(parser, "/");
    return consume(parser, ">") || refuse_syntax(parser);
}

static bool close_element(struct parser *parser, const struct element *element)
{
    if (element->is_empty)
        return true;
    if (!consume(parser, "</") || !consume(parser, element->name))
        return refuse_syntax(parser);
    parser->at += strspn(parser->at, SPACE);
    return consume(parser, ">") || refuse_syntax(parser);
}

static bool has_more_content(struct parser *parser, const struct element *element)
{
    skip_filler(parser);
    return !element->is_empty && !text_starts_with(parser->at, "</");
}

/* ---- text */

static void append_utf8(uint32_t code, struct buffer *out)
{
    static const uint8_t leads[] = {0x00, 0xc0, 0xe0, 0xf0};
    size_t more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    uint8_t *at = buffer_extend(out, more + 1);

    for (size_t i = more; i > 0; i--, code >>= 6)
        at[i] = (uint8_t)(0x80 | (code & 0x3f));
    at[0] = (uint8_t)(leads[more] | code);
}

static bool read_numeric_reference(struct parser *parser, struct buffer *out)
{
    static const char digits[] = "0123456789abcdef";
    uint32_t base = consume(parser, "x") ? 16 : 10, code = 0;

    for (; code <= CODE_POINT_MAX; parser->at++) {
        const char *digit = memchr(digits, tolower((unsigned char)*parser->at), base);

        if (!digit)
            break;
        code = code * base + (uint32_t)(digit - digits);
    }
    if (code == 0 || code > CODE_POINT_MAX || (code >= 0xd800 && code <= 0xdfff))
        return false;
    append_utf8(code, out);
    return consume(parser, ";");
}

static bool read_reference(struct parser *parser, struct buffer *out)
{
    static const char *const entities[][2] = {
        {"&amp;", "&"}, {"&lt;", "<"}, {"&gt;", ">"}, {"&quot;", "\""}, {"&apos;", "'"}};

    for (size_t i = 0; i < sizeof entities / sizeof *entities; i++)
        if (consume(parser, entities[i][0])) {
            buffer_append_text(out, entities[i][1]);
            return true;
        }
    return consume(parser, "&#") && read_numeric_reference(parser, out);
}

/* Read up to the next tag. */
static bool read_text(struct parser *parser, const struct element *element, struct buffer *out)
{
    while (!element->is_empty) {
        size_t len = strcspn(parser->at, "<&");

        buffer_append(out, parser->at, len);
        parser->at += len;
        if (*parser->at == '&') {
            if (!read_reference(parser, out))
                return refuse_syntax(parser);
        } else if (!consume_section(parser, "<![CDATA[", "]]>", out) &&
                   !consume_section(parser, "<!--", "-->", NULL)) {
            break;
        }
    }
    return true;
}

/* ---- members. These functions read the content and the end tag of an open element. */

static bool read_message(struct parser *parser, const struct element *element,
                         const struct place *place, ProtobufCMessage *message);

static bool read_value(struct parser *parser, const struct element *element,
                       const ProtobufCFieldDescriptor *field, const struct place *place, void *at)
{
    scope(buffer_fini) struct buffer text = {0};
    scope(message_free) ProtobufCMessage *message = NULL;

    if (field->type != PROTOBUF_C_TYPE_MESSAGE)
        return read_text(parser, element, &text) && close_element(parser, element) &&
               reader_put_text(&parser->reader, field, buffer_text(&text), place, at);
    message = message_new(field->descriptor);
    if (!read_message(parser, element, place, message))
        return false;
    *(ProtobufCMessage **)at = steal(message);
    return true;
}

static bool read_list(struct parser *parser, const struct element *element,
                      const ProtobufCFieldDescriptor *field, const struct place *place,
                      ProtobufCMessage *message)
{
    size_t *count = &message_member(message, size_t, field->quantifier_offset);
    char **items = &message_member(message, char *, field->offset);
    size_t size = message_value_size(field->type);

    for (; has_more_content(parser, element); ++*count) {
        const struct place inner = {.parent = place, .index = *count};
        struct element item;

        *items = mem_grow(*items, *count, size);
        if (!open_element(parser, &item) ||
            !read_value(parser, &item, field, &inner, *items + *count * size))
            return false;
    }
    return close_element(parser, element);
}

/* A member that is not in the schema is refused by name, unless it is empty or false. */
static bool skip_member(struct parser *parser, const struct element *element,
                        const struct place *place, const ProtobufCMessageDescriptor *type)
{
    const ProtobufCMessageDescriptor *unused;

    if (!element->is_empty)
        (void)consume(parser, "false");
    return reader_skip_unknown(&parser->reader, type,
                               json_boolean(has_more_content(parser, element)), place, &unused) &&
           close_element(parser, element);
}

static bool read_member(struct parser *parser, const struct element *element,
                        const struct place *parent, ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = json_name_field(message->descriptor, element->name);
    const struct place place = {.parent = parent, .member = element->name};

    if (!field)
        return skip_member(parser, element, &place, message->descriptor);
    if (message_has(message, field))
        return reader_refuse_type(&parser->reader, "one value", &place);
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return read_list(parser, element, field, &place, message);
    if (!read_value(parser, element, field, &place, &message_member(message, char, field->offset)))
        return false;
    if (field->quantifier_offset)
        message_member(message, protobuf_c_boolean, field->quantifier_offset) = true;
    return true;
}

static bool read_message(struct parser *parser, const struct element *element,
                         const struct place *place, ProtobufCMessage *message)
{
    struct element member;

    while (has_more_content(parser, element))
        if (!open_element(parser, &member) || !read_member(parser, &member, place, message))
            return false;
    return close_element(parser, element);
}

static bool read_document(struct parser *parser, size_t len, ProtobufCMessage *message)
{
    const char *name = message->descriptor->short_name;
    struct element root;

    if (utf8_length(parser->at) != len)
        return reader_refuse_text(&parser->reader, "The body is not valid UTF-8");
    skip_filler(parser);
    if (!*parser->at)
        return true;
    if (!open_element(parser, &root))
        return false;
    if (strcasecmp(root.name, name) != 0)
        return reader_refuse_text(&parser->reader, "The root element must be %s", name);
    if (!read_message(parser, &root, &(struct place){0}, message))
        return false;
    skip_filler(parser);
    return !*parser->at || refuse_syntax(parser);
}

int xml_parse(const ProtobufCMessageDescriptor *type, struct bytes text, ProtobufCMessage **out,
              Command__Problem **out_problem)
{
    scope(message_free) ProtobufCMessage *message = message_new(type);
    scope(buffer_fini) struct buffer copy = {0};
    struct parser parser = {.reader = {.request = type}};

    buffer_append(&copy, text.base, text.len);
    parser.start = parser.at = buffer_text(&copy);
    if (!read_document(&parser, text.len, message)) {
        *out_problem = parser.reader.problem;
        return JSON_REFUSED;
    }
    *out = steal(message);
    return 0;
}
