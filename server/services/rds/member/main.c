/*
 * The program of a replicated PostgreSQL instance's member (docs/dev/rds-members.md). It is static,
 * and the first process of a container with the user's image.
 *
 *   cais-member run [--NAME=VALUE]...   obey the managers' orders, and report
 *   cais-member check                   succeed if the member is a primary or a standby
 *
 * This file turns what happens into events for step.h, and performs the actions.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/channel.h"
#include "server/services/rds/member/engine.h"
#include "server/services/rds/member/job.h"
#include "server/services/rds/member/log.h"
#include "server/services/rds/member/settings.h"
#include "server/services/rds/member/volume.h"
#include "server/system/clock.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

enum {
    TICK_MS = 500,
    PROGRESS_MS = 1000,
    NUMBERS_MS = 10000,
    FENCE_SHUTDOWN_MS = 5000,
    LAST_SHUTDOWN_MS = 50000,
};

struct program {
    struct setup setup;
    struct member member;
    struct engine engine;
    struct job job;
    char version[CHANNEL_VERSION_SIZE];
    char order[CHANNEL_LINE_BYTES + 2]; /* The channel's line. */
    char *facts;                        /* The last report, without its numbers. */
    uint64_t reported_ms, probed_ms;
};

static volatile sig_atomic_t is_stopping;
static int wake_fd; /* The channel's FIFO. Signals write to it too. */

/* ---- actions */

static struct member_log measure(struct program *p)
{
    const struct member_log log = log_measure(&p->setup);

    if (log.timeline != 0 && log_has_timelines_above(&p->setup, log.timeline)) {
        engine_stop(&p->engine, 0);
        log_drop_timelines_above(&p->setup, log.timeline);
    }
    volume_discard(&p->setup, p->setup.staged);
    job_empty_trash(&p->setup);
    return log;
}

static void start_receiver(struct program *p)
{
    scope(text_free) char *history = job_inspected_history(&p->setup);

    engine_start_receiver(&p->engine, history);
}

static void perform(struct program *p, enum member_action action, struct member_log *out_log)
{
    switch (action) {
    case MEMBER_STORE_ORDER:
        volume_store(p->setup.kept, "order", p->order);
        note("order %s", p->order);
        break;
    case MEMBER_DRAIN_RECEIVER:
        engine_drain_receiver(&p->engine);
        break;
    case MEMBER_STOP_JOB:
        job_stop(&p->job);
        break;
    case MEMBER_KILL_ENGINE:
        engine_stop(&p->engine, 0);
        break;
    case MEMBER_STOP_ENGINE:
        engine_stop(&p->engine, FENCE_SHUTDOWN_MS);
        break;
    case MEMBER_STOP_RECEIVER:
        engine_stop_receiver(&p->engine);
        break;
    case MEMBER_END_REPAIR:
        volume_set_repair(&p->setup, MEMBER_IS_WHOLE);
        break;
    case MEMBER_MEASURE:
        *out_log = measure(p);
        break;
    case MEMBER_START_PRIMARY:
        engine_start_primary(&p->engine);
        break;
    case MEMBER_START_RECEIVER:
        start_receiver(p);
        break;
    case MEMBER_START_STANDBY:
        engine_start_standby(&p->engine);
        break;
    case MEMBER_START_JOB:
        job_start(&p->job);
        break;
    case MEMBER_FAIL:
        die("%s", p->member.failure);
    }
}

static void handle(struct program *p, struct member_event event)
{
    unsigned actions;

    do {
        event.now_ms = clock_steady_ms();
        actions = member_step(&p->member, &event);
        event.kind = MEMBER_MEASURED;
        for (unsigned action = 1; action <= actions; action <<= 1)
            if (actions & action)
                perform(p, (enum member_action)action, &event.log);
    } while (actions & MEMBER_MEASURE);
}

/* ---- events */

static void read_line(const char *channel, const char *name, char out[CHANNEL_LINE_BYTES + 2])
{
    scope(text_free) char *path = mem_format("%s/%s", channel, name);

    file_read_text(path, out, CHANNEL_LINE_BYTES + 2);
    out[strcspn(out, "\n")] = '\0';
}

static void check_order(struct program *p)
{
    struct member_event event = {.kind = MEMBER_ORDERED};

    read_line(p->setup.channel, "order", p->order);
    if (db_order_parse(p->order, &event.order))
        handle(p, event);
}

static void check_engine(struct program *p)
{
    struct member_event event = {.kind = MEMBER_ADVANCED};
    const uint64_t now_ms = clock_steady_ms();

    if (engine_has_exited(&p->engine))
        handle(p, (struct member_event){.kind = MEMBER_ENGINE_EXITED});
    if (now_ms < p->probed_ms + PROGRESS_MS || now_ms < p->member.seen_ms + PROGRESS_MS)
        return;
    p->probed_ms = now_ms;
    if (engine_has_advanced(&p->engine, &event.progress))
        handle(p, event);
}

