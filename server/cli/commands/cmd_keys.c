/* `cais keys`: access keys for the API. */
#include <stdio.h>

#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"

/* Print a key as shell commands that set the variables of the aws CLI and the SDKs. */
static void print_exports(const json_t *response)
{
    printf("export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\n",
           reply_text(json_object_get(response, "key"), "id"), reply_text(response, "secret"));
}

static int create_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON | OPERATE_READ_ONLY, "NAME",
                  "Create an access key for a person or a program, and print it. The secret is "
                  "shown only once.",
                  &operate);
    response = operate_request(
        argv[0], &operate, "CreateAccessKey",
        json_pack("{s:s,s:b}", "name", operate.names[0], "readOnly", operate.read_only));
    if (response && operate.json)
        reply_print(response);
    else if (response)
        print_exports(response);
    operate_fini(&operate);
    json_decref(response);
    return response ? EXIT_DONE : EXIT_FAILED;
}

static int delete_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, "ID",
                  "Delete an access key. Requests signed with it are then refused.", &operate);
    response = operate_request(argv[0], &operate, "DeleteAccessKey",
                               json_pack("{s:s}", "id", operate.names[0]));
    return operate_finish(&operate, response, operate.names[0], "is deleted");
}

/* Describe a key's permissions. A user's key may do what the user's policies allow. The caller
 * frees the result. */
static char *describe_access(const json_t *key)
{
    const char *user = reply_text(key, "user");

    if (json_is_true(json_object_get(key, "inactive")))
        return mem_string("nothing: inactive");
    if (user)
        return mem_format("as user %s", user);
    return mem_string(json_is_true(json_object_get(key, "readOnly")) ? "read" : "all");
}

static void print_keys(const json_t *keys)
{
    scope(table_free) struct table *table =
        table_new("KEY", "NAME", "ACCESS", "CREATED (UTC)", NULL);
    const json_t *one;
    size_t i;

    json_array_foreach(keys, i, one)
    {
        scope(text_free) char *permissions = describe_access(one);

        table_add(table, reply_text(one, "id"));
        table_add(table, reply_text(one, "name"));
        table_add(table, permissions);
        table_add_time(table, json_number_value(json_object_get(one, "createdAt")));
    }
    table_print(table, stdout);
}

static int list_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, NULL, "List the access keys, without their secrets.",
                  &operate);
    response = operate_request(argv[0], &operate, "ListAccessKeys", json_object());
    if (response && operate.json)
        reply_print(response);
    else if (response)
        print_keys(json_object_get(response, "keys"));
    operate_fini(&operate);
    json_decref(response);
    return response ? EXIT_DONE : EXIT_FAILED;
}

int keys_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"create", "NAME [--read-only]", "create a key and print its secret once", create_main},
        {"delete", "ID", "delete a key", delete_main},
        {"list", NULL, "list the keys, without their secrets", list_main},
    };

    return cli_dispatch("cais keys", "Manage the access keys with which clients sign API requests.",
                        commands, sizeof commands / sizeof *commands, argc, argv);
}
