/*
 * `cais lab up`: checks everything that could fail before it creates anything, and undoes
 * everything if the start fails anyway.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/connection/aws_profile.h"
#include "server/cli/logs/task_files.h"
#include "server/cli/reply.h"
#include "server/lab/containers.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/leftovers.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/lab/moto/moto.h"
#include "server/lab/network/conditions/latencies.h"
#include "server/lab/network/nodes/acceptor.h"
#include "server/lab/network/processes/tap.h"
#include "server/lab/ready.h"
#include "server/model/task/aws_times.h"
#include "server/system/clock.h"
#include "server/system/flags.h"
#include "server/system/shell_word.h"
#include "server/worker/volumes/disk_image.h"

enum { SOCKET_PATH_MAX = 92 }; /* DIR/control.sock must fit into a socket address. */

struct up {
    const char *program;
    const char *requested_dir;
    unsigned given; /* Bit n is set if flags[n] was given. */
    struct layout_options options;
    char *dir;
    char *why_no_relay; /* Why the lab lacks the relay that is its default, or NULL. */
    /* Why tasks cannot be containers, if the runtime was chosen automatically; or NULL. */
    char *missing;
    /* Why container traffic is not filtered, or NULL if no such problem was reported. */
    char *unfiltered;
    struct layout *layout;
    bool resumes;
    size_t created; /* Number of directories created. */
    int lock;
    bool is_quiet;
    bool json;
    bool holds_lock; /* This process or its daemon holds the lock, so undo() may remove the
                        contents. */
};

/* ---- arguments */

static void set_api(struct argp_state *state, const char *value)
{
    struct up *up = state->input;

    if (layout_parse_api(value, &up->options) < 0)
        argp_error(state, "--api %s: expected an IPv4 address and a port", value);
}

static void clear_relay(struct argp_state *state, const char *value)
{
    struct up *up = state->input;

    (void)value;
    up->options.relay = false;
}

static void set_like_aws(struct argp_state *state, const char *value)
{
    struct up *up = state->input;

    if (!number_parse_u32(value ? value : "1", 1, AWS_SPEED_MAX, &up->options.aws_speed))
        argp_error(state, "--like-aws=%s: expected a speed from 1 to %d", value, AWS_SPEED_MAX);
}

#define FIELD(member) FLAG_FIELD(struct up, member)
#define ARRAY(member) FLAG_ARRAY(struct up, member)

static const struct flag flags[] = {
    {"dir", "DIR",
     "Where the lab keeps its files (default $CAIS_LAB_DIR, or $XDG_STATE_HOME/cais/lab, or "
     "~/.local/state/cais/lab)",
     FIELD(requested_dir), .letter = 'd'},
    {"managers", "N", "Number of managers: 1 to 7, of which 3 vote (default 3)",
     FIELD(options.managers)},
    {"zones", "N", "Number of availability zones (default 3)", FIELD(options.zones)},
    {"workers", "N",
     "Number of workers; 0 runs only the control plane (default 6, plus one FARGATE and one "
     "FARGATE_SPOT worker per zone)",
     FIELD(options.workers)},
    {"spare-workers", "N",
     "How many more workers the managed scaling of capacity providers may start; with 0 it starts "
     "and stops none (default 4 per zone)",
     FIELD(options.spare_workers)},
    {"runtime", "NAME",
     "How workers run tasks: process; runc (containers, as root); mixed (containers, except for "
     "tasks that name no image); hollow (runs nothing); or auto (mixed if this machine supports "
     "it, otherwise process) (default auto)",
     ARRAY(options.runtime)},
    {"capacity-providers", "NAME,NAME,...",
     "Pools to assign the workers of each zone to, round-robin, such as FARGATE,FARGATE_SPOT; an "
     "empty name means no pool (default: see --workers)",
     ARRAY(options.capacity_providers)},
    {"disks", NULL,
     "Keep each worker's shared volumes on a disk image, so that a power cut loses unsynced "
     "writes, "
     "and a full or dead disk affects every program. Needs root, and remains enabled when the lab "
     "restarts",
     FIELD(options.disks)},
    {"preload-tasks", NULL,
     "Let disk and clock faults affect tasks too, by loading a library into them with LD_PRELOAD",
     FIELD(options.preload_tasks)},
    {"moto", NULL,
     "Forward the AWS services that Cais lacks to moto_server, which must be in PATH, and issue "
     "certificates whose DNS is hosted elsewhere. Reports list moto's resources as not emulated. "
     "Remains enabled when the lab restarts",
     FIELD(options.moto)},
    {"relay", NULL,
     "Let traffic faults affect tasks that are plain processes, by relaying their connections "
     "through the lab (the default for a new lab, if this machine allows it)",
     FIELD(options.relay)},
    {"no-relay", NULL, "Run without the relay, for benchmarks or for tasks that use sudo",
     .set = clear_relay},
    {"latencies", "PRESET|PAIRS",
     "Round-trip times between zones: same-city, us-east, eu-us, none, or pairs such as "
     "a-b=1ms,a-c=40ms. Implies --relay",
     ARRAY(options.latencies)},
    {"like-aws", "SPEED",
     "Be as harsh as AWS: refuse what it refuses, take as long to detect failures, start tasks and "
     "fail over databases, and turn off Cais's own rescues. With --like-aws=10, those times pass "
     "ten times as fast (1 to 20, default 1). Only for a new lab",
     .set = set_like_aws, .is_value_optional = true},
    {"api", "HOST:PORT",
     "The API endpoint; the lab also uses the three ports above it (default 127.0.0.1:4510)",
     .set = set_api},
    {"region", "NAME", "Region for zone names and ARNs (default us-east-1)", ARRAY(options.region)},
    {"account", "DIGITS", "Account ID for ARNs (default 000000000000)", ARRAY(options.account)},
    {"json", NULL, "Print JSON", FIELD(json), .letter = 'j'},
    {0},
};

