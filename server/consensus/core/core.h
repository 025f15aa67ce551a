/*
 * The core of a manager: one thread, one write transaction at a time, and one sync per turn.
 *
 * Frames from peers, API calls, worker calls and timers become events for Raft. Committed entries
 * are applied to the tables in the same transaction. Frames and responses leave only once the
 * turn's writes are durable. The core uses no socket and no clock: the time is passed to each turn,
 * so the same code runs in a manager's loop and with a simulated clock, network and disk.
 *
 * The core survives a full disk or map (docs/dev/decisions/0014). Any other -errno from core_turn()
 * means that memory is ahead of the disk: log it and exit; reopening the directory recovers.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/level/level.h"
#include "proto/peer.pb-c.h"
#include "server/consensus/core/call.h"
#include "server/consensus/core/core_work.h"
#include "server/consensus/members/member.h"
#include "server/manager/detection/machine_probe.h"
#include "server/manager/dispatch/rpc.h"
#include "storage/env/env.h"

struct change;
struct secrets_read;
struct turn;

struct core;

enum { CORE_COMMIT_DELAY_MS = 20 }; /* The commit_delay_ms that managers use. */

/* A log entry that crashed a manager while it was being applied. Index 0 means none. */
struct fatal_entry {
    uint64_t index, term;
    unsigned crashes; /* Number of consecutive crashes. */
};

struct core_config {
    uint64_t id;
    const struct member *first; /* Members of Raft's first configuration. */
    size_t first_count;         /* `first` is borrowed until core_free(). */
    const char *cluster;        /* Borrowed permanently. */
    /* This manager's own member record, to be stored; NULL if it is already stored. */
    const char *record;
    const char *region; /* Used in ARNs. Borrowed permanently. The first leader stores it once. */
    const char *account;
    unsigned aws_speed; /* As in state.Settings. */
    /* The registry host for images, as operators name it, or NULL. Borrowed permanently. */
    const char *registry;
    bool has_store;  /* There is an object store (s3/manager/s3.h) that workers fetch files from. */
    struct env *env; /* Borrowed until core_free. */
    bool map_grows;  /* Grow the map of `env` before it is full. */
    /* Disk space reserved for votes and reports, or 0. With less free space, users' writes are
     * refused. */
    uint64_t reserve_bytes;
    uint64_t headroom_bytes; /* For env_keep_headroom(), or 0. It counts as free space. */
    /* Size for a new journal. With 0 there is no journal, and every turn that writes commits. */
    size_t journal_bytes;
    /* Directory next to that of `env`, for a snapshot fetched from another manager. Borrowed
     * permanently. If NULL, snapshots are never fetched. */
    const char *incoming;
    uint64_t keep_entries; /* As in raft_node_config. */
    /* How long changes to deferred tables may wait for their commit (visibility.h), plus up to 100
     * ms under load. 0 disables the delay. */
    unsigned commit_delay_ms;
    unsigned retention_ms; /* Of stopped tasks and client tokens, for tests. 0 means as in ECS. */
    unsigned election_ms, election_min_ms, election_max_ms; /* As in raft_node_config. */
    unsigned raft_heartbeat_ms;
    uint32_t dns_port;            /* As in manager_options. */
    unsigned worker_heartbeat_ms; /* Maximum time that a worker's Pull waits for updates. */
    unsigned worker_lost_ms; /* A worker's tasks are replaced after it has been silent this long. */
    /* Bounds within which evidence shortens or extends that time. If 0, it is fixed. */
    unsigned worker_lost_min_ms, worker_lost_max_ms;
    /* A task without health checks is healthy once it has been RUNNING this long. */
    unsigned worker_grace_ms; /* As in command.LoseWorkers. */
    unsigned healthy_after_ms;
    unsigned manager_lost_ms;    /* A standby replaces a voter that has been silent this long. */
    unsigned worker_flapping_ms; /* As in command.LoseWorkers. With 0, no worker is flapping. */
    unsigned reservations_ms; /* Interval between counts of what pools need; 0 means 15 seconds. */
    unsigned voters;          /* Desired number of voters; with 0, members keep their roles. */
    uint64_t seed;
    struct levels levels;   /* The levels that this program supports. */
    uint32_t highest_level; /* The highest level that this manager lets the cluster rise to. */

    /* The entry that crashed this manager's last process, if any. It is not applied again until the
     * managers have agreed on it (docs/dev/consensus.md, Fatal entries). */
    struct fatal_entry fatal;
    bool has_crashed; /* A request crashed it recently, and perhaps the other managers too. */
    /* Called before an entry is applied, and with index 0 afterwards, so that the next process can
     * tell where this one crashed. A negative result ends the turn. May be NULL. */
    int (*applying)(void *context, uint64_t index, uint64_t term);

    /* Ids (0 for none) and secret digests of the join tokens that a new cluster's first leader
     * creates for managers and workers. token_made is called once both are usable. */
    uint32_t token_id, worker_token_id;
    uint8_t token_digest[32], worker_token_digest[32];
    void (*token_made)(void *context);

    /* The cluster's certificate authority as PEM, or empty. The first leader stores it with the
     * settings, so that any leader can sign. Borrowed permanently. */
    struct bytes authority, authority_key;
    /* Lifetime of the certificates that it signs; 0 means AUTHORITY_LIFE_S. */
    int64_t certificate_life_s;

