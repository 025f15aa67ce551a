/* The operations of RDS that only read. */
#include "proto/limits/api.h"
#include "proto/rds_engines.pb-c.h"
#include "server/api/kit/fields.h"
#include "server/api/kit/paging.h"
#include "server/api/kit/tag_list.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/rds/api/api.h"
#include "server/services/rds/api/engines.h"

static int find(struct render *render, const struct db_kind *kind, const char *id, void *out)
{
    int r = db_find(render->txn, kind, id, out, &render->problem);

    return r > 0 ? RENDER_PROBLEM : err_up(r);
}

/* ---- listings */

static bool names_instance(const char *id, const char *name)
{
    scope(text_free) char *requested = db_name(&db_instances, id);

    return text_equals(requested, name);
}

static bool passes(const Rds__Filter *filter, const Database__Instance *instance)
{
    if (text_equals(filter->name, "engine"))
        return text_in_array(instance->spec->engine, filter->values, filter->n_values);
    if (text_equals(filter->name, "dbi-resource-id"))
        return text_in_array(instance->id, filter->values, filter->n_values);
    for (size_t i = 0; i < filter->n_values; i++)
        if (names_instance(filter->values[i], instance->name))
            return true;
    return false;
}

static bool lists_instance(const Rds__DescribeDBInstancesRequest *request,
                           const Database__Instance *instance)
{
    for (size_t i = 0; i < request->n_filters; i++)
        if (!passes(request->filters[i], instance))
            return false;
    return true;
}

static bool lists_snapshot(const Rds__DescribeDBSnapshotsRequest *request,
                           const Database__Snapshot *snapshot)
{
    const char *instance = request->db_instance_identifier, *type = request->snapshot_type;

    return !snapshot->is_deleted &&
           (!instance || names_instance(instance, snapshot->spec->db_instance_identifier)) &&
           (!type || text_equals(type, "automated") == (snapshot->kind == DB_SNAPSHOT(AUTOMATED)));
}

static bool is_listed(const void *request, const void *record)
{
    const ProtobufCMessageDescriptor *type = ((const ProtobufCMessage *)record)->descriptor;

    if (type == db_instances.table.type)
        return lists_instance(request, record);
    return type != db_snapshots.table.type || lists_snapshot(request, record);
}

/* Every listing's response has two fields: the list and the marker. */
static int add_item(struct render *render, const struct db_kind *kind, const void *record)
{
    ProtobufCMessage *response = render->response;
    const ProtobufCFieldDescriptor *list = response->descriptor->fields;
    ProtobufCMessage ***items = &message_member(response, ProtobufCMessage **, list->offset);
    size_t *count = &message_member(response, size_t, list->quantifier_offset);

    *items = mem_grow(*items, *count, sizeof **items);
    return err_up(db_describe(render->txn, render->settings, kind, record, &(*items)[(*count)++]));
}

static int render_page(struct render *render, const struct db_kind *kind)
{
    const ProtobufCMessage *request = render->request, *record;
    ProtobufCMessage *response = render->response;
    const ProtobufCFieldDescriptor *max =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "max_records");
    int32_t size = message_const_member(request, int32_t, max->offset);
    scope(page_fini) struct page page =
        page_begin(render, scan_all(render->txn, &kind->table), field_text(request, "marker"),
                   size > 0 ? (size_t)size : LIMIT_PAGE);

    page.filter = is_listed;
    while (page_next(&page, &record))
        page.scan.error = add_item(render, kind, record);
    return render_up(
        page_end(&page, &message_member(response, char *, response->descriptor->fields[1].offset)));
}

int render_db_list(struct render *render)
{
    const ProtobufCMessage *request = render->request;
    const struct db_kind *kind = db_kind_of_field(request->descriptor->fields[0].name);
    const char *id = field_text(request, kind->field);
    scope(message_free) ProtobufCMessage *record = NULL;
    int r;

    if (!id || !*id)
        return render_up(render_page(render, kind));
    r = find(render, kind, id, &record);
    return render_up(r == 0 && is_listed(request, record) ? add_item(render, kind, record) : r);
}

