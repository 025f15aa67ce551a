#include "server/machine_checks/input_rules.h"

#include <fnmatch.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"

enum { JUMP_DEPTH_MAX = 16, RULES_EVALUATED_MAX = 100000 };

struct chain {
    char *table; /* "inet filter" */
    char *name;  /* "inet filter input" */
    bool is_input, drops_by_default;
    char ***rules; /* Each is a NULL-terminated list of words. */
    size_t rule_count;
};

struct input_rules {
    char *text; /* The words point into it. */
    struct chain *chains;
    size_t chain_count;
};

/* ---- parsing */

/* Split a line in place. Quotes and braces hold a word together. The caller frees the array. */
static char **split_words(char *line)
{
    char **words = mem_new_array(char *, strlen(line) / 2 + 2);

    for (size_t count = 0; *(line += strspn(line, " \t")); count++) {
        words[count] = line;
        if (*line == '"' || *line == '{')
            line = strchrnul(line + 1, *line == '"' ? '"' : '}');
        line = strchrnul(line, ' ');
        if (*line)
            *line++ = '\0';
    }
    return words;
}

/* Return the "NAME" of "KEYWORD NAME {", cut out of the line. */
static char *block_name(char *line)
{
    char *name = strchr(line, ' ') + 1, *end = strstr(name, " {");

    if (end)
        *end = '\0';
    return name;
}

static struct chain *add_chain(struct input_rules *ruleset, char *table, const char *name)
{
    ruleset->chains = mem_resize(ruleset->chains, ruleset->chain_count + 1, sizeof(struct chain));
    ruleset->chains[ruleset->chain_count] =
        (struct chain){.table = table, .name = mem_format("%s %s", table, name)};
    return &ruleset->chains[ruleset->chain_count++];
}

static void add_line(struct chain *chain, char *line)
{
    if (text_starts_with(line, "\t\ttype ")) {
        chain->is_input = strstr(line, "filter hook input ") != NULL;
        chain->drops_by_default = strstr(line, "policy drop") != NULL;
    } else if (!text_starts_with(line, "\t\t\t")) { /* That is the body of `jump { ... }`. */
        chain->rules = mem_resize(chain->rules, chain->rule_count + 1, sizeof *chain->rules);
        chain->rules[chain->rule_count++] = split_words(line);
    }
}

struct input_rules *input_rules_parse(const char *text)
{
    struct input_rules *ruleset = mem_new(struct input_rules);
    char *rest = ruleset->text = mem_string(text), *table = NULL;
    struct chain *chain = NULL;

    for (char *line; (line = strsep(&rest, "\n"));) {
        if (text_starts_with(line, "table "))
            table = block_name(line);
        else if (text_starts_with(line, "\tflags dormant"))
            table = NULL;
        else if (table && text_starts_with(line, "\tchain "))
            chain = add_chain(ruleset, table, block_name(line));
        else if (text_equals(line, "\t}"))
            chain = NULL;
        else if (chain)
            add_line(chain, line);
    }
    return ruleset;
}

void input_rules_free(struct input_rules *ruleset)
{
    if (!ruleset)
        return;
    for (size_t i = 0; i < ruleset->chain_count; i++) {
        for (size_t j = 0; j < ruleset->chains[i].rule_count; j++)
            free(ruleset->chains[i].rules[j]);
        free(ruleset->chains[i].rules);
        free(ruleset->chains[i].name);
    }
    free(ruleset->chains);
    free(ruleset->text);
    free(ruleset);
}

/* ---- conditions */

/* Ordered so that "and" is the minimum, and "or" the maximum. */
enum truth { NO, MAYBE, YES };

/* Compare a value of the packet with one element of a rule, which may be modified. */
typedef enum truth matcher(const char *value, char *element);

static enum truth match_name(const char *value, char *element)
{
    if (*element >= '0' && *element <= '9') /* nft knew no name for it. */
        return MAYBE;
    return fnmatch(element, value, 0) == 0 ? YES : NO;
}

static enum truth match_port(const char *value, char *element)
{
    const char *from = strsep(&element, "-");
    uint64_t port, first, last;

    if (!number_parse(value, 0, UINT16_MAX, &port) || !number_parse(from, 0, UINT16_MAX, &first) ||
        !number_parse(element ? element : from, 0, UINT16_MAX, &last))
        return MAYBE;
    return first <= port && port <= last ? YES : NO;
}

static enum truth match_address(const char *value, char *element)
{
    struct cidr address, block;

    if (!cidr_of_address(value, &address) ||
        !(cidr_parse(element, &block) || cidr_of_address(element, &block)))
        return MAYBE;
    return cidr_covers(&block, &address) ? YES : NO;
}

