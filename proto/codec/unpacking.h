/*
 * The allocator for unpacking messages. Running out of memory aborts the process, so NULL from
 * ..._unpack() always means malformed bytes (decision 0001). If one manager treated a valid command
 * as corrupt while the others applied it, their states would diverge.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

/* For ..._unpack(); ..._free_unpacked() accepts it, or NULL. */
extern ProtobufCAllocator unpacking;