    /* Send a frame to a peer; everything that it promises is already durable. Borrows the bytes. */
    void (*send)(void *context, uint64_t to, struct bytes frame);
    /* Flush the frames sent so far, if possible, because a slow commit follows. */
    void (*push)(void *context);
    /* Called with the current members, committed or not (Raft 4.1): on opening, unless there are
     * none yet, and after the commit of each turn that changed them. Borrows `members`. May be
     * NULL. */
    void (*members_changed)(void *context, const struct member *members, size_t count);
    /* Called on a ready leader for each change that apply has made. A negative result ends the
     * turn. May be NULL. */
    int (*changed)(void *context, const struct turn *turn, const struct change *change);
    /* Delivers the response to core_join(), a packed PeerFrame, for the joining manager. Borrows
     * `frame`. */
    void (*answer)(void *context, uint64_t guest, struct bytes frame);
    /* Delivers the response to core_certify(): a certificate (PEM), or the reason why there is
     * none. Borrows both. */
    void (*certified)(void *context, const char *problem, struct bytes certificate);
    /* Probe a worker's machine, and call core_probe_answered() later if it answers. Returns whether
     * the probe was sent. Borrows its arguments. May be NULL. */
    bool (*probe)(void *context, const char *address, const struct machine_probe *probe);
    /* Called for the secrets that a worker is about to be sent. Borrows `read`. May be NULL. */
    void (*secrets_read)(void *context, const struct secrets_read *read);
    /* Requests a turn. Called from any thread. */
    void (*wake)(void *context);
    /* Called on the core's thread to run `work` on another thread, followed by a turn. If NULL, the
     * core runs it within the turn. No work may be running at core_free(). */
    void (*work)(void *context, struct core_work *work);
    void *context;
};

/* Load the state and take part in Raft. `now_ms` is monotonic; `wall_ms` is since the epoch. A core
 * whose disk is full also opens, and continues once there is space. The caller frees *out. */
int core_open(const struct core_config *config, uint64_t now_ms, uint64_t wall_ms,
              struct core **out);

/* Change registry, has_store, worker_grace_ms, healthy_after_ms, manager_lost_ms and voters to
 * those of `config`. Call between turns. */
void core_reconfigure(struct core *core, const struct core_config *config);

/* Finish every call and refuse new ones. No turn may follow. */
void core_stop(struct core *core);
void core_free(struct core *core);

/* Run a turn, handling everything that is due or has arrived. On -errno the process must exit (see
 * above). */
int core_turn(struct core *core, uint64_t now_ms, uint64_t wall_ms);

/* Report that the turn ended at `now_ms`. Input that arrived during the turn is still unread, so
 * that time must not count as silence of the leader. */
void core_poll_done(struct core *core, uint64_t now_ms);

/* Return when core_turn() is next due if nothing arrives, on the clock of `now_ms`. */
uint64_t core_deadline(const struct core *core);

/* Deliver a frame, of which the core takes ownership, or report that the connection to a peer
 * broke. These and the following functions run on the core's thread, between turns. */
void core_receive(struct core *core, Peer__PeerFrame *frame);
void core_peer_lost(struct core *core, uint64_t peer);

/* Report a machine's answer to config.probe. Return whether that makes a turn due. */
bool core_probe_answered(struct core *core, const struct machine_probe *probe, uint64_t now_ms);

/* Report that a peer has connected and sent `hello`, or has disconnected if it is NULL. Borrows
 * `hello`. */
void core_peer_hello(struct core *core, uint64_t peer, const Peer__Hello *hello);

/* Handle a request to join as a manager. Takes ownership of `frame`, a Join. The reply goes to
 * config.answer. */
void core_join(struct core *core, uint64_t guest, Peer__PeerFrame *frame);

/* Set the expiry of this manager's certificate, in seconds since the epoch. It is reported to the
 * leader. */
void core_certificate(struct core *core, int64_t ends_s);

/* Request a new certificate for this manager from the leader. With `alone`, this manager signs it
 * itself; it has the authority's key if it has the cluster's state. The response goes to
 * config.certified; if none comes, retry after a while. */
struct certificate_request {
    struct bytes pem; /* PKCS #10. Copied. */
    bool alone;
    int64_t from_s;  /* With `alone`: the certificate is valid from this time at the latest. */
    int64_t until_s; /* With `alone`: the certificate is valid at least until this time. */
};
void core_certify(struct core *core, const struct certificate_request *request);

/* Return the index of a committed entry as of which this id is no member, or 0. Only a leader with
 * a committed configuration answers. Ids are never reused, so that manager was either removed, or
 * added after this leader was deposed. */
uint64_t core_removed_as_of(const struct core *core, uint64_t id);

/* Return whether this manager knows that it is a member after the entry that a Goodbye names. */
bool core_is_goodbye_outdated(const struct core *core, uint64_t index);

/* Call `each` for every member, with whether it has recently responded to this manager, which only
 * a leader knows. Thread-safe. `each` must not call the core. */
void core_each_member(struct core *core,
                      void (*each)(void *context, const struct member *member, bool answers),
                      void *context);

/* Submit a worker's call from any thread. Borrows `rpc` until its `done`. */
void core_rpc(struct core *core, struct rpc *rpc);

/* Report, from any thread, that workers connect faster than this manager can admit them. */
void core_note_rpc_backlog(struct core *core);
