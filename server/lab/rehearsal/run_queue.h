/*
 * Measures how long the application and its checkers wait for a CPU that other programs hold. A
 * timer does not show that, because Linux runs a thread that mostly sleeps almost at once, even
 * while one that computes gets a tenth of a CPU.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "server/lab/faults/lab_inventory.h"

/* Initialize `inventory`, and zero the rest. */
struct run_queue {
    struct lab_inventory inventory;
    json_t *threads; /* [ran, waited] in nanoseconds by thread ID; NULL if there was no scan. */
    uint64_t scanned_ms, next_ms;
};

/* Return the longest wait of a starved thread since the previous scan of /proc, or 0. May be called
 * often: it scans only on a crowded machine, and uses at most 2% of a CPU. */
unsigned run_queue_poll_ms(struct run_queue *queue);

void run_queue_fini(struct run_queue *queue);
