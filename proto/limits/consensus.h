/*
 * Limits on the log and on what managers send each other.
 */
#pragma once

#define LIMIT_FRAME_BYTES    (4u << 20)  /* A frame from a peer, checked before allocation. */
#define LIMIT_APPEND_BYTES   (1u << 20)  /* Entries in one Append message. */
#define LIMIT_APPENDS_BYTES  (8u << 20)  /* Entries in flight to one peer. */
#define LIMIT_PROBE_BYTES    (64u << 10) /* Entries in flight to an unresponsive peer. */
#define LIMIT_COMMAND_BYTES  (1u << 20)  /* One log entry. */
/* One log entry with a queue's messages. */
#define LIMIT_SEND_BYTES     (LIMIT_COMMAND_BYTES + (64u << 10))
#define LIMIT_UNCOMMITTED    8192u /* Entries; beyond it proposals are refused. */
#define LIMIT_KEPT_ENTRIES   8192u /* Applied entries kept for followers that are behind. */
#define LIMIT_TRIM_ENTRIES   1000u /* Entries removed from the log in one turn. */
#define LIMIT_MANAGERS       7u
#define LIMIT_PASSED_ENTRIES 32u /* Stored records of log entries that could not be applied. */
