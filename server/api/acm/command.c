/* Builds the ChangeCertificate command from a request, on the leader. */
#include <stdlib.h>
#include <string.h>

#include "server/api/acm/api.h"
#include "server/api/acm/certificate.h"
#include "server/base/mem.h"

static void normalize_file(ProtobufCBinaryData *file)
{
    struct buffer text = {0};

    certificate_normalize((struct bytes){file->data, file->len}, &text);
    if (file->len > 0)
        explicit_bzero(file->data, file->len);
    free(file->data);
    *file = (ProtobufCBinaryData){.data = text.base, .len = text.len};
}

static char *new_id(struct rng *rng)
{
    char id[37];

    rng_uuid(rng, id);
    return mem_string(id);
}

void build_change_certificate(Command__Command *out, const ProtobufCMessage *request,
                              struct rng *rng)
{
    Command__ChangeCertificate *body;
    Acm__ImportCertificateRequest *import;

    command_wrap_request(out, request, rng);
    body = out->change_certificate;
    if (body->request_case == COMMAND__CHANGE_CERTIFICATE__REQUEST_REQUEST_CERTIFICATE)
        body->id = new_id(rng);
    if (body->request_case != COMMAND__CHANGE_CERTIFICATE__REQUEST_IMPORT_CERTIFICATE)
        return;
    body->id = new_id(rng);
    import = body->import_certificate;
    normalize_file(&import->certificate);
    normalize_file(&import->private_key);
    if (import->has_certificate_chain)
        normalize_file(&import->certificate_chain);
    body->terms =
        certificate_terms((struct bytes){import->certificate.data, import->certificate.len});
}
