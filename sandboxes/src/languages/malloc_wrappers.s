# Wrappers for the linker's --wrap that report a failed malloc, calloc or realloc on standard error.
# This is assembly so that it costs no run of the compiler. Sizes of 0 and negative sizes are
# mistakes of another kind and are not reported.

.macro wrap name, size
    .weak __real_\name
    .globl __wrap_\name
__wrap_\name:
    push \size
    call __real_\name@PLT
    pop %rcx
    test %rax, %rax
    jz .Lfailed
    ret
.endm

    .text
    wrap malloc, %rdi
    wrap calloc, %rdi
    wrap realloc, %rsi

.Lfailed:
    test %rcx, %rcx
    jle .Lreturn
    # write(2, message, length)
    mov $1, %eax
    mov $2, %edi
    lea .Lmessage(%rip), %rsi
    mov $(.Lend - .Lmessage), %edx
    syscall
    xor %eax, %eax
.Lreturn:
    ret

    .section .rodata
.Lmessage:
    .ascii "malloc: out of memory\n"
.Lend:

    .section .note.GNU-stack, "", @progbits
