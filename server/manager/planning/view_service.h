/*
 * Puts services and their deployments from the tables into the scheduler's view.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "scheduler/view/view.h"

struct txn;

/* Add the service to the view, or replace it. */
int view_service_put(struct view *view, struct txn *txn, const State__Service *service);
