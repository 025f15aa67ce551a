/* Tests for the bodies of REST-XML requests. */
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/route53.pb-c.h"
#include "proto/wire/xml_parse.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "tests/unit/cases.h"

#define BODY(members) "<UpdateHealthCheckRequest>" members "</UpdateHealthCheckRequest>"
#define TEXT(text)    BODY("<SearchString>" text "</SearchString>")

/* Return the request as JSON, or the error message. The caller frees it. */
static char *parse(struct bytes xml)
{
    scope(message_free) ProtobufCMessage *message = NULL;
    scope(problem_free) Command__Problem *problem = NULL;
    scope(buffer_fini) struct buffer json = {0};

    if (xml_parse(&route53__update_health_check_request__descriptor, xml, &message, &problem) != 0)
        return mem_string(problem->text);
    json_print(message, &json);
    return mem_string(buffer_text(&json));
}

TEST(a_body_is_parsed_or_refused)
{
    static const char *const rows[][2] = {
        {"", "{"},
        {"<?xml version='1.0'?>\n<UpdateHealthCheckRequest xmlns=\"a/>\" />\n", "{"},
        {BODY(" <!-- a --> <Port>80</Port >"), "\"Port\":80"},
        {BODY("<Regions><Region>a</Region> <Region/></Regions>"), "[\"a\",\"\"]"},
        {TEXT(" &lt;&amp;<![CDATA[&<]]>&#65;&#xE9;&#x1f600;"), "\" <&&<Aé😀\""},
        {BODY("<Other>false</Other><More/>"), "{"},
        {BODY("<Other><Inner/></Other>"), "Other is not supported"},
        {BODY("<Port>x</Port>"), "Expected integer at Port"},
        {BODY("<Port>1</Port><Port>2</Port>"), "Expected one value at Port"},
        {BODY("<Port>1</Ports>"), "Invalid XML"},
        {BODY("") "x", "Invalid XML"},
        {"<!DOCTYPE a>" BODY(""), "Invalid XML"},
        {"<Other/>", "root element"},
        {TEXT("&own;"), "Invalid XML"},
        {TEXT("&#0;"), "Invalid XML"},
        {TEXT("&#xd800;"), "Invalid XML"},
        {TEXT("&#4294967361;"), "Invalid XML"},
        {TEXT("\xff"), "not valid UTF-8"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scope(text_free) char *result = parse(text_bytes(rows[i][0]));

        ck_assert_msg(strstr(result, rows[i][1]), "%s: %s", rows[i][0], result);
    }
}

TEST(a_truncated_body_is_refused)
{
    static const char xml[] = BODY("<Regions a='b'><R>&#x41;<![CDATA[]]></R><!----><R/></Regions>");

    for (size_t len = 1; len < strlen(xml); len++) {
        scope(text_free) char *result = parse((struct bytes){xml, len});

        ck_assert_msg(strstr(result, "Invalid XML"), "%zu bytes: %s", len, result);
    }
}
