"""Stops a thread of another process, and has it make a system call. See ptrace(2). Functions raise OSError."""

import ctypes
import errno
import os
import signal
import struct
from collections.abc import Sequence

from cluster.proc.sandbox.kernel import ARM
from cluster.proc.syscalls import syscall

TRACE_CLONE, TRACE_EXEC = 8, 16
EVENT_EXEC, EVENT_STOP = 4, 128
SYSCALL_STOP = signal.SIGTRAP | 0x80
ALL_THREADS = 0x40000000
"""The option of `waitpid` that includes threads."""

_PTRACE = 117 if ARM else 101
_PEEK, _POKE, _CONTINUE, _DETACH, _UNTIL_SYSCALL = 1, 4, 7, 17, 24
_GET_REGISTERS, _SET_REGISTERS, _SEIZE, _INTERRUPT, _LISTEN = 0x4204, 0x4205, 0x4206, 0x4207, 0x4208
_GET_MASK, _SET_MASK = 0x420A, 0x420B
_MARK_SYSCALLS = 1

# Indexes into the kernel's user_regs_struct, and the instruction that makes a system call.
if ARM:
    _REGISTERS, COUNTER, NUMBER, RESULT, ARGUMENTS = 34, 32, 8, 0, (0, 1, 2, 3, 4, 5)
    _INSTRUCTION = b"\x01\x00\x00\xd4"
else:
    _REGISTERS, COUNTER, NUMBER, RESULT, ARGUMENTS = 27, 16, 10, 10, (14, 13, 12, 7, 9, 8)
    _INSTRUCTION = b"\x0f\x05"
_X86_INTERRUPTED_CALL = 15


def request(what: int, thread: int, address: int = 0, data: int = 0) -> int:
    return syscall(_PTRACE, what, thread, address, data)


def seize(thread: int, options: int = 0) -> None:
    """Makes this process the thread's tracer, without stopping it."""
    request(_SEIZE, thread, 0, options | _MARK_SYSCALLS)


def interrupt(thread: int) -> None:
    """Makes the thread stop before it next runs its own code; `wait_stopped` waits for that."""
    request(_INTERRUPT, thread)


def detach(thread: int) -> None:
    request(_DETACH, thread)


def resume(thread: int, status: int) -> None:
    """Lets a thread do what it would have done without a tracer. `status` is what `waitpid` said of its stop."""
    event, number = status >> 16, os.WSTOPSIG(status)
    if event == EVENT_STOP and number != signal.SIGTRAP:
        request(_LISTEN, thread)  # job control has stopped it
    else:
        request(_CONTINUE, thread, 0, 0 if event or number == SYSCALL_STOP else number)


def wait_stopped(thread: int) -> None:
    """Returns when a thread that was interrupted has stopped outside of any system call."""
    while (status := _next_stop(thread)) >> 16 != EVENT_STOP:
        interrupt(thread)
        resume(thread, status)


def stop_again(thread: int) -> None:
    """Takes a thread from a stop inside a system call to one outside."""
    interrupt(thread)
    request(_CONTINUE, thread)
    wait_stopped(thread)


def _next_stop(thread: int) -> int:
    status = os.waitpid(thread, ALL_THREADS)[1]
    if not os.WIFSTOPPED(status):
        raise OSError(errno.ESRCH, "the traced thread has ended")
    return status


def registers(thread: int) -> list[int]:
    values = (ctypes.c_int64 * _REGISTERS)()
    _transfer(_GET_REGISTERS, thread, values)
    return list(values)


def set_registers(thread: int, values: Sequence[int]) -> None:
    _transfer(_SET_REGISTERS, thread, (ctypes.c_int64 * _REGISTERS)(*values))


def _transfer(what: int, thread: int, values: ctypes.Array[ctypes.c_int64]) -> None:
    vector = (ctypes.c_size_t * 2)(ctypes.addressof(values), ctypes.sizeof(values))
    request(what, thread, 1, ctypes.addressof(vector))


def peek(thread: int, address: int) -> bytes:
    """Returns eight bytes of the thread's memory."""
    word = ctypes.c_int64()
    request(_PEEK, thread, address, ctypes.addressof(word))
    return bytes(word)


def poke(thread: int, address: int, word: bytes) -> None:
    """Writes eight bytes, also into code."""
    request(_POKE, thread, address, struct.unpack("q", word)[0])


def inject(thread: int, number: int, *arguments: int) -> int:
    """Has a thread make a system call, and returns the result or a negative errno. The thread must be stopped as by
    `wait_stopped`, and is so again afterwards, with its registers as they were."""
    saved, mask, blocked = registers(thread), ctypes.c_int64(), ctypes.c_int64(-1)
    request(_GET_MASK, thread, 8, ctypes.addressof(mask))
    request(_SET_MASK, thread, 8, ctypes.addressof(blocked))  # a handler would run with our registers
    address, code = _place_instruction(thread, saved[COUNTER])
    changed = list(saved)
    changed[COUNTER], changed[NUMBER] = address, number
    if not ARM:
        changed[_X86_INTERRUPTED_CALL] = -1
    for index, value in zip(ARGUMENTS, arguments, strict=False):
        changed[index] = value
    set_registers(thread, changed)
    stops = passed = 0
    while stops < 2:  # at the call's entry, and at its exit
        request(_UNTIL_SYSCALL, thread, 0, passed)
        status = _next_stop(thread)
        stops += os.WSTOPSIG(status) == SYSCALL_STOP
        passed = signal.SIGSTOP if status >> 8 == signal.SIGSTOP else 0
    result = registers(thread)[RESULT]
    stop_again(thread)
    if code:
        poke(thread, address, code)
    set_registers(thread, saved)
    request(_SET_MASK, thread, 8, ctypes.addressof(mask))
    return result


def _place_instruction(thread: int, counter: int) -> tuple[int, bytes]:
    """Returns the address of a system call instruction, and the code that it replaces if it had to be written.

    A thread that comes from a call has one behind it. After vfork, other threads run the same code."""
    before = counter - len(_INSTRUCTION)
    try:
        if peek(thread, before).startswith(_INSTRUCTION):
            return before, b""
    except OSError:  # the program begins at the start of its mapping
        pass
    code = peek(thread, counter)
    poke(thread, counter, _INSTRUCTION + code[len(_INSTRUCTION) :])
    return counter, code
