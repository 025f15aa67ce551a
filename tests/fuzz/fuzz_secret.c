/*
 * Any string as a valueFrom must parse to the same parts after they are joined again. As base64, it
 * must be refused or round-trip.
 */
#include <stdlib.h>
#include <string.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/task/secret.h"

static void must_round_trip(const char *text)
{
    scope(secret_reference_fini) struct secret_reference first = {0}, again = {0};
    scope(text_free) char *arn = NULL;

    secret_reference_read(text, &first);
    must(!first.is_arn || !first.is_parameter);
    if (!first.is_arn) {
        must(!*first.key && !*first.stage && !*first.version);
        must(strstr(text, first.name) != NULL);
        return;
    }
    arn = mem_format("arn:aws:secretsmanager:r:a:secret:%s:%s:%s:%s", first.name, first.key,
                     first.stage, first.version);
    secret_reference_read(arn, &again);
    must(again.is_arn);
    must(strcmp(first.name, again.name) == 0 && strcmp(first.key, again.key) == 0);
    must(strcmp(first.stage, again.stage) == 0 && strcmp(first.version, again.version) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    scope(text_free) char *text = mem_format("%.*s", (int)size, size ? (const char *)data : "");
    scope(buffer_fini) struct buffer bytes = {0}, again = {0};

    must_round_trip(text);
    if (!base64_read(text, &bytes))
        return 0;
    base64_append((struct bytes){bytes.base, bytes.len}, &again);
    must(strcmp(buffer_text(&again), text) == 0);
    return 0;
}
