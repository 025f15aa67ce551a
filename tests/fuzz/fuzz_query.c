/* Any string must parse as an expression or fail with a column number. Matching must terminate and
 * be deterministic. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/cluster_query/query.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct query_attribute attributes[] = {
    {"a", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab"},
    {"b", NULL},
    {"ecs.instance-type", "t2.small"},
};
static const char *const groups[] = {"service:web", "\xff"};
static const struct query_subject subject = {.instance_id = "i-1",
                                             .agent_version = "1.14.5",
                                             .registered_ms = UINT64_MAX,
                                             .running_tasks = UINT32_MAX,
                                             .attributes = attributes,
                                             .attribute_count = 3,
                                             .task_groups = groups,
                                             .task_group_count = 2};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct query_subject nothing;
    char *text = malloc(size + 1);
    struct query *query = NULL;
    char *problem = NULL;
    unsigned column = 0;

    mem_must_have(text);
    memcpy(text, data, size);
    text[size] = '\0';
    if (query_parse(text, &query, &problem) == QUERY_INVALID) {
        must(sscanf(problem, "column %u: expected ", &column) == 1); /* NOLINT(cert-err34-c) */
        must(column >= 1 && column <= size + 1);
    } else {
        must(query_matches(query, &subject) == query_matches(query, &subject));
        (void)query_matches(query, &nothing);
    }
    free(problem);
    query_free(query);
    free(text);
    return 0;
}
