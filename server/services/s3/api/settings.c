#include "server/services/s3/api/settings.h"

#include "server/api/kms/keys.h"
#include "server/api/text.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/services/s3/api/cors.h"

#define XML(name, content) "<" #name ">" content "</" #name ">"

const struct record_table bucket_setting_table = {
    TABLE_BUCKET_SETTING, &bucket__setting__descriptor, .key = {"bucket", "name"},
    .quota = {10000, "bucket settings", "LimitExceededException"}};

/* ---- public access and ownership */

static const struct s3_schema public_access_schema =
    S3_SCHEMA("PublicAccessBlockConfiguration", "BlockPublicAcls", "IgnorePublicAcls",
              "BlockPublicPolicy", "RestrictPublicBuckets");
static const struct s3_schema ownership_schema =
    S3_SCHEMA("OwnershipControls", "Rule", "Rule/ObjectOwnership");

static const char all_blocked[] = "<PublicAccessBlockConfiguration>"
                                  "<BlockPublicAcls>true</BlockPublicAcls>"
                                  "<IgnorePublicAcls>true</IgnorePublicAcls>"
                                  "<BlockPublicPolicy>true</BlockPublicPolicy>"
                                  "<RestrictPublicBuckets>true</RestrictPublicBuckets>"
                                  "</PublicAccessBlockConfiguration>";

static int check_public_access(const struct s3_document *document, struct s3_refusal *refusal)
{
    for (size_t i = 1; i < document->count; i++) {
        const char *text = document->items[i].text;
        bool is_repeated = s3_document_text(document, document->items[i].path) != text;

        if (is_repeated || (!text_equals(text, "true") && !text_equals(text, "false")))
            return s3_malformed(refusal);
    }
    return 0;
}

/* There is a single account, so it owns every object under each of these. */
static int check_ownership(const struct s3_document *document, struct s3_refusal *refusal)
{
    static const char *const values[] = {"BucketOwnerEnforced", "BucketOwnerPreferred",
                                         "ObjectWriter", NULL};
    const char *value = s3_document_text(document, "Rule/ObjectOwnership");

    return value && text_in_list(value, values) ? 0 : s3_malformed(refusal);
}

/* ---- ACLs, which may not grant anything to a caller */

#define OWNER_ID     "ca15ca15ca15ca15ca15ca15ca15ca15ca15ca15ca15ca15ca15ca15ca15ca15"
#define LOG_DELIVERY "http://acs.amazonaws.com/groups/s3/LogDelivery"

static void print_grant(bool is_owner, const char *permission, struct buffer *out)
{
    buffer_append_format(out,
                         "<Grant><Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" "
                         "xsi:type=\"%s\">%s</Grantee><Permission>%s</Permission></Grant>",
                         is_owner ? "CanonicalUser" : "Group",
                         is_owner ? XML(ID, OWNER_ID) : XML(URI, LOG_DELIVERY), permission);
}

static void print_acl(const char *canned, struct buffer *out)
{
    buffer_append_text(out,
                       "<AccessControlPolicy>" XML(Owner, XML(ID, OWNER_ID)) "<AccessControlList>");
    print_grant(true, "FULL_CONTROL", out);
    if (text_equals(canned, "log-delivery-write")) {
        print_grant(false, "WRITE", out);
        print_grant(false, "READ_ACP", out);
    }
    buffer_append_text(out, "</AccessControlList></AccessControlPolicy>");
}

/* s3_read_header() has checked the canned ACL. */
static int read_acl(struct s3_request *request, const char *text, struct s3_refusal *refusal)
{
    if (!request->acl || strstr(text, "Grant"))
        return s3_refuse(refusal, "AccessControlListNotSupported", 400,
                         "Cais does not support AccessControlPolicy: use the canned ACL private, "
                         "and a bucket policy.");
    buffer_append_text(&request->body, request->acl);
    return 0;
}

/* ---- encryption */

#define ALGORITHM "Rule/ApplyServerSideEncryptionByDefault/SSEAlgorithm"
#define KEY       "Rule/ApplyServerSideEncryptionByDefault/KMSMasterKeyID"

static const struct s3_schema encryption_schema =
    S3_SCHEMA("ServerSideEncryptionConfiguration", "Rule", "Rule/BucketKeyEnabled",
              "Rule/ApplyServerSideEncryptionByDefault", ALGORITHM, KEY);

static int check_encryption(const struct s3_document *document, struct s3_refusal *refusal)
{
    const char *algorithm = s3_document_text(document, ALGORITHM);

    for (struct s3_document key = {0}; s3_document_next(document, KEY, &key);)
        if (*key.items->text && !aws_key_matches("s3", key.items->text))
            return s3_refuse(refusal, "InvalidArgument", 400,
                             "KMSMasterKeyID: " AWS_KEY_EXPECTED("s3") ".");
    if (text_equals(algorithm, "AES256") || text_equals(algorithm, "aws:kms"))
        return 0;
    return s3_refuse(refusal, "InvalidArgument", 400, "SSEAlgorithm must be AES256 or aws:kms.");
}

/* ---- policies */

static int check_policy(const char *text, struct s3_refusal *refusal)
{
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;

    if (policy_parse(text_bytes(text), POLICY_RESOURCE, &policy, &error) == 0)
        error = policy_refusal(policy);
    return error ? s3_refuse(refusal, "MalformedPolicy", 400, "%s", error) : 0;
}

int s3_setting_check(struct txn *txn, const struct s3_request *request,
                     struct s3_refusal *out_refusal)
{
    const struct bytes text = {request->body.base, request->body.len};
    scope(policy_free) struct policy *policy = NULL;
    scope(text_free) char *error = NULL;
    bool is_blocked = false;
    int r = 0;

