#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/operation.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

#define DOCUMENT TESTS_DIR "/../docs/reference/api-coverage.md"
#define LIMITS   TESTS_DIR "/../docs/reference/limits.md"

enum { LINE_CHARS = 200, MAX_NAMED = 40 };

/* ---- lookups */

static struct operation_targets targets;

TEST(each_is_found_by_its_name_and_by_what_clients_send)
{
    const struct operation *operation;
    size_t i = 0;

    for (; (operation = operation_at(i)); i++) {
        const struct api_definition *api = operation->api;
        const char *short_name = operation->name + strlen(api->prefix);

        ck_assert_ptr_eq(operation_named(operation->name), operation);
        ck_assert_uint_eq(operation_index(operation), i);
        char *target = mem_format("%s%s", api->target, short_name);
        char *path = mem_format("/v1/service/%.*s/operation/%s?x", (int)strlen(api->target) - 1,
                                api->target, short_name);

        if (api->version) {
            ck_assert_ptr_eq(operation_of_form(short_name, api->version), operation);
            ck_assert_ptr_null(operation_of_form(short_name, "1999-01-01"));
        }
        ck_assert_ptr_eq(operation_of_path(&targets, path, true), operation);
        ck_assert_ptr_eq(operation_of_target(&targets, target, true), operation);
        ck_assert_ptr_eq(operation_of_target(&targets, target, false),
                         api->operators ? NULL : operation);
        free(target);
        free(path);
    }
    ck_assert_uint_eq(operation_count(), i);
}

#define ECS_PATH "/service/AmazonEC2ContainerServiceV20141113/operation/"

TEST(a_path_has_four_segments)
{
    static const char *const wrong[] = {"",
                                        "/",
                                        "/service//operation/ListClusters",
                                        "/operation/ListClusters",
                                        ECS_PATH,
                                        ECS_PATH "ListClusters/",
                                        ECS_PATH "com.amazonaws.ecs.ListClusters",
                                        "/?" ECS_PATH "ListClusters"};

    ck_assert_str_eq(operation_of_path(&targets, ECS_PATH "ListClusters", false)->name,
                     "ListClusters");
    ck_assert_str_eq(
        operation_of_path(&targets,
                          "/service/com.amazonaws.ecs.AmazonEC2ContainerServiceV20141113"
                          "/operation/ListClusters",
                          false)
            ->name,
        "ListClusters");
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        ck_assert_ptr_null(operation_of_path(&targets, wrong[i], true));
}

TEST(an_unsupported_operation_is_not_found)
{
    ck_assert_ptr_null(operation_named(""));
    ck_assert_ptr_null(operation_named("GetSecretValue"));
    ck_assert_ptr_null(operation_named("secretsmanager."));
    ck_assert_ptr_null(
        operation_of_target(&targets, "AmazonEC2ContainerServiceV20141113.GetSecretValue", true));
    ck_assert_ptr_null(operation_of_target(&targets, "Cais.ListManagers", false));
    ck_assert_ptr_null(operation_of_target(&targets, "DynamoDB_20120810.ListTables", true));
}

TEST(an_api_has_its_own_names_of_errors)
{
    const Command__ErrorCode code = COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER;

    ck_assert_str_eq(operation_error(operation_named("CreateCluster"), code),
                     "InvalidParameterException");
    ck_assert_str_eq(operation_error(operation_named("AmazonSSM.PutParameter"), code),
                     "ValidationException");
    ck_assert_str_eq(operation_error(NULL, code), "InvalidParameterException");
}

TEST(clients_of_forms_may_have_other_codes)
{
    static const struct query_error codes[] = {
        {"QueueDoesNotExist", "AWS.SimpleQueueService.NonExistentQueue"}};
    const struct api_definition api = {.query_errors = codes, .query_error_count = 1};
    const struct operation operation = {.api = &api};

    ck_assert_str_eq(operation_query_error(&operation, "QueueDoesNotExist"), codes[0].code);
    ck_assert_str_eq(operation_query_error(&operation, "OverLimit"), "OverLimit");
    ck_assert_str_eq(operation_query_error(NULL, "QueueDoesNotExist"), "QueueDoesNotExist");
}

/* ---- docs/reference/api-coverage.md, generated from the operation table and AWS's models */

struct section {
    const struct api_definition *api;
    struct buffer served, refused;
    size_t served_count, refused_count;
};

static const struct api_definition *api_of(const char *service)
{
    const struct operation *operation;

    for (size_t i = 0; (operation = operation_at(i)); i++)
        if (strcmp(operation->api->service, service) == 0)
            return operation->api;
    return NULL;
}

static void add_name(struct section *section, const char *name)
{
    char *whole = mem_format("%s%s", section->api->prefix, name);
    const struct operation *operation = operation_named(whole);
    bool is_served = operation && operation->api == section->api;
    struct buffer *list = is_served ? &section->served : &section->refused;

    buffer_append_format(list, "%s%s", list->len > 0 ? ", " : "", name);
    section->served_count += is_served;
    section->refused_count += !is_served;
    free(whole);
}

