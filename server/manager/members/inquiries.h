/*
 * Asks all managers for what each keeps by itself, and not in the tables: its part of the audit
 * trail, say. Or tells all of them what each should keep. Mostly the request is that of an
 * operation that OPERATION_ASKS or OPERATION_TELLS (server/api/operation.h); this manager answers
 * as the others do.
 *
 * A manager that is not connected, whose program is too old to be asked, or that needs longer than
 * INQUIRY_MS, is named all the same, as one that has not answered. What is told is done as soon as
 * a majority keeps it, and the others may still get it. INQUIRIES_AT_ONCE are asked at a time, and
 * others wait in a fair queue, which sheds clients' inquiries if they wait too long or too many do.
 *
 * Belongs to the core's loop. Answers are made on libuv's threads.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/bytes.h"
#include "proto/base/fair_queue.h"
#include "proto/base/list.h"
#include "proto/limits/consensus.h"
#include "proto/peer.pb-c.h"
#include "server/manager/members/member.h"
#include "server/manager/members/question.h"

struct inquiries;

enum {
    INQUIRY_MS = 5000,
    INQUIRIES_AT_ONCE = 4,
    INQUIRY_WAIT_MS = 30000,
    INQUIRIES_WAITING_BYTES = 64 << 20,
    FINDING_BYTES = 2 << 20, /* The longest answer. */
};

struct inquiry_part {
    uint64_t manager;
    char name[LIMIT_NAME_CHARS + 1];
    bool has_answered;
    bool is_awaited;        /* The inquiries' own. */
    struct buffer response; /* Packed. */
};

struct inquiry {
    struct question question;              /* What it points to is borrowed until done. */
    bool tells;                            /* All should keep it, and a majority is enough. */
    void (*done)(struct inquiry *inquiry); /* On the loop's thread, once. */
    uint64_t caller;                       /* As in fair_item. */

    /* For done(), and then inquiry_fini(). */
    struct inquiry_part parts[LIMIT_MANAGERS]; /* One for each manager. */
    size_t part_count;
    bool was_shed; /* Nobody was asked. */

    struct list link; /* This and the rest are the inquiries' own. */
    struct fair_item share;
    uint64_t number;
    uint64_t until_ms;
};

void inquiry_fini(struct inquiry *inquiry);

struct inquiries_config {
    uint64_t self;           /* This manager's id. */
    answer_question *answer; /* For this manager; the context is what is below. */
    void (*send)(void *context, uint64_t to, struct bytes peer_frame); /* Borrows. */
    void *context;
};

/* Gives. */
struct inquiries *inquiries_open(uv_loop_t *loop, const struct inquiries_config *config);

/* Takes inquiries, once no thread asks any more. What is still asked is done with what there is.
 * The loop has to run until it is freed. NULL is fine. */
void inquiries_close(struct inquiries *inquiries);

/* Ask. From any thread. Borrows the inquiry until it is done. False: this manager is stopping, or
 * too many wait. */
bool inquiries_ask(struct inquiries *inquiries, struct inquiry *inquiry);

/* Who is asked: all these, this manager among them. Copies. */
void inquiries_set(struct inquiries *inquiries, const struct member *members, size_t count);

/* As peers_config has them. */
void inquiries_greeted(struct inquiries *inquiries, uint64_t peer, const Peer__Hello *hello);
void inquiries_lost(struct inquiries *inquiries, uint64_t peer);

/* Takes an Inquiry or a Finding. False: the frame is another. Borrows. */
bool inquiries_receive(struct inquiries *inquiries, const Peer__PeerFrame *frame);