/* A property of the packet, and the words that select it in a rule. */
struct field {
    const char *words[3];
    const char *value; /* NULL if it is unknown. */
    matcher *match;
};

/* `operand` is one element, "a,b", "{ a, b }" or "@set". */
static enum truth match_any(const struct field *field, const char *operand)
{
    scope(text_free) char *copy = mem_string(operand);
    enum truth any = NO;

    if (!field->value || *operand == '@')
        return MAYBE;
    for (char *rest = copy, *element; (element = strsep(&rest, "{}, \""));) {
        enum truth one = *element ? field->match(field->value, element) : NO;

        any = one > any ? one : any;
    }
    return any;
}

struct walk {
    const struct input_rules *ruleset;
    const struct field *fields;    /* Ends with an empty one. */
    const char *family, *protocol; /* The packet's headers. */
    const char *table;
    unsigned depth, rule_count;
};

/* If *at selects a known field, advance it past those words. */
static const struct field *parse_field(const struct walk *walk, char *const **at)
{
    for (const struct field *field = walk->fields; field->match; field++) {
        size_t count = 0;

        while (count < 3 && field->words[count] && text_equals((*at)[count], field->words[count]))
            count++;
        if ((count == 3 || !field->words[count]) && (*at)[count]) {
            *at += count;
            return field;
        }
    }
    return NULL;
}

/* Evaluate the comparison that follows a field, and advance *at past it. */
static enum truth evaluate_comparison(const struct field *field, char *const **at)
{
    bool is_negated = text_equals(**at, "!=") && (*at)[1];
    const char *operand = (*at)[is_negated];

    *at += is_negated + 1;
    if (strchr("!<>&|^./", *operand) || text_equals(operand, "map") || text_equals(**at, "/"))
        return MAYBE;
    return is_negated ? YES - match_any(field, operand) : match_any(field, operand);
}

static bool is_absent_header(const struct walk *walk, const char *word)
{
    static const char *const headers[] = {"ip", "ip6", "tcp", "udp", "icmp", "icmpv6", NULL};

    return text_in_list(word, headers) && !text_equals(word, walk->family) &&
           !text_equals(word, walk->protocol);
}

/* Advance *at past a statement that has no effect on the verdict, if there is one. */
static bool skip_bookkeeping(char *const **at)
{
    static const char *const with_value[] = {"packets", "bytes", "prefix", "level", NULL};

    if (text_in_list(**at, with_value) && (*at)[1])
        *at += 2;
    else if (text_equals(**at, "counter") || text_equals(**at, "log"))
        *at += 1;
    else
        return false;
    return true;
}

/* ---- verdicts: each function returns the set of fates that the packet may meet */

enum fate { ACCEPTED = 1, DROPPED = 2, RETURNED = 4, CONTINUED = 8, ANY_FATE = 15 };

static unsigned run_chain(struct walk *walk, const struct chain *chain);

static unsigned replace_fate(unsigned fates, enum fate old, unsigned new)
{
    return fates & old ? (fates & ~(unsigned)old) | new : fates;
}

static unsigned run_named(struct walk *walk, const char *name)
{
    scope(text_free) char *full_name = mem_format("%s %s", walk->table, name);

    for (size_t i = 0; i < walk->ruleset->chain_count && walk->depth < JUMP_DEPTH_MAX; i++)
        if (text_equals(walk->ruleset->chains[i].name, full_name))
            return run_chain(walk, &walk->ruleset->chains[i]);
    return ANY_FATE;
}

/* Return 0 if the words do not start with a verdict. */
static unsigned run_verdict(struct walk *walk, char *const *at)
{
    static const char *const opaque[] = {"vmap", "queue", "synproxy", "target", "#", NULL};

    if (text_equals(*at, "accept"))
        return ACCEPTED;
    if (text_equals(*at, "drop") || text_equals(*at, "reject"))
        return DROPPED;
    if (text_equals(*at, "return"))
        return RETURNED;
    if (text_equals(*at, "jump") && at[1])
        return replace_fate(run_named(walk, at[1]), RETURNED, CONTINUED);
    if (text_equals(*at, "goto") && at[1])
        return run_named(walk, at[1]);
    return *at && text_in_list(*at, opaque) ? ANY_FATE : 0;
}

