/*
 * The channel between the managers and the members of a service (docs/dev/channel.md): one line of
 * text in each direction.
 */
#pragma once

#include <stdbool.h>
#include <stdio.h>

#include "server/base/bytes.h"
#include "server/base/crc32c.h"

#define CHANNEL_ATTRIBUTE "cais.channel"     /* Of workers that provide it. */
#define CHANNEL_DIR       "/run/cais/member" /* In the member's containers. */

/* Workers bring a static program for members. The attribute's value is its version. */
#define CHANNEL_PROGRAM           "/run/cais/cais-member"
#define CHANNEL_PROGRAM_ATTRIBUTE "cais.member-program"

enum { CHANNEL_LINE_BYTES = 512, CHANNEL_VERSION_SIZE = 9 };

/* The version is a checksum, so a release that does not change the program restarts no member. */
static inline void channel_program_version(struct bytes program, char out[CHANNEL_VERSION_SIZE])
{
    snprintf(out, CHANNEL_VERSION_SIZE, "%08x", (unsigned)crc32c(0, program.base, program.len));
}

/* Return whether this may be an order or a report: printable ASCII, without a newline. */
static inline bool channel_line_is_valid(struct bytes line)
{
    const char *text = line.base;

    for (size_t i = 0; i < line.len; i++)
        if (text[i] < ' ' || text[i] > '~')
            return false;
    return line.len <= CHANNEL_LINE_BYTES;
}
