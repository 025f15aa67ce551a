/*
 * Validators of the requests that start or cancel a volume's job.
 */
#pragma once

#include "server/api/validate_check.h"

validate_operation validate_move_volume;
validate_operation validate_backup_volume;
validate_operation validate_restore_volume;
validate_operation validate_cancel_volume_job;
