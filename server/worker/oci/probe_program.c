#include "server/worker/oci/probe_program.h"

#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>

#include "server/base/err.h"
#include "storage/files/file.h"

enum {
    LOAD_ADDRESS = 0x400000,
    PAGE_BYTES = 0x10000
}; /* The largest page size of either architecture. */

#if defined __x86_64__
enum { MACHINE = EM_X86_64 };
static const uint32_t code[] = {0x3cb8ff31, 0x0f000000, 0x00000005}; /* exit is syscall 60. */
#elif defined __aarch64__
enum { MACHINE = EM_AARCH64 };
static const uint32_t code[] = {0xd2800000, 0xd2800ba8, 0xd4000001}; /* exit is syscall 93. */
#else
#error "ECS has tasks for x86_64 and arm64; add how a program ends on this machine"
#endif

struct program {
    Elf64_Ehdr header;
    Elf64_Phdr segment;
    uint32_t code[3];
};

int probe_program_write(const char *path)
{
    const struct program program = {
        .header = {.e_ident = {ELFMAG0, ELFMAG1, ELFMAG2, ELFMAG3, ELFCLASS64, ELFDATA2LSB,
                               EV_CURRENT},
                   .e_type = ET_EXEC,
                   .e_machine = MACHINE,
                   .e_version = EV_CURRENT,
                   .e_entry = LOAD_ADDRESS + offsetof(struct program, code),
                   .e_phoff = offsetof(struct program, segment),
                   .e_ehsize = sizeof(Elf64_Ehdr),
                   .e_phentsize = sizeof(Elf64_Phdr),
                   .e_phnum = 1},
        .segment = {.p_type = PT_LOAD,
                    .p_flags = PF_R | PF_X,
                    .p_vaddr = LOAD_ADDRESS,
                    .p_filesz = sizeof program,
                    .p_memsz = sizeof program,
                    .p_align = PAGE_BYTES},
        .code = {code[0], code[1], code[2]},
    };

    return err_up(
        file_write(path, O_CREAT | O_EXCL, 0755, (struct bytes){&program, sizeof program}));
}
