/* The forwarded operations and their IAM actions ("Actions, resources, and condition keys for
 * Amazon S3" in the Service Authorization Reference). The first matching row wins. */
#include "server/services/s3/api/api.h"

#define READS(Name)                                                                                \
    {                                                                                              \
        .api = &s3_api, .name = "s3." #Name, .kind = OPERATION_READS, .access = access_s3          \
    }
/* A bucket's policy can allow these without a signature. */
#define READS_OPENLY(Name)                                                                         \
    {                                                                                              \
        .api = &s3_api, .name = "s3." #Name, .kind = OPERATION_READS, .access = access_s3,         \
        .open = true                                                                               \
    }
#define CHANGES(Name)                                                                              \
    {                                                                                              \
        .api = &s3_api, .name = "s3." #Name, .kind = OPERATION_CHANGES, .access = access_s3        \
    }

/* Like CloudTrail, the audit trail records changes to buckets. Object changes are too numerous. */
#define CHANGES_OBJECT(Name)                                                                       \
    {                                                                                              \
        .api = &s3_api, .name = "s3." #Name, .kind = OPERATION_CHANGES, .access = access_s3,       \
        .record = RECORD_NEVER                                                                     \
    }
#define ON(Level, Method) .level = S3_##Level, .method = (Method)

#define PLAN(Plan) .plan = S3_##Plan, .buffers_body = true
#define GETS(name, Action)                                                                         \
    ON(BUCKET, "GET"), .selector = (name), .action = "s3:" #Action, PLAN(GET_SETTING)
#define SETS(Method, name, Action)                                                                 \
    ON(BUCKET, Method), .selector = (name), .action = "s3:" #Action, PLAN(CHANGE_SETTING)

#define PAGE "prefix delimiter encoding-type "
#define HEAD                                                                                       \
    "versionId partNumber response-cache-control response-content-disposition "                    \
    "response-content-encoding response-content-language response-content-type response-expires"

static const struct api_definition s3_api = {
    .service = "s3",
    .prefix = "s3.",
    .tls_version_key = "s3:TlsVersion",
    .has_header_parameters = true,
    .readable = true,
};

