/* Imported public keys. Cais stores them, and installs them nowhere. */
#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/launch_templates/launch.h"
#include "server/base/text.h"
#include "server/base/utf8.h"

enum { PUBLIC_KEY_BYTES_MAX = 2048 };

/* Return NULL unless the text starts like an OpenSSH public key of a type that EC2 accepts. */
static const char *key_type(const char *text)
{
    if (text_starts_with(text, "ssh-rsa AAAA"))
        return "rsa";
    return text_starts_with(text, "ssh-ed25519 AAAA") ? "ed25519" : NULL;
}

static void check_public_key(struct check *check, const void *message)
{
    const Ec2__ImportKeyPairRequest *request = message;
    scope(buffer_fini) struct buffer key = {0};

    if (request->public_key_material.len > 0)
        buffer_append(&key, request->public_key_material.data, request->public_key_material.len);
    if (key.len > PUBLIC_KEY_BYTES_MAX || !key_type(buffer_text(&key)) ||
        utf8_length(buffer_text(&key)) != key.len)
        check_named(check, "InvalidKey.Format",
                    "PublicKeyMaterial must be an RSA or Ed25519 public key in OpenSSH format, of "
                    "at most %d bytes.",
                    PUBLIC_KEY_BYTES_MAX);
}

const struct field_rule key_pair_rules[] = {
    {"key_name", REQUIRED, .max = LIMIT_NAME_CHARS},
    {.check = check_public_key},
    {0},
};

void *key_pair_view(struct inventory *inventory, const Vpc__Resource *pair)
{
    Ec2__KeyPair *view = VIEW(inventory, key_pair);

    view->key_pair_id = pair->id;
    view->key_name = pair->name;
    view->key_type = UNCONST(key_type(pair->public_key));
    view->public_key = pair->public_key;
    SET_TIME(view, create_time, pair->created_ms);
    SHOW_TAGS(view, pair);
    return view;
}

int change_import_key_pair(struct ec2_change *c, const void *message)
{
    const Ec2__ImportKeyPairRequest *request = message;
    Ec2__ImportKeyPairResponse *response = c->response;
    Vpc__Resource *pair;

    if (INVENTORY_WITH(c->inventory, KIND_KEY_PAIR, name, request->key_name))
        return change_refuse(c, "InvalidKeyPair.Duplicate", "The keypair already exists");
    pair = change_create_resource(c, KIND_KEY_PAIR, UNCONST(""));
    pair->name = request->key_name;
    pair->created_ms = c->a->now_ms;
    pair->public_key = inventory_text(c->inventory, "%.*s", (int)request->public_key_material.len,
                                      (const char *)request->public_key_material.data);
    response->key_pair_id = pair->id;
    response->key_name = pair->name;
    SHOW_TAGS(response, pair);
    return 0;
}

/* As in EC2, an unknown name is not an error. */
int change_delete_key_pair(struct ec2_change *c, const void *message)
{
    const Ec2__DeleteKeyPairRequest *request = message;
    Ec2__DeleteKeyPairResponse *response = c->response;
    const Vpc__Resource *pair =
        is_given(request->key_name)
            ? INVENTORY_WITH(c->inventory, KIND_KEY_PAIR, name, request->key_name)
            : change_find(c, KIND_KEY_PAIR, request->key_pair_id);

    if (pair) {
        response->key_pair_id = pair->id;
        inventory_remove(c->inventory, pair);
    }
    return c->check.problem ? APPLY_REFUSED : 0;
}