static void end_section(struct section *section, struct buffer *out)
{
    if (!section->api)
        return;
    buffer_append(&section->served, "", 1);
    buffer_append(&section->refused, "", 1);
    buffer_append_format(out, "%s.\n\n", (char *)section->served.base);
    if (section->refused_count > MAX_NAMED)
        buffer_append_format(out, "Refused by name: the other %zu.\n\n", section->refused_count);
    else if (section->refused_count > 0)
        buffer_append_format(out, "Refused by name: %s.\n\n", (char *)section->refused.base);
    buffer_fini(&section->served);
    buffer_fini(&section->refused);
    *section = (struct section){0};
}

static void begin_section(struct section *section, char *line, struct buffer *out)
{
    char *title = strchr(line, ' ');

    *title++ = '\0';
    section->api = api_of(line);
    ck_assert_msg(section->api != NULL, "%s", line);
    buffer_append_format(out, "## %s\n\n", title);
}

/* Generate the document. The caller frees the result. */
static char *make_document(void)
{
    struct buffer out = {0};
    struct section section = {0};
    FILE *models = fopen(TESTS_DIR "/members/operations.txt", "r");
    char line[LINE_CHARS];

    ck_assert_ptr_nonnull(models);
    buffer_append_text(
        &out, "# Operations\n\n"
              "This page lists the operations of AWS's APIs that Cais supports, by service. "
              "Cais refuses any other operation, also of a service that is not listed, with an "
              "error that names it. The lines \"Refused by name\" list those operations.\n\n"
              "ResumeSession of Systems Manager resumes nothing. It only reports to AWS's "
              "session-manager-plugin that a session of ExecuteCommand has ended.\n\n");
    while (fgets(line, sizeof line, models)) {
        line[strcspn(line, "\n")] = '\0';
        if (line[0] == '#')
            continue;
        if (line[0] != ' ') {
            end_section(&section, &out);
            begin_section(&section, line, &out);
        } else {
            add_name(&section, line + strspn(line, " "));
        }
    }
    end_section(&section, &out);
    fclose(models);
    out.len--; /* No blank line after the last section. */
    buffer_append(&out, "", 1);
    return (char *)out.base;
}

static char *read_document(const char *path)
{
    struct buffer out = {0};
    FILE *file = fopen(path, "r");
    int c;

    while (file && (c = fgetc(file)) != EOF)
        buffer_append(&out, &(char){(char)c}, 1);
    if (file)
        fclose(file);
    buffer_append(&out, "", 1);
    return (char *)out.base;
}

TEST(the_document_has_them_all)
{
    char *expected = make_document(), *found = read_document(DOCUMENT);

    if (getenv("CAIS_WRITE_DOCUMENT")) {
        FILE *file = fopen(DOCUMENT, "w");

        ck_assert_ptr_nonnull(file);
        fputs(expected, file);
        fclose(file);
    } else {
        ck_assert_msg(strcmp(expected, found) == 0,
                      "docs/reference/api-coverage.md is not what the rows say: run "
                      "this test with CAIS_WRITE_DOCUMENT=1");
    }
    free(expected);
    free(found);
}

/* ---- docs/reference/limits.md */

static bool has_any_prefix(const char *name, const char *const *prefixes)
{
    while (*prefixes && strncmp(name, *prefixes, strlen(*prefixes)) != 0)
        prefixes++;
    return *prefixes != NULL;
}

/* Return whether the operation creates a resource. The others modify one, or add tags, which share
 * one limit. */
static bool creates(const struct operation *operation, const char *name)
{
    static const char *const creating[] = {"Add",      "Allocate", "Create", "Import", "Put",
                                           "Register", "Run",      "Start",  NULL};
    static const char *const others[] = {"Update",  "Set",        "Delete",   "Tag",
                                         "AddTags", "CreateTags", "PutImage", "PutRetentionPolicy",
                                         NULL};

    return !has_any_prefix(name, others) && (operation->grows || has_any_prefix(name, creating));
}

static bool has_row(const char *document, const char *service, const char *name)
{
    scope(text_free) char *start = mem_format("\n| `%s` |", service);
    scope(text_free) char *quoted = mem_format("`%s`", name);

    for (const char *row = document; (row = strstr(row, start)); row++)
        if (memmem(row, strcspn(row + 1, "\n"), quoted, strlen(quoted)))
            return true;
    return false;
}

TEST(every_creatable_resource_has_a_documented_limit)
{
    scope(text_free) char *document = read_document(LIMITS);
    scope(buffer_fini) struct buffer missing = {0};
    const struct operation *operation;

    for (size_t i = 0; (operation = operation_at(i)); i++) {
        const char *name = operation->name + strlen(operation->api->prefix);

        if (creates(operation, name) && !has_row(document, operation->api->service, name))
            buffer_append_format(&missing, " %s", operation->name);
    }
    ck_assert_msg(missing.len == 0, "docs/reference/limits.md lacks%s", buffer_text(&missing));
}

TEST(a_request_type_maps_to_the_first_operation_that_uses_it)
{
    const struct operation *operation;

    for (size_t i = 0; (operation = operation_at(i)); i++) {
        size_t first = 0;

        while (operation_at(first)->request != operation->request)
            first++;
        ck_assert_ptr_eq(operation_of_request(operation->request), operation_at(first));
    }
    ck_assert_ptr_null(operation_of_request(&command__command__descriptor));
}

static void prepare(void)
{
    operation_targets_init(&targets);
}

SUITE(.prepare = prepare);
