/* `cais cost prices`: lists, sets and removes the hourly prices of a vCPU, a GB and a GPU. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/advice.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/cost/cost_print.h"
#include "server/cli/operate.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"

enum { RATES = 3, CONDITIONS = 3 };

static const char *const rate_members[RATES] = {"vcpuHour", "gbHour", "gpuHour"};
static const char *const rate_flags[RATES] = {"vcpu", "gb", "gpu"};
static const char *const condition_members[CONDITIONS] = {"launchType", "spot", "zone"};

struct options {
    const char *program;
    struct operate operate;
    const char *launch_type, *zone, *currency, *rates[RATES];
    bool spot, on_demand, all;
};

/* ---- list */

static void add_price(struct table *table, const json_t *price, const char *currency)
{
    const json_t *spot = json_object_get(price, "spot");

    table_add(table, reply_text(price, "launchType") ? reply_text(price, "launchType") : "any");
    table_add(table, !spot ? "any" : json_is_true(spot) ? "yes" : "no");
    table_add(table, reply_text(price, "zone") ? reply_text(price, "zone") : "any");
    for (size_t i = 0; i < RATES; i++) {
        const json_t *rate = json_object_get(price, rate_members[i]);
        scope(text_free) char *text = rate ? mem_format("%.15g", json_number_value(rate)) : NULL;

        table_add(table, text);
    }
    table_add(table, currency);
}

static int list(const struct options *options)
{
    scope(table_free) struct table *table = table_new("LAUNCH TYPE", "SPOT", "ZONE", "VCPU-HOUR",
                                                      "GB-HOUR", "GPU-HOUR", "CURRENCY", NULL);
    json_t *response =
        operate_request(options->program, &options->operate, "GetPrices", json_object());
    const json_t *price;
    size_t index;

    if (!response)
        return EXIT_FAILED;
    json_array_foreach(json_object_get(response, "prices"), index, price)
        add_price(table, price, reply_text(response, "currency"));
    if (options->operate.json)
        reply_print(response);
    else if (reply_text(response, "currency"))
        table_print(table, stdout);
    else
        advice_print(stdout, "%s\n", COST_NO_PRICES);
    json_decref(response);
    return EXIT_DONE;
}

static int list_main(int argc, char **argv)
{
    struct options options = {.program = argv[0]};
    int code;

    operate_parse(argc, argv, OPERATE_JSON, NULL, "List the prices.", &options.operate);
    code = list(&options);
    operate_fini(&options.operate);
    return code;
}

/* ---- building the price from the flags: these return false after printing an error */

static bool add_text(const struct options *options, json_t *to, const char *member,
                     const char *text, bool uppercase)
{
    scope(text_free) char *copy = mem_string(text);

    for (char *at = copy; uppercase && at && *at; at++)
        *at = (char)toupper((unsigned char)*at);
    if (!text || json_object_set_new(to, member, json_string(copy)) == 0)
        return true;
    cli_failed(options->program, "%s: not valid UTF-8", member);
    return false;
}

static bool add_rate(const struct options *options, json_t *price, size_t index)
{
    const char *text = options->rates[index];
    char *end;
    json_t *rate;

    if (!text)
        return true;
    rate = json_real(strtod(text, &end));
    if (rate && end != text && !end[strspn(end, " ")] && json_real_value(rate) >= 0)
        return json_object_set_new(price, rate_members[index], rate) == 0;
    json_decref(rate);
    cli_failed(options->program,
               "--%s %s: expected a number such as 0.04, with a decimal point and no currency",
               rate_flags[index], text);
    return false;
}

static bool fill_price(const struct options *options, json_t *price)
{
    bool is_good = add_text(options, price, "launchType", options->launch_type, true) &&
                   add_text(options, price, "zone", options->zone, false);

    if (options->spot && options->on_demand) {
        cli_failed(options->program, "--spot and --on-demand cannot be used together");
        return false;
    }
    if (options->spot || options->on_demand)
        json_object_set_new(price, "spot", json_boolean(options->spot));
    if (options->all && json_object_size(price) > 0) {
        cli_failed(options->program, "--all cannot be combined with a launch type, Spot or a zone");
        return false;
    }
    for (size_t i = 0; is_good && i < RATES; i++)
        is_good = add_rate(options, price, i);
    return is_good;
}

/* ---- set and remove */

static bool has_conditions_of(const json_t *one, const json_t *other)
{
    for (size_t i = 0; i < CONDITIONS; i++) {
        const json_t *a = json_object_get(one, condition_members[i]);
        const json_t *b = json_object_get(other, condition_members[i]);

        if ((a || b) && !json_equal(a, b))
            return false;
    }
    return true;
}

/* Return the index of the price with the same conditions, or the list's size if there is none. */
static size_t index_of(const json_t *prices, const json_t *price)
{
    size_t index = 0;

    while (index < json_array_size(prices) &&
           !has_conditions_of(json_array_get(prices, index), price))
        index++;
    return index;
}

/* The price is set anyway, because workers may join the zone later. */
static void warn_of_unknown_zone(const struct options *options)
{
    json_t *response =
        operate_request(options->program, &options->operate, "ListZones", json_object());
    const json_t *zone;
    bool is_known = !response;
    size_t index;

    json_array_foreach(json_object_get(response, "zones"), index, zone) is_known |=
        reply_text(zone, "name") && strcmp(reply_text(zone, "name"), options->zone) == 0;
    if (!is_known)
        cli_failed(options->program,
                   "warning: no worker is in the zone %s; `cais zone list` shows the zones",
                   options->zone);
    json_decref(response);
}

