#include "server/system/output.h"

#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "storage/files/file.h"

/* Return whether these trailing bytes are an incomplete character or an incomplete CR LF. */
static bool is_unfinished(const char *at, size_t len)
{
    unsigned char first = (unsigned char)*at;
    size_t needed = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc0 || first == '\r' ? 2 : 1;

    for (size_t i = 1; i < len && i < needed; i++)
        if ((at[i] & 0xc0) != 0x80)
            return false;
    return len < needed;
}

/* Move the complete pending characters to `to`, writing at most one escape per byte. Return the new
 * end of `to`. */
static char *flush_pending(struct output *output, char *to)
{
    char *text = output->pending;

    while (output->pending_len > 0 && !is_unfinished(text, output->pending_len)) {
        char escape[SAFE_TEXT_ESCAPE_BYTES];
        size_t len = safe_text_next(text, escape);
        bool is_layout = *text == '\n' || *text == '\t' || strcmp(text, "\r\n") == 0;

        to = *escape && !is_layout ? stpcpy(to, escape) : mempcpy(to, text, len);
        output->pending_len -= len;
        memmove(text, text + len, output->pending_len + 1);
    }
    return to;
}

/* This must not allocate, because it also prints the out-of-memory message. */
static ssize_t output_write(void *cookie, const char *base, size_t len)
{
    char safe[BUFSIZ + OUTPUT_CHARACTER_BYTES * SAFE_TEXT_ESCAPE_BYTES];
    struct output *output = cookie;

    for (size_t at = 0; at < len;) {
        char *to = safe;

        for (; at < len && to < safe + BUFSIZ; at++) {
            output->pending[output->pending_len++] = base[at];
            output->pending[output->pending_len] = '\0';
            to = flush_pending(output, to);
        }
        if (file_write_all(output->fd, (struct bytes){safe, (size_t)(to - safe)}) < 0)
            return 0;
    }
    return (ssize_t)len;
}

FILE *output_open(struct output *output)
{
    FILE *stream = fopencookie(output, "w", (cookie_io_functions_t){.write = output_write});

    mem_must_have(stream);
    return stream;
}

void output_guard(void)
{
    static struct output standard = {.fd = STDOUT_FILENO}, errors = {.fd = STDERR_FILENO};

    stdout = output_open(&standard);
    stderr = output_open(&errors);
    setvbuf(stdout, NULL, isatty(STDOUT_FILENO) ? _IOLBF : _IOFBF, BUFSIZ);
    setvbuf(stderr, NULL, _IONBF, 0);
}

bool output_raw(int fd, struct bytes bytes)
{
    fflush(stdout);
    return file_write_all(fd, bytes) == 0;
}

void output_raw_text(int fd, const char *text)
{
    (void)output_raw(fd, text_bytes(text));
}
