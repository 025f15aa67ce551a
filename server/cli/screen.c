#include "server/cli/screen.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

static struct termios saved_termios; /* Global because the atexit() handler takes no argument. */
static bool is_changed;

static void restore(void)
{
    if (is_changed)
        tcsetattr(STDIN_FILENO, TCSADRAIN, &saved_termios);
    is_changed = false;
}

bool screen_is_terminal(void)
{
    return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
}

void screen_size(uint32_t *out_columns, uint32_t *out_rows)
{
    struct winsize size = {.ws_col = 80, .ws_row = 24};

    ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
    *out_columns = size.ws_col;
    *out_rows = size.ws_row;
}

void screen_open(struct screen *screen, bool raw_mode)
{
    struct termios raw;
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGWINCH);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGQUIT);
    sigprocmask(SIG_BLOCK, &set, NULL);
    screen->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    if (!raw_mode || tcgetattr(STDIN_FILENO, &saved_termios) < 0)
        return;
    raw = saved_termios;
    cfmakeraw(&raw);
    atexit(restore);
    is_changed = tcsetattr(STDIN_FILENO, TCSADRAIN, &raw) == 0;
}

void screen_close(struct screen *screen)
{
    restore();
    if (screen->signals >= 0)
        close(screen->signals);
    screen->signals = -1;
}

int screen_signal(const struct screen *screen)
{
    struct signalfd_siginfo info;

    return read(screen->signals, &info, sizeof info) == sizeof info ? (int)info.ssi_signo : 0;
}
