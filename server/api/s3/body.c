/* The request bodies that determine which permissions a request needs. They are re-serialized
 * before forwarding, so that the store reads exactly what was parsed here. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/wire/xml.h"
#include "server/api/s3/api.h"

enum { OBJECTS_MAX = 1000, NAME_CHARS = 40, CODE_POINT_MAX = 0x10ffff };

/* ---- the subset of XML that S3 clients write: elements and text */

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

/* Return the next token, skipping whitespace. */
static enum token next_markup(struct xml *xml)
{
    enum token token = next_token(xml);

    if (token != TOKEN_TEXT)
        return token;
    if (strspn(buffer_text(&xml->text), " \t\r\n") != xml->text.len)
        return TOKEN_BAD;
    return next_token(xml);
}

static bool expect_start(struct xml *xml, const char *name)
{
    return next_markup(xml) == TOKEN_BEGIN && strcmp(xml->name, name) == 0;
}

/* Read the current element's text and its end tag. Return NULL if it is malformed. The caller frees
 * the result. */
static char *read_element_text(struct xml *xml)
{
    char name[NAME_CHARS + 1];
    scope(text_free) char *text = NULL;
    enum token token;

    memcpy(name, xml->name, sizeof name);
    token = next_token(xml);
    if (token == TOKEN_TEXT && strlen(buffer_text(&xml->text)) == xml->text.len) {
        text = mem_string(buffer_text(&xml->text));
        token = next_token(xml);
    } else if (token == TOKEN_END)
        text = mem_string("");
    return token == TOKEN_END && strcmp(xml->name, name) == 0 ? steal(text) : NULL;
}

/* ---- DeleteObjects */

static int malformed(struct s3_refusal *out)
{
    *out = (struct s3_refusal){
        "MalformedXML", 400,
        mem_string("The XML you provided was not well-formed or did not validate against our "
                   "published schema")};
    return S3_REFUSED;
}

/* Takes ownership of `text`. */
static int invalid(struct s3_refusal *out, char *text)
{
    *out = (struct s3_refusal){"InvalidArgument", 400, text};
    return S3_REFUSED;
}

static int read_object(struct xml *xml, struct s3_name *out, struct s3_refusal *out_refusal)
{
    enum token token;

    while ((token = next_markup(xml)) == TOKEN_BEGIN) {
        bool is_key = strcmp(xml->name, "Key") == 0;
        char **member = is_key ? &out->key : &out->version;

        if (*member || (!is_key && strcmp(xml->name, "VersionId") != 0))
            return malformed(out_refusal);
        *member = read_element_text(xml);
        if (!*member)
            return malformed(out_refusal);
    }
    if (token != TOKEN_END || strcmp(xml->name, "Object") != 0 || !out->key)
        return malformed(out_refusal);
    if (out->version && !s3_id_is_safe(out->version))
        return invalid(
            out_refusal,
            mem_format("Cais does not accept a VersionId that has a slash or is only dots: %.200s",
                       out->version));
    if (s3_key_is_safe(out->key, false) && *out->key)
        return 0;
    return invalid(out_refusal, mem_format("Cais does not accept a key with a control character, "
                                           "or with a segment that is empty or only dots: %.200s",
                                           out->key));
}

static int read_objects(struct xml *xml, struct s3_request *request, char **out_quiet,
                        struct s3_refusal *out_refusal)
{
    enum token token;
    int r = 0;

    if (!expect_start(xml, "Delete"))
        return malformed(out_refusal);
    while (r == 0 && (token = next_markup(xml)) == TOKEN_BEGIN) {
        if (strcmp(xml->name, "Object") == 0 && request->object_count < OBJECTS_MAX)
            r = read_object(xml, &request->objects[request->object_count++], out_refusal);
        else if (strcmp(xml->name, "Quiet") == 0 && !*out_quiet &&
                 (*out_quiet = read_element_text(xml)))
            continue;
        else
            r = malformed(out_refusal);
    }
    if (r != 0)
        return r;
    return token == TOKEN_END && next_markup(xml) == TOKEN_NONE && request->object_count > 0
               ? 0
               : malformed(out_refusal);
}

static void print_member(const char *name, const char *value, struct buffer *out)
{
    if (!value)
        return;
    buffer_append_format(out, "<%s>", name);
    xml_print_text(value, out);
    buffer_append_format(out, "</%s>", name);
}

static void print_objects(struct s3_request *request, const char *quiet)
{
    struct buffer *out = &request->body;

    buffer_append_text(out, "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    print_member("Quiet", quiet, out);
    for (size_t i = 0; i < request->object_count; i++) {
        buffer_append_text(out, "<Object>");
        print_member("Key", request->objects[i].key, out);
        print_member("VersionId", request->objects[i].version, out);
        buffer_append_text(out, "</Object>");
    }
    buffer_append_text(out, "</Delete>");
}

static int read_delete(struct xml *xml, struct s3_request *request, struct s3_refusal *out_refusal)
{
    scope(text_free) char *quiet = NULL;
    int r;

    request->objects = mem_new_array(struct s3_name, OBJECTS_MAX);
    r = read_objects(xml, request, &quiet, out_refusal);
    if (r == 0)
        print_objects(request, quiet);
    return r;
}

/* ---- CreateBucket: the store determines a bucket's location */

static int read_location(struct xml *xml, const char *region, struct s3_refusal *out_refusal)
{
    scope(text_free) char *location = NULL;

    if (!expect_start(xml, "CreateBucketConfiguration"))
        return malformed(out_refusal);
    if (next_markup(xml) == TOKEN_END)
        return 0;
    if (strcmp(xml->name, "LocationConstraint") != 0 || !(location = read_element_text(xml)) ||
        next_markup(xml) != TOKEN_END)
        return malformed(out_refusal);
    if (!*location || strcmp(location, region) == 0)
        return 0;
    *out_refusal =
        (struct s3_refusal){"IllegalLocationConstraintException", 400,
                            mem_format("The %.64s location constraint is incompatible for the "
                                       "region specific endpoint this request was sent to: it is "
                                       "%s here.",
                                       location, region)};
    return S3_REFUSED;
}

int s3_read_body(struct s3_request *request, struct bytes body, const char *region,
                 struct s3_refusal *out_refusal)
{
    scope(text_free) char *text = strndup(body.len ? body.base : "", body.len);
    struct xml xml = {.at = text};
    int r = 0;

    mem_must_have(text);
    if (strlen(text) != body.len)
        r = malformed(out_refusal);
    else if (request->row->selector && strcmp(request->row->selector, "delete") == 0)
        r = read_delete(&xml, request, out_refusal);
    /* It needs no further permissions, but stores require its MD5. */
    else if (request->row->selector)
        buffer_append(&request->body, body.base, body.len);
    else if (body.len > 0)
        r = read_location(&xml, region, out_refusal);
    buffer_fini(&xml.text);
    return r;
}