static void on_signal(int signal)
{
    is_stopping |= signal != SIGCHLD;
    (void)!write(wake_fd, "\n", 1);
}

/* A server inherits that SIGHUP is ignored, and so survives a reload while it starts. */
static void open_events(const struct setup *setup)
{
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    scope(text_free) char *path = mem_format("%s/wake", setup->channel);

    wake_fd = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    require(wake_fd, "open", path);
    signal(SIGHUP, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGCHLD, &action, NULL);
}

static void await_events(const struct program *p)
{
    struct pollfd fds[] = {{.fd = wake_fd, .events = POLLIN},
                           {.fd = p->job.pid != 0 ? p->job.fd : -1, .events = POLLIN}};
    char lines[256];

    poll(fds, sizeof fds / sizeof *fds, TICK_MS);
    (void)!read(wake_fd, lines, sizeof lines);
}

/* ---- reports */

static char *facts_of(const struct db_report *report)
{
    struct db_report facts = {.state = report->state, .term = report->term};

    facts.timeline = report->timeline;
    memcpy(facts.id, report->id, sizeof facts.id);
    memcpy(facts.problem, report->problem, sizeof facts.problem);
    memcpy(facts.acknowledges, report->acknowledges, sizeof facts.acknowledges);
    return db_report_format(&facts);
}

/* The managers store each report, so one that differs only in its numbers waits. */
static void send_report(struct program *p, struct db_report report)
{
    const uint64_t now_ms = clock_steady_ms();
    scope(text_free) char *facts = facts_of(&report), *line = NULL, *path = NULL;
    const bool is_news = !text_equals(p->facts, facts);

    if (!is_news && now_ms < p->reported_ms + NUMBERS_MS)
        return;
    if (is_news)
        note("%s", facts);
    if (report.advanced_ms != 0)
        report.advanced_ms += clock_wall_ms() - now_ms;
    report.disk_percent = volume_usage(&p->setup).percent;
    memcpy(report.program, p->version, sizeof p->version);
    line = db_report_format(&report);
    path = mem_format("%s/report", p->setup.channel);
    require(file_replace(path, text_bytes(line), 0644, FILE_NO_SYNC), "write", path);
    free(p->facts);
    p->facts = steal(facts);
    p->reported_ms = now_ms;
}

/* ---- the commands */

static void read_own_version(char out[CHANNEL_VERSION_SIZE])
{
    scope(buffer_fini) struct buffer program = {0};

    require(file_read(SPAWN_SELF, SIZE_MAX, &program), "read", SPAWN_SELF);
    channel_program_version(buffer_bytes(&program), out);
}

static void start(struct program *p, char *const *options)
{
    read_own_version(p->version);
    setup_load(options, &p->setup);
    settings_check_options(&p->setup);
    p->member = (struct member){.number = p->setup.number, .may_create = p->setup.is_new};
    p->engine = (struct engine){.setup = &p->setup, .member = &p->member};
    p->job = (struct job){.setup = &p->setup, .member = &p->member};
    volume_load(&p->setup, &p->member);
    open_events(&p->setup);
    handle(p, (struct member_event){.kind = MEMBER_STARTED});
}

static void stop(struct program *p)
{
    if (p->member.has_order) {
        struct db_report report = member_report(&p->member);

        report.state = DB_MEMBER_STARTING;
        snprintf(report.problem, sizeof report.problem, "stopping");
        send_report(p, report);
    }
    job_stop(&p->job);
    engine_stop(&p->engine, LAST_SHUTDOWN_MS);
}

static int run(char *const *options)
{
    static struct program program;
    struct program *p = &program;

    for (start(p, options); !is_stopping; await_events(p)) {
        check_order(p);
        check_engine(p);
        for (struct member_event event; job_receive(&p->job, &event);)
            handle(p, event);
        handle(p, (struct member_event){.kind = MEMBER_TICK});
        if (p->member.has_order)
            send_report(p, member_report(&p->member));
    }
    stop(p);
    return 0;
}

static int check(void)
{
    scope(text_free) char *channel = setup_path(CHANNEL_DIR);
    char line[CHANNEL_LINE_BYTES + 2];

    read_line(channel, "report", line);
    return db_report_parse(line).state >= DB_MEMBER_STANDBY ? 0 : 1;
}

int main(int argc, char **argv)
{
    if (argc >= 2 && text_equals(argv[1], "run"))
        return run(argv + 2);
    if (argc == 2 && text_equals(argv[1], "check"))
        return check();
    die("usage: cais-member run [--NAME=VALUE]... | check");
}
