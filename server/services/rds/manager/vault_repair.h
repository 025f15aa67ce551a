/*
 * The controller with which each manager copies the vault's files that it lacks, follows the
 * deletions that it has missed, and removes the repositories that no record needs.
 */
#pragma once

#include "server/manager/controllers/controller.h"

/* Borrows `manager_dir` for the controller's life. `self` is this manager's id. */
struct controller *vault_repair_new(const char *manager_dir, uint64_t self);
