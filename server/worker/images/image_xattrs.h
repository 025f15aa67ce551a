/*
 * Marks on the directories of a layer that was unpacked on its own, stored in a file next to the
 * layer.
 *
 * The process that unpacks a layer is confined and cannot set overlayfs's extended attributes,
 * which require full root privileges. So it writes marks to this file, and its parent sets the
 * attributes. The worst that a hostile layer can do with them is to hide files of lower layers,
 * which any layer may do.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

enum image_mark {
    IMAGE_MARK_OPAQUE = 'o',    /* The directory hides its counterpart's content in lower layers. */
    IMAGE_MARK_WHITEOUTS = 'w', /* The directory contains whiteouts. */
    IMAGE_MARK_IMPLIED = 'i',   /* The directory has no entry of its own (image_paths.h). */
};

/* Add a mark. path is relative to the layer's root, and need not exist yet. */
void image_marks_add(FILE *marks, enum image_mark mark, const char *path);

/* Set overlayfs's attributes. `root` is the layer's directory. */
int image_marks_apply(FILE *marks, const char *root);

/* Return whether the layer depends on a lower one, because an implied directory has a mode or owner
 * there other than the default (0755, root). `below` lists the roots of the lower layers, lowest
 * first. */
bool image_marks_need_lower(FILE *marks, char *const *below, size_t count);
