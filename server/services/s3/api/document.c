#include "server/services/s3/api/document.h"

#include <ctype.h>
#include <stdlib.h>

#include "proto/wire/xml.h"
#include "server/base/mem.h"
#include "server/base/text.h"

enum { NAME_CHARS = 40, CODE_POINT_MAX = 0x10ffff, ELEMENTS_MAX = 4096 };

/* ---- tokens */

enum token { TOKEN_BEGIN, TOKEN_END, TOKEN_TEXT, TOKEN_NONE, TOKEN_BAD };

struct xml {
    const char *at;
    char name[NAME_CHARS + 1]; /* The name of the element that starts or ends. */
    struct buffer text;
    bool is_empty; /* The element that just started is self-closing. */
};

static enum token read_tag(struct xml *xml)
{
    bool ends = xml->at[1] == '/';
    const char *name = xml->at + 1 + ends, *end = strchr(name, '>');
    size_t len = strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789");

    if (!end || len == 0 || len > NAME_CHARS || !strchr(" \t\r\n/>", name[len]))
        return TOKEN_BAD;
    memcpy(xml->name, name, len);
    xml->name[len] = '\0';
    xml->is_empty = !ends && end[-1] == '/';
    xml->at = end + 1;
    return ends ? TOKEN_END : TOKEN_BEGIN;
}

static void append_code_point(struct buffer *out, unsigned long c)
{
    char utf8[4];
    size_t len = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;

    for (size_t i = len; i-- > 1; c >>= 6)
        utf8[i] = (char)(0x80 | (c & 0x3f));
    utf8[0] = (char)(len == 1 ? c : (0xf00u >> len & 0xff) | c);
    buffer_append(out, utf8, len);
}

/* Parse an entity such as "&amp;". Return false if it is invalid. */
static bool read_entity(struct xml *xml)
{
    static const struct {
        const char *name, *text;
    } known[] = {{"&lt;", "<"}, {"&gt;", ">"}, {"&amp;", "&"}, {"&quot;", "\""}, {"&apos;", "'"}};
    bool is_hex = strncmp(xml->at, "&#x", 3) == 0;
    const char *digits = xml->at + (is_hex ? 3 : 2);
    unsigned long c;
    char *end;

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (text_starts_with(xml->at, known[i].name)) {
            buffer_append_text(&xml->text, known[i].text);
            xml->at += strlen(known[i].name);
            return true;
        }
    if (xml->at[1] != '#' || !isxdigit((unsigned char)*digits))
        return false;
    c = strtoul(digits, &end, is_hex ? 16 : 10);
    if (*end != ';' || c == 0 || c > CODE_POINT_MAX || (c >= 0xd800 && c < 0xe000))
        return false;
    append_code_point(&xml->text, c);
    xml->at = end + 1;
    return true;
}

static enum token read_text(struct xml *xml)
{
    buffer_clear(&xml->text);
    while (*xml->at && *xml->at != '<') {
        size_t len = strcspn(xml->at, "<&");

        buffer_append(&xml->text, xml->at, len);
        xml->at += len;
        if (*xml->at == '&' && !read_entity(xml))
            return TOKEN_BAD;
    }
    return TOKEN_TEXT;
}

static enum token next_token(struct xml *xml)
{
    const char *end;

    if (xml->is_empty) {
        xml->is_empty = false;
        return TOKEN_END;
    }
    while (strncmp(xml->at, "<?", 2) == 0) {
        end = strstr(xml->at, "?>");
        if (!end)
            return TOKEN_BAD;
        xml->at = end + 2;
        xml->at += strspn(xml->at, " \t\r\n");
    }
    if (!*xml->at)
        return TOKEN_NONE;
    return *xml->at == '<' ? read_tag(xml) : read_text(xml);
}

/* ---- elements */

int s3_malformed(struct s3_refusal *out)
{
    return s3_refuse(out, "MalformedXML", 400,
                     "The XML you provided was not well-formed or did not validate against our "
                     "published schema");
}

struct reader {
    struct xml xml;
    const struct s3_schema *schema;
    struct s3_document *out;
    struct s3_refusal *refusal;
};

static bool is_blank(const char *text)
{
    return !text[strspn(text, " \t\r\n")];
}

static enum token next_markup(struct xml *xml)
{
    enum token token = next_token(xml);

