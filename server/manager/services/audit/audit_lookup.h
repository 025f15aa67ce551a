/*
 * Answers CloudTrail's LookupEvents from this manager's own audit trail, as its part of a query to
 * all managers (members/inquiries.h).
 */
#pragma once

#include "server/manager/consensus/members/peer_query.h"
#include "server/manager/services/audit/audit_trail.h"

/* The context is the audit trail; if it is NULL, returns -ENOENT. */
peer_query_handler audit_lookup;
