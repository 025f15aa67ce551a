/*
 * For fuzz targets whose input is a message of any operation. The first line names the operation,
 * so that a corpus keeps its meaning when operations are added.
 */
#pragma once

#include <stdint.h>
#include <string.h>

#include "server/api/operation.h"
#include "server/base/crc32c.h"
#include "server/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Return the checksum of each operation's name, without its API's prefix. Comparing the names
 * themselves would take longer than parsing. */
static inline const uint32_t *operation_sums(void)
{
    static uint32_t *sums;

    if (sums)
        return sums;
    sums = mem_new_array(uint32_t, operation_count());
    for (size_t i = 0; i < operation_count(); i++) {
        const char *dot = strrchr(operation_at(i)->name, '.');
        const char *name = dot ? dot + 1 : operation_at(i)->name;

        sums[i] = crc32c(0, name, strlen(name));
    }
    return sums;
}

/* Call run() for each operation of that name, which several services may have. Any other first line
 * selects some operation, so that the fuzzer also reaches those without a seed. */
static inline int operations_run(void (*run)(const struct operation *operation, struct bytes body),
                                 const uint8_t *data, size_t size)
{
    const uint8_t *end = memchr(data, '\n', size);
    const uint32_t *sums = operation_sums();
    size_t count = operation_count(), found = 0;
    struct bytes body;
    uint32_t sum;

    if (!end)
        return 0;
    sum = crc32c(0, data, (size_t)(end - data));
    body = (struct bytes){end + 1, size - (size_t)(end - data) - 1};
    for (size_t i = 0; i < count; i++)
        if (sums[i] == sum) {
            run(operation_at(i), body);
            found++;
        }
    if (found == 0)
        run(operation_at(sum % count), body);
    return 0;
}
