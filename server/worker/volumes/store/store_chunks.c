#include "server/worker/volumes/store/store_chunks.h"

#include <endian.h>
#include <errno.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <string.h>
#include <sys/ioctl.h>

#include "server/base/err.h"

/* Parse the search result at *at, and advance past it. */
static struct store_chunk parse_chunk(const char **at)
{
    struct btrfs_ioctl_search_header header;
    struct btrfs_chunk chunk;

    memcpy(&header, *at, sizeof header);
    memcpy(&chunk, *at + sizeof header, sizeof chunk);
    *at += sizeof header + header.len;
    return (struct store_chunk){.logical = header.offset,
                                .physical = le64toh(chunk.stripe.offset),
                                .bytes = le64toh(chunk.length),
                                .is_data = le64toh(chunk.type) & BTRFS_BLOCK_GROUP_DATA};
}

int store_chunks_each(int fd, store_chunk_visitor *each, void *context)
{
    struct btrfs_ioctl_search_args search = {
        .key = {.tree_id = BTRFS_CHUNK_TREE_OBJECTID,
                .min_objectid = BTRFS_FIRST_CHUNK_TREE_OBJECTID,
                .max_objectid = BTRFS_FIRST_CHUNK_TREE_OBJECTID,
                .min_type = BTRFS_CHUNK_ITEM_KEY,
                .max_type = BTRFS_CHUNK_ITEM_KEY,
                .max_offset = UINT64_MAX,
                .max_transid = UINT64_MAX}};
    int r = 0;

    do {
        const char *at = search.buf;

        search.key.nr_items = UINT32_MAX;
        if (ioctl(fd, BTRFS_IOC_TREE_SEARCH, &search) < 0)
            return err_new(-errno);
        for (uint32_t i = 0; i < search.key.nr_items && r == 0; i++) {
            const struct store_chunk chunk = parse_chunk(&at);

            search.key.min_offset = chunk.logical + 1;
            r = each(context, &chunk);
        }
    } while (r == 0 && search.key.nr_items > 0);
    return err_up(r);
}
