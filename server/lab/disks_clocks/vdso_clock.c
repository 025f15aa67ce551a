#include "server/lab/disks_clocks/vdso_clock.h"

#include <errno.h>

#ifdef __x86_64__

#include <elf.h>
#include <fcntl.h>
#include <stddef.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/param.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/procfs.h"
#include "storage/files/file.h"

enum { PAGE_BYTES = 4096, PATCH_BYTES = 256, SCAN_WORDS = 8192 };

/* What is written to the end of the vDSO. */
struct patch {
    int64_t ahead_ns;
    uint64_t clock_gettime; /* The address of the vDSO's own. */
    uint64_t attached;      /* ATTACHED, once the pointers are redirected. */
    uint8_t code[PATCH_BYTES - 3 * sizeof(uint64_t)];
};

#define ATTACHED UINT64_C(0x6b636f6c43626c61)

/* The template of struct patch. The shifted clocks are CLOCK_REALTIME (0), CLOCK_REALTIME_COARSE
 * (5) and CLOCK_TAI (11). */
__asm__(".pushsection .rodata\n"
        ".balign 8\n"
        "patch_template:\n"
        "1:  .quad 0\n"
        "2:  .quad 0\n"
        "    .quad 0\n"

        "patch_clock_gettime:\n"
        "    push %rdi; push %rsi; push %rsi\n"
        "    call *2b(%rip)\n"
        "    pop %rsi; pop %rsi; pop %rdi\n"
        "    test %eax, %eax; jnz 4f\n"
        "    cmp $0, %edi; je 3f\n"
        "    cmp $5, %edi; je 3f\n"
        "    cmp $11, %edi; jne 4f\n"
        "3:  mov $1000000000, %ecx\n"
        "    mov (%rsi), %rax; mul %rcx; add 8(%rsi), %rax; add 1b(%rip), %rax\n"
        "    xor %edx, %edx; div %rcx\n"
        "    mov %rax, (%rsi); mov %rdx, 8(%rsi)\n"
        "    xor %eax, %eax\n"
        "4:  ret\n"

        /* Returns the seconds in rax and the nanoseconds in rdx, and preserves the arguments. */
        "5:  push %rdi; push %rsi; sub $16, %rsp\n"
        "    xor %edi, %edi; mov %rsp, %rsi; call patch_clock_gettime\n"
        "    pop %rax; pop %rdx; pop %rsi; pop %rdi\n"
        "    ret\n"

        "patch_gettimeofday:\n"
        "    call 5b\n"
        "    test %rdi, %rdi; jz 6f\n"
        "    mov %rax, (%rdi)\n"
        "    mov %rdx, %rax; xor %edx, %edx; mov $1000, %ecx; div %rcx\n"
        "    mov %rax, 8(%rdi)\n"
        "6:  xor %eax, %eax\n"
        "    test %rsi, %rsi; jz 7f\n"
        "    mov %rax, (%rsi)\n"
        "7:  ret\n"

        "patch_time:\n"
        "    call 5b\n"
        "    test %rdi, %rdi; jz 8f\n"
        "    mov %rax, (%rdi)\n"
        "8:  ret\n"

        ".org patch_template + 256\n"
        ".popsection\n");

#define LOCAL __attribute__((visibility("hidden")))
extern LOCAL const struct patch patch_template;
extern LOCAL const uint8_t patch_clock_gettime[], patch_gettimeofday[], patch_time[];

static const struct {
    const char *symbol;
    const uint8_t *replacement;
} functions[] = {
    {"__vdso_clock_gettime", patch_clock_gettime},
    {"__vdso_gettimeofday", patch_gettimeofday},
    {"__vdso_time", patch_time},
};

enum { FUNCTIONS = sizeof functions / sizeof *functions };

struct tracee {
    int memory;
    uint64_t entry; /* This and the following are addresses in the process. */
    uint64_t patch;
    uint64_t functions[FUNCTIONS];
};

/* ---- the vDSO, which is the same in every 64-bit process */

static uint64_t symbol_offset(const Elf64_Ehdr *vdso, const char *name)
{
    const char *base = (const char *)vdso;
    const Elf64_Shdr *sections = (const void *)(base + vdso->e_shoff);

    for (const Elf64_Shdr *table = sections; table < sections + vdso->e_shnum; table++) {
        const Elf64_Sym *symbols = (const void *)(base + table->sh_offset);

        for (size_t i = 0; table->sh_type == SHT_DYNSYM && i < table->sh_size / sizeof *symbols;
             i++)
            if (strcmp(base + sections[table->sh_link].sh_offset + symbols[i].st_name, name) == 0)
                return symbols[i].st_value;
    }
    return 0;
}

/* The vDSO ends with its section headers and padding, neither of which a program uses. */
static uint64_t patch_offset(const Elf64_Ehdr *vdso)
{
    return roundup(vdso->e_shoff + vdso->e_shnum * sizeof(Elf64_Shdr), (size_t)PAGE_BYTES) -
           PATCH_BYTES;
}

/* ---- the process */

static void tracee_fini_scoped(struct tracee *tracee)
{
    file_close(tracee->memory);
}

/* The memory is opened first: after an execve() it then fails, instead of being that of a program
 * with other addresses. */
