/*
 * AddressSanitizer's memmove() copies byte by byte, and LMDB calls it for each change of a page.
 * This one has the sanitizer check both ranges, and then lets the C library copy.
 */
#include <sanitizer/asan_interface.h>
#include <string.h>

void *sanitizer_memmove(void *to, const void *from, size_t len) __asm__("__interceptor_memmove");
void *libc_memmove(void *to, const void *from, size_t len, size_t room) __asm__("__memmove_chk");

void *memmove(void *to, const void *from, size_t len)
{
    if (len < 64 || __asan_region_is_poisoned(to, len) ||
        __asan_region_is_poisoned((void *)from, len))
        return sanitizer_memmove(to, from, len); /* It reports a bad range. */
    return libc_memmove(to, from, len, len);
}
