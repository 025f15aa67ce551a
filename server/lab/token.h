/*
 * Renews the join token of the lab's workers. A token lasts a day, and managed scaling may first
 * start a spare worker long after that.
 */
#pragma once

/* Replace the token file of the lab in `dir` if it is half a day old. Blocks. Return NULL, or an
 * error message that the caller frees. */
char *token_renew(const char *dir);
