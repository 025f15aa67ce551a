/*
 * The channel between the managers and the members of a service (docs/dev/channel.md): one line of
 * text in each direction.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

#define CHANNEL_ATTRIBUTE "cais.channel"     /* Of workers that provide it. */
#define CHANNEL_DIR       "/run/cais/member" /* In the member's containers. */

enum { CHANNEL_LINE_BYTES = 512 };

/* Return whether this may be an order or a report: printable ASCII, without a newline. */
static inline bool channel_line_is_valid(struct bytes line)
{
    const char *text = line.base;

    for (size_t i = 0; i < line.len; i++)
        if (text[i] < ' ' || text[i] > '~')
            return false;
    return line.len <= CHANNEL_LINE_BYTES;
}
