#include "server/services/s3/manager/s3_bucket.h"

#include "server/api/kit/rules.h"
#include "server/api/logs/access_logs.h"
#include "server/api/text.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/http/authorize.h"
#include "server/services/s3/api/lifecycle.h"
#include "server/services/s3/api/settings.h"
#include "server/services/s3/api/tags.h"
#include "server/services/s3/manager/component.h"
#include "server/services/s3/manager/s3_checksum.h"
#include "server/services/s3/manager/s3_store.h"
#include "server/sigv4/canonical.h"
#include "server/system/log.h"

/* A step returns 0 to go on, -errno, S3_REFUSED, or one of these. */
enum step_outcome { STEP_ANSWERED = S3_REFUSED + 1, STEP_SUSPENDED, STEP_CLOSED };
typedef int step(struct s3_steps *s);

/* ---- calls to the store */

static int refuse_size(struct s3_steps *s, int max_bytes)
{
    return s3_refuse(&s->refusal, "MaxMessageLengthExceeded", 400,
                     "Your request was too large: the limit for this setting is %d KiB.",
                     max_bytes >> 10);
}

static int call_store(struct s3_steps *s, const char *method, const char *query, const char *text)
{
    scope(text_free) char *uri = mem_format("/%s%s", s->request->name.bucket, query);
    scope(buffer_fini) struct buffer payload = {0}, md5 = {0};
    struct bytes body = text_bytes(text), headers[1];
    struct s3_store_request request = {.method = method,
                                       .uri = uri,
                                       .headers = headers,
                                       .length = (int64_t)body.len,
                                       .is_serial = true};

    if (body.len > RELAY_FLOW_BYTES)
        return refuse_size(s, RELAY_FLOW_BYTES);
    canonical_hash(&payload, body);
    request.payload = buffer_text(&payload);
    buffer_append_text(&md5, "content-md5: ");
    s3_append_md5(body, &md5);
    if (body.len > 0)
        headers[request.header_count++] = text_bytes(buffer_text(&md5));
    s->relay = s3_store_forward(s3_store_of(s->exchange), s->exchange->connection, &request);
    if (!s->relay)
        return s3_refuse(&s->refusal, "SlowDown", 503, "Please reduce your request rate.");
    if (body.len > 0)
        relay_put(s->relay, body.base, body.len);
    relay_end_body(s->relay);
    buffer_clear(&s->body);
    return 0;
}

static int await_store(struct s3_steps *s)
{
    switch (relay_await_body(s->relay, RELAY_FLOW_BYTES, &s->body)) {
    case RELAY_WAITING:
        return STEP_SUSPENDED;
    case RELAY_FAILED:
        return s3_refuse(&s->refusal, "ServiceUnavailable", 503, "%s", relay_failure(s->relay));
    case RELAY_ANSWERED:
        break;
    }
    s->status = relay_status(s->relay);
    relay_free(steal(s->relay));
    if (s->is_optional &&
        (s->status < MHD_HTTP_INTERNAL_SERVER_ERROR || s->status == MHD_HTTP_NOT_IMPLEMENTED))
        return 0;
    /* The next step decides what it means that something is missing. */
    return s->status < MHD_HTTP_MULTIPLE_CHOICES || s->status == MHD_HTTP_NOT_FOUND ? 0
                                                                                    : STEP_ANSWERED;
}

static int find_bucket(struct s3_steps *s)
{
    return call_store(s, "HEAD", "", "");
}

static int require_bucket(struct s3_steps *s)
{
    if (s->status != MHD_HTTP_NOT_FOUND)
        return 0;
    return s3_refuse(&s->refusal, "NoSuchBucket", 404, "The specified bucket does not exist");
}

static int probe_bucket(struct s3_steps *s)
{
    s->is_optional = true;
    return find_bucket(s);
}

static int probe_objects(struct s3_steps *s)
{
    s->is_optional = true;
    return call_store(s, "GET", "?max-keys=1&versions=", "");
}

