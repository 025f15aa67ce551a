/*
 * The version of this program: "0.2.0" for a release, "0.2.0~20261226022706+g74f5a66" for a commit
 * before it (deploy/version).
 *
 * `cais` is linked with a definition that the build generates (deploy/cmake/version.cmake). Tests
 * use the one in version.c, which has no commit id, so that a new commit does not relink all of
 * them.
 */
#pragma once

enum { VERSION_TEXT_BYTES = 48 }; /* Buffer size for a version, including the NUL. */

extern const char version_text[];