/* ---- engines */

static void add_engine_version(struct render *render, const struct db_engine *engine)
{
    const Rds__DescribeDBEngineVersionsRequest *request = render->request;
    Rds__DescribeDBEngineVersionsResponse *response = render->response;
    const char *wanted = request->db_parameter_group_family;
    const char *version = message_has_value(&request->base, "engine_version")
                              ? request->engine_version
                          : wanted ? wanted + strlen(db_engine_of_family(wanted)->name)
                                   : engine->version;
    scope(text_free) char *family =
        mem_format("%s%.*s", engine->name, db_major_len(engine, version), version);
    Rds__DBEngineVersion item = RDS__DBENGINE_VERSION__INIT;

    if (wanted && !text_equals(wanted, family))
        return;
    item.engine = (char *)engine->name;
    item.engine_version = (char *)version;
    item.major_engine_version = family + strlen(engine->name);
    item.db_parameter_group_family = family;
    item.status = (char *)"available";
    response->db_engine_versions =
        mem_grow(response->db_engine_versions, response->n_db_engine_versions, sizeof(void *));
    response->db_engine_versions[response->n_db_engine_versions++] =
        (void *)message_copy(&item.base);
}

/* A version is the tag of an image, so CreateDBInstance accepts any and there is no catalogue. Each
 * engine has the version that the request names, or else its default. */
int render_db_engine_versions(struct render *render)
{
    const Rds__DescribeDBEngineVersionsRequest *request = render->request;

    for (const struct db_engine *engine = db_engines; engine->name; engine++)
        if (!request->engine || text_equals(request->engine, engine->name))
            add_engine_version(render, engine);
    return 0;
}

/* ---- details of one resource */

int render_db_parameters(struct render *render)
{
    const Rds__DescribeDBParametersRequest *request = render->request;
    Rds__DescribeDBParametersResponse *response = render->response;
    scope(db_group_free) Database__Group *group = NULL;
    int r = find(render, &db_parameter_groups, request->db_parameter_group_name, &group);

    if (r != 0)
        return render_up(r);
    MOVE_LIST(response, parameters, group, parameters);
    for (size_t i = 0; i < response->n_parameters; i++)
        message_set_text(&response->parameters[i]->source, mem_string("user"));
    return 0;
}

/* No other account may restore a snapshot. */
int render_db_snapshot_attributes(struct render *render)
{
    const Rds__DescribeDBSnapshotAttributesRequest *request = render->request;
    Rds__DescribeDBSnapshotAttributesResponse *response = render->response;
    Rds__DBSnapshotAttributesResult result = RDS__DBSNAPSHOT_ATTRIBUTES_RESULT__INIT;
    Rds__DBSnapshotAttribute restore = RDS__DBSNAPSHOT_ATTRIBUTE__INIT, *attributes = &restore;
    scope(db_snapshot_free) Database__Snapshot *snapshot = NULL;
    int r = find(render, &db_snapshots, request->db_snapshot_identifier, &snapshot);

    if (r != 0)
        return render_up(r);
    restore.attribute_name = (char *)"restore";
    result.db_snapshot_identifier = snapshot->name;
    result.db_snapshot_attributes = &attributes;
    result.n_db_snapshot_attributes = 1;
    response->db_snapshot_attributes_result = (void *)message_copy(&result.base);
    return 0;
}

int render_db_tags(struct render *render)
{
    const char *arn = field_text(render->request, "resource_name");
    scope(message_free) ProtobufCMessage *record = NULL;
    int r = find(render, db_kind_of_arn(arn), arn, &record);

    if (r != 0)
        return render_up(r);
    tags_move(render->response, record);
    return 0;
}
