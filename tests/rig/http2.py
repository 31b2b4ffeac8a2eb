"""gRPC written by hand, for tests that look at the frames with which a call ends."""
import select
import socket
from struct import pack, unpack

DATA, HEADERS, RESET, SETTINGS, GO_AWAY = 0, 1, 3, 4, 7
END_STREAM, END_HEADERS = 1, 4
REFUSED_STREAM = pack(">I", 7)


def field(number: int, value: bytes | int) -> bytes:
    """A field of a message of Protocol Buffers. Numbers and lengths must be below 128."""
    return bytes([number << 3, value]) if isinstance(value, int) else bytes([number << 3 | 2, len(value)]) + value


class Connection(socket.socket):
    def __init__(self, address: str) -> None:
        super().__init__()
        host, port = address.split(":")
        self.connect((host, int(port)))
        self.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send_frame(SETTINGS, 0, 0, b"")
        self.last_stream, self.unparsed = -1, b""
        self.frames: list[tuple[int, int, bytes]] = []

    def send_frame(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self.sendall(pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload)

    def call(self, path: str, message: bytes, stays_open: bool = False) -> int:
        """Returns the stream."""
        self.last_stream += 2
        headers = {":method": "POST", ":scheme": "http", ":path": path, "content-type": "application/grpc"}
        self.send_frame(HEADERS, END_HEADERS, self.last_stream, b"".join(
            bytes([0, len(name), *name.encode(), len(value), *value.encode()]) for name, value in headers.items()))
        self.send_frame(DATA, 0 if stays_open else END_STREAM, self.last_stream, pack(">BI", 0, len(message)) + message)
        return self.last_stream

    def is_turned_away(self, stream: int) -> bool:
        """Whether the server has said that this call has had no effect."""
        disowned = any(unpack(">I", each[:4])[0] < stream for each in self.got(GO_AWAY, 0))
        return disowned or REFUSED_STREAM in self.got(RESET, stream)

    def got(self, kind: int, stream: int) -> list[bytes]:
        """The payloads of these frames, so far."""
        while select.select([self], [], [], 0)[0] and (more := self.recv(1 << 16)):
            self.unparsed += more
        while len(self.unparsed) >= 9:
            head, _, its_stream = unpack(">IBI", self.unparsed[:9])
            end = 9 + (head >> 8)
            if len(self.unparsed) < end:
                break
            self.frames.append((head & 255, its_stream, self.unparsed[9:end]))
            self.unparsed = self.unparsed[end:]
        return [payload for *which, payload in self.frames if which == [kind, stream]]