static int tracee_open(pid_t pid, struct tracee *out)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel passes the address as a number. */
    const Elf64_Ehdr *vdso = (const void *)getauxval(AT_SYSINFO_EHDR);
    scope(text_free) char *path = mem_format("/proc/%d/mem", (int)pid);
    scope(file_fclose) FILE *vector = NULL;
    uint64_t base = 0;
    Elf64_auxv_t entry;

    out->memory = open(path, O_RDWR | O_CLOEXEC);
    if (out->memory < 0)
        return err_new(-errno);
    vector = procfs_open(pid, "auxv");
    while (vector && fread(&entry, sizeof entry, 1, vector) == 1) {
        if (entry.a_type == AT_SYSINFO_EHDR)
            base = entry.a_un.a_val;
        if (entry.a_type == AT_ENTRY)
            out->entry = entry.a_un.a_val;
    }
    if (!vdso || !base)
        return err_new(-ENOSYS);
    out->patch = base + patch_offset(vdso);
    for (size_t i = 0; i < FUNCTIONS; i++)
        out->functions[i] = base + symbol_offset(vdso, functions[i].symbol);
    return 0;
}

static int poke(const struct tracee *tracee, uint64_t at, const void *bytes, size_t len)
{
    ssize_t n = pwrite(tracee->memory, bytes, len, (off_t)at);

    return n == (ssize_t)len ? 0 : err_new(n < 0 ? -errno : -ESRCH);
}

static int poke_word(const struct tracee *tracee, uint64_t at, uint64_t word)
{
    return err_up(poke(tracee, at, &word, sizeof word));
}

/* Return whether the word at this address pointed to a function, and now has its replacement. */
static bool redirect_word(const struct tracee *tracee, uint64_t at, uint64_t word)
{
    for (size_t i = 0; i < FUNCTIONS; i++)
        if (word == tracee->functions[i])
            return poke_word(tracee, at,
                             tracee->patch + ((uintptr_t)functions[i].replacement -
                                              (uintptr_t)&patch_template)) == 0;
    return false;
}

/* Return the number of redirected pointers. */
static size_t redirect_range(const struct tracee *tracee, uint64_t at, uint64_t end)
{
    uint64_t words[SCAN_WORDS];
    size_t count = 0;

    for (at = roundup(at, sizeof *words); at < end; at += sizeof words) {
        ssize_t n = pread(tracee->memory, words, MIN(sizeof words, end - at), (off_t)at);

        if (n <= 0)
            break;
        for (size_t i = 0; i < (size_t)n / sizeof *words; i++)
            count += redirect_word(tracee, at + i * sizeof *words, words[i]);
    }
    return count;
}

static size_t redirect_segments(const struct tracee *tracee, FILE *program, const Elf64_Ehdr *head)
{
    uint64_t bias = tracee->entry - head->e_entry;
    size_t count = 0;
    Elf64_Phdr segment;

    if (fseeko(program, (off_t)head->e_phoff, SEEK_SET) < 0)
        return 0;
    for (size_t i = 0; i < head->e_phnum && fread(&segment, sizeof segment, 1, program) == 1; i++)
        if (segment.p_type == PT_LOAD && segment.p_flags & PF_W)
            count += redirect_range(tracee, bias + segment.p_vaddr,
                                    bias + segment.p_vaddr + segment.p_memsz);
    return count;
}

static int attach(pid_t pid, struct tracee *out)
{
    scope(file_fclose) FILE *program = NULL;
    struct patch patch = {0};
    Elf64_Ehdr head;
    int r = tracee_open(pid, out);

    if (r < 0)
        return err_up(r);
    program = procfs_open(pid, "exe");
    if (!program || fread(&head, sizeof head, 1, program) != 1)
        return err_new(-ESRCH);
    if (head.e_ident[EI_CLASS] != ELFCLASS64 || head.e_machine != EM_X86_64)
        return err_new(-ENOTSUP);
    if (pread(out->memory, &patch, sizeof patch, (off_t)out->patch) == sizeof patch &&
        patch.attached == ATTACHED)
        return 0;
    patch = patch_template;
    patch.clock_gettime = out->functions[0];
    r = poke(out, out->patch, &patch, sizeof patch);
    if (r < 0)
        return err_up(r);
    if (redirect_segments(out, program, &head) == 0)
        return err_new(-ENOSYS);
    r = poke_word(out, out->patch + offsetof(struct patch, attached), ATTACHED);
    return r < 0 ? err_up(r) : VDSO_CLOCK_ATTACHED;
}

int vdso_clock_attach(pid_t pid)
{
    scope(tracee_fini) struct tracee tracee = {.memory = -1};

    return attach(pid, &tracee);
}

int vdso_clock_set(pid_t pid, int64_t ahead_ms)
{
    scope(tracee_fini) struct tracee tracee = {.memory = -1};
    int outcome = attach(pid, &tracee), r;

    if (outcome < 0)
        return err_up(outcome);
    r = poke_word(&tracee, tracee.patch + offsetof(struct patch, ahead_ns),
                  (uint64_t)(ahead_ms * 1000000));
    return r < 0 ? err_up(r) : outcome;
}

#else

int vdso_clock_attach(pid_t pid)
{
    (void)pid;
    return -ENOTSUP;
}

int vdso_clock_set(pid_t pid, int64_t ahead_ms)
{
    (void)ahead_ms;
    return vdso_clock_attach(pid);
}

#endif
