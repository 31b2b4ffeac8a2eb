"""Disks with a volatile write cache. Each is one file of FUSE, for a loop device.

A kill loses nothing that the kernel has taken. These disks do: at a power cut, each block that was written since the
last flush is kept or lost at random.
"""
import ctypes
import enum
import errno
import os
import random
import struct
import threading
from pathlib import Path

BLOCK, MAX_WRITE = 4096, 1 << 17
# The operations of <linux/fuse.h>.
FORGET, GETATTR, OPEN, READ, WRITE, STATFS, RELEASE, FSYNC, INIT, INTERRUPT, BATCH_FORGET = (
    2, 3, 14, 15, 16, 17, 18, 20, 26, 36, 42)


class State(enum.Enum):
    ON = "works"
    CUT = "all I/O hangs"
    DRAINING = "I/O works, so that the file system can be unmounted, but will be forgotten"


class Power:
    """Disks that are cut together fail in the same moment."""

    def __init__(self) -> None:
        self.lock = threading.Condition()
        self.doomed: list[Disk] = []
        self.flushes_left = self.lost_blocks = 0
        self.ignores_flushes = False

    def cut(self, disks: list["Disk"], flushes: int, timeout_s: float) -> None:
        """Cuts just before these disks have completed so many more flushes, or else after the timeout."""
        with self.lock:
            self.doomed, self.flushes_left = list(disks), flushes
            self.lock.wait_for(lambda: not self.doomed, timeout_s)
            self.cut_now()

    def before_flush(self, disk: "Disk") -> None:
        if disk in self.doomed:
            self.flushes_left -= 1
            if self.flushes_left <= 0:
                self.cut_now()

    def cut_now(self) -> None:
        while self.doomed:
            disk = self.doomed.pop()
            share = 0 if self.ignores_flushes else random.choice([0, 0.5, 0.5, 0.9, 1])
            disk.persist([number for number in disk.cache if random.random() < share])
            self.lost_blocks += len(disk.cache)
            disk.state = State.CUT
        self.lock.notify_all()


class Disk:
    def __init__(self, power: Power, image: Path, shown_at: Path) -> None:
        self.power, self.state = power, State.ON
        self.image, self.size = os.open(image, os.O_RDWR), image.stat().st_size
        self.cache: dict[int, bytes] = {}
        shown_at.touch()
        self.fuse = os.open("/dev/fuse", os.O_RDWR)
        options = b"fd=%d,rootmode=100600,user_id=0,group_id=0,allow_other" % self.fuse
        if ctypes.CDLL(None, use_errno=True).mount(b"disk", bytes(shown_at), b"fuse", 0, options) != 0:
            raise OSError(ctypes.get_errno(), f"cannot mount {shown_at}")
        threading.Thread(target=self.serve, daemon=True).start()

    def become(self, state: State) -> None:
        with self.power.lock:
            if state == State.ON:
                self.cache.clear()
            self.state = state
            self.power.lock.notify_all()

    def persist(self, numbers: list[int]) -> None:
        for number in numbers:
            os.pwrite(self.image, self.cache.pop(number), number * BLOCK)

    def transfer(self, offset: int, length: int, written: bytes) -> bytes:
        numbers, skip = range(offset // BLOCK, (offset + length + BLOCK - 1) // BLOCK), offset % BLOCK
        data = b"".join(self.cache.get(each) or os.pread(self.image, BLOCK, each * BLOCK) for each in numbers)
        if not written:
            return data[skip:skip + length]
        data = data[:skip] + written + data[skip + length:]
        self.cache.update((each, data[i * BLOCK:(i + 1) * BLOCK]) for i, each in enumerate(numbers))
        return struct.pack("<I4x", length)

    def answer(self, operation: int, body: bytes) -> bytes | None:
        if operation not in (READ, WRITE, FSYNC):
            return {INIT: struct.pack("<4I2HI40x", 7, 26, 0, 1 << 5, 0, 0, MAX_WRITE),  # version 7.26, large writes
                    GETATTR: struct.pack("<Q8x2Q44x2I20x", 3600, 1, self.size, 0o100600, 1),
                    OPEN: struct.pack("<QII", 0, 1, 0),  # without the page cache
                    STATFS: bytes(80), RELEASE: b""}.get(operation)
        with self.power.lock:
            if operation == FSYNC:
                self.power.before_flush(self)
            self.power.lock.wait_for(lambda: self.state != State.CUT)
            if operation != FSYNC:
                offset, length = struct.unpack_from("<8xQI", body)
                return self.transfer(offset, length, body[40:])
            if self.state == State.ON and not self.power.ignores_flushes:
                self.persist(list(self.cache))
        return b""

    def serve(self) -> None:
        while True:
            request = os.read(self.fuse, MAX_WRITE + BLOCK)
            operation, unique = struct.unpack_from("<4xIQ", request)
            if operation not in (FORGET, INTERRUPT, BATCH_FORGET):
                answer = self.answer(operation, request[40:])
                head = struct.pack("<IiQ", 16 + len(answer or b""), -errno.ENOSYS if answer is None else 0, unique)
                os.write(self.fuse, head + (answer or b""))
