/*
 * Uses overlayfs, both in the machine's initial user namespace and in others.
 *
 * Overlayfs marks directories with extended attributes. The trusted.* attributes can only be set in
 * the initial user namespace; in any other, overlayfs must be told to use user.* (Linux 5.11).
 */
#pragma once

#include "server/base/bytes.h"

/* Mount overlayfs on the directory `target`. May append to `options`. */
int overlay_mount(const char *target, unsigned long flags, struct buffer *options);

/* Mark an open directory of a layer as opaque: it hides its content in lower layers. */
int overlay_mark_opaque(int fd);

/* Mark an open directory of a layer as copied up, so that overlayfs filters whiteouts when it lists
 * the directory: without the mark they show up if no lower layer has the directory. */
int overlay_mark_copied(int fd);
