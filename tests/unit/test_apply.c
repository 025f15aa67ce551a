/* Test the state machine's command handling, clusters and task definitions. */
#include <errno.h>

#include "server/api/ecs/tables.h"
#include "tests/unit/apply_world.h"

TEST(bytes_that_are_no_command_are_refused)
{
    static const struct {
        const char *label;
        const char *bytes;
        size_t len;
    } cases[] = {
        {"nothing", "", 0},
        {"only a time", "\x08\x01", 2},
        {"a length beyond the end", "\x1a\x7f", 2},
        {"no protobuf", "\xff\xff\xff\xff", 4},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        apply_raw((struct bytes){cases[i].bytes, cases[i].len});
        ck_assert_msg(w.result->problem != NULL, "%s", cases[i].label);
        ck_assert_int_eq(w.result->problem->code, COMMAND__ERROR_CODE__ERROR_SERVER);
    }
}

TEST(a_command_of_a_newer_program_is_not_passed_over)
{
    const struct bytes unknown = {"\xfa\x07\x01x", 4}; /* Body 127. */
    uint64_t before = world_hash();

    w.changes.count = 0;
    ck_assert_int_eq(apply(w.txn, ++w.index, unknown, &w.changes, NULL), -ENOPKG);
    ck_assert_uint_eq(world_hash(), before);
    ck_assert_uint_eq(w.changes.count, 0);
}

/* Send each command body empty, as a length-delimited field of length 0. */
TEST(empty_bodies_never_fail)
{
    for (unsigned field = 2; field <= 20; field++) {
        unsigned tag = field << 3 | 2;
        uint8_t bytes[3] = {(uint8_t)(tag & 0x7f), 0, 0};
        size_t len = 2;

        if (tag > 0x7f) {
            bytes[0] |= 0x80;
            bytes[1] = (uint8_t)(tag >> 7);
            len = 3;
        }
        apply_raw((struct bytes){bytes, len});
        /* When empty, CreateCluster and DeleteCluster mean "default", and LoseWorkers and Expire do
         * nothing. */
        if (field != 3 && field != 4 && field != 13 && field != 18)
            ck_assert_msg(w.result->problem != NULL, "field %u", field);
    }
}

TEST(a_command_beyond_the_limit_is_refused)
{
    static uint8_t huge[(1 << 20) + 1];

    apply_raw((struct bytes){huge, sizeof huge});
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_SERVER, "The command is too large.");
}

TEST(settings_are_stored_once, .in = "empty")
{
    State__Settings settings = current_settings(), *stored;
    Command__Bootstrap body = COMMAND__BOOTSTRAP__INIT;

    body.settings = &settings;
    APPLY(BOOTSTRAP, bootstrap, &body);
    ck_assert_done();
    settings.region = "eu-west-1";
    APPLY(BOOTSTRAP, bootstrap, &body);
    ck_assert_done();
    ck_assert_int_eq(table_settings(w.txn, &stored), 0);
    ck_assert_str_eq(stored->region, "us-east-1");
    state__settings__free_unpacked(stored, NULL);
}

TEST(the_level_rises_and_never_falls, .in = "empty")
{
    State__Settings settings = current_settings(), *stored;
    Command__Bootstrap body = COMMAND__BOOTSTRAP__INIT;
    Command__RaiseLevel raise = COMMAND__RAISE_LEVEL__INIT;

    raise.level = 3;
    APPLY(RAISE_LEVEL, raise_level, &raise);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "The level cannot be raised before the cluster is bootstrapped.");
    settings.level = 2;
    body.settings = &settings;
    APPLY(BOOTSTRAP, bootstrap, &body);
    ck_assert(changed(CHANGE_LEVEL, 2));
    APPLY(RAISE_LEVEL, raise_level, &raise);
    ck_assert(changed(CHANGE_LEVEL, 3));
    raise.level = 1;
    APPLY(RAISE_LEVEL, raise_level, &raise);
    ck_assert_done();
    ck_assert_uint_eq(w.changes.count, 0);
    ck_assert_int_eq(table_settings(w.txn, &stored), 0);
    ck_assert_uint_eq(stored->level, 3);
    ck_assert_str_eq(stored->region, "us-east-1");
    state__settings__free_unpacked(stored, NULL);
}

static void put_bytes(ProtobufCBinaryData *out, const char *text)
{
    out->data = (uint8_t *)text;
    out->len = strlen(text);
}

