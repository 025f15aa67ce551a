/*
 * Check writes the place of every assertion that holds to a file, so that it can say after which
 * one a test crashed. With assertions in loops, that takes longer than the test. Here each thread
 * records a place only when it first gets there. Failed assertions are not affected.
 */
#include <stddef.h>

enum { PLACES = 509 };

void check_mark_point(const char *file, int line) __asm__("__real__mark_point");
void mark_point_once(const char *file, int line) __asm__("__wrap__mark_point");

void mark_point_once(const char *file, int line)
{
    static _Thread_local struct place {
        const char *file;
        int line;
    } seen[PLACES];
    struct place *place = &seen[((size_t)file + (size_t)line) % PLACES];

    if (place->file == file && place->line == line)
        return;
    *place = (struct place){file, line};
    check_mark_point(file, line);
}
