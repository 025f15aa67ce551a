#include "server/machine_checks/inspect.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/statvfs.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "storage/files/file.h"

enum { FREE_MIB_MIN = 2048, FREE_INODES_MIN = 10000, OPEN_FILES_MIN = 4096, USED_PERCENT_MAX = 90 };

void inspect_disk(Operator__Inspection *inspection, const char *dir)
{
    static const struct finding_kind broken = {SEVERITY_PROBLEM, "disk",
                                               "Read the kernel's log, and repair the disk."};
    static const struct finding_kind full = {SEVERITY_RISK, "disk",
                                             "Delete files there, or enlarge the file system."};
    struct statvfs fs;

    if (statvfs(dir, &fs) < 0)
        inspection_add(inspection, &broken, NULL, "%s: %s", dir, strerror(errno));
    else if (fs.f_flag & ST_RDONLY)
        inspection_add(inspection, &broken, NULL, "%s is read-only", dir);
    else if ((fs.f_bavail * fs.f_frsize) >> 20 < FREE_MIB_MIN)
        inspection_add(inspection, &full, NULL, "only %" PRIu64 " MiB are free at %s",
                       (uint64_t)(fs.f_bavail * fs.f_frsize) >> 20, dir);
    else if (fs.f_files > 0 && fs.f_favail < FREE_INODES_MIN)
        inspection_add(inspection, &full, NULL, "only %" PRIu64 " inodes are free at %s",
                       (uint64_t)fs.f_favail, dir);
}

static bool read_count(const char *path, uint64_t *out)
{
    char text[32];

    file_read_text(path, text, sizeof text);
    *strchrnul(text, '\n') = '\0';
    return number_parse(text, 1, UINT32_MAX, out);
}

static void inspect_limits(Operator__Inspection *inspection)
{
    static const struct finding_kind few_files = {
        SEVERITY_RISK, "limits", "Start it with LimitNOFILE=524288, as the package's units do."};
    static const struct finding_kind few_connections = {
        SEVERITY_RISK, "limits", "Raise the sysctl net.netfilter.nf_conntrack_max."};
    struct rlimit files;
    uint64_t count, max;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < OPEN_FILES_MIN)
        inspection_add(inspection, &few_files, NULL, "it may open only %u files",
                       (unsigned)files.rlim_cur);
    if (read_count("/proc/sys/net/netfilter/nf_conntrack_count", &count) &&
        read_count("/proc/sys/net/netfilter/nf_conntrack_max", &max) &&
        count * 100 > max * USED_PERCENT_MAX)
        inspection_add(inspection, &few_connections, NULL,
                       "the kernel tracks %" PRIu64 " connections, and drops new ones at %" PRIu64,
                       count, max);
}

void inspect_machine(Operator__Inspection *inspection, const char *dir)
{
    inspection->has_started_ms = inspection->has_ended_ms = true;
    inspection->started_ms = (int64_t)clock_wall_ms();
    inspect_disk(inspection, dir);
    inspect_limits(inspection);
    inspect_firewall(inspection);
    inspect_paths(inspection);
    while (inspection->n_inbound > 0)
        message_free(&inspection->inbound[--inspection->n_inbound]->base);
    while (inspection->n_outbound > 0)
        message_free(&inspection->outbound[--inspection->n_outbound]->base);
    inspection->ended_ms = (int64_t)clock_wall_ms();
}

void inspect_report_flag(Operator__Inspection *inspection, const char *role, const char *check,
                         const char *flag, const char *text)
{
    scope(text_free) char *fix =
        mem_format("Run `cais setup stop %s` on its machine, remove %s from its settings file, and "
                   "start it with `cais setup %s`.",
                   role, flag, role);

    inspection_add_production(inspection, &(struct finding_kind){SEVERITY_RISK, check, fix}, NULL,
                              "%s", text);
}

void inspect_production(Operator__Inspection *inspection, const char *role, struct node_safety node)
{
    static const struct finding_kind plain = {
        SEVERITY_RISK, "encryption",
        "Finish any upgrade, and restart it without --decipher (docs/reference/security.md)."};
    static const struct finding_kind exposed = {
        SEVERITY_RISK, "encryption", "Start it with --disk-key (docs/reference/security.md)."};
    static const struct finding_kind lost = {
        SEVERITY_PROBLEM, "encryption",
        "Put the key's file back, or replace the node while the others still work "
        "(docs/reference/security.md)."};

    inspection_production(inspection);
    if (!node.is_encrypted)
        inspection_add_production(inspection, &plain, NULL, "its directory is not encrypted");
    if (node.has_key_inside)
        inspection_add_production(inspection, &exposed, NULL,
                                  "its directory contains the key that encrypts it");
    if (node.key_problem)
        inspection_add(inspection, &lost, NULL,
                       "the key of its directory is gone or damaged, so it cannot start again: %s",
                       node.key_problem);
    if (node.allows_faults)
        inspect_report_flag(inspection, role, "faults", "fault-injection",
                            "experiments may inject faults into it");
}