/* `map` is "{ established : accept, invalid : drop }". */
static unsigned run_map(struct walk *walk, const struct field *field, const char *map)
{
    scope(text_free) char *copy = mem_string(map);
    unsigned fates = CONTINUED;

    for (char *rest = copy, *entry; fates & CONTINUED && (entry = strsep(&rest, "{,}"));) {
        char **words = split_words(entry);
        enum truth matches = *words ? match_any(field, *words) : NO;
        unsigned next =
            matches != NO && text_equals(words[1], ":") ? run_verdict(walk, words + 2) : 0;

        if (matches != NO)
            fates = replace_fate(fates, CONTINUED,
                                 (next ? next : ANY_FATE) | (matches == MAYBE ? CONTINUED : 0));
        free(words);
    }
    return fates;
}

/* After a word that is not understood, it is unknown where the next condition starts. So the rest
 * is only searched for the verdict. */
static unsigned run_rule(struct walk *walk, char *const *at)
{
    enum truth matches = YES;
    unsigned fates = 0;
    bool is_lost = false;

    while (*at && matches != NO && !fates && !(fates = run_verdict(walk, at))) {
        const struct field *field = is_lost ? NULL : parse_field(walk, &at);
        enum truth next = YES;

        if (field && text_equals(*at, "vmap") && at[1]) {
            fates = run_map(walk, field, at[1]);
        } else if (field && !text_equals(*at, ".")) {
            next = evaluate_comparison(field, &at);
        } else if (!skip_bookkeeping(&at)) {
            next = !is_lost && is_absent_header(walk, *at) ? NO : MAYBE;
            is_lost = true;
            at++;
        }
        matches = next < matches ? next : matches;
    }
    return fates && matches == YES ? fates : fates | CONTINUED;
}

static unsigned run_chain(struct walk *walk, const struct chain *chain)
{
    unsigned fates = CONTINUED;

    walk->depth++;
    for (size_t i = 0; i < chain->rule_count && fates & CONTINUED; i++)
        fates = ++walk->rule_count > RULES_EVALUATED_MAX
                    ? ACCEPTED | DROPPED
                    : replace_fate(fates, CONTINUED, run_rule(walk, chain->rules[i]));
    walk->depth--;
    return replace_fate(fates, CONTINUED, RETURNED);
}

static enum input_rules_verdict judge_chain(struct walk *walk, const struct chain *chain)
{
    scope(text_free) char *own_family = mem_format("%s ", walk->family);
    unsigned fates;

    if (!chain->is_input || fnmatch("* cais[-_0-9]*", chain->table, 0) == 0 ||
        !(text_starts_with(chain->table, "inet ") || text_starts_with(chain->table, own_family)))
        return INPUT_ACCEPTS;
    walk->table = chain->table;
    fates = replace_fate(run_chain(walk, chain), RETURNED,
                         chain->drops_by_default ? DROPPED : ACCEPTED);
    return fates == ACCEPTED ? INPUT_ACCEPTS : fates == DROPPED ? INPUT_BLOCKS : INPUT_UNCERTAIN;
}

enum input_rules_verdict input_rules_judge(const struct input_rules *ruleset,
                                           const struct inbound_packet *packet,
                                           const char **out_chain)
{
    bool is_vrrp = text_equals(packet->protocol, "vrrp");
    const char *destination = is_vrrp ? "224.0.0.18" : packet->destination;
    bool is_ipv6 = destination && strchr(destination, ':');
    const char *family = is_ipv6 ? "ip6" : "ip";
    const struct field fields[] = {
        {{packet->protocol, "dport"}, packet->port, match_port},
        {{packet->protocol, "sport"}, NULL, match_port},
        {{"th", "dport"}, packet->port, match_port},
        {{family, "saddr"}, packet->source, match_address},
        {{family, "daddr"}, destination, match_address},
        {{family, is_ipv6 ? "nexthdr" : "protocol"}, packet->protocol, match_name},
        {{"meta", "l4proto"}, packet->protocol, match_name},
        {{"meta", "nfproto"}, is_ipv6 ? "ipv6" : "ipv4", match_name},
        {{"meta", "protocol"}, family, match_name},
        {{"iifname"}, packet->interface, match_name},
        {{"iif"}, packet->interface, match_name},
        {{"ct", "state"}, "new", match_name},
        {{"ct", "status"}, "none", match_name},
        {{"fib", "daddr", "type"}, is_vrrp ? "multicast" : "local", match_name},
        {.match = NULL},
    };
    struct walk walk = {
        .ruleset = ruleset, .fields = fields, .family = family, .protocol = packet->protocol};
    enum input_rules_verdict worst = INPUT_ACCEPTS;

    for (size_t i = 0; i < ruleset->chain_count; i++) {
        enum input_rules_verdict verdict = judge_chain(&walk, &ruleset->chains[i]);

        if (verdict > worst) {
            worst = verdict;
            *out_chain = ruleset->chains[i].name;
        }
    }
    return worst;
}
