/*
 * The lines that the managers and a replicated instance's members exchange (docs/dev/rds.md):
 *
 *   order    term=7 primary=1 voters=0:ab12cd,1:77e0f1,2:09c4aa authority=5be1...
 *   report   term=7 id=77e0f1 state=primary timeline=7 lsn=0/3000148 acks=0,2 lag=0:0,2:96 disk=41
 */
#pragma once

#include "server/services/rds/api/election.h"

/* `authority_id` is that of the primary's certificate, or NULL. The caller frees the result. */
char *db_order_format(const struct db_election *election, const char *authority_id);

/* Parse any string. Unknown keys are ignored. A line with an invalid value, or without what its
 * state needs, counts as no report. */
struct db_report db_report_parse(const char *line);

const char *db_member_state_name(enum db_member_state state);