    return token == TOKEN_TEXT && is_blank(buffer_text(&xml->text)) ? next_token(xml) : token;
}

/* Add the element that has just started. */
static int add_element(struct reader *reader, const char *parent)
{
    scope(text_free) char *path =
        mem_format("%s%s%s", parent, *parent ? "/" : "", reader->xml.name);
    const char *const *known = reader->schema->paths;
    struct s3_document *out = reader->out;

    while (*known && strcmp(*known, path) != 0 && strcmp(*known, S3_IGNORE_OTHERS) != 0)
        known++;
    if (!*known)
        return s3_refuse(reader->refusal, "MalformedXML", 400, "Cais does not support %s in %s.",
                         path, reader->schema->root);
    if (out->count == ELEMENTS_MAX)
        return s3_malformed(reader->refusal);
    out->items = mem_grow(out->items, out->count, sizeof *out->items);
    out->items[out->count++] = (struct s3_element){.path = *known};
    return 0;
}

/* Read the rest of the last element that was added: text or children, and its end tag. The schema
 * or ELEMENTS_MAX limits the depth. */
static int read_content(struct reader *reader)
{
    struct xml *xml = &reader->xml;
    struct s3_element *element = &reader->out->items[reader->out->count - 1];
    scope(text_free) char *name = mem_string(xml->name);
    const char *path = element->path;
    enum token token = next_token(xml);

    element->text = mem_string(token == TOKEN_TEXT ? buffer_text(&xml->text) : "");
    if (token == TOKEN_TEXT)
        token = next_token(xml);
    if (token == TOKEN_BEGIN && !is_blank(element->text))
        return s3_malformed(reader->refusal);
    for (; token == TOKEN_BEGIN; token = next_markup(xml))
        if (add_element(reader, path) != 0 || read_content(reader) != 0)
            return S3_REFUSED;
    if (strcmp(path, S3_IGNORE_OTHERS) == 0)
        free(reader->out->items[--reader->out->count].text);
    return token == TOKEN_END && strcmp(xml->name, name) == 0 ? 0 : s3_malformed(reader->refusal);
}

static int read_root(struct reader *reader)
{
    struct s3_document *out = reader->out;

    if (next_markup(&reader->xml) != TOKEN_BEGIN ||
        strcmp(reader->xml.name, reader->schema->root) != 0)
        return s3_malformed(reader->refusal);
    out->items = mem_grow(NULL, 0, sizeof *out->items);
    out->items[out->count++] = (struct s3_element){.path = ""};
    if (read_content(reader) != 0)
        return S3_REFUSED;
    return next_markup(&reader->xml) == TOKEN_NONE ? 0 : s3_malformed(reader->refusal);
}

int s3_document_read(const char *text, const struct s3_schema *schema, struct s3_document *out,
                     struct s3_refusal *out_refusal)
{
    scope(s3_refusal_fini) struct s3_refusal ignored = {0};
    struct reader reader = {{.at = text}, schema, out, out_refusal ? out_refusal : &ignored};
    int r = read_root(&reader);

    buffer_fini(&reader.xml.text);
    if (r != 0)
        s3_document_fini(out);
    return r;
}

void s3_document_fini(struct s3_document *document)
{
    for (size_t i = 0; i < document->count; i++)
        free(document->items[i].text);
    free(document->items);
    *document = (struct s3_document){0};
}

bool s3_document_next(const struct s3_document *document, const char *path,
                      struct s3_document *part)
{
    size_t at = part->items ? (size_t)(part->items - document->items) + part->count : 0, end;

    while (at < document->count && strcmp(document->items[at].path, path) != 0)
        at++;
    if (at == document->count)
        return false;
    for (end = at + 1; end < document->count; end++)
        if (!text_starts_with(document->items[end].path, path) ||
            document->items[end].path[strlen(path)] != '/')
            break;
    *part = (struct s3_document){document->items + at, end - at};
    return true;
}

const char *s3_document_text(const struct s3_document *document, const char *path)
{
    struct s3_document part = {0};

    return s3_document_next(document, path, &part) ? part.items->text : NULL;
}

void s3_print_element(const char *name, const char *value, struct buffer *out)
{
    if (!value)
        return;
    buffer_append_format(out, "<%s>", name);
    xml_print_text(value, out);
    buffer_append_format(out, "</%s>", name);
}
