/*
 * The faults that `chaos` draws from: statements with a gap for their target. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CHAOS_MENU_MAX = 64 };

enum chaos_aim {
    CHAOS_MANAGER,
    CHAOS_WORKER,
    CHAOS_ZONE,      /* zone:a */
    CHAOS_ZONE_NAME, /* a */
    CHAOS_SERVICE,
    CHAOS_ONE_TASK, /* one of web */
    CHAOS_LAB,      /* It has no target, and no other fault is in force beside it. */
};

/* The statement is `kind`, the target and `rest`. */
struct chaos_entry {
    const char *kind;
    enum chaos_aim aim;
    const char *rest;
    const char *undo; /* The verb that ends a plain order, with the same target; or NULL. */
    bool ends_nodes;  /* Managers or workers may die of it. */
};

/* What a statement says behind `of`. All zeroes: everything. */
struct chaos_choice {
    uint64_t named;   /* A bit for each entry; 0: all. */
    bool of_managers; /* Only what is aimed at a manager. */
};

extern const struct chaos_entry chaos_menu[];
extern const size_t chaos_menu_count;

/* The bits of the entries of this kind. */
uint64_t chaos_menu_named(const char *kind);

bool chaos_menu_has(struct chaos_choice choice, size_t index);

/* Whether two faults must not be in force together, wherever they are. */
bool chaos_menu_clash(const struct chaos_entry *a, const struct chaos_entry *b);

/* Gives. target: "" for CHAOS_LAB. */
char *chaos_menu_statement(const struct chaos_entry *entry, const char *target);
