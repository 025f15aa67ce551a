/*
 * Tags of DB instances that act (docs/reference/rds.md).
 */
#pragma once

/* FAMILY:REVISION of the task definition that has the instance's image and first data. */
#define DB_DEFINITION_TAG "cais:task-definition"

/* "off": the instance gets neither the default parameters nor the CPU reservation of its class. */
#define DB_CLASS_DEFAULTS_TAG "cais:class-defaults"
