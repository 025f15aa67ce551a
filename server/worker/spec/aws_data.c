#include "server/worker/spec/aws_data.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "storage/files/file.h"

enum { DIR_MODE = 0755, FILE_MODE = 0644, FILE_BYTES_MAX = 1 << 16 };

/* The modes do not depend on the umask: a client that cannot read a file would call AWS. */
static int make_parents(char *path, size_t dir_len)
{
    for (char *slash = path + dir_len; slash; slash = strchr(slash + 1, '/')) {
        int r;

        *slash = '\0';
        r = mkdir(path, DIR_MODE) == 0 ? chmod(path, DIR_MODE) : errno == EEXIST ? 0 : -1;
        *slash = '/';
        if (r < 0)
            return err_new(-errno);
    }
    return 0;
}

/* Write DIR/NAME unless it is up to date. `json` has single quotes in place of double ones. */
static int write_json(const char *dir, const char *name, const char *json)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name), *text = mem_string(json);
    scope(text_free) char *temporary = mem_format("%s.%d", path, (int)getpid());
    scope(buffer_fini) struct buffer old = {0};
    int r;

    for (char *quote = text; (quote = strchr(quote, '\''));)
        *quote = '"';
    if (file_read(path, FILE_BYTES_MAX, &old) == 0 && text_equals(buffer_text(&old), text))
        return 0;
    r = make_parents(path, strlen(dir));
    if (r == 0)
        r = file_replace_via(path, temporary, text_bytes(text), FILE_MODE, FILE_NO_SYNC);
    return r == 0 && chmod(path, FILE_MODE) < 0 ? err_new(-errno) : err_up(r);
}

int aws_data_write_rules(const char *dir, const char *url)
{
    /* Those in awscli/customizations/overridesslcommonname.py. */
    static const char *const apis[] = {"docdb/2014-10-31",   "emr/2009-03-31", "health/2016-08-04",
                                       "neptune/2014-10-31", "rds/2014-10-31", "sqs/2012-11-05"};
    /* A rule set of Smithy's that keeps the caller's endpoint, unless that is missing or ends in
     * "aws.com". */
    scope(text_free) char *rules = mem_format(
        "{'version': '1.0', 'parameters': {\n"
        "  'Endpoint': {'builtIn': 'SDK::Endpoint', 'type': 'String'}},\n"
        " 'rules': [\n"
        "  {'type': 'endpoint', 'endpoint': {'url': {'ref': 'Endpoint'}}, 'conditions': [\n"
        "   {'fn': 'isSet', 'argv': [{'ref': 'Endpoint'}]},\n"
        "   {'fn': 'substring', 'argv': [{'ref': 'Endpoint'}, 0, 7, true], 'assign': 'end'},\n"
        "   {'fn': 'not', 'argv': [\n"
        "    {'fn': 'stringEquals', 'argv': [{'ref': 'end'}, 'aws.com']}]}]},\n"
        "  {'type': 'endpoint', 'endpoint': {'url': '%s'}, 'conditions': []}]}\n",
        url);
    int r = 0;

    for (size_t i = 0; i < sizeof apis / sizeof *apis && r == 0; i++) {
        scope(text_free) char *name = mem_format("%s/endpoint-rule-set-1.json", apis[i]);

        r = write_json(dir, name, rules);
    }
    return err_up(r);
}

/* The defaults apply to every service and region. Programs list the regions of EC2 or S3 to learn
 * which there are. botocore resolves S3 in us-east-1 without a region. */
int aws_data_write_all(const char *dir, const char *url, const char *region)
{
    scope(text_free) char *endpoints = mem_format(
        "{'version': 3, 'partitions': [{\n"
        "  'partition': 'aws', 'dnsSuffix': 'amazonaws.com', 'regionRegex': '.*',\n"
        "  'defaults': {'hostname': '%s', 'protocols': ['http'], 'signatureVersions': ['v4']},\n"
        "  'regions': {'%s': {}},\n"
        "  'services': {'ec2': {'endpoints': {'%s': {}}},\n"
        "               's3': {'endpoints': {'%s': {}}, 'partitionEndpoint': 'us-east-1'}}}]}\n",
        url_after_http(url), region, region, region);
    int r = aws_data_write_rules(dir, url);

    return err_up(r < 0 ? r : write_json(dir, "endpoints.json", endpoints));
}
