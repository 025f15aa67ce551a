/* Tests which images a lifecycle policy expires, and which policies are refused. */
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/ecr/api/lifecycle.h"
#include "tests/unit/cases.h"

#define DAY_MS UINT64_C(86400000)
#define NOW_MS (1000 * DAY_MS)

#define RULE(priority, tags, count)                                                                \
    "{'rulePriority':" #priority ",'action':{'type':'expire'},'selection':{" tags "," count "}}"
#define ANY           "'tagStatus':'any'"
#define UNTAGGED      "'tagStatus':'untagged'"
#define PREFIX(list)  "'tagStatus':'tagged','tagPrefixList':[" list "]"
#define PATTERN(list) "'tagStatus':'tagged','tagPatternList':[" list "]"
#define KEEP(n)       "'countType':'imageCountMoreThan','countNumber':" #n
#define DAYS(n)       "'countType':'sinceImagePushed','countUnit':'days','countNumber':" #n

static char *parse(const char *rules, struct lifecycle **out)
{
    scope(text_free) char *document = mem_format("{'rules':[%s]}", rules);

    for (char *at = document; (at = strchr(at, '\''));)
        *at = '"';
    return lifecycle_parse(document, out);
}

enum { IMAGES_MAX = 4 };

struct image {
    char *digest;
    unsigned days;
    char *tags[2], *subject;
    char *child; /* Of an index; "" if its children were not recorded. */
};

static struct {
    const char *reason, *rules, *expired;
    struct image images[IMAGES_MAX];
} rows[] = {
    {"an empty repository", RULE(1, ANY, KEEP(1)), "", {{0}}},
    {"the oldest go",
     RULE(1, ANY, KEEP(1)),
     "ca",
     {{"a", .days = 3}, {"b", .days = 1}, {"c", 2, .tags = {"v"}}}},
    {"by age",
     RULE(1, UNTAGGED, DAYS(2)),
     "a",
     {{"a", .days = 3}, {"b", .days = 2}, {"c", 9, .tags = {"v"}}}},
    {"all prefixes must match",
     RULE(1, PREFIX("'v','rc'"), DAYS(1)),
     "b",
     {{"a", 3, .tags = {"v1"}}, {"b", 3, .tags = {"rc2", "v2"}}}},
    {"a pattern covers the tag",
     RULE(1, PATTERN("'*-dev'"), DAYS(1)),
     "a",
     {{"a", 3, .tags = {"1-dev"}}, {"b", 3, .tags = {"1-devel"}}}},
    {"an earlier rule protects, and a later one counts",
     RULE(9, ANY, KEEP(1)) "," RULE(1, PREFIX("'v'"), KEEP(5)),
     "b",
     {{"a", 1, .tags = {"v2"}}, {"b", .days = 2}, {"c", 3, .tags = {"v1"}}}},
    {"parts of others stay",
     RULE(1, UNTAGGED, DAYS(1)),
     "d",
     {{"a", 3, {"v"}, .child = "b"},
      {"b", .days = 3},
      {"c", 3, .subject = "a"},
      {"d", 3, .subject = "gone"}}},
    {"unknown parts stay",
     RULE(1, UNTAGGED, DAYS(1)),
     "c",
     {{"a", 3, {"v"}, .child = ""}, {"b", .days = 4}, {"c", .days = 2}}},
    {"a push in progress displaces nothing",
     RULE(1, ANY, KEEP(1)),
     "",
     {{"a", 3, .tags = {"v"}}, {"b", .days = 0}, {"c", .days = 0}}},
};

static State__RepositoryImage record_of(struct image *image)
{
    return (State__RepositoryImage){
        .digest = image->digest,
        .media_type = image->child ? "application/vnd.oci.image.index.v1+json" : "",
        .pushed_ms = NOW_MS - image->days * DAY_MS,
        .tags = image->tags,
        .n_tags = image->tags[1] ? 2 : image->tags[0] != NULL,
        .children = &image->child,
        .n_children = image->child && *image->child,
        .subject = image->subject ? image->subject : "",
    };
}

TEST(rules_select_images, .rows = ROWS(rows))
{
    scope(lifecycle_free) struct lifecycle *lifecycle = NULL;
    State__RepositoryImage records[IMAGES_MAX], *images[IMAGES_MAX];
    char expired[IMAGES_MAX + 1] = "";
    size_t count = 0;

    ck_assert_pstr_eq(parse(rows[_i].rules, &lifecycle), NULL);
    for (; count < IMAGES_MAX && rows[_i].images[count].digest; count++) {
        records[count] = record_of(&rows[_i].images[count]);
        images[count] = &records[count];
    }
    for (size_t i = lifecycle_select(lifecycle, NOW_MS, images, count); i-- > 0;)
        expired[i] = *images[i]->digest;
    ck_assert_msg(text_equals(expired, rows[_i].expired), "%s: %s", rows[_i].reason, expired);
}

static const char *const refused[][2] = {
    {"", "1 to 50"},
    {"{}", "rulePriority"},
    {RULE(1, ANY, KEEP(0)), "positive"},
    {RULE(1, ANY ",'tagPrefixes':['v']", KEEP(1)), "tagPrefixes"},
    {RULE(1, ANY ",'tagPrefixList':['v']", KEEP(1)), "requires the tagStatus"},
    {RULE(1, "'tagStatus':'tagged'", KEEP(1)), "either"},
    {RULE(1, PREFIX(""), KEEP(1)), "one or more"},
    {RULE(1, PATTERN("'*a*b*c*d*'"), KEEP(1)), "four"},
    {RULE(1, ANY, "'countType':'sinceImagePulled','countNumber':1"), "countType"},
    {RULE(1, ANY, KEEP(1) ",'countUnit':'days'"), "countUnit"},
    {RULE(1, ANY, KEEP(1)) "," RULE(2, UNTAGGED, KEEP(1)), "highest"},
};

TEST(an_unclear_policy_is_refused, .rows = ROWS(refused))
{
    struct lifecycle *lifecycle = NULL;
    scope(text_free) char *error = parse(refused[_i][0], &lifecycle);

    ck_assert_msg(error && strstr(error, refused[_i][1]), "%s", error);
}
