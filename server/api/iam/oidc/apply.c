/* ChangeOidcProvider: applies the changes to OpenID Connect providers. */
#include "server/api/iam/changes/apply.h"
#include "server/api/iam/oidc/api.h"
#include "server/api/kit/tags.h"
#include "server/api/state/quota.h"
#include "server/base/text.h"

static int create(struct apply *a, const Iam__CreateOpenIdConnectProviderRequest *request)
{
    Iam__CreateOpenIdConnectProviderResponse response =
        IAM__CREATE_OPEN_ID_CONNECT_PROVIDER_RESPONSE__INIT;
    State__OidcProvider record = STATE__OIDC_PROVIDER__INIT;
    const State__Settings *settings;
    int r;

    record.name = (char *)oidc_name_of_url(request->url);
    if (!record.name)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "Url is invalid.");
    r = table_has(a->txn, &oidc_provider_table, key_text(record.name));
    if (r == 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS,
                            "Provider with url %s already exists.", request->url);
    if (r == TABLE_ABSENT)
        r = quota_check(a, &oidc_provider_table);
    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return out_up(r);
    record.created_ms = a->now_ms;
    record.client_ids = request->client_id_list;
    record.n_client_ids = request->n_client_id_list;
    record.thumbprints = request->thumbprint_list;
    record.n_thumbprints = request->n_thumbprint_list;
    response.tags = record.tags = request->tags;
    response.n_tags = record.n_tags = request->n_tags;
    response.provider_arn =
        (char *)apply_text(a, OIDC_PROVIDER_ARN, settings->account, record.name);
    apply_answer(a, &response.base);
    return err_up(table_put(a->txn, &oidc_provider_table, &record));
}

static int delete_provider(struct apply *a, const Iam__DeleteOpenIdConnectProviderRequest *request)
{
    scope(oidc_provider_record_free) State__OidcProvider *record = NULL;
    int r = apply_find(a, &oidc_provider_kind, request->provider_arn, &record);

    return r != 0 ? out_up(r) : err_up(table_del(a->txn, &oidc_provider_table, record));
}

static int add_client(struct apply *a,
                      const Iam__AddClientIdToOpenIdConnectProviderRequest *request)
{
    scope(oidc_provider_record_free) State__OidcProvider *record = NULL;
    int r = apply_find(a, &oidc_provider_kind, request->provider_arn, &record);

    if (r != 0 || !request->client_id ||
        text_in_array(request->client_id, record->client_ids, record->n_client_ids))
        return out_up(r);
    if (record->n_client_ids >= OIDC_CLIENT_IDS_MAX)
        return refuse_quota(a, "ClientIdsPerOpenIdConnectProvider", OIDC_CLIENT_IDS_MAX);
    ADD(record, client_ids, mem_string(request->client_id));
    return err_up(table_put(a->txn, &oidc_provider_table, record));
}

static int remove_client(struct apply *a,
                         const Iam__RemoveClientIdFromOpenIdConnectProviderRequest *request)
{
    scope(oidc_provider_record_free) State__OidcProvider *record = NULL;
    int r = apply_find(a, &oidc_provider_kind, request->provider_arn, &record);

    if (r != 0)
        return out_up(r);
    for (size_t i = record->n_client_ids; i-- > 0;)
        if (text_equals(request->client_id, record->client_ids[i]))
            text_remove(&(struct text_list){&record->client_ids, &record->n_client_ids}, i);
    return err_up(table_put(a->txn, &oidc_provider_table, record));
}

static int set_thumbprints(struct apply *a,
                           const Iam__UpdateOpenIdConnectProviderThumbprintRequest *request)
{
    scope(oidc_provider_record_free) State__OidcProvider *record = NULL;
    int r = apply_find(a, &oidc_provider_kind, request->provider_arn, &record);

    if (r != 0)
        return out_up(r);
    while (record->n_thumbprints > 0)
        free(record->thumbprints[--record->n_thumbprints]);
    for (size_t i = 0; i < request->n_thumbprint_list; i++)
        ADD(record, thumbprints, mem_string(request->thumbprint_list[i]));
    return err_up(table_put(a->txn, &oidc_provider_table, record));
}

int apply_change_oidc_provider(struct apply *a, const void *message)
{
    const Command__ChangeOidcProvider *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_OIDC_PROVIDER__REQUEST_CREATE:
        return out_up(create(a, body->create));
    case COMMAND__CHANGE_OIDC_PROVIDER__REQUEST_REMOVE:
        return out_up(delete_provider(a, body->remove));
    case COMMAND__CHANGE_OIDC_PROVIDER__REQUEST_ADD_CLIENT:
        return out_up(add_client(a, body->add_client));
    case COMMAND__CHANGE_OIDC_PROVIDER__REQUEST_REMOVE_CLIENT:
        return out_up(remove_client(a, body->remove_client));
    case COMMAND__CHANGE_OIDC_PROVIDER__REQUEST_THUMBPRINTS:
        return out_up(set_thumbprints(a, body->thumbprints));
    case COMMAND__CHANGE_OIDC_PROVIDER__REQUEST_TAG:
        return out_up(apply_tags(a, &oidc_provider_kind, &body->tag->base));
    case COMMAND__CHANGE_OIDC_PROVIDER__REQUEST_UNTAG:
        return out_up(apply_tags(a, &oidc_provider_kind, &body->untag->base));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The change has no known body.");
    }
}