/* Edits a PutPrices request that holds the current prices. Returns false after printing an
 * error. */
typedef bool price_editor(const struct options *options, json_t *price, json_t *request);

static bool set_price(const struct options *options, json_t *price, json_t *request)
{
    json_t *prices = json_object_get(request, "prices");
    json_t *known = json_array_get(prices, index_of(prices, price));
    bool has_rate = options->rates[0] || options->rates[1] || options->rates[2];

    if (!has_rate && !(options->currency && json_array_size(prices) > 0)) {
        cli_failed(options->program, "no price given: pass --vcpu, --gb or --gpu");
        return false;
    }
    if (!options->currency && !reply_text(request, "currency")) {
        cli_failed(options->program, "the first price needs --currency, such as EUR or USD");
        return false;
    }
    if (options->zone)
        warn_of_unknown_zone(options);
    if (known)
        json_object_update(known, price);
    else if (has_rate)
        json_array_append(prices, price);
    return add_text(options, request, "currency", options->currency, true);
}

static bool remove_price(const struct options *options, json_t *price, json_t *request)
{
    json_t *prices = json_object_get(request, "prices");

    if (options->all)
        return json_array_clear(prices) == 0;
    if (json_array_remove(prices, index_of(prices, price)) == 0)
        return true;
    cli_failed(options->program,
               "no price has exactly these conditions; `cais cost prices` lists them");
    return false;
}

/* The request carries the version that was read, so the managers refuse it after a concurrent
 * change. */
static int change(const struct options *options, json_t *price, price_editor *edit)
{
    json_t *request =
        operate_request(options->program, &options->operate, "GetPrices", json_object());
    json_t *response = NULL;
    int code;

    if (!request)
        return EXIT_FAILED;
    json_object_del(request, "changedAt");
    if (!json_object_get(request, "prices"))
        json_object_set_new(request, "prices", json_array());
    if (edit(options, price, request))
        response =
            operate_request(options->program, &options->operate, "PutPrices", json_incref(request));
    code = response ? list(options) : EXIT_FAILED;
    json_decref(response);
    json_decref(request);
    return code;
}

/* `own` are the command's flags other than the conditions, at most RATES + 1. */
static int run(int argc, char **argv, struct options *options, const struct flag *own,
               size_t own_count, price_editor *edit, const char *doc)
{
    enum { COMMON = 4 };
    struct flag flags[COMMON + RATES + 1] = {
        {"launch-type", "TYPE", "The price for EC2, FARGATE or EXTERNAL [any]",
         FLAG_AT(&options->launch_type)},
        {"spot", NULL, "The price for FARGATE_SPOT", FLAG_AT(&options->spot)},
        {"on-demand", NULL, "The price for everything except FARGATE_SPOT",
         FLAG_AT(&options->on_demand)},
        {"zone", "ZONE", "The price in this zone [any]", FLAG_AT(&options->zone)},
    };
    json_t *price = json_object();
    int code;

    memcpy(flags + COMMON, own, own_count * sizeof *own);
    options->program = argv[0];
    options->operate.own = flags;
    options->operate.own_count = COMMON + own_count;
    operate_parse(argc, argv, OPERATE_JSON, NULL, doc, &options->operate);
    code = fill_price(options, price) ? change(options, price, edit) : EXIT_USAGE;
    json_decref(price);
    operate_fini(&options->operate);
    return code;
}

static int set_main(int argc, char **argv)
{
    struct options options = {0};
    const struct flag own[] = {
        {"vcpu", "PRICE", "Hourly price of 1,024 CPU units", FLAG_AT(&options.rates[0])},
        {"gb", "PRICE", "Hourly price of 1,024 MiB", FLAG_AT(&options.rates[1])},
        {"gpu", "PRICE", "Hourly price of a GPU", FLAG_AT(&options.rates[2])},
        {"currency", "CODE",
         "Currency of all prices, such as EUR; existing prices are not converted [unchanged]",
         FLAG_AT(&options.currency)},
    };

    return run(argc, argv, &options, own, sizeof own / sizeof *own, set_price,
               "Set the price of reserved resources. The most specific price applies, and reports "
               "also use it for past usage.");
}

static int remove_main(int argc, char **argv)
{
    struct options options = {0};
    const struct flag all = {"all", NULL, "Remove all prices", FLAG_AT(&options.all)};

    return run(argc, argv, &options, &all, 1, remove_price,
               "Remove the price that was set with the same flags.");
}

int prices_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"list", NULL, "list the prices (default)", list_main},
        {"set", "--vcpu PRICE --gb PRICE …",
         "set prices for all tasks, or by launch type, Spot and zone", set_main},
        {"remove", "[--all]", "remove one price, or all", remove_main},
    };

    if (cli_command_is_omitted(argc, argv))
        return list_main(argc, argv);
    return cli_dispatch("cais cost prices", "Manage the hourly prices of a vCPU, a GB and a GPU.",
                        commands, sizeof commands / sizeof *commands, argc, argv);
}
