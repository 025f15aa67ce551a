/*
 * Log entries that crash managers (docs/dev/consensus.md, Fatal entries).
 *
 * A manager that crashed while applying an entry stops before that entry after its restart. It
 * votes and stores entries as usual, and waits for one of these:
 * - The leader has applied the entry, so the problem was local. The manager retries once;
 *   if it crashes there again, it fetches the leader's tables instead (snapshot_fetch.h).
 * - A PassOver for the entry is committed. Every manager then applies the entry as a refusal.
 *
 * A leader that is itself waiting proposes the PassOver once a majority of the voters has crashed
 * there. It transfers leadership to a voter that has applied the entry, and gives silent voters
 * some time to report that.
 *
 * A manager that was away meanwhile may have applied the entry after all. At the PassOver it
 * notices that its tables differ from the others', rolls back that turn, and fetches the leader's
 * tables.
 */
#include <errno.h>

#include "proto/codec/outline.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_internal.h"
#include "server/system/log.h"

enum {
    CRASHES_MAX = 2,         /* Crashes at one entry before this manager stops trying it. */
    REPORT_WAIT_MS = 5000,   /* How long a new leader waits for a report from every voter. */
    RECHECK_MS = 50,         /* Interval between checks while the entry is held back. */
    PASS_OVER_MAX_BYTES = 64 /* A PassOver is shorter, so longer commands are not unpacked. */
};

/* ---- other managers' progress */

static struct progress *slot_of(struct core *core, uint64_t id, uint64_t term)
{
    struct progress *free_slot = NULL;

    for (size_t i = 0; i < LIMIT_MANAGERS; i++) {
        struct progress *progress = &core->fatal.progress[i];

        if (progress->id == id)
            return progress;
        if (!free_slot && progress->term != term)
            free_slot = progress;
    }
    return free_slot;
}

void core_note_progress(struct core *core, const Peer__PeerFrame *frame)
{
    struct progress report = {.id = frame->from};
    struct progress *slot;

    if (frame->body_case == PEER__PEER_FRAME__BODY_APPEND) {
        report.term = frame->append->term;
        report.applied = frame->append->applied;
    } else if (frame->body_case == PEER__PEER_FRAME__BODY_APPEND_RESULT) {
        report.term = frame->append_result->term;
        report.applied = frame->append_result->applied;
        report.fatal.index = frame->append_result->fatal_index;
        report.fatal.term = frame->append_result->fatal_term;
    }
    if (report.term == 0 || report.term != raft_node_term(core->turn.raft))
        return;
    slot = slot_of(core, report.id, report.term);
    if (slot)
        *slot = report;
}

/* The member's last report in the current term, or NULL. */
static const struct progress *progress_of(const struct core *core, uint64_t id)
{
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        if (core->fatal.progress[i].id == id &&
            core->fatal.progress[i].term == raft_node_term(core->turn.raft))
            return &core->fatal.progress[i];
    return NULL;
}

/* ---- the entry */

#define ENTRY "index=%llu term=%llu command=%s deaths=%u"

static int log_verdict(struct core *core, bool passed)
{
    const struct fatal_entry *fatal = &core->fatal.entry;
    struct log_entry entry;
    struct outline outline;
    int r = raft_node_command(core->turn.raft, fatal->index, &entry);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    outline_read(entry.data, &outline);
    if (passed)
        log_error("entry.passed_over " ENTRY, (unsigned long long)fatal->index,
                  (unsigned long long)fatal->term, outline_name(outline.body), fatal->crashes);
    else
        log_warning("entry.retried " ENTRY, (unsigned long long)fatal->index,
                    (unsigned long long)fatal->term, outline_name(outline.body), fatal->crashes);
    return 0;
}

void core_fatal_load(struct core *core)
{
    if (core->fatal.entry.index <= raft_node_applied_index(core->turn.raft))
        core->fatal.entry = (struct fatal_entry){0};
    core->fatal.verdict = FATAL_WAITS;
    core->fatal.searched = core->fatal.entry.index;
    raft_node_stop_before(core->turn.raft, core->fatal.entry.index);
}

/* Only one entry is remembered. If the next one also crashes this manager, it must not apply this
 * one again. */
bool core_fatal_applied(struct core *core, uint64_t index)
{
    if (index != core->fatal.entry.index)
        return false;
    core->fatal.entry = (struct fatal_entry){0};
    core->commit_wanted = core->behind = true;
    return true;
}

int core_fatal_differs(struct core *core, uint64_t index)
{
    log_error("entry.differs index=%llu help=\"this manager applied an entry that the others "
              "skipped, so it fetches their state\"",
              (unsigned long long)index);
    core->fatal.entry = (struct fatal_entry){.index = index, .crashes = CRASHES_MAX};
    return err_new(-ESTALE);
}

bool core_is_fatal(const struct core *core, uint64_t index)
{
    return index == core->fatal.entry.index && core->fatal.verdict == FATAL_PASSED;
}

static int resume(struct core *core, bool passed)
{
    core->fatal.verdict = passed ? FATAL_PASSED : FATAL_RETRIED;
    raft_node_stop_before(core->turn.raft, 0);
    return err_up(log_verdict(core, passed));
}

/* ---- the agreement */