TEST(replacing_the_authority_changes_no_other_setting, .in = "empty")
{
    State__Settings settings = current_settings(), *stored;
    Command__Bootstrap body = COMMAND__BOOTSTRAP__INIT;
    Command__ReplaceAuthority replace = COMMAND__REPLACE_AUTHORITY__INIT;

    put_bytes(&replace.ca_certificate, "new");
    put_bytes(&replace.ca_key, "new key");
    APPLY(REPLACE_AUTHORITY, replace_authority, &replace);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "Replacing the authority requires an existing one, a certificate and a key.");
    put_bytes(&settings.ca_certificate, "old");
    put_bytes(&settings.ca_key, "old key");
    body.settings = &settings;
    APPLY(BOOTSTRAP, bootstrap, &body);
    APPLY(REPLACE_AUTHORITY, replace_authority, &replace);
    ck_assert_done();
    ck_assert_int_eq(table_settings(w.txn, &stored), 0);
    ck_assert_str_eq(stored->region, "us-east-1");
    ck_assert_uint_eq(stored->ca_certificate.len, 3);
    ck_assert_mem_eq(stored->ca_certificate.data, "new", 3);
    ck_assert_mem_eq(stored->ca_key.data, "new key", 7);
    state__settings__free_unpacked(stored, NULL);
    put_bytes(&replace.ca_key, "");
    APPLY(REPLACE_AUTHORITY, replace_authority, &replace);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                      "Replacing the authority requires an existing one, a certificate and a key.");
}

TEST(a_cluster_is_made_once_and_made_again_after_deletion)
{
    uint64_t first = create_cluster("blue");

    ck_assert_done();
    ck_assert(changed(CHANGE_CLUSTER, first));
    ck_assert_uint_eq(create_cluster("blue"), first);
    ck_assert_str_eq(w.result->name, "blue");
    ck_assert_uint_eq(w.changes.count, 0);
    delete_cluster("blue");
    ck_assert_done();
    delete_cluster("blue");
    ck_assert_done();
    ck_assert_uint_eq(w.result->seq, first);
    ck_assert_uint_gt(create_cluster("blue"), first);
}

TEST(a_cluster_without_a_name_is_default)
{
    create_cluster(NULL);
    ck_assert_done();
    ck_assert_str_eq(w.result->name, "default");
}

TEST(a_cluster_in_use_is_not_deleted)
{
    delete_cluster("default");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND, "Cluster not found.");

    register_worker(1, "", 1024, 1024, 1);
    delete_cluster("default");
    ck_assert_refused(
        COMMAND__ERROR_CODE__ERROR_CLUSTER_CONTAINS_CONTAINER_INSTANCES,
        "The Cluster cannot be deleted while Container Instances are active or draining.");

    register_definition("web", 10, 10, 0);
    create_service("web", "web", 0, 1);
    delete_cluster("default");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLUSTER_CONTAINS_SERVICES,
                      "The Cluster cannot be deleted while Services are active.");
}

TEST(an_update_is_of_a_cluster_that_lives)
{
    Ecs__UpdateClusterRequest request = ECS__UPDATE_CLUSTER_REQUEST__INIT;
    Command__UpdateCluster body = COMMAND__UPDATE_CLUSTER__INIT;
    uint64_t seq = create_cluster("blue");

    APPLY(UPDATE_CLUSTER, update_cluster, &body);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "The request is missing.");
    request.cluster = "blue";
    body.request = &request;
    APPLY(UPDATE_CLUSTER, update_cluster, &body);
    ck_assert_done();
    ck_assert_uint_eq(w.result->seq, seq);
    ck_assert(changed(CHANGE_CLUSTER, seq));
    delete_cluster("blue");
    APPLY(UPDATE_CLUSTER, update_cluster, &body);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                      "The referenced cluster was inactive.");
}

TEST(a_deleted_cluster_refuses_services)
{
    create_cluster("default");
    register_definition("web", 10, 10, 0);
    delete_cluster("default");
    create_service("web", "web", 1, 1);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                      "The referenced cluster was inactive.");
}

TEST(a_long_name_never_becomes_a_key)
{
    char name[600];

    memset(name, 'a', sizeof name - 1);
    name[sizeof name - 1] = '\0';
    create_cluster(name);
    ck_assert_ptr_nonnull(w.result->problem);
    register_definition(name, 1, 1, 0);
    ck_assert_ptr_nonnull(w.result->problem);
    create_cluster("default");
    register_definition("web", 1, 1, 0);
    create_service(name, "web", 1, 1);
    ck_assert_ptr_nonnull(w.result->problem);
    create_service("web", name, 1, 1);
    ck_assert_ptr_nonnull(w.result->problem);
}

