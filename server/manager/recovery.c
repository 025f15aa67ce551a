#include "server/manager/recovery.h"

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/command.pb-c.h"
#include "server/api/volumes/apply.h"
#include "server/base/err.h"
#include "server/consensus/raft/raft_tail.h"

static bool changes_volume(struct bytes packed)
{
    scope(message_free) ProtobufCMessage *message = protobuf_c_message_unpack(
        &command__command__descriptor, &unpacking, packed.len, packed.base);
    const Command__Command *command = (const Command__Command *)message;

    return command && command->body_case == COMMAND__COMMAND__BODY_CHANGE_VOLUME;
}

int recovery_drop_volume_orders(struct txn *txn)
{
    int r = raft_tail_rewrite(txn, changes_volume);

    return err_up(r < 0 ? r : volumes_drop_orders(txn));
}