static bool passes_over(const struct fatal_entry *fatal, struct bytes bytes)
{
    Command__Command *command = bytes.len <= PASS_OVER_MAX_BYTES
                                    ? command__command__unpack(NULL, bytes.len, bytes.base)
                                    : NULL;
    bool matches = command && command->body_case == COMMAND__COMMAND__BODY_PASS_OVER &&
                   command->pass_over->index == fatal->index &&
                   command->pass_over->term == fatal->term;

    if (command)
        command__command__free_unpacked(command, NULL);
    return matches;
}

/* Find out whether a PassOver is among the committed entries after the fatal one. */
static int find_agreement(struct core *core, bool *out)
{
    uint64_t committed = raft_node_commit_index(core->turn.raft);
    struct log_entry entry;

    *out = false;
    while (!*out && core->fatal.searched < committed) {
        int r = raft_node_command(core->turn.raft, core->fatal.searched + 1, &entry);

        if (r < 0)
            return err_up(r);
        core->fatal.searched++;
        *out = r == 0 && passes_over(&core->fatal.entry, entry.data);
    }
    return 0;
}

/* ---- the leader's part */

struct votes {
    size_t voters, crashed, silent;
    uint64_t applied_by; /* A voter that has applied the entry; 0 if none has reported that. */
};

static void count_vote(const struct core *core, uint64_t id, struct votes *votes)
{
    const struct fatal_entry *entry = &core->fatal.entry;
    const struct progress *progress = progress_of(core, id);

    votes->voters++;
    if (id == core->config.id ||
        (progress && progress->fatal.index == entry->index && progress->fatal.term == entry->term))
        votes->crashed++;
    else if (!progress)
        votes->silent++;
    else if (progress->applied >= entry->index)
        votes->applied_by = id;
}

static struct votes count_votes(const struct core *core)
{
    struct votes votes = {0};
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);

    for (size_t i = 0; i < count; i++)
        if (members[i].role == MEMBER_VOTER)
            count_vote(core, members[i].id, &votes);
    return votes;
}

static void on_proposed(void *context, struct proposal *proposal,
                        const Command__CommandResult *result)
{
    (void)context, (void)proposal, (void)result;
}

static void propose_pass_over(struct core *core)
{
    Command__Command *command = command_new(core);

    command->body_case = COMMAND__COMMAND__BODY_PASS_OVER;
    command->pass_over = mem_new(Command__PassOver);
    command__pass_over__init(command->pass_over);
    command->pass_over->index = core->fatal.entry.index;
    command->pass_over->term = core->fatal.entry.term;
    propose(core, command, on_proposed, core);
    core->fatal.is_proposed = true;
}

static int lead_agreement(struct core *core)
{
    uint64_t term = raft_node_term(core->turn.raft);
    struct votes votes = count_votes(core);

    if (core->fatal.led_term != term) {
        core->fatal.led_term = term;
        core->fatal.led_ms = core->turn.now_ms;
        core->fatal.is_proposed = false;
    }
    if (core->fatal.is_proposed || raft_node_transferring(core->turn.raft))
        return 0;
    if (votes.applied_by != 0) {
        int r = raft_node_transfer(core->turn.raft, votes.applied_by);

        return r < 0 ? err_up(r) : 0;
    }
    if (votes.silent > 0 && core->turn.now_ms < core->fatal.led_ms + REPORT_WAIT_MS)
        return 0;
    if (2 * votes.crashed > votes.voters && core->fatal.entry.term != 0)
        propose_pass_over(core);
    return 0;
}

/* ---- the turn */

bool core_fatal_wants_state(const struct core *core, uint64_t *out_leader, uint64_t *out_index)
{
    const struct fatal_entry *entry = &core->fatal.entry;
    const struct progress *leader = progress_of(core, raft_node_leader(core->turn.raft));

    if (entry->index == 0 || core->fatal.verdict != FATAL_WAITS || entry->crashes < CRASHES_MAX ||
        !leader || leader->applied < entry->index)
        return false;
    *out_leader = leader->id;
    *out_index = entry->index;
    return true;
}

static bool may_try_again(const struct core *core)
{
    const struct progress *leader = progress_of(core, raft_node_leader(core->turn.raft));

    return leader && leader->applied >= core->fatal.entry.index &&
           core->fatal.entry.crashes < CRASHES_MAX;
}

int core_fatal_turn(struct core *core)
{
    bool is_agreed;
    int r;

    if (core->fatal.entry.index == 0 || core->fatal.verdict != FATAL_WAITS ||
        raft_node_commit_index(core->turn.raft) < core->fatal.entry.index)
        return 0;
    r = find_agreement(core, &is_agreed);
    if (r < 0)
        return err_up(r);
    if (is_agreed)
        return err_up(resume(core, true));
    if (raft_node_leads(core->turn.raft))
        return err_up(lead_agreement(core));
    if (may_try_again(core))
        return err_up(resume(core, false));
    return 0;
}

uint64_t core_fatal_deadline(const struct core *core)
{
    bool waits = core->fatal.entry.index != 0 && core->fatal.verdict == FATAL_WAITS;

    return waits ? core->turn.now_ms + RECHECK_MS : UINT64_MAX;
}