const struct s3_operation s3_operations[] = {
    {READS(ListBuckets), ON(SERVICE, "GET"), .action = "s3:ListAllMyBuckets",
     .parameters = "max-buckets continuation-token prefix bucket-region"},

    {READS(ListTagsForResource), ON(CONTROL, "GET"), .action = "s3:ListTagsForResource",
     PLAN(LIST_TAGS)},
    {CHANGES(TagResource), ON(CONTROL, "POST"), .action = "s3:TagResource", PLAN(CHANGE_TAGS)},
    {CHANGES(UntagResource), ON(CONTROL, "DELETE"), .action = "s3:UntagResource",
     PLAN(CHANGE_TAGS)},

    {READS(GetBucketPolicy), GETS("policy", GetBucketPolicy)},
    {CHANGES(PutBucketPolicy), SETS("PUT", "policy", PutBucketPolicy)},
    {CHANGES(DeleteBucketPolicy), SETS("DELETE", "policy", DeleteBucketPolicy)},
    {READS(GetBucketCors), GETS("cors", GetBucketCORS)},
    {CHANGES(PutBucketCors), SETS("PUT", "cors", PutBucketCORS)},
    {CHANGES(DeleteBucketCors), SETS("DELETE", "cors", PutBucketCORS)},
    {READS(GetPublicAccessBlock), GETS("publicAccessBlock", GetBucketPublicAccessBlock)},
    {CHANGES(PutPublicAccessBlock), SETS("PUT", "publicAccessBlock", PutBucketPublicAccessBlock)},
    {CHANGES(DeletePublicAccessBlock),
     SETS("DELETE", "publicAccessBlock", PutBucketPublicAccessBlock)},
    {READS(GetBucketOwnershipControls), GETS("ownershipControls", GetBucketOwnershipControls)},
    {CHANGES(PutBucketOwnershipControls),
     SETS("PUT", "ownershipControls", PutBucketOwnershipControls)},
    {CHANGES(DeleteBucketOwnershipControls),
     SETS("DELETE", "ownershipControls", PutBucketOwnershipControls)},
    {READS(GetBucketAcl), GETS("acl", GetBucketAcl)},
    {CHANGES(PutBucketAcl), SETS("PUT", "acl", PutBucketAcl)},
    {READS(GetBucketLocation), GETS("location", GetBucketLocation)},
    {READS(GetBucketAccelerateConfiguration), GETS("accelerate", GetAccelerateConfiguration)},
    {READS(GetBucketRequestPayment), GETS("requestPayment", GetBucketRequestPayment)},
    {READS(GetBucketLogging), GETS("logging", GetBucketLogging)},
    {READS(GetBucketWebsite), GETS("website", GetBucketWebsite)},
    {READS(GetBucketReplication), GETS("replication", GetReplicationConfiguration)},
    {READS(GetObjectLockConfiguration), GETS("object-lock", GetBucketObjectLockConfiguration)},

    {READS(GetBucketEncryption), ON(BUCKET, "GET"), .selector = "encryption",
     .action = "s3:GetEncryptionConfiguration", PLAN(GET_ENCRYPTION)},
    {CHANGES(PutBucketEncryption), ON(BUCKET, "PUT"), .selector = "encryption",
     .action = "s3:PutEncryptionConfiguration", PLAN(PUT_ENCRYPTION)},
    {CHANGES(DeleteBucketEncryption), ON(BUCKET, "DELETE"), .selector = "encryption",
     .action = "s3:PutEncryptionConfiguration", PLAN(DELETE_ENCRYPTION)},
    {READS_OPENLY(ListObjectsV2), ON(BUCKET, "GET"), .selector = "list-type",
     .action = "s3:ListBucket", .lists_keys = true,
     .parameters = PAGE "max-keys continuation-token start-after fetch-owner"},
    {READS(ListObjectVersions), ON(BUCKET, "GET"), .selector = "versions",
     .action = "s3:ListBucketVersions", .lists_keys = true,
     .parameters = PAGE "max-keys key-marker version-id-marker"},
    {READS(ListMultipartUploads), ON(BUCKET, "GET"), .selector = "uploads",
     .action = "s3:ListBucketMultipartUploads", .lists_keys = true,
     .parameters = PAGE "max-uploads key-marker upload-id-marker"},
    {READS(GetBucketVersioning), ON(BUCKET, "GET"), .selector = "versioning",
     .action = "s3:GetBucketVersioning", .buffers_body = true},
    {READS(GetBucketLifecycleConfiguration), ON(BUCKET, "GET"), .selector = "lifecycle",
     .action = "s3:GetLifecycleConfiguration", .buffers_body = true},
    {READS(GetBucketTagging), ON(BUCKET, "GET"), .selector = "tagging",
     .action = "s3:GetBucketTagging", .buffers_body = true},
    {READS_OPENLY(ListObjects), ON(BUCKET, "GET"), .action = "s3:ListBucket", .lists_keys = true,
     .parameters = PAGE "max-keys marker"},
    {READS(HeadBucket), ON(BUCKET, "HEAD"), .action = "s3:ListBucket"},
    {CHANGES(PutBucketVersioning), ON(BUCKET, "PUT"), .selector = "versioning",
     .action = "s3:PutBucketVersioning", .buffers_body = true},
    {CHANGES(PutBucketLifecycleConfiguration), ON(BUCKET, "PUT"), .selector = "lifecycle",
     .action = "s3:PutLifecycleConfiguration", .buffers_body = true},
    {CHANGES(PutBucketTagging), ON(BUCKET, "PUT"), .selector = "tagging",
     .action = "s3:PutBucketTagging", .buffers_body = true},
    {CHANGES(CreateBucket), ON(BUCKET, "PUT"), .action = "s3:CreateBucket", PLAN(CREATE_BUCKET)},
    {CHANGES(DeleteBucketLifecycle), ON(BUCKET, "DELETE"), .selector = "lifecycle",
     .action = "s3:PutLifecycleConfiguration", .buffers_body = true},
    {CHANGES(DeleteBucketTagging), ON(BUCKET, "DELETE"), .selector = "tagging",
     .action = "s3:PutBucketTagging", .buffers_body = true},
    {CHANGES(DeleteBucket), ON(BUCKET, "DELETE"), .action = "s3:DeleteBucket", PLAN(DELETE_BUCKET)},
    {CHANGES_OBJECT(DeleteObjects), ON(BUCKET, "POST"), .selector = "delete",
     .action = "s3:DeleteObject", .version_action = "s3:DeleteObjectVersion", .buffers_body = true},

    {READS(GetObjectTagging), ON(OBJECT, "GET"), .selector = "tagging",
     .action = "s3:GetObjectTagging", .version_action = "s3:GetObjectVersionTagging",
     .parameters = "versionId"},
    {READS(ListParts), ON(OBJECT, "GET"), .selector = "uploadId",
     .action = "s3:ListMultipartUploadParts", .parameters = "max-parts part-number-marker"},
    {READS_OPENLY(GetObject), ON(OBJECT, "GET"), .action = "s3:GetObject",
     .version_action = "s3:GetObjectVersion", .parameters = HEAD},
    {READS_OPENLY(HeadObject), ON(OBJECT, "HEAD"), .action = "s3:GetObject",
     .version_action = "s3:GetObjectVersion", .parameters = HEAD},
    {CHANGES_OBJECT(PutObjectTagging), ON(OBJECT, "PUT"), .selector = "tagging",
     .action = "s3:PutObjectTagging", .version_action = "s3:PutObjectVersionTagging",
     .parameters = "versionId"},
    {CHANGES_OBJECT(UploadPartCopy), ON(OBJECT, "PUT"), .selector = "uploadId",
     .action = "s3:PutObject", .parameters = "partNumber", .copies = true, .buffers_body = true},
    {CHANGES_OBJECT(UploadPart), ON(OBJECT, "PUT"), .selector = "uploadId",
     .action = "s3:PutObject", .parameters = "partNumber"},
    {CHANGES_OBJECT(CopyObject), ON(OBJECT, "PUT"), .action = "s3:PutObject", .copies = true,
     .creates_object = true},
    {CHANGES_OBJECT(PutObject), ON(OBJECT, "PUT"), .action = "s3:PutObject",
     .creates_object = true},
    {CHANGES_OBJECT(CreateMultipartUpload), ON(OBJECT, "POST"), .selector = "uploads",
     .action = "s3:PutObject", .creates_object = true},
    {CHANGES_OBJECT(CompleteMultipartUpload), ON(OBJECT, "POST"), .selector = "uploadId",
     .action = "s3:PutObject"},
    {CHANGES_OBJECT(AbortMultipartUpload), ON(OBJECT, "DELETE"), .selector = "uploadId",
     .action = "s3:AbortMultipartUpload"},
    {CHANGES_OBJECT(DeleteObjectTagging), ON(OBJECT, "DELETE"), .selector = "tagging",
     .action = "s3:DeleteObjectTagging", .version_action = "s3:DeleteObjectVersionTagging",
     .parameters = "versionId"},
    {CHANGES_OBJECT(DeleteObject), ON(OBJECT, "DELETE"), .action = "s3:DeleteObject",
     .version_action = "s3:DeleteObjectVersion", .parameters = "versionId"},
};

const size_t s3_operation_count = sizeof s3_operations / sizeof *s3_operations;
