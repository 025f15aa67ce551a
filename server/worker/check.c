#include "server/worker/check.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/sysinfo.h>
#include <sys/timex.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/machine_checks/inspect.h"
#include "server/system/flags.h"
#include "server/system/settings.h"
#include "server/worker/balancer/balancer.h"
#include "server/worker/images/image_store.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/network.h"
#include "server/worker/network/routes/overlay.h"
#include "server/worker/network/routes/subnet_agreement.h"
#include "server/worker/oci/oci.h"
#include "server/worker/oci/oci_probe.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/users/task_users.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "storage/files/file.h"

enum {
    MIB = 1 << 20,
    MIN_DISK_MIB = 64, /* With less, a worker cannot even store its orders. */
};

enum verdict { GOOD, DEGRADED, BAD };

struct report {
    struct buffer *out;
    bool works;
    bool containers; /* Containers are wanted, so a missing container requirement is an error. */
    bool serves_balancers; /* Load balancers are wanted, so a missing balancer requirement is an
                              error. */
    Operator__Inspection *inspection;
};

static void add_finding(const struct report *report, enum verdict verdict, const char *subject,
                        const char *text)
{
    static const char *const for_containers[] = {"filter", "routes", NULL};
    const struct finding_kind kind = {verdict == BAD ? SEVERITY_PROBLEM : SEVERITY_RISK, "machine",
                                      "Fix that, and verify it with `cais workers check NAME`."};

    if (verdict == BAD ||
        (verdict == DEGRADED && report->containers && text_in_list(subject, for_containers)))
        inspection_add(report->inspection, &kind, NULL, "%s: %s", subject, text);
}

static void add_line(struct report *report, enum verdict verdict, const char *subject,
                     const char *format, ...) __attribute__((format(printf, 4, 5)));

static void add_line(struct report *report, enum verdict verdict, const char *subject,
                     const char *format, ...)
{
    static const char *const labels[] = {"ok", "less", "BAD"};
    char text[512];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    buffer_append_format(report->out, "%-4s  %-10s  %s\n", labels[verdict], subject, text);
    report->works &= verdict != BAD;
    if (report->inspection)
        add_finding(report, verdict, subject, text);
}

/* Return the verdict for a missing requirement that only containers need. */
static enum verdict missing_verdict(const struct report *report)
{
    return report->containers ? BAD : DEGRADED;
}

static void check_size(struct report *report)
{
    struct sysinfo info = {0};

    sysinfo(&info);
    add_line(report, GOOD, "machine", "%ld cores, %lu MiB of memory", sysconf(_SC_NPROCESSORS_ONLN),
             info.totalram / MIB * info.mem_unit);
}

static void check_kernel(struct report *report)
{
    scope(file_close) int fd = pidfd_open(getpid(), 0);

    if (fd < 0)
        add_line(report, BAD, "kernel", "no pidfd support: Linux 5.9 or later is required");
    else
        add_line(report, GOOD, "kernel", "new enough");
}

static void check_privileges(struct report *report)
{
    if (geteuid() == 0)
        add_line(report, GOOD, "rights", "root");
    else
        add_line(
            report, missing_verdict(report), "rights",
            "user %u can run containers only within deploy/rootless (docs/reference/containers.md)",
            (unsigned)geteuid());
}

static void check_users(struct report *report, const char *dir)
{
    scope(text_free) char *reason =
        geteuid() ? mem_string("user namespaces require root") : task_users_unavailable_reason(dir);

    if (reason)
        add_line(report, DEGRADED, "users", "root in a container is root on the machine: %s",
                 reason);
    else
        add_line(report, GOOD, "users",
                 "user namespaces: root in a container is unprivileged on the machine");
}

static bool is_unified(void)
{
    struct statfs fs;

    return statfs("/sys/fs/cgroup", &fs) == 0 && fs.f_type == CGROUP2_SUPER_MAGIC;
}

static void check_cgroups(struct report *report)
{
    bool unified = is_unified();
    bool usable = unified ? access("/sys/fs/cgroup/cgroup.procs", W_OK) == 0
                          : access("/sys/fs/cgroup/memory", W_OK) == 0 &&
                                access("/sys/fs/cgroup/cpu", W_OK) == 0;

    if (usable)
        add_line(report, GOOD, "limits", "enforced by control groups, version %d", unified ? 2 : 1);
    else
        add_line(report, missing_verdict(report), "limits",
                 "control groups are unavailable: memory is limited per process, CPU is not "
                 "limited; run as root");
}

