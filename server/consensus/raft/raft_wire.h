/*
 * Converts between libraft's messages and the frames that managers exchange. The caller handles the
 * entries of an Append.
 */
#pragma once

#include <raft.h>
#include <stdbool.h>

#include "proto/peer.pb-c.h"
#include "server/base/bytes.h"

/* A frame together with the message that it holds. Set it up with wire_encode() or its variants. It
 * points into itself, so it must not be moved. */
struct wire_frame {
    Peer__PeerFrame frame;
    union {
        Peer__Vote vote;
        Peer__VoteResult vote_result;
        Peer__Append append;
        Peer__AppendResult append_result;
        Peer__TimeoutNow timeout_now;
        Peer__Ping ping;
        Peer__Pong pong;
        Peer__Install install;
    };
};

/* Encode everything except the entries, an Install's configuration, and Cais's own fields. Return
 * false for a message type that is never sent. */
bool wire_encode(const struct raft_message *message, uint64_t from, struct wire_frame *out);
void wire_encode_ping(uint64_t from, uint64_t term, uint64_t seq, struct wire_frame *out);
void wire_encode_pong(uint64_t from, uint64_t term, uint64_t seq, struct wire_frame *out);

/* Return whether the frame is a libraft message. Pings, pongs and forwarded calls are Cais's
 * own. */
bool wire_is_raft(const Peer__PeerFrame *frame);

/* Decode a configuration whose servers must all be valid for member_parse(). Safe for any bytes,
 * unlike libraft's decoder, which reads past the end of truncated input. Return false if the bytes
 * are invalid; there is then nothing to close. */
bool wire_decode_configuration(struct bytes bytes, struct raft_configuration *out);

/* Decode everything except the entries and an Install's configuration. The message borrows
 * `address`. Return false if it is not a Raft message, or a field is out of range. */
bool wire_decode(const Peer__PeerFrame *frame, const char *address, struct raft_message *out);
