/* Tests which hosts a lab's proxy takes for AWS's. No connections are made. */
#include "server/base/mem.h"
#include "server/lab/clients/aws_proxy.h"
#include "server/lab/clients/client_files.h"
#include "server/model/network/aws_hosts.h"
#include "tests/unit/cases.h"

static const struct {
    const char *host;
    bool is_aws;
} hosts[] = {
    {"sts.amazonaws.com", true},
    {"My.Bucket.S3.eu-west-1.AmazonAWS.com.", true},
    {"ec2.cn-north-1.amazonaws.com.cn", true},
    {"lambda.us-east-1.api.aws", true},
    {"checkip.amazonaws.com", false},
    {"notamazonaws.com", false},
    {"sts.amazonaws.com.example", false},
    {"registry.terraform.io", false},
    {"", false},
};

TEST(only_the_hosts_of_apis_go_to_the_lab, .rows = ROWS(hosts))
{
    ck_assert_int_eq(aws_host_is_api(hosts[_i].host), hosts[_i].is_aws);
}

TEST(no_exemption_lets_a_client_reach_aws)
{
    scope(text_free) char *kept = aws_proxy_exemptions(
        "localhost,*, .amazonaws.com,com,*.AWS,s3.amazonaws.com:443,laws.example,10.0.0.0/8,");

    ck_assert_str_eq(kept, "localhost,laws.example,10.0.0.0/8");
}

TEST(a_search_path_has_one_lab)
{
    scope(text_free) char *with = NULL, *without = NULL;

    ck_assert_int_eq(setenv("LIST", "/old" CLIENT_BIN_DIR ":/usr/bin::/bin", 1), 0);
    with = client_files_search_path("LIST", "/new", CLIENT_BIN_DIR);
    without = client_files_search_path("LIST", NULL, CLIENT_BIN_DIR);
    ck_assert_str_eq(with, "/new" CLIENT_BIN_DIR ":/usr/bin::/bin");
    ck_assert_str_eq(without, "/usr/bin::/bin");
}