/* Start a test container with each runtime. Requires root. */
static void check_runtimes(struct report *report, const char *dir, const char *const *programs,
                           size_t count)
{
    scope(text_free) char *problem = NULL;
    size_t first_working = oci_probe_first(dir, programs, count, -1, &problem);

    if (first_working == count)
        add_line(report, missing_verdict(report), "containers",
                 "%s cannot start containers here: %s", programs[0], problem);
    else if (problem)
        add_line(report, GOOD, "containers",
                 "run by %s, with --runtime runc; %s cannot start containers here: %s",
                 programs[first_working], programs[0], problem);
    else
        add_line(report, GOOD, "containers", "run by %s, with --runtime runc",
                 programs[first_working]);
}

static void check_containers(struct report *report, const char *dir, const char *oci)
{
    const char *programs[OCI_PROGRAMS] = {oci};
    size_t count = oci ? 1 : oci_find(programs);

    if (oci && (*oci != '/' || access(oci, X_OK) < 0))
        add_line(report, BAD, "containers", "%s is not the absolute path of a program", oci);
    else if (count == 0)
        add_line(report, missing_verdict(report), "containers",
                 "neither crun nor runc is installed: apt-get install crun");
    else if (geteuid() != 0)
        add_line(report, missing_verdict(report), "containers",
                 "%s is installed, but the worker must run as root", programs[0]);
    else
        check_runtimes(report, dir, programs, count);
}

/* Return whether program_run() will find `program` in PATH. */
static bool is_installed(const char *program)
{
    const char *path = getenv("PATH");
    scope(text_free) char *directories = mem_string(path ? path : "/bin:/usr/bin");
    char *rest = directories;

    for (const char *directory; (directory = strsep(&rest, ":"));) {
        scope(text_free) char *file = mem_format("%s/%s", directory, program);

        if (access(file, X_OK) == 0)
            return true;
    }
    return false;
}

static void check_images(struct report *report)
{
    if (is_installed("skopeo"))
        add_line(report, GOOD, "images", "fetched by skopeo");
    else
        add_line(report, missing_verdict(report), "images",
                 "skopeo is needed to fetch images: apt-get install skopeo");
}

static void check_networks(struct report *report)
{
    scope(text_free) char *reason = NULL;
    scope(text_free) char *firewall = NULL;

    if (!network_offers(ECS__NETWORK_MODE__VALUE__awsvpc, &reason)) {
        add_line(report, missing_verdict(report), "networks", "%s", reason);
        return;
    }
    firewall = network_firewall();
    if (firewall)
        add_line(report, missing_verdict(report), "networks",
                 "containers get their own networks, but the firewall table \"%s\" drops their "
                 "packets: let cais* through (docs/reference/networks.md)",
                 firewall);
    else
        add_line(report, GOOD, "networks", "containers get their own networks");
}

static void check_filter(struct report *report)
{
    scope(text_free) char *reason = filter_impaired();

    if (reason)
        add_line(report, DEGRADED, "filter",
                 "listeners and containers with a network do not start here, except in a lab: %s",
                 reason);
    else
        add_line(report, GOOD, "filter", "security groups and network ACLs, enforced by nftables");
}

static void check_routes(struct report *report, const char *dir)
{
    scope(text_free) char *reason = agreement_refusal(dir);
    scope(text_free) char *no_overlay = overlay_unavailable_reason();

    if (reason || !network_offers_routes(&reason))
        add_line(report, DEGRADED, "routes", "%s", reason);
    else if (no_overlay)
        add_line(report, DEGRADED, "routes",
                 "none to other machines, whose traffic must be encrypted: %s", no_overlay);
    else
        add_line(report, GOOD, "routes", "to the tasks of all machines, through %s",
                 overlay_is_in_kernel() ? "the kernel's WireGuard" : "wireguard-go");
}

bool check_disk_free(const char *dir, uint64_t *out_mib)
{
    scope(text_free) char *existing_dir = task_dir_nearest(dir);
    struct statvfs fs;

    if (statvfs(existing_dir, &fs) < 0)
        return false;
    *out_mib = fs.f_bavail * fs.f_frsize / MIB;
    return true;
}

static void check_disk(struct report *report, const char *dir)
{
    uint64_t free_mib;

    if (!check_disk_free(dir, &free_mib)) {
        add_line(report, BAD, "disk", "%s: %s", dir, strerror(errno));
        return;
    }
    add_line(report,
             free_mib < MIN_DISK_MIB     ? BAD
             : free_mib < CHECK_DISK_MIB ? DEGRADED
                                         : GOOD,
             "disk", "%" PRIu64 " MiB free at %s%s", free_mib, dir,
             free_mib < CHECK_DISK_MIB ? ": tasks, their images and logs need more" : "");
}