/* SeaweedFS deletes a bucket with its objects. Its option against that also counts the directories
 * that deleted objects have left. */
static int require_empty(struct s3_steps *s)
{
    if (s->status != MHD_HTTP_OK || !strstr(buffer_text(&s->body), "<Key>"))
        return 0;
    return s3_refuse(&s->refusal, "BucketNotEmpty", 409,
                     "The bucket you tried to delete is not empty");
}

static int forward(struct s3_steps *s)
{
    return call_store(s, s->request->row->method, "", "");
}

/* ---- calls to the core */

/* Copies `setting`. Without one, the call only waits until this manager's tables are current. */
static int call_core(struct s3_steps *s, const Bucket__Setting *setting)
{
    s->is_in_core = true;
    return exchange_submit(s->exchange, operation_of_request(&bucket__setting__descriptor),
                           setting ? message_copy(&setting->base) : NULL, false, NULL)
               ? STEP_SUSPENDED
               : STEP_CLOSED;
}

static int await_core(struct s3_steps *s)
{
    const struct call *call;
    const Command__Problem *problem;

    if (s->exchange->state != EXCHANGE_RETURNED)
        return s->exchange->state == EXCHANGE_WAITING ? STEP_SUSPENDED : STEP_CLOSED;
    s->is_in_core = false;
    s->exchange->session = steal(s->exchange->pending->session); /* For authorize_also(). */
    call = &s->exchange->pending->call;
    problem = call->result ? call->result->problem : NULL;
    if (problem && problem_status(problem->code) < 500)
        return s3_refuse(&s->refusal, "InvalidRequest", 400, "%s", problem->text);
    if (problem || call->outcome != CALL_DONE)
        return s3_refuse(&s->refusal, "ServiceUnavailable", 503, "%s",
                         problem ? problem->text
                                 : "The managers have no leader, or are busy. Try again.");
    return 0;
}

static int catch_up(struct s3_steps *s)
{
    return call_core(s, NULL);
}

/* ---- settings */

static int answer_setting(struct s3_steps *s)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(s->exchange->api->config.env, &txn);

    return render_up(r < 0 ? r : s3_setting_render(txn, s->request, &s->body, &s->refusal));
}

static int check_setting(struct s3_steps *s)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(s->exchange->api->config.env, &txn);

    return render_up(r < 0 ? r : s3_setting_check(txn, s->request, &s->refusal));
}

static int store_document(struct s3_steps *s, const char *name, const char *document)
{
    Bucket__Setting setting = BUCKET__SETTING__INIT;

    if (strlen(document) > S3_SETTING_BYTES)
        return refuse_size(s, S3_SETTING_BYTES);
    setting.bucket = s->request->name.bucket;
    setting.name = (char *)name;
    setting.document = (char *)document;
    s->status = text_equals(s->request->row->method, "DELETE") ? MHD_HTTP_NO_CONTENT : MHD_HTTP_OK;
    buffer_clear(&s->body);
    return call_core(s, &setting);
}

static int store_setting(struct s3_steps *s)
{
    return store_document(s, s->request->row->selector, buffer_text(&s->request->body));
}

/* See s3_setting_get(). */
static int read_document(const struct http_exchange *exchange, const struct s3_request *request,
                         const char *name, char **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(exchange->api->config.env, &txn);

    return err_up(r < 0 ? r : s3_setting_get(txn, request->name.bucket, name, out));
}

/* Replace the store's response with the cluster's setting, if there is one. */
static int override_response(struct s3_steps *s, const char *name)
{
    scope(text_free) char *document = NULL;
    int r = read_document(s->exchange, s->request, name, &document);

    if (document) {
        s->status = MHD_HTTP_OK;
        buffer_clear(&s->body);
        buffer_append_text(&s->body, document);
    }
    return err_up(r);
}

