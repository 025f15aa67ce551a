/*
 * An awsvpc task that was placed before level 2 has no attachment. It is in the default subnet of
 * its zone, and in the default group.
 */
#pragma once

#include "proto/network.pb-c.h"

/* Return the attachment of such a task in `zone`. The caller frees it with message_free(). */
Network__Attachment *first_attachment_new(const char *zone);