    if (text_equals(request->row->selector, S3_POLICY) && text.len > 0 &&
        policy_parse(text, POLICY_RESOURCE, &policy, &error) == 0 && policy_is_public(policy))
        r = s3_public_access_flag(txn, request->name.bucket, "BlockPublicPolicy", &is_blocked);
    if (!is_blocked)
        return err_up(r);
    return s3_refuse(
        out_refusal, "AccessDenied", 403,
        "The policy is public, and the bucket's public access block has BlockPublicPolicy.");
}

/* ---- all settings */

static const struct kind {
    const char *name;
    const char *missing; /* The error for a bucket without it. */
    const char *initial; /* The document of a new bucket, or NULL. */
    const struct s3_schema *schema;
    int (*check)(const struct s3_document *document, struct s3_refusal *refusal);
} kinds[] = {
    {S3_POLICY, .missing = "NoSuchBucketPolicy"},
    {S3_CORS, "NoSuchCORSConfiguration", NULL, &s3_cors_schema, s3_cors_check},
    {S3_PUBLIC_ACCESS, "NoSuchPublicAccessBlockConfiguration", all_blocked, &public_access_schema,
     check_public_access},
    {"ownershipControls", "OwnershipControlsNotFoundError",
     XML(OwnershipControls, XML(Rule, XML(ObjectOwnership, "BucketOwnerEnforced"))),
     &ownership_schema, check_ownership},
    {S3_ENCRYPTION, .schema = &encryption_schema, .check = check_encryption},
    {S3_LIFECYCLE, .missing = "NoSuchLifecycleConfiguration"},
    {S3_MINIMUM_SIZE, .initial = NULL},
    {S3_TAGGING, .initial = NULL},
    {"acl", .initial = "private"},
    {"accelerate", .initial = "<AccelerateConfiguration/>"},
    {"logging", .initial = "<BucketLoggingStatus/>"},
    {"requestPayment", .initial = XML(RequestPaymentConfiguration, XML(Payer, "BucketOwner"))},
    {"object-lock", .missing = "ObjectLockConfigurationNotFoundError"},
    {"replication", .missing = "ReplicationConfigurationNotFoundError"},
    {"website", .missing = "NoSuchWebsiteConfiguration"},
};

static const struct kind *kind_named(const char *name)
{
    size_t i = 0;

    while (strcmp(kinds[i].name, name) != 0) {
        i++;
        must(i < sizeof kinds / sizeof *kinds);
    }
    return &kinds[i];
}

int s3_setting_read(struct s3_request *request, const char *text, struct s3_refusal *out_refusal)
{
    const struct kind *kind = kind_named(request->row->selector);
    scope(s3_document_fini) struct s3_document document = {0};

    if (strlen(text) > S3_SETTING_BYTES)
        return s3_refuse(out_refusal, "MaxMessageLengthExceeded", 400,
                         "A bucket's %s must have at most %d KiB.", kind->name,
                         S3_SETTING_BYTES >> 10);
    if (text_equals(kind->name, "acl"))
        return read_acl(request, text, out_refusal);
    buffer_append_text(&request->body, text);
    if (!kind->schema)
        return check_policy(text, out_refusal);
    if (s3_document_read(text, kind->schema, &document, out_refusal) != 0)
        return S3_REFUSED;
    return kind->check(&document, out_refusal);
}

int s3_setting_get(struct txn *txn, const char *bucket, const char *name, char **out)
{
    Bucket__Setting *record = NULL;
    int r = table_get(txn, &bucket_setting_table, key_texts(bucket, name), &record);

    if (r < 0)
        return err_up(r);
    *out = mem_string(record ? text_or(record->document, NULL) : kind_named(name)->initial);
    message_free((ProtobufCMessage *)record);
    return 0;
}

static int render_location(struct txn *txn, struct buffer *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = table_settings(txn, &settings);

    s3_print_element("LocationConstraint",
                     r != 0 || text_equals(settings->region, "us-east-1") ? "" : settings->region,
                     out);
    return r < 0 ? err_up(r) : 0;
}

int s3_setting_render(struct txn *txn, const struct s3_request *request, struct buffer *out,
                      struct s3_refusal *out_refusal)
{
    const char *name = request->row->selector;
    scope(text_free) char *document = NULL;
    int r;

    if (text_equals(name, "location"))
        return err_up(render_location(txn, out));
    r = s3_setting_get(txn, request->name.bucket, name, &document);
    if (r < 0)
        return err_up(r);
    if (text_equals(name, "acl"))
        print_acl(document, out);
    else if (document)
        buffer_append_text(out, document);
    else
        return s3_refuse(out_refusal, text_or(kind_named(name)->missing, "NoSuchConfiguration"),
                         404, "The bucket has no %s setting.", name);
    return 0;
}

int s3_public_access_flag(struct txn *txn, const char *bucket, const char *flag, bool *out)
{
    scope(s3_document_fini) struct s3_document document = {0};
    scope(text_free) char *text = NULL;
    int r = s3_setting_get(txn, bucket, S3_PUBLIC_ACCESS, &text);

    if (r == 0)
        *out = text && (s3_document_read(text, &public_access_schema, &document, NULL) != 0 ||
                        text_equals(s3_document_text(&document, flag), "true"));
    return err_up(r);
}

const struct field_rule bucket_setting_rules[] = {
    {"bucket", .present = true, .valid = s3_bucket_is_valid,
     .error = "Bucket must be a valid bucket name."},
    {"name", .is_name = true},
    {"document", .max = S3_SETTING_BYTES},
    {0},
};