/* A bucket without settings needs no command. */
static int remove_settings(struct s3_steps *s)
{
    Bucket__Setting all = BUCKET__SETTING__INIT;
    scope(txn_abort) struct txn *txn = NULL;
    size_t count = 0;
    int r = read_stale(s->exchange->api->config.env, &txn);

    all.bucket = s->request->name.bucket;
    if (r == 0)
        r = table_count(txn, &bucket_setting_table, key_under(all.bucket), &count);
    return count > 0 ? call_core(s, &all) : err_up(r);
}

/* Append the name of each of the bucket's log groups, with its terminator. */
static int list_access_logs(const struct s3_steps *s, struct buffer *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(scan_fini) struct scan scan = {0};
    const State__LogGroup *group;
    int r = read_stale(s->exchange->api->config.env, &txn);

    if (r < 0)
        return err_up(r);
    scan = access_logs_scan(txn, s->request->name.bucket);
    while ((group = access_logs_next(&scan, s->request->name.bucket)))
        buffer_append(out, group->name, strlen(group->name) + 1);
    return err_up(scan.error);
}

/* The command that deletes a bucket's access logs also removes its settings. A load balancer may
 * name a bucket that does not exist, and a request that fails must leave its logs. */
static int remove_access_logs(struct s3_steps *s)
{
    Logs__DeleteLogGroupRequest request = LOGS__DELETE_LOG_GROUP_REQUEST__INIT;
    Bucket__Setting all = BUCKET__SETTING__INIT;
    scope(buffer_fini) struct buffer names = {0};
    int r = s->status == MHD_HTTP_NOT_FOUND ? 0 : list_access_logs(s, &names);

    if (r < 0 || names.len == 0)
        return err_up(r);
    for (size_t at = 0; at < names.len; at += strlen(request.log_group_name) + 1) {
        request.log_group_name = (char *)names.base + at;
        if (!authorize_also(s->exchange, &request.base))
            return 0;
    }
    all.bucket = s->request->name.bucket;
    SET(&all, is_deleted, true);
    return call_core(s, &all);
}

static int remove_orphans(struct s3_steps *s)
{
    return s->status == MHD_HTTP_NOT_FOUND ? remove_settings(s) : 0;
}

/* ---- encryption: the store does it with its own key, which stands for AWS's key for S3 */

static int enable_encryption(struct s3_steps *s)
{
    return call_store(s, "PUT", "?encryption=",
                      "<ServerSideEncryptionConfiguration><Rule>"
                      "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"
                      "</ApplyServerSideEncryptionByDefault>"
                      "</Rule></ServerSideEncryptionConfiguration>");
}

static int disable_encryption(struct s3_steps *s)
{
    return call_store(s, "DELETE", "?encryption=", "");
}

static int fetch_encryption(struct s3_steps *s)
{
    return call_store(s, "GET", "?encryption=", "");
}

static int override_encryption(struct s3_steps *s)
{
    return override_response(s, S3_ENCRYPTION);
}

bool s3_needs_encryption(const struct http_exchange *exchange, const struct s3_request *request)
{
    scope(text_free) char *document = NULL;

    if (!request->row->creates_object || exchange_header(exchange, S3_ENCRYPTION_HEADER) ||
        exchange_header(exchange, S3_ENCRYPTION_HEADER "-customer-algorithm"))
        return false;
    return read_document(exchange, request, S3_ENCRYPTION, &document) < 0 || document;
}

/* ---- tags */

static bool cluster_has_tags(const struct http_exchange *exchange)
{
    return s3_store_loses_tags(s3_store_of(exchange));
}

static int fetch_tags(struct s3_steps *s)
{
    return call_store(s, "GET", "?tagging=", "");
}

static int override_tags(struct s3_steps *s)
{
    return cluster_has_tags(s->exchange) ? override_response(s, S3_TAGGING) : 0;
}

