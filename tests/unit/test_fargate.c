/* Tests for the task sizes that Fargate accepts. */
#include <check.h>
#include <stdlib.h>

#include "server/model/task/fargate.h"
#include "tests/unit/cases.h"

static const struct {
    const char *cpu, *memory;
    bool runs;
} sizes[] = {
    {"256", "512", true},      {"256", "1024", true},     {".25 vCPU", "2 GB", true},
    {"256", "1536", false},    {"256", "3072", false},    {"512", "512", false},
    {"512", "4096", true},     {"1024", "2048", true},    {"1 vCPU", "8GB", true},
    {"1024", "9216", false},   {"2048", "16384", true},   {"4096", "30720", true},
    {"4096", "31744", false},  {"8192", "20480", true},   {"8192", "17408", false},
    {"16384", "122880", true}, {"16384", "33792", false}, {"128", "512", false},
    {NULL, "512", false},      {"256", NULL, false},      {"a", "512", false},
};

TEST(fargate_runs_tasks_of_its_sizes, .rows = ROWS(sizes))
{
    ck_assert_msg(fargate_accepts(sizes[_i].cpu, sizes[_i].memory) == sizes[_i].runs, "%s %s",
                  sizes[_i].cpu, sizes[_i].memory);
}
