#include "server/api/elbv2/group/codes.h"

#include <string.h>

enum { CODES_CHARS = 128, CODE_DIGITS = 3 };

/* Parse one code and advance *text. Return UINT32_MAX if there is no valid code. */
static uint32_t parse_code(const char **text)
{
    uint32_t code = 0;
    size_t len = strspn(*text, "0123456789");

    if (len == 0 || len > CODE_DIGITS)
        return UINT32_MAX;
    for (size_t i = 0; i < len; i++)
        code = code * 10 + (uint32_t)((*text)[i] - '0');
    *text += len;
    return code;
}

bool codes_are_valid(const char *text, uint32_t low, uint32_t high)
{
    if (strlen(text) > CODES_CHARS)
        return false;
    for (;; text++) {
        uint32_t from = parse_code(&text), to = from;

        if (*text == '-') {
            text++;
            to = parse_code(&text);
        }
        if (from < low || to < from || to > high)
            return false;
        if (*text != ',')
            return *text == '\0';
    }
}