static int require_tags(struct s3_steps *s)
{
    if (strstr(buffer_text(&s->body), "<Tag>"))
        return 0;
    return s3_refuse(&s->refusal, "NoSuchTagSet", 404, "The TagSet does not exist");
}

static const char *fetched_tags(struct s3_steps *s)
{
    return s->status == MHD_HTTP_OK ? buffer_text(&s->body) : NULL;
}

static int answer_tags(struct s3_steps *s)
{
    scope(buffer_fini) struct buffer tags = {0};
    int r = s3_tags_merge(fetched_tags(s), &s->request->bucket_tags, &tags, &s->refusal);

    s->status = MHD_HTTP_OK;
    buffer_clear(&s->body);
    buffer_append_format(&s->body,
                         "<ListTagsForResourceResult><Tags>%s</Tags></ListTagsForResourceResult>",
                         buffer_text(&tags));
    return r;
}

static int store_tags(struct s3_steps *s, const char *before)
{
    scope(buffer_fini) struct buffer tags = {0};
    scope(text_free) char *tagging = NULL;

    if (s3_tags_merge(before, &s->request->bucket_tags, &tags, &s->refusal) != 0)
        return S3_REFUSED;
    tagging = mem_format("<Tagging xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"
                         "<TagSet>%s</TagSet></Tagging>",
                         buffer_text(&tags));
    /* An empty set is stored too: it hides any tags that the store has. */
    if (cluster_has_tags(s->exchange))
        return store_document(s, S3_TAGGING, tagging);
    if (tags.len == 0)
        return call_store(s, "DELETE", "?tagging=", "");
    return call_store(s, "PUT", "?tagging=", tagging);
}

static int parse_tags(struct s3_steps *s)
{
    return s3_tags_parse(buffer_text(&s->request->body), &s->request->bucket_tags, &s->refusal);
}

static int replace_tags(struct s3_steps *s)
{
    return store_tags(s, NULL);
}

static int change_tags(struct s3_steps *s)
{
    return store_tags(s, fetched_tags(s));
}

static int tag_new_bucket(struct s3_steps *s)
{
    return s->request->bucket_tags.count > 0 ? replace_tags(s) : 0;
}

/* ---- lifecycle rules that the managers carry out (s3_expiry.h) */

static const char *minimum_size_of(const struct s3_steps *s)
{
    return text_or(exchange_header(s->exchange, S3_MINIMUM_SIZE_HEADER),
                   "all_storage_classes_128K");
}

static int check_lifecycle(struct s3_steps *s)
{
    scope(s3_document_fini) struct s3_document rules = {0};

    if (s->request->body.len > S3_SETTING_BYTES)
        return refuse_size(s, S3_SETTING_BYTES);
    if (!text_in_list(minimum_size_of(s),
                      CHOICES("all_storage_classes_128K", "varies_by_storage_class")))
        return s3_refuse(&s->refusal, "InvalidArgument", 400,
                         S3_MINIMUM_SIZE_HEADER " is not valid.");
    return s3_lifecycle_read(buffer_text(&s->request->body), &rules, &s->refusal);
}

static int store_minimum_size(struct s3_steps *s)
{
    s->minimum_size = mem_string(minimum_size_of(s));
    return store_document(s, S3_MINIMUM_SIZE, s->minimum_size);
}

static int read_minimum_size(struct s3_steps *s)
{
    return err_up(read_document(s->exchange, s->request, S3_MINIMUM_SIZE, &s->minimum_size));
}

/* ---- plans */

#define STEPS(...) ((step *const[]){__VA_ARGS__, NULL})