static bool mark_given(struct argp_state *state, const struct flag *flag, const char *value)
{
    struct up *up = state->input;

    (void)value;
    up->given |= 1U << (flag - flags);
    return false;
}

static bool is_given(const struct up *up, const char *name)
{
    size_t i = 0;

    while (flags[i].name && strcmp(flags[i].name, name) != 0)
        i++;
    must(flags[i].name);
    return up->given & (1U << i);
}

/* A worker setting that the lab keeps until it is given again. "" removes it. */
static void read_registry_setting(struct layout_options *options)
{
    const char *given = getenv("CAIS_INSECURE_REGISTRY");

    if (given)
        snprintf(options->insecure_registry, sizeof options->insecure_registry, "%s", given);
}

/* ---- checks */

static bool chooses_runtime(const struct layout_options *options)
{
    return strcmp(options->runtime, "auto") == 0;
}

/* Return the name of a given flag that differs from the existing lab's option, or NULL. */
static const char *differing(const struct up *up, const struct layout_options *existing)
{
    const struct layout_options *a = &up->options, *b = existing;
    const struct {
        const char *name;
        bool differs;
    } fixed[] = {
        {"managers", a->managers != b->managers},
        {"zones", a->zones != b->zones},
        {"workers", a->workers != b->workers},
        {"spare-workers", a->spare_workers != b->spare_workers},
        {"runtime", !chooses_runtime(a) && strcmp(a->runtime, b->runtime) != 0},
        {"capacity-providers", strcmp(a->capacity_providers, b->capacity_providers) != 0},
        {"api", a->api_port != b->api_port || strcmp(a->api_host, b->api_host) != 0},
        {"region", strcmp(a->region, b->region) != 0},
        {"account", strcmp(a->account, b->account) != 0},
        {"like-aws", a->aws_speed != b->aws_speed},
    };

    for (size_t i = 0; i < sizeof fixed / sizeof *fixed; i++)
        if (is_given(up, fixed[i].name) && fixed[i].differs)
            return fixed[i].name;
    return NULL;
}

/* The lab keeps its relay and latency options until they are given again. */
static void update_traffic_options(struct up *up, const struct layout_options *requested)
{
    if (is_given(up, "relay") || is_given(up, "no-relay"))
        up->options.relay = requested->relay;
    if (is_given(up, "latencies"))
        memcpy(up->options.latencies, requested->latencies, sizeof requested->latencies);
}

