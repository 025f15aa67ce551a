/*
 * The names by which managers request a lab's encrypted disks
 * (server/worker/volumes/encrypted_disk.h).
 */
#pragma once

/* Ends the name of a DB instance's volume, or of a lab's file system, that is on such a disk. */
#define LAB_ENCRYPTED "--encrypted"

#define LAB_ENCRYPTED_DATABASES "fs-rds" LAB_ENCRYPTED

/* For error messages. */
#define LAB_ENCRYPTION_NEEDS "root, loop devices, mkfs.ext4 and a kernel with fscrypt"
