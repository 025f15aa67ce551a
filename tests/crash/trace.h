/*
 * Format of a trace of what a program did to the files under one directory, in order. record.c,
 * which is preloaded into the program, writes it, and disk.c replays it.
 *
 * A trace is a file of events, each a header followed by a first name, a second name and data.
 * Files and directories are identified by inode, so written data follows a file through a rename.
 * It uses host byte order, because a trace is read on the machine that recorded it.
 */
#pragma once

#include <stdint.h>

enum trace_kind {
    TRACE_ROOT = 1, /* node is the watched directory, empty at this point. */
    TRACE_FILE,     /* File node was created in directory `other` under name. */
    TRACE_DIR,      /* The same for a directory. */
    TRACE_UNLINK,   /* name, a file or an empty directory, was removed from directory node. */
    TRACE_RENAME,   /* name in directory node becomes to_name in directory other. */
    TRACE_EXCHANGE, /* Like TRACE_RENAME, but the two names are swapped. */
    TRACE_WRITE,    /* A write of data at offset of node was started. */
    TRACE_WRITTEN,  /* That write returned, on an O_DSYNC or O_SYNC descriptor. */
    TRACE_SIZE,     /* node has `offset` bytes from now on. */
    TRACE_SYNC,     /* fsync, fdatasync or msync of node returned. */
    TRACE_MARK,     /* data is a mark left by the program itself. */
    TRACE_UNKNOWN,  /* name describes an operation that the disk model does not support. */
};

struct trace_event {
    uint32_t kind;
    uint32_t name_len;
    uint32_t to_name_len;
    uint32_t data_len;
    uint64_t node;
    uint64_t other;
    uint64_t offset;
};

/* Leave a mark. Programs find this with dlsym(), since it is absent unless record.c is loaded. */
void trace_mark(const void *data, uint32_t len);