/* An existing lab is restarted with its previous options. */
static int check_resumed(struct up *up, const struct record *record)
{
    const char *flag = differing(up, &record->options);
    struct layout_options requested = up->options;
    bool preloads = up->options.preload_tasks || record->options.preload_tasks;
    int lock = -1;

    if (lab_dir_lock(up->dir, &lock) == LAB_DIR_HELD)
        return cli_failed(up->program, "a lab is already running in %s", up->dir);
    if (lock >= 0)
        close(lock);
    if (flag)
        return cli_failed(up->program,
                          "--%s differs from the existing lab in %s; omit it, or remove that lab "
                          "with `cais lab down --purge`",
                          flag, up->dir);
    if (lab_dir_has_leftovers(up->dir, record))
        return cli_failed(up->program,
                          "processes of a lab whose daemon was killed are still running in %s; "
                          "stop them with `cais lab down`",
                          up->dir);
    up->options = record->options;
    up->options.disks |= requested.disks;
    up->options.moto |= requested.moto;
    up->options.preload_tasks = preloads;
    update_traffic_options(up, &requested);
    read_registry_setting(&up->options);
    up->resumes = true;
    return EXIT_DONE;
}

static int check_dir(struct up *up)
{
    scope(record_free) struct record *record = NULL;
    int r = lab_dir_check(up->dir);

    if (r == LAB_DIR_FOREIGN)
        return cli_failed(up->program, "%s is not empty, and holds no lab", up->dir);
    if (r < 0)
        return cli_failed(up->program, "%s: %s", up->dir, strerror(-r));
    if (strlen(up->dir) > SOCKET_PATH_MAX)
        return cli_failed(up->program, "%s: the path is too long; it must have at most %d bytes",
                          up->dir, SOCKET_PATH_MAX);
    r = record_load(up->dir, &record);
    return r == 0 ? check_resumed(up, record) : EXIT_DONE;
}

static int check_user(const struct up *up)
{
    const struct layout_options *options = &up->options;

    if (is_given(up, "disks") && disk_image_lacks())
        return cli_failed(up->program, "--disks: %s", disk_image_lacks());
    if (options->moto && moto_problem())
        return cli_failed(up->program, "--moto: %s", moto_problem());
    if (geteuid() == 0 || options->workers == 0 || !layout_has_containers(options))
        return EXIT_DONE;
    return cli_failed(up->program,
                      "the workers of this lab run containers (--runtime %s): start it as root, or "
                      "within deploy/rootless (docs/reference/containers.md)",
                      options->runtime);
}

/* A lab needs the relay even without faults, to keep its tasks from AWS. */
static void choose_relay(struct up *up)
{
    if (up->resumes || up->options.relay || is_given(up, "no-relay"))
        return;
    up->options.relay = true;
    up->why_no_relay = layout_has_relay(&up->options) ? tap_check_support() : NULL;
    up->options.relay = !up->why_no_relay;
}

static int check_traffic(struct up *up)
{
    struct layout_options *options = &up->options;
    struct latencies latencies;
    scope(text_free) char *problem =
        latencies_parse(options->latencies, options->zones, &latencies);

    if (problem)
        return cli_failed(up->program, "--latencies %s", problem);
    if (!latencies_are_none(&latencies)) {
        if (is_given(up, "no-relay") && !options->relay)
            return cli_failed(up->program, "--no-relay: latencies need the relay; add "
                                           "--latencies none");
        options->relay = true;
    }
    problem = layout_has_relay(options) ? tap_check_support() : NULL;
    if (problem)
        return cli_failed(up->program, "cannot relay the traffic of processes: %s", problem);
    return EXIT_DONE;
}

static int check_address(const struct up *up, struct sockaddr_in at, const char *label)
{
    char text[INET_ADDRSTRLEN];
    int r = acceptor_probe(&at);

    if (r == 0)
        return EXIT_DONE;
    inet_ntop(AF_INET, &at.sin_addr, text, sizeof text);
    return cli_failed(up->program, "%s:%u (%s): %s", text, ntohs(at.sin_port), label, strerror(-r));
}

