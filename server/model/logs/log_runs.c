#include "server/model/logs/log_runs.h"

#define YEAR_10000_MS UINT64_C(253402300800000)

bool log_run_next(const Ask__Output *output, struct log_run *run)
{
    size_t i = run->next_index++, left = output->data.len - run->next_offset;
    bool is_listed = i < output->n_run_bytes && i < output->n_run_ms;
    size_t len = is_listed ? output->run_bytes[i] : 0;

    if (left == 0)
        return false;
    run->time_ms += is_listed ? (uint64_t)output->run_ms[i] : 0;
    if (len == 0 || len > left || run->time_ms >= YEAR_10000_MS) {
        len = left;
        run->time_ms = 0;
    }
    run->text = (struct bytes){output->data.data + run->next_offset, len};
    run->next_offset += len;
    return true;
}
