/*
 * Decides who may use a stored image. Task definitions show digests, so knowing one must not be
 * enough.
 *
 * by-digest/HEX/grants has an empty file for each identity and repository from which the image has
 * been obtained, or the file ANYONE once that has needed no task's login.
 */
#include <errno.h>
#include <fcntl.h>
#include <openssl/sha.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/images/image_internal.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define ANYONE "anyone"

/* Return the path of the grant to the request's identity. The caller frees it. */
static char *own_grant(const struct image_source *source, const char *directory)
{
    const struct image_request *request = source->request;
    const char *name = source->reference->name;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char hex[IMAGE_HEX_CHARS + 1];
    scope(text_free) char *text = NULL;
    size_t len = strcspn(name, "/");

    len += strcspn(name + len, ":@");
    text = mem_format("%.*s\n%s", (int)len, name, request->identity ? request->identity : "");
    SHA256((const unsigned char *)text, strlen(text), digest);
    return mem_format("%s/grants/%s", directory, hex_put(digest, sizeof digest, hex));
}

static char *public_grant(const char *directory)
{
    return mem_format("%s/grants/" ANYONE, directory);
}

static int write_grant(const char *directory, const char *path)
{
    scope(text_free) char *grants = mem_format("%s/grants", directory);
    int r = directory_make(grants);

    if (r == 0)
        r = file_write(path, O_CREAT, 0600, (struct bytes){0});
    return err_up(r == 0 ? directory_sync(grants) : r);
}

int image_grant(const struct image_source *source, const char *directory)
{
    bool needed_login = source->request->username && source->reference->host;
    scope(text_free) char *path =
        needed_login ? own_grant(source, directory) : public_grant(directory);

    return err_up(write_grant(directory, path));
}

bool image_is_granted(const struct image_source *source, const char *hex)
{
    scope(text_free) char *directory = mem_format("%s/by-digest/%s", source->store->path, hex);
    scope(text_free) char *anyone = public_grant(directory);
    scope(text_free) char *own = own_grant(source, directory);
    const struct image_request *request = source->request;
    bool is_anonymous = !request->username && (!request->identity || !*request->identity);

    return access(anyone, F_OK) == 0 || (!is_anonymous && access(own, F_OK) == 0);
}

int image_admit(const char *dir, const struct image_request *request, const Oci__Image *image)
{
    scope(image_store_fini) struct image_store store = {0};
    scope(image_reference_fini) struct image_reference reference = {0};
    const struct image_source source = {&store, &reference, request};
    scope(text_free) char *directory = NULL, *own = NULL;
    const char *hex;
    int r;

    if (!text_starts_with(image->digest, "sha256:") ||
        !image_reference_parse(request->reference, &reference))
        return err_new(-EINVAL);
    hex = image->digest + strlen("sha256:");
    r = image_store_open(dir, &store);
    if (r < 0 || image_is_granted(&source, hex))
        return err_up(r);
    directory = mem_format("%s/by-digest/%s", store.path, hex);
    if (access(directory, F_OK) < 0)
        return err_new(-errno);
    own = own_grant(&source, directory);
    return err_up(write_grant(directory, own));
}