static int check_manager(const struct up *up, size_t node)
{
    static const char *const ports[] = {"API", "worker RPC", "peers"};

    for (unsigned port = 0; port < LAYOUT_PORTS; port++) {
        char *label = mem_format("%s, %s", up->layout->nodes[node].name, ports[port]);
        int code = check_address(up, layout_real(up->layout, node, port), label);

        if (code == EXIT_DONE)
            code = check_address(up, layout_proxy(up->layout, node, port), label);
        free(label);
        if (code != EXIT_DONE)
            return code;
    }
    return EXIT_DONE;
}

static int check_addresses(const struct up *up)
{
    struct sockaddr_in front = {.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)up->options.api_port)};
    int code;

    must_do(inet_pton(AF_INET, up->options.api_host, &front.sin_addr) == 1);
    code = check_address(up, front, "the endpoint");
    for (size_t i = 0; i < up->layout->node_count && code == EXIT_DONE; i++) {
        struct sockaddr_in worker = {.sin_family = AF_INET, .sin_addr = up->layout->nodes[i].real};

        code = up->layout->nodes[i].manager ? check_manager(up, i)
                                            : check_address(up, worker, up->layout->nodes[i].name);
    }
    return code;
}

/* ---- starting */

/* Choose the runtime of a new lab. It never changes, because only the runtime that started a task
 * can clean up after it. */
static void choose_runtime(struct up *up)
{
    struct layout_options *options = &up->options;

    if (!chooses_runtime(options))
        return;
    if (options->workers + options->spare_workers > 0)
        up->missing = containers_missing(up->dir, &up->unfiltered);
    snprintf(options->runtime, sizeof options->runtime, "%s", up->missing ? "process" : "mixed");
    up->layout->options = *options;
}

/* Pools keep the spare workers that they had when the lab was taken down. */
static struct record *first_record(const struct up *up)
{
    scope(record_free) struct record *old = NULL;
    struct record *record = record_new(&up->options);

    if (up->resumes && record_load(up->dir, &old) == 0 &&
        old->options.spare_workers == up->options.spare_workers)
        memcpy(record->spares, old->spares, up->options.spare_workers * sizeof *old->spares);
    return record;
}

static int prepare(struct up *up)
{
    scope(record_free) struct record *record = first_record(up);
    int r = lab_dir_create(up->dir, &up->created);

    if (r == -EPERM)
        return cli_failed(up->program, "%s belongs to another user: choose a directory of your own",
                          up->dir);
    if (r < 0)
        return cli_failed(up->program, "%s: %s", up->dir, strerror(-r));
    r = lab_dir_lock(up->dir, &up->lock);
    if (r == LAB_DIR_HELD)
        return cli_failed(up->program, "a lab is already running in %s", up->dir);
    up->holds_lock = r == 0;
    if (up->holds_lock && up->resumes)
        leftovers_clear(up->dir);
    if (r == 0)
        r = record_save(up->dir, record);
    return r < 0 ? cli_failed(up->program, "%s: %s", up->dir, strerror(-r)) : EXIT_DONE;
}

static int start_daemon(struct up *up)
{
    char *problem = NULL;
    int r = ready_start_daemon(up->dir, up->lock, &problem);

    close(up->lock); /* The daemon has inherited it. */
    if (r < 0)
        return cli_failed(up->program, "the lab's daemon: %s", strerror(-r));
    if (problem)
        r = cli_failed(up->program, "%s", problem);
    free(problem);
    return r;
}

static int wait_ready(struct up *up)
{
    char *problem = ready_wait(up->dir, up->layout);

    if (!problem)
        return EXIT_DONE;
    cli_failed(up->program, "%s", problem);
    free(problem);
    return EXIT_FAILED;
}

/* Undo the start. An existing lab keeps its files; a new one loses its logs too. */
static void undo(struct up *up)
{
    if (up->holds_lock) {
        if (!ready_is_interrupted())
            ready_print_logs(up->dir, up->layout, stderr);
        ready_stop_daemon(up->dir);
        if (!up->resumes)
            lab_dir_clear(up->dir);
    }
    lab_dir_undo_create(up->dir, up->created);
}

