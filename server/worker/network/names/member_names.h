/*
 * Answers queries for the host names of members (server/model/task/member.h) from the network map,
 * so they resolve without the agent and the managers. Does no I/O.
 */
#pragma once

#include "proto/network.pb-c.h"
#include "server/worker/network/names/name_request.h"

enum { MEMBER_NAME_TTL_S = 1 };

/* Look up the first label of the query's name among the members of a cluster. Return NULL unless it
 * is "SERVICE-NUMBER" for a service with members. Otherwise return the member's address, which
 * points into `layout`, or "" if it has none. */
const char *member_names_find(const Network__Layout *layout, const struct dns_query *query,
                              const char *cluster);

/* Answer the request with a result of member_names_find() that is not NULL. */
void member_names_answer(struct name_request *request, const char *address);
