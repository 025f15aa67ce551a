/*
 * Prints RFC 4180 CSV that is also safe to open in a spreadsheet.
 */
#pragma once

#include <stdio.h>

/* Print a string as one quoted field; NULL is an empty field. A string that a spreadsheet would
 * treat as a formula is prefixed with an apostrophe. */
void csv_print_text(const char *text, FILE *to);

#define CSV_LINE_END "\r\n"