static void check_snapshots(struct report *report, const char *dir)
{
    scope(text_free) char *existing_dir = task_dir_nearest(dir);
    scope(text_free) char *obstacle = snapshot_store_obstacle(existing_dir);

    if (obstacle)
        add_line(report, DEGRADED, "snapshots", "volumes here get no standby copy: %s", obstacle);
    else
        add_line(report, GOOD, "snapshots", "of volumes, with btrfs");
}

char *check_impaired(const char *dir, const char *oci)
{
    int r;

    if (access(oci, X_OK) < 0)
        return mem_format("%s (the OCI runtime) cannot be run: %s", oci, strerror(errno));
    if (!is_installed("skopeo"))
        return mem_string(
            "skopeo is missing and is needed to fetch images: apt-get install skopeo");
    r = image_check(dir);
    return r < 0 ? mem_format("%s/images cannot be read: %s", dir, strerror(-r))
                 : agreement_refusal(dir);
}

static void check_balancers(struct report *report)
{
    scope(text_free) char *reason = balancer_impaired();

    if (reason)
        add_line(report, report->serves_balancers ? BAD : DEGRADED, "balancers", "%s", reason);
    else
        add_line(report, GOOD, "balancers", "served by haproxy, with --balancer");
}

static void check_clock(struct report *report)
{
    struct timex state = {0};

    if (adjtimex(&state) == TIME_ERROR || state.status & STA_UNSYNC)
        add_line(
            report, DEGRADED, "clock",
            "not synchronized, and certificates and logs depend on it: apt-get install chrony");
    else
        add_line(report, GOOD, "clock", "synchronized");
}

bool check_machine(const struct check_config *config, struct buffer *out)
{
    struct report report = {out, true, config->containers, config->serves_balancers,
                            config->inspection};
    const char *dir = config->dir;

    check_size(&report);
    check_kernel(&report);
    check_privileges(&report);
    check_cgroups(&report);
    check_containers(&report, dir, config->oci);
    check_users(&report, dir);
    check_images(&report);
    check_networks(&report);
    check_filter(&report);
    check_routes(&report, dir);
    check_balancers(&report);
    check_disk(&report, dir);
    check_snapshots(&report, dir);
    check_clock(&report);
    return report.works;
}

void check_firewall(Operator__Inspection *inspection, struct buffer *out)
{
    struct report report = {.out = out};
    size_t first = inspection->n_findings;

    inspect_firewall(inspection);
    for (size_t i = first; i < inspection->n_findings; i++)
        add_line(&report, DEGRADED, "firewall", "%s. %s", inspection->findings[i]->text,
                 inspection->findings[i]->fix);
}

/* ---- the command */

bool check_is_requested(int argc, char **argv)
{
    for (int i = 1; i < argc; i++)
        if (strcmp(argv[i], "--check") == 0)
            return true;
    return false;
}

struct check_options {
    const char *dir, *oci, *runtime, *balancer;
};

int check_main(int argc, char **argv)
{
    static const struct flag flags[] = {
        {"check", NULL, "run the checks", .type = FLAG_IGNORED, .letter = 'c'},
        FLAG_CONFIG,
        {"dir", "DIR", "the worker's directory [/var/lib/cais]",
         FLAG_FIELD(struct check_options, dir), .letter = 'd'},
        {"oci-runtime", "PROGRAM", "check only this OCI runtime",
         FLAG_FIELD(struct check_options, oci), .letter = 'o'},
        {"runtime", "process|runc|mixed",
         "how the worker would run tasks: with runc or mixed, a missing container requirement is "
         "BAD [process]",
         FLAG_FIELD(struct check_options, runtime), .letter = 'r'},
        {"balancer", "ADDRESS,…", "the worker would serve load balancers: a missing haproxy is BAD",
         FLAG_FIELD(struct check_options, balancer), .letter = 'b'},
        {0},
    };
    static const struct syntax syntax = {
        .flags = flags,
        .doc = "Report which worker requirements this machine meets, and how to fix the rest. "
               "Exits with 1 if a worker cannot run here."};
    scope(buffer_fini) struct buffer lines = {0};
    struct check_options parsed = {.dir = "/var/lib/cais", .runtime = "process"};
    char **arguments;
    bool works;

    arguments = flags_parse_settings(&syntax, "/dev/null", argc, argv, &parsed);
    works =
        check_machine(&(struct check_config){.dir = parsed.dir,
                                             .oci = parsed.oci,
                                             .containers = strcmp(parsed.runtime, "process") != 0,
                                             .serves_balancers = parsed.balancer != NULL},
                      &lines);
    fputs(buffer_text(&lines), stdout);
    settings_free(arguments);
    return works ? EXIT_SUCCESS : EXIT_FAILURE;
}
