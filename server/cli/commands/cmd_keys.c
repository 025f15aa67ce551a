/* `cais keys`: access keys for the API. */
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/system/shell_word.h"

#define AUTHORITIES_DIR "~/.cais/"

enum { TIMEOUT_MS = 10000 };

/* Omits the variable if `value` is NULL. */
static void add_export(struct buffer *out, const char *name, const char *value)
{
    if (!value)
        return;
    buffer_append_format(out, "export %s=", name);
    shell_append_word(out, value);
    buffer_append_text(out, "\n");
}

/* Return the endpoints, separated by commas, or NULL. The caller frees the result. */
static char *join_endpoints(const json_t *endpoints)
{
    scope(buffer_fini) struct buffer list = {0};
    const json_t *one;
    size_t i;

    json_array_foreach(endpoints, i, one)
    {
        buffer_append_format(&list, "%s%s", i > 0 ? "," : "", json_string_value(one) ?: "");
    }
    return list.len > 0 ? mem_string(buffer_text(&list)) : NULL;
}

/* AWS's clients read certificates only from a file. One line names and writes it, so that the
 * variable is never set without the file. */
static void add_authority(struct buffer *out, const char *key_id, const char *pem)
{
    scope(text_free) char *file = mem_format("%s.pem", key_id), *lines = mem_string(pem);

    buffer_append_text(out, "export AWS_CA_BUNDLE=" AUTHORITIES_DIR);
    shell_append_word(out, file);
    buffer_append_text(out, "; mkdir -p " AUTHORITIES_DIR "; printf '%s\\n'");
    for (char *rest = lines; rest && *rest;) {
        buffer_append_text(out, " ");
        shell_append_word(out, strsep(&rest, "\n"));
    }
    buffer_append_text(out, " >\"$AWS_CA_BUNDLE\"\n");
}

/* Print shell commands that set up cais, the aws CLI, Terraform and the SDKs. */
static void print_exports(const json_t *response)
{
    const char *id = reply_text(json_object_get(response, "key"), "id") ?: "";
    const json_t *endpoints = json_object_get(response, "endpoints");
    scope(text_free) char *all = join_endpoints(endpoints);
    scope(buffer_fini) struct buffer out = {0};

    add_export(&out, "AWS_ACCESS_KEY_ID", id);
    add_export(&out, "AWS_SECRET_ACCESS_KEY", reply_text(response, "secret"));
    add_export(&out, "AWS_REGION", reply_text(response, "region"));
    add_export(&out, "AWS_DEFAULT_REGION", reply_text(response, "region"));
    add_export(&out, "AWS_ENDPOINT_URL", json_string_value(json_array_get(endpoints, 0)));
    add_export(&out, "CAIS_ENDPOINT", all);
    if (reply_text(response, "authority"))
        add_authority(&out, id, reply_text(response, "authority"));
    fputs(buffer_text(&out), stdout);
}

/* Add the cluster's region, endpoints and CA. The secret must be shown even if that fails. A lab's
 * clients have their settings from `cais lab env`. */
static void add_cluster(const char *program, struct contact *contact, json_t *response)
{
    struct client_response cluster = {0};

    if (contact_is_lab(contact))
        return;
    if (contact_get(contact, contact_current(contact), "/cais/endpoints", TIMEOUT_MS, &cluster) <
            0 ||
        cluster.status != 200)
        fprintf(stderr, "%s: the manager did not report its endpoints and CA certificate\n",
                program);
    else
        json_object_update_missing(response, cluster.body);
    json_decref(cluster.body);
}

static int create_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON | OPERATE_READ_ONLY, "NAME",
                  "Create an access key for a person or a program, and print shell commands that "
                  "set up cais, aws and Terraform with it, the endpoints and the CA certificate. "
                  "The secret is shown only once.",
                  &operate);
    response = operate_request(
        argv[0], &operate, "CreateAccessKey",
        json_pack("{s:s,s:b}", "name", operate.names[0], "readOnly", operate.read_only));
    if (response)
        add_cluster(argv[0], operate.contact, response);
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
