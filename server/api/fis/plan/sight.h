/*
 * What an experiment's role may see: the resources that it may describe, and those on which it may
 * carry out one of the target's actions. Targets find nothing else, so that neither a preview nor a
 * log nor the reason of a failure tells of such a resource, not even that it exists.
 */
#pragma once

#include "server/api/access.h"
#include "server/api/fis/plan/candidates.h"

/* Drop those candidates of one of the experiment's targets that its role may not see. */
int sight_narrow(struct txn *txn, const State__Settings *settings,
                 const Fis__Experiment *experiment, const Fis__NamedTarget *target,
                 struct candidates *candidates);

/* Give a need on a worker's machine the keys of its tags. */
int sight_put_worker_tags(struct access *access, struct access_need *need, uint64_t worker_seq);
