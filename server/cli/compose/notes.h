/*
 * Prints the warnings and notes of a project to standard error. Each is printed at most once.
 */
#pragma once

#include "server/cli/compose/project.h"

/* Print the new warnings as a paragraph. Those that differ only in their origin are combined. */
void notes_print_warnings(struct project *project);

/* Print all notes that are left, including warnings. */
void notes_print(struct project *project);

/* Print how many notes are not warnings, if there are any. */
void notes_print_count(const struct project *project);
