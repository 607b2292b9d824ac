// The wrappers of malloc_wrappers.s, for aarch64.

.macro wrap name, size
    .weak __real_\name
    .globl __wrap_\name
    .type __wrap_\name, %function
__wrap_\name:
    stp \size, x30, [sp, -16]!
    bl __real_\name
    ldp x1, x30, [sp], 16
    cbz x0, .Lfailed
    ret
.endm

    .text
    .balign 4
    wrap malloc, x0
    wrap calloc, x0
    wrap realloc, x1

.Lfailed:
    cmp x1, 0
    b.le .Lreturn
    // write(2, message, length)
    mov x0, 2
    adr x1, .Lmessage
    mov x2, 22
    mov x8, 64
    svc 0
    mov x0, 0
.Lreturn:
    ret

.Lmessage:
    .ascii "malloc: out of memory\n"
    .balign 4

    .section .note.GNU-stack, "", %progbits