TEST(revisions_count_up_for_ever)
{
    State__TaskDefinition *newest;

    ck_assert_uint_eq(register_definition("web", 256, 512, 8080), 1);
    ck_assert_uint_eq(register_definition("web", 256, 512, 0), 2);
    ck_assert_uint_eq(register_definition("web-2", 1, 1, 0), 1);
    deregister_definition("web:2");
    ck_assert_done();
    ck_assert_uint_eq(w.result->revision, 2);
    ck_assert_int_eq(table_task_definition_newest(w.txn, "web", &newest), 0);
    ck_assert_uint_eq(newest->revision, 1);
    ck_assert_uint_eq(newest->cpu, 256);
    ck_assert_uint_eq(newest->memory, 512);
    ck_assert_uint_eq(newest->n_host_ports, 1);
    ck_assert_uint_eq(newest->host_ports[0]->number, 8080);
    state__task_definition__free_unpacked(newest, NULL);
    deregister_definition("web:1");
    ck_assert_int_eq(table_task_definition_newest(w.txn, "web", &newest), TABLE_ABSENT);
    ck_assert_uint_eq(register_definition("web", 256, 512, 0), 3);
}

TEST(deregistering_names_one_revision_and_may_be_repeated)
{
    register_definition("web", 1, 1, 0);
    deregister_definition("web");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLIENT, "Revision is missing.");
    deregister_definition("web:9");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLIENT, "Unable to describe task definition.");
    deregister_definition(NULL);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLIENT, "Unable to describe task definition.");
    deregister_definition("web:1");
    ck_assert_done();
    deregister_definition("web:1");
    ck_assert_done();
}

TEST(task_definitions_are_walked_by_family_and_revision)
{
    static const struct {
        const char *family;
        uint32_t revision;
        const char *expected;
    } cases[] = {
        {"", 0, " api:1 web:1 web:2 web-2:1"},
        {"api", 1, " web:1 web:2 web-2:1"},
        {"web", 0, " web:1 web:2 web-2:1"},
        {"web", 1, " web:2 web-2:1"},
        {"web", 2, " web-2:1"},
        {"web-2", 1, ""},
        {"zzz", 7, ""},
    };

    register_definition("web", 1, 1, 0);
    register_definition("web-2", 1, 1, 0);
    register_definition("web", 1, 1, 0);
    register_definition("api", 1, 1, 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        scope(scan_fini) struct scan scan = scan_all(w.txn, &task_definition_table);
        State__TaskDefinition *definition;
        char list[128] = "";

        scan.key = task_definition_key(cases[i].family, cases[i].revision);
        while (scan_next(&scan, &definition))
            snprintf(list + strlen(list), sizeof list - strlen(list), " %s:%u", definition->family,
                     definition->revision);
        ck_assert_int_eq(scan.error, 0);
        ck_assert_str_eq(list, cases[i].expected);
    }
}

TEST(the_same_commands_give_the_same_hash_and_others_do_not)
{
    uint64_t once, again;

    create_cluster("blue");
    register_definition("web", 1, 1, 0);
    once = world_hash();
    world_reopen_at(CURRENT_LEVEL);
    ck_assert_uint_ne(world_hash(), once);
    create_cluster("blue");
    register_definition("web", 1, 1, 0);
    again = world_hash();
    ck_assert_uint_eq(again, once);
}

/* Validation refuses such a tag, but apply does not rely on that. */
TEST(a_tag_without_a_key_is_in_nobodys_way)
{
    Ecs__Tag nameless = ECS__TAG__INIT, tag = ECS__TAG__INIT, *given[] = {&nameless},
             *put[] = {&tag};
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    Ecs__TagResourceRequest more = ECS__TAG_RESOURCE_REQUEST__INIT;
    Command__CreateCluster create = COMMAND__CREATE_CLUSTER__INIT;
    Command__TagResource change = COMMAND__TAG_RESOURCE__INIT;

    request.cluster_name = "blue";
    request.tags = given;
    more.tags = put;
    request.n_tags = more.n_tags = 1;
    create.request = &request;
    APPLY(CREATE_CLUSTER, create_cluster, &create);
    ck_assert_done();
    tag.key = "team";
    more.resource_arn = "arn:aws:ecs:us-east-1:000000000000:cluster/blue";
    change.request = &more;
    APPLY(TAG_RESOURCE, tag_resource, &change);
    ck_assert_done();
}

SUITE(.set_up = world_open, .tear_down = world_close);
CASE("empty", .set_up = world_open_empty, .tear_down = world_close);
