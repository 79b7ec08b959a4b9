// Lets User-mode Linux (UML) boot on CPUs with AMX. uml.py and swarm_lab/swarm.sh preload it.
//
// UML 6.1 and 6.12 keep the extended registers of a process in a buffer of a fixed size. The host
// restores only a complete XSAVE area, which AMX makes larger than that buffer, and otherwise fails
// with EFAULT (xstateregs_set in arch/x86/kernel/fpu/regset.c). It ignores surplus bytes, so this
// wrapper pads the buffer with zeros on every CPU. The guests must not use AMX themselves.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <linux/ptrace.h>
#include <string.h>
#include <sys/uio.h>

static long (*libc_ptrace)(int, pid_t, void *, void *);
// The area has 11,008 bytes with AMX. UML has one thread that calls ptrace, and small stacks.
static char xsave_area[32768];

__attribute__((constructor)) static void find_libc_ptrace(void) {
  libc_ptrace = dlsym(RTLD_NEXT, "ptrace");
}

long ptrace(int request, pid_t pid, void *address, void *data) {
  const struct iovec *registers = data;
  int sets_xstate = request == PTRACE_SETREGSET && (unsigned)(size_t)address == NT_X86_XSTATE;
  if (!sets_xstate || registers->iov_len >= sizeof xsave_area)
    return libc_ptrace(request, pid, address, data);
  memcpy(xsave_area, registers->iov_base, registers->iov_len);
  return libc_ptrace(request, pid, address, &(struct iovec){xsave_area, sizeof xsave_area});
}
