#include "server/services/ecr/api/lifecycle.h"

#include <fnmatch.h>
#include <jansson.h>
#include <stdlib.h>

#include "proto/limits/registry.h"
#include "server/base/mem.h"
#include "server/base/text.h"

enum { DAY_MS = 24 * 60 * 60 * 1000, WILDCARDS_MAX = 4 };

/* Pointers are borrowed from the document. */
struct rule {
    json_int_t priority, number;
    const char *status;
    json_t *prefixes, *patterns; /* A rule for tagged images has one of them. */
    bool counts_days;            /* `number` is an age, not a number of images. */
};

struct lifecycle {
    json_t *document;
    struct rule rules[LIMIT_LIFECYCLE_RULES]; /* By priority. */
    size_t count;
};

/* ---- parsing */

static bool is_filter_list(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        size_t wildcards = 0;

        if (!text || !*text || strpbrk(text, "?[\\"))
            return false;
        for (; *text; text++)
            wildcards += *text == '*';
        if (wildcards > WILDCARDS_MAX)
            return false;
    }
    return json_array_size(list) > 0;
}

static const char *check_tags(const struct rule *rule)
{
    if (text_equals(rule->status, "untagged") || text_equals(rule->status, "any"))
        return rule->prefixes || rule->patterns ? "a list of tags requires the tagStatus tagged"
                                                : NULL;
    if (!text_equals(rule->status, "tagged"))
        return "tagStatus must be tagged, untagged or any";
    if (!rule->prefixes == !rule->patterns)
        return "the tagStatus tagged requires either tagPrefixList or tagPatternList";
    return is_filter_list(rule->prefixes ? rule->prefixes : rule->patterns)
               ? NULL
               : "a list must have one or more parts of tags, each with at most four *";
}

/* Return NULL, or an error message that is static or in *error. */
static const char *parse_rule(json_t *json, json_error_t *error, struct rule *out)
{
    const char *description, *action, *type, *unit = NULL, *storage = "standard";

    if (json_unpack_ex(json, error, JSON_STRICT,
                       "{s:I, s?s, s:{s:s}, s:{s:s, s?o, s?o, s?s, s:s, s?s, s:I}}", "rulePriority",
                       &out->priority, "description", &description, "action", "type", &action,
                       "selection", "tagStatus", &out->status, "tagPrefixList", &out->prefixes,
                       "tagPatternList", &out->patterns, "storageClass", &storage, "countType",
                       &type, "countUnit", &unit, "countNumber", &out->number) != 0)
        return error->text;
    out->counts_days = text_equals(type, "sinceImagePushed");
    if (!text_equals(action, "expire") || !text_equals(storage, "standard"))
        return "only the action expire and the storageClass standard are supported";
    if (!out->counts_days && !text_equals(type, "imageCountMoreThan"))
        return "countType must be imageCountMoreThan or sinceImagePushed";
    if (out->counts_days ? !text_equals(unit, "days") : unit != NULL)
        return "countUnit must be days with sinceImagePushed, and omitted otherwise";
    if (out->priority < 1 || out->number < 1 || out->number > INT32_MAX)
        return "rulePriority and countNumber must be positive integers";
    return check_tags(out);
}

static int by_priority(const void *a, const void *b)
{
    const struct rule *first = a, *second = b;

    return (first->priority > second->priority) - (first->priority < second->priority);
}

char *lifecycle_parse(const char *document, struct lifecycle **out)
{
    scope(lifecycle_free) struct lifecycle *lifecycle = mem_new(struct lifecycle);
    struct rule *rules = lifecycle->rules;
    json_error_t error;
    json_t *list;

    lifecycle->document = json_loads(document, JSON_REJECT_DUPLICATES, &error);
    if (!lifecycle->document ||
        json_unpack_ex(lifecycle->document, &error, JSON_STRICT, "{s:o}", "rules", &list) != 0)
        return mem_string(error.text);
    lifecycle->count = json_array_size(list);
    if (lifecycle->count == 0 || lifecycle->count > LIMIT_LIFECYCLE_RULES)
        return mem_format("rules must be a list of 1 to %u rules", LIMIT_LIFECYCLE_RULES);
    for (size_t i = 0; i < lifecycle->count; i++) {
        const char *problem = parse_rule(json_array_get(list, i), &error, &rules[i]);

        if (problem)
            return mem_format("rule %zu: %s", i + 1, problem);
    }
    qsort(rules, lifecycle->count, sizeof *rules, by_priority);
    for (size_t i = 0; i + 1 < lifecycle->count; i++)
        if (rules[i].priority == rules[i + 1].priority || text_equals(rules[i].status, "any"))
            return mem_string("each rulePriority must be unique, and a rule with the tagStatus any "
                              "must have the highest");
    *out = steal(lifecycle);
    return NULL;
}

