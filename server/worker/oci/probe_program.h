/*
 * Writes a minimal ELF program that exits with 0. It needs no other file, so a container can be
 * tested without an image.
 */
#pragma once

/* Write the program to a new file. Returns 0 or -errno. */
int probe_program_write(const char *path);