static void print_tasks(const struct up *up)
{
    const char *runtime = up->options.runtime;

    if (up->options.workers == 0)
        return;
    printf("  tasks     %s%s%s\n",
           strcmp(runtime, "mixed") == 0    ? "containers; tasks that name no image are processes"
           : strcmp(runtime, "runc") == 0   ? "containers"
           : strcmp(runtime, "hollow") == 0 ? "simulated; nothing really runs"
                                            : "processes on this machine",
           up->missing ? ", not containers: " : "", up->missing ? up->missing : "");
}

static void print_next_step(const struct up *up)
{
    scope(text_free) char *usual = task_files_lab_dir();
    scope(buffer_fini) struct buffer dir = {0};

    if (!text_equals(usual, up->dir))
        shell_append_flag(&dir, "dir", up->dir);
    if (text_equals(up->options.runtime, "runc"))
        printf("\nTo run an image:\n\n  cais run nginx%s\n", buffer_text(&dir));
    else if (!text_equals(up->options.runtime, "hollow"))
        printf("\nTo run your own program, which must listen at $HOST:$PORT:\n\n"
               "  cais lab serve hello%s -- python3 app.py\n",
               buffer_text(&dir));
}

static void print_network(const struct up *up)
{
    const char *runtime = up->options.runtime;

    if (up->options.workers == 0 || strcmp(runtime, "hollow") == 0)
        return;
    if (strcmp(runtime, "process") == 0)
        printf("  network   subnets choose zones, but security groups, ACLs and routes filter "
               "nothing: that needs containers\n");
    else if (up->unfiltered)
        printf("  network   %s\n", up->unfiltered);
    else if (strcmp(runtime, "mixed") == 0)
        printf("  network   security groups, ACLs and routes filter containers, but not "
               "processes\n");
}

static void print_traffic(const struct layout_options *options, const char *why_no_relay)
{
    struct latencies latencies;
    scope(text_free) char *trips = NULL;

    free(latencies_parse(options->latencies, options->zones, &latencies)); /* Already validated. */
    trips = latencies_text(&latencies);
    if (!latencies_are_none(&latencies))
        printf("  zones     round trips: %s\n", trips);
    if (layout_has_relay(options))
        printf("  traffic   the TCP connections of processes go through the lab's relay\n");
    if (why_no_relay)
        printf("  traffic   faults cannot affect the connections of processes: %s\n", why_no_relay);
}

static void print_other_region(const struct up *up)
{
    struct aws_profile profile;

    aws_profile_read(NULL, &profile);
    if (profile.region && strcmp(profile.region, up->options.region) != 0)
        printf("  region    %s, but your AWS settings name %s: its stacks need a new lab with "
               "--region %s\n",
               up->options.region, profile.region, profile.region);
    aws_profile_fini(&profile);
}

static void print_result(const struct up *up, double seconds)
{
    const struct layout_options *o = &up->options;
    unsigned plain = o->workers - o->fargate_workers;
    char fargate[48] = "";

    if (o->fargate_workers > 0)
        snprintf(fargate, sizeof fargate, " and %u for Fargate", o->fargate_workers);
    printf("The lab is up: %u manager%s, %u zone%s, %u worker%s%s, in %.1f s%s.\n\n"
           "  endpoint  http://%s:%u\n"
           "  console   http://%s:%u/console\n"
           "  files     %s\n",
           o->managers, o->managers == 1 ? "" : "s", o->zones, o->zones == 1 ? "" : "s", plain,
           plain == 1 ? "" : "s", fargate, seconds, up->resumes ? ", with its previous state" : "",
           o->api_host, o->api_port, o->api_host, o->api_port, up->dir);
    print_tasks(up);
    print_network(up);
    print_traffic(o, up->why_no_relay);
    if (o->aws_speed)
        printf("  world     like AWS, at speed %u (docs/reference/like-aws.md)\n", o->aws_speed);
    if (o->moto)
        printf("  services  those that Cais lacks go to moto, and are not emulated\n");
    print_other_region(up);
    advice_print(stdout,
                 "\n"
                 "Any key works, because the lab does not check signatures:\n\n"
                 "  export AWS_ACCESS_KEY_ID=cais AWS_SECRET_ACCESS_KEY=cais\n"
                 "  export AWS_DEFAULT_REGION=%s\n"
                 "  aws --endpoint-url http://%s:%u ecs list-clusters\n\n"
                 "`cais lab env` prints the settings for Terraform and the SDKs.\n",
                 o->region, o->api_host, o->api_port);
    print_next_step(up);
}