static step *const *const plans[] = {
    [S3_CREATE_BUCKET] = STEPS(catch_up, probe_bucket, remove_orphans, forward, tag_new_bucket),
    [S3_DELETE_BUCKET] =
        STEPS(catch_up, probe_objects, require_empty, forward, remove_access_logs, remove_settings),
    [S3_GET_SETTING] = STEPS(find_bucket, require_bucket, catch_up, answer_setting),
    [S3_CHANGE_SETTING] =
        STEPS(find_bucket, require_bucket, catch_up, check_setting, store_setting),
    [S3_GET_ENCRYPTION] =
        STEPS(find_bucket, require_bucket, catch_up, fetch_encryption, override_encryption),
    [S3_PUT_ENCRYPTION] =
        STEPS(find_bucket, require_bucket, enable_encryption, require_bucket, store_setting),
    [S3_DELETE_ENCRYPTION] = STEPS(find_bucket, require_bucket, disable_encryption, store_setting),
    [S3_LIST_TAGS] =
        STEPS(find_bucket, require_bucket, catch_up, fetch_tags, override_tags, answer_tags),
    [S3_CHANGE_TAGS] =
        STEPS(find_bucket, require_bucket, catch_up, fetch_tags, override_tags, change_tags),
};

/* For a setting whose requests are forwarded, unless an option gives it to the cluster. */
struct setting_plans {
    step *const *get, *const *put, *const *remove;
};

static const struct setting_plans lifecycle_plans = {
    .get = STEPS(find_bucket, require_bucket, catch_up, read_minimum_size, answer_setting),
    .put = STEPS(check_lifecycle, find_bucket, require_bucket, store_minimum_size, store_setting),
    .remove = STEPS(find_bucket, require_bucket, store_setting),
};

static const struct setting_plans tagging_plans = {
    .get = STEPS(find_bucket, require_bucket, catch_up, fetch_tags, override_tags, require_tags),
    .put = STEPS(parse_tags, find_bucket, require_bucket, replace_tags),
    .remove = STEPS(find_bucket, require_bucket, replace_tags),
};

static step *const *plan_for_method(const struct setting_plans *setting, const char *method)
{
    if (text_equals(method, "GET"))
        return setting->get;
    return text_equals(method, "PUT") ? setting->put : setting->remove;
}

static step *const *plan_of(const struct http_exchange *exchange, const struct s3_operation *row)
{
    if (text_equals(row->selector, S3_LIFECYCLE) && s3_store_lacks_lifecycle(s3_store_of(exchange)))
        return plan_for_method(&lifecycle_plans, row->method);
    if (row->level == S3_BUCKET && text_equals(row->selector, S3_TAGGING) &&
        cluster_has_tags(exchange))
        return plan_for_method(&tagging_plans, row->method);
    return plans[row->plan];
}

bool s3_steps_needed(const struct http_exchange *exchange, const struct s3_request *request)
{
    return plan_of(exchange, request->row) != NULL;
}

static int advance(struct s3_steps *s)
{
    step *const *plan = plan_of(s->exchange, s->request->row);

    must(plan);
    if (s->relay)
        return await_store(s);
    if (s->is_in_core)
        return await_core(s);
    s->is_optional = false;
    return plan[s->next_index] ? plan[s->next_index++](s) : STEP_ANSWERED;
}

enum s3_steps_state s3_steps_continue(struct s3_steps *steps, struct http_exchange *exchange,
                                      struct s3_request *request)
{
    int r = 0;

    steps->exchange = exchange;
    steps->request = request;
    while (r == 0)
        r = advance(steps);
    if (r < 0) {
        log_error("api.render_failed action=%s error=\"%s\" trace=\"%s\"",
                  exchange->operation->name, strerror(-r), err_trace());
        (void)s3_refuse(&steps->refusal, "InternalError", 500,
                        "The state of this manager could not be read.");
    }
    if (r == STEP_SUSPENDED)
        return S3_STEPS_WAITING;
    return r == STEP_CLOSED ? S3_STEPS_CLOSED : S3_STEPS_DONE;
}

void s3_steps_fini(struct s3_steps *steps)
{
    relay_free(steps->relay);
    s3_refusal_fini(&steps->refusal);
    buffer_fini(&steps->body);
    free(steps->minimum_size);
}
