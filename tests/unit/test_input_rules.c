/* Tests for predicting a firewall's verdict. Rules are written as nft 1.0 prints them. */
#include "server/base/mem.h"
#include "server/machine_checks/input_rules.h"
#include "tests/unit/cases.h"

#define THEN        "\n\t\t"
#define CHAIN(name) "\n\t}\n\n\tchain " name " {\n\t\t"
#define COUNTER     "counter packets 0 bytes 0 "

/* The shapes of what firewalld and ufw install. */
#define FIREWALLD(allowed)                                                                         \
    "ct state { established, related } accept" THEN "ct status dnat accept" THEN                   \
    "iifname \"lo\" accept" THEN "jump zones" THEN                                                 \
    "reject with icmpx admin-prohibited" CHAIN("zones") "goto public" CHAIN(                       \
        "public") "jump allow" THEN "meta l4proto { icmp, ipv6-icmp } accept" THEN                 \
                  "reject with icmpx admin-prohibited" CHAIN(                                      \
                      "allow") "ip6 daddr fe80::/64 udp dport 546 accept" THEN allowed
#define UFW(allowed)                                                                               \
    "ct state related,established " COUNTER "accept" THEN COUNTER                                  \
    "jump not-local" THEN allowed THEN "limit rate 3/minute burst 10 packets " COUNTER             \
    "log prefix \"[UFW BLOCK] \"" CHAIN("not-local") "fib daddr type local " COUNTER               \
                                                     "return" THEN COUNTER "drop"

static const struct {
    const char *policy, *rules;
    enum input_rules_verdict verdict;
} chains[] = {
    {"accept", "", INPUT_ACCEPTS},
    {"drop", "", INPUT_BLOCKS},
    {"drop", "tcp dport { 22, 4510-4512 } accept", INPUT_ACCEPTS},
    {"drop", "tcp dport { 22, 4510-4511 } accept", INPUT_BLOCKS},
    {"drop", "udp dport 4512 accept", INPUT_BLOCKS},
    {"drop", "meta l4proto { tcp, udp } th dport 4512 accept", INPUT_ACCEPTS},
    {"accept", "tcp dport != 22 drop", INPUT_BLOCKS},
    {"drop", "ip saddr 192.168.1.0/24 iifname \"eth*\" accept", INPUT_ACCEPTS},
    {"drop", "ip saddr 192.168.2.0/24 accept", INPUT_BLOCKS},
    {"drop", "log prefix \"never accept this\"", INPUT_BLOCKS},
    {"drop", "return" THEN "accept", INPUT_BLOCKS},
    {"drop", "goto other" THEN "accept" CHAIN("other"), INPUT_BLOCKS},
    {"drop", "jump other" THEN "accept" CHAIN("other"), INPUT_ACCEPTS},
    {"drop", "ct state vmap { invalid : drop, established : accept }", INPUT_BLOCKS},
    {"drop", "iifname vmap { \"lo\" : drop, \"eth0\" : jump lan }" CHAIN("lan") "accept",
     INPUT_ACCEPTS},
    {"accept", FIREWALLD("tcp dport 22 accept"), INPUT_BLOCKS},
    {"accept", FIREWALLD("tcp dport 4512 accept"), INPUT_ACCEPTS},
    {"drop", UFW("tcp dport 22 " COUNTER "accept"), INPUT_BLOCKS},
    {"drop", UFW("tcp dport 4512 " COUNTER "accept"), INPUT_ACCEPTS},
    {"drop", "ip saddr @friends tcp dport 22 accept", INPUT_BLOCKS},
    {"drop", "ip saddr @friends accept", INPUT_UNCERTAIN},
    {"drop", "tcp dport > 1024 accept", INPUT_UNCERTAIN},
    {"drop", "tcp dport vmap @ports", INPUT_UNCERTAIN},
    {"drop", "ip saddr . tcp dport { 192.168.1.11 . 4512 } accept", INPUT_UNCERTAIN},
    {"drop", "ct state ! invalid accept", INPUT_UNCERTAIN},
    {"accept", "meta mark 0x00000001 drop", INPUT_UNCERTAIN},
    {"accept", "xt target \"REJECT\"", INPUT_UNCERTAIN},
    {"drop", "jump input" THEN "jump input" THEN "jump input", INPUT_UNCERTAIN},
};

static const struct inbound_packet packet = {"tcp", "4512", "192.168.1.11", "192.168.1.12", "eth0"};

static char *table_text(const char *table, const char *policy, const char *rules)
{
    return mem_format("table %s {\n\tchain input {" THEN
                      "type filter hook input priority filter; policy %s;" THEN "%s\n\t}\n}\n",
                      table, policy, rules);
}

static enum input_rules_verdict judge(const char *text)
{
    scope(input_rules_free) struct input_rules *ruleset = input_rules_parse(text);
    const char *chain;

    return input_rules_judge(ruleset, &packet, &chain);
}

TEST(a_verdict_is_right_or_uncertain, .rows = ROWS(chains))
{
    scope(text_free) char *text = table_text("inet filter", chains[_i].policy, chains[_i].rules);

    ck_assert_msg(judge(text) == chains[_i].verdict, "%s", text);
    for (size_t len = strlen(text); len > 0 && !strstr(text, "jump input"); len--) {
        text[len - 1] = '\0';
        judge(text); /* Truncated text must be harmless. */
    }
}

TEST(other_families_and_own_tables_are_ignored)
{
    scope(text_free) char *ipv4 = table_text("ip filter", "drop", "");
    scope(text_free) char *ipv6 = table_text("ip6 filter", "drop", "");
    scope(text_free) char *own = table_text("ip cais7-203", "drop", "");

    ck_assert_int_eq(judge(ipv4), INPUT_BLOCKS);
    ck_assert_int_eq(judge(ipv6), INPUT_ACCEPTS);
    ck_assert_int_eq(judge(own), INPUT_ACCEPTS);
}
