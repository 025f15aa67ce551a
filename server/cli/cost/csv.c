#include "server/cli/cost/csv.h"

#include <stdbool.h>
#include <string.h>

/* Spreadsheets skip whitespace before they check for a formula character. */
static bool may_be_formula(const char *text)
{
    return *text && ((unsigned char)*text <= ' ' || strchr("=+-@", *text));
}

void csv_print_text(const char *text, FILE *to)
{
    if (!text)
        return;
    fputs(may_be_formula(text) ? "\"'" : "\"", to);
    for (; *text; text++) {
        if (*text == '"')
            fputc('"', to);
        fputc(*text, to);
    }
    fputc('"', to);
}
