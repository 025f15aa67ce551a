/*
 * Makes AddressSanitizer report undefined behaviour, which the preset `asan` compiles to traps. No
 * handler or signal mask of the program may hide such a trap.
 */
#include <sanitizer/asan_interface.h>
#include <signal.h>

int libc_sigfillset(sigset_t *set) __asm__("__real_sigfillset");
int sigfillset_without_traps(sigset_t *set) __asm__("__wrap_sigfillset");

/* The value 2 keeps the sanitizer's handler when the program installs its own. Tests preload
 * libraries before the sanitizer's. */
const char *__asan_default_options(void)
{
    return "handle_sigill=2:handle_sigtrap=2:verify_asan_link_order=0";
}

/* A trap whose signal is blocked would end the process without a report. */
int sigfillset_without_traps(sigset_t *set)
{
    libc_sigfillset(set);
    sigdelset(set, SIGILL);
    return sigdelset(set, SIGTRAP);
}
