/* Any path, query and body as a REST request: if it matches, it must be parsed or refused with
 * an error message. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/ecs.pb-c.h"
#include "proto/route53.pb-c.h"
#include "proto/wire/rest.h"
#include "proto/wire/xml_parse.h"
#include "server/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const templates[] = {
    "GET /tasks/{cluster}?f={family}&n={maxResults}&s={desiredStatus}\nX-Token: {nextToken}",
    "GET /{cluster}/{family+}",
    "GET /tasks",
};

static void parse_xml(struct bytes body)
{
    scope(message_free) ProtobufCMessage *message = NULL;
    scope(problem_free) Command__Problem *problem = NULL;

    if (xml_parse(&route53__change_batch__descriptor, body, &message, &problem) != 0)
        must(problem->text[0]);
}

/* The first line is the path, and the rest the body. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = malloc(size + 1);
    struct http_request request = {.method = "GET", .uri = text};
    size_t line;

    memcpy(text, data, size);
    text[size] = '\0';
    line = strcspn(text, "\n");
    if (text[line]) {
        text[line] = '\0';
        request.body = (struct bytes){text + line + 1, size - line - 1};
    }
    for (size_t i = 0; i < sizeof templates / sizeof *templates; i++) {
        scope(message_free) ProtobufCMessage *message = NULL;
        scope(problem_free) Command__Problem *problem = NULL;

        if (rest_matches(templates[i], "GET", text) &&
            rest_parse(&ecs__list_tasks_request__descriptor, templates[i], &request, &message,
                       &problem) != 0)
            must(problem->text[0]);
    }
    parse_xml(request.body);
    free(text);
    return 0;
}
