/* `cais machines`: reboots and replaces whole machines. */
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/machines/machines.h"

int machines_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"reboot", "[WORKER…]", "reboot machines one at a time", machines_reboot_main},
        {"replace", "NAME", "remove a dead machine, and prepare for a new one",
         machines_replace_main},
    };

    return cli_dispatch("cais machines", "Manage the machines that run managers and workers.",
                        commands, sizeof commands / sizeof *commands, argc, argv);
}