void lifecycle_free(struct lifecycle *lifecycle)
{
    if (lifecycle)
        json_decref(lifecycle->document);
    free(lifecycle);
}

/* ---- images that belong to others */

struct candidate {
    State__RepositoryImage *image;
    bool is_part;
};

static int by_digest(const void *a, const void *b)
{
    const struct candidate *first = a, *second = b;

    return strcmp(first->image->digest, second->image->digest);
}

static struct candidate *find(struct candidate *all, size_t count, char *digest)
{
    State__RepositoryImage image = STATE__REPOSITORY_IMAGE__INIT;

    image.digest = digest;
    return bsearch(&(struct candidate){.image = &image}, all, count, sizeof *all, by_digest);
}

static bool is_index(const State__RepositoryImage *image)
{
    return strstr(image->media_type, ".index.") || strstr(image->media_type, ".list.");
}

/* If the children of an index were not recorded, any older image may be one of them. */
static void mark_parts(struct candidate *all, size_t count, uint64_t now_ms)
{
    uint64_t unrecorded_ms = 0;

    qsort(all, count, sizeof *all, by_digest);
    for (size_t i = 0; i < count; i++) {
        const State__RepositoryImage *image = all[i].image;

        if (is_index(image) && image->n_children == 0 && image->pushed_ms > unrecorded_ms)
            unrecorded_ms = image->pushed_ms;
        for (size_t n = 0; n < image->n_children; n++) {
            struct candidate *child = find(all, count, image->children[n]);

            if (child)
                child->is_part = true;
        }
    }
    for (size_t i = 0; i < count; i++) {
        const State__RepositoryImage *image = all[i].image;

        all[i].is_part |=
            find(all, count, image->subject) ||
            (!is_index(image) && image->pushed_ms <= unrecorded_ms) ||
            (image->n_tags == 0 && image->pushed_ms + LIFECYCLE_UNTAGGED_GRACE_MS > now_ms);
    }
}

/* ---- evaluation */

static bool has_tag(const State__RepositoryImage *image, const char *filter, bool is_pattern)
{
    for (size_t i = 0; i < image->n_tags; i++)
        if (is_pattern ? fnmatch(filter, image->tags[i], 0) == 0
                       : text_starts_with(image->tags[i], filter))
            return true;
    return false;
}

static bool selects(const struct rule *rule, const State__RepositoryImage *image)
{
    const json_t *filters = rule->patterns ? rule->patterns : rule->prefixes;

    for (size_t i = 0; i < json_array_size(filters); i++)
        if (!has_tag(image, json_string_value(json_array_get(filters, i)), rule->patterns != NULL))
            return false;
    return image->n_tags == 0 || !text_equals(rule->status, "untagged");
}

/* The first rule that selects an image decides, but later ones count it too. `newer` has the number
 * of images that each rule has selected so far. */
static bool has_expired(const struct lifecycle *lifecycle, const State__RepositoryImage *image,
                        uint64_t now_ms, json_int_t *newer)
{
    bool is_expired = false;

    for (size_t i = lifecycle->count; i-- > 0;) {
        const struct rule *rule = &lifecycle->rules[i];

        if (selects(rule, image))
            is_expired = rule->counts_days
                             ? image->pushed_ms + (uint64_t)rule->number * DAY_MS < now_ms
                             : ++newer[i] > rule->number;
    }
    return is_expired;
}

static int newest_first(const void *a, const void *b)
{
    uint64_t first = ((const struct candidate *)a)->image->pushed_ms;
    uint64_t second = ((const struct candidate *)b)->image->pushed_ms;

    return first == second ? by_digest(a, b) : (first < second) - (first > second);
}

size_t lifecycle_select(const struct lifecycle *lifecycle, uint64_t now_ms,
                        State__RepositoryImage **images, size_t count)
{
    struct candidate *all = mem_new_array(struct candidate, count + 1);
    json_int_t newer[LIMIT_LIFECYCLE_RULES] = {0};
    size_t front = 0, back = count;

    for (size_t i = 0; i < count; i++)
        all[i] = (struct candidate){.image = images[i]};
    mark_parts(all, count, now_ms);
    qsort(all, count, sizeof *all, newest_first);
    for (size_t i = 0; i < count; i++) {
        bool is_expired = !all[i].is_part && has_expired(lifecycle, all[i].image, now_ms, newer);

        images[is_expired ? front++ : --back] = all[i].image;
    }
    free(all);
    return front;
}
