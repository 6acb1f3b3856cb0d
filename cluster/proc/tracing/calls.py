"""A system call at whose entry a traced thread has stopped. Functions raise OSError when the thread has ended."""

import ctypes
import os
import struct
from dataclasses import dataclass

from cluster.proc.sandbox import ptrace

X86_64 = 0xC000003E
ENTRY = 1
_GET_SYSCALL_INFO = 0x420E
_INFO = struct.Struct("BxxxIQQq6q")
_NUMBER_AT_ENTRY = 15
"""The index of orig_rax among the registers."""
_buffer = ctypes.create_string_buffer(_INFO.size)


@dataclass(slots=True)
class Call:
    """The system call at which a thread has stopped. Unless `stop` is ENTRY, the call has returned and only `thread` is
    valid."""

    thread: int
    stop: int
    architecture: int
    stack: int
    number: int
    arguments: list[int]

    @classmethod
    def of(cls, thread: int) -> Call:
        ptrace.request(_GET_SYSCALL_INFO, thread, _INFO.size, ctypes.addressof(_buffer))
        stop, architecture, _, stack, number, *arguments = _INFO.unpack(_buffer)
        return cls(thread, stop, architecture, stack, number, arguments)

    def answer(self, result: int) -> None:
        """Skips the call, and makes it return this value or negative errno."""
        registers = ptrace.registers(self.thread)
        registers[_NUMBER_AT_ENTRY], registers[ptrace.RESULT] = -1, result
        ptrace.set_registers(self.thread, registers)

    def set_argument(self, index: int, value: int) -> None:
        registers = ptrace.registers(self.thread)
        registers[ptrace.ARGUMENTS[index]] = value
        ptrace.set_registers(self.thread, registers)

    def read_numbers(self, address: int, count: int) -> list[int]:
        return [struct.unpack("q", ptrace.peek(self.thread, address + 8 * i))[0] for i in range(count)]

    def write_numbers(self, address: int, *numbers: int) -> None:
        for i, number in enumerate(numbers):
            ptrace.poke(self.thread, address + 8 * i, struct.pack("q", number))

    def read_path(self, address: int) -> str:
        memory = os.open(f"/proc/{self.thread}/mem", os.O_RDONLY)
        try:
            return os.fsdecode(os.pread(memory, 4096, address).partition(b"\0")[0])
        finally:
            os.close(memory)
