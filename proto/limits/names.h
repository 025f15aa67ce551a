/*
 * Lengths of names and ids in widely used structs. A change here recompiles half of all files.
 */
#pragma once

#define LIMIT_NAME_CHARS         255u
#define ACCESS_KEY_ID_CHARS      20u
#define ACCESS_KEY_SECRET_CHARS  40u
#define LIMIT_SESSION_NAME_CHARS 64u /* As in AWS. */