static void print_json(const struct up *up, double seconds)
{
    const struct layout_options *o = &up->options;
    scope(text_free) char *endpoint = mem_format("http://%s:%u", o->api_host, o->api_port);

    reply_print_and_free(
        json_pack("{s:s, s:o, s:s, s:i, s:i, s:i, s:s, s:o, s:o, s:b, s:f}", "endpoint", endpoint,
                  "dir", reply_string(up->dir), "region", o->region, "managers", (int)o->managers,
                  "zones", (int)o->zones, "workers", (int)o->workers, "runtime", o->runtime,
                  "noContainers", reply_string(up->missing), "unfiltered",
                  reply_string(up->unfiltered), "resumed", up->resumes, "seconds", seconds));
}

/* Print how other commands can find this lab, if it is not in the default directory. */
static void print_dir_hint(const struct up *up)
{
    char *known = task_files_lab_dir();

    if (!known || strcmp(known, up->dir) != 0)
        printf("\nOther commands find this lab by its directory:\n\n  export CAIS_LAB_DIR=%s\n",
               up->dir);
    free(known);
}

static double now_s(void)
{
    return (double)clock_read_ns(CLOCK_MONOTONIC) / 1e9;
}

static int bring_up(struct up *up)
{
    double began = now_s();
    int code;

    ready_block_signals();
    code = prepare(up);
    if (code == EXIT_DONE)
        code = start_daemon(up);
    if (code == EXIT_DONE)
        code = wait_ready(up);
    if (code != EXIT_DONE)
        undo(up);
    else if (up->json)
        print_json(up, now_s() - began);
    else if (!up->is_quiet) {
        print_result(up, now_s() - began);
        print_dir_hint(up);
    }
    return code;
}

static int check_and_bring_up(struct up *up)
{
    char *problem = layout_problem(&up->options);
    int code;

    if (problem) {
        cli_failed(up->program, "%s", problem);
        free(problem);
        return EXIT_USAGE;
    }
    code = check_dir(up);
    if (code == EXIT_DONE)
        code = check_user(up);
    if (code == EXIT_DONE)
        code = check_traffic(up);
    if (code != EXIT_DONE)
        return code;
    choose_relay(up);
    up->layout = layout_new(&up->options);
    code = check_addresses(up);
    if (code == EXIT_DONE) {
        choose_runtime(up);
        code = bring_up(up);
    }
    free(up->why_no_relay);
    free(up->missing);
    free(up->unfiltered);
    layout_free(up->layout);
    return code;
}

int up_main(int argc, char **argv)
{
    const struct syntax syntax = {
        .flags = flags,
        .on_flag = mark_given,
        .doc = "Start a lab: real managers and workers on loopback addresses in separate zones, "
               "with every link between them routed through a fabric that can inject faults. "
               "Returns when a leader is elected, all managers have joined and all workers are "
               "connected. A lab that was taken down restarts with its previous state."};
    struct up up = {.program = argv[0], .lock = -1};
    int code;

    layout_options_default(&up.options);
    snprintf(up.options.runtime, sizeof up.options.runtime, "auto");
    flags_parse(&syntax, argc, argv, &up);
    read_registry_setting(&up.options);
    if (!is_given(&up, "workers") && !is_given(&up, "capacity-providers"))
        layout_add_fargate(&up.options);
    if (!is_given(&up, "spare-workers"))
        layout_add_spares(&up.options);
    up.dir = lab_dir_select(argv[0], up.requested_dir);
    if (!up.dir)
        return EXIT_FAILED;
    code = check_and_bring_up(&up);
    free(up.dir);
    return code;
}

int up_quietly(const char *program, const char *dir, const struct layout_options *options)
{
    struct up up = {.program = program,
                    .options = *options,
                    .dir = mem_string(dir),
                    .lock = -1,
                    .is_quiet = true};
    int code = check_and_bring_up(&up);

    free(up.dir);
    return code;
}
