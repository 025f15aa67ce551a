#include "server/worker/logs/log_output.h"

#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/worker/runtime/tree.h"
#include "tests/unit/cases.h"

enum { LINE_BYTES = 256 << 10 };

/* `before` is the number of the character's bytes that lie before the limit. */
static const struct {
    const char *character;
    int before;
} cuts[] = {{"a", 0}, {"é", 1}, {"€", 0}, {"€", 1}, {"€", 2}, {"😀", 1}, {"😀", 3}};

TEST(a_long_line_is_cut_between_characters, .rows = ROWS(cuts))
{
    char dir[] = "/tmp/cais-output-XXXXXX";
    scope(text_free) char *path = mem_format("%s/main.stdout.log", mkdtemp(dir));
    const struct log_output_files files = {.path = dir, .has_ended = true, .share = 2 * LINE_BYTES};
    Supervise__ShippedOutput sent = SUPERVISE__SHIPPED_OUTPUT__INIT;
    Worker__ContainerLines *lines = mem_new(Worker__ContainerLines);
    FILE *file = fopen(path, "we");
    struct log_output output;

    ck_assert_ptr_nonnull(file);
    fprintf(file, "%*s%s\n", LINE_BYTES - cuts[_i].before, "", cuts[_i].character);
    fclose(file);
    sent.container = "main";
    worker__container_lines__init(lines);
    log_output_init(&output, &sent);
    ck_assert(log_output_gather(&output, &files, 1, lines));
    ck_assert_uint_eq(lines->n_lines, 2);
    ck_assert_uint_eq(lines->lines[1]->text.len, strlen(cuts[_i].character));
    ck_assert_mem_eq(lines->lines[1]->text.data, cuts[_i].character, strlen(cuts[_i].character));
    log_output_fini(&output);
    worker__container_lines__free_unpacked(lines, NULL);
    ck_assert_int_eq(tree_remove(dir), 0);
}
