# A boot sector that stores a counter on both IDE disks every second, and then prints a dot. An I/O error prints E.
# Number N fills the sector at N * 128 KiB, so a thin disk grows. A Linux guest would be too slow under nested emulation.
        .code16
        .globl _start
        .macro put port, value
        mov $\port, %dx
        mov \value, %al
        out %al, %dx
        .endm

_start: xor %bp, %bp
        mov %bp, %ds
        mov %bp, %es
        cld
        sti
        put 0x3f6, $2           # Disable the interrupts of the disks.
next:   inc %bp
        put 0x1f6, $0xe0
        call store
        put 0x1f6, $0xf0
        call store
        put 0x3f8, $46
        mov $18, %cx
sleep:  hlt
        loop sleep
        jmp next

store:  mov %bp, %bx
        put 0x1f2, $1
        put 0x1f3, $0
        put 0x1f4, %bl
        put 0x1f5, %bh
        put 0x1f7, $0x30        # WRITE SECTORS
        call await
        mov %bp, %ax
        mov $0x8000, %di
        mov %di, %si
        mov $256, %cx
        rep stosw
        mov $0x1f0, %dx
        mov $256, %cx
        rep outsw
        call await
        put 0x1f7, $0xe7        # FLUSH CACHE
await:  hlt
        mov $0x1f7, %dx
        in %dx, %al
        test $0x80, %al
        jnz await
        test $1, %al
        jz done
        put 0x3f8, $69
done:   ret

        .org 510
        .word 0xaa55
