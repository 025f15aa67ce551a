/*
 * Decides which repositories report an encryptionConfiguration. The managers encrypt the images
 * that they store, but only the operator can say that their registry does.
 *
 * Terraform replaces a repository that loses its encryptionConfiguration. So one that was created
 * with it keeps it, and instead accepts no pushes to a registry that is not declared encrypted.
 */
#pragma once

#include "proto/ecr_state.pb-c.h"
#include "storage/env/env.h"

#define REGISTRY_ENCRYPTION_SETTING "registry-encryption"
#define REGISTRY_NOT_ENCRYPTED                                                                     \
    "Cais does not encrypt the images in your registry. If its storage is encrypted, run `cais "   \
    "settings set registry-encryption=disks`."

enum registry_encryption {
    REGISTRY_PLAIN,
    REGISTRY_UNVERIFIED, /* An upgrade has set this, and the operator has yet to decide. */
    REGISTRY_ENCRYPTED,  /* By declaration, or because there is no registry. */
};

int registry_encryption_get(struct txn *txn, enum registry_encryption *out);

bool repository_is_encrypted(const State__Repository *record, enum registry_encryption registry);
