"""Uses each call of holdfast_client.py once. It needs pycapnp and Python 3.11, and writes below python-tour/.

    eval "$(holdfast playground env)"; python3 tour.py
"""
import asyncio
import sys

import capnp  # type: ignore[import-not-found]
from holdfast_client import Client, Error


async def increment(store: Client, key: bytes) -> int:
    """If another client writes between the get and the swap, the swap fails, and this tries again."""
    while True:
        value, revision = await store.get(key)
        count = int(value or 0) + 1
        if await store.compare_and_swap(key, revision, b"%d" % count):
            return count


async def main() -> None:
    store = Client.from_environment()
    await store.put(b"python-tour/greeting", b"hello")
    print("the greeting is", (await store.get(b"python-tour/greeting"))[0])
    print("this is visit number", await increment(store, b"python-tour/visits"))

    lease = await store.grant(ttl_ms=3000)
    renewing = asyncio.create_task(store.keep_alive(lease))
    await store.put(b"python-tour/worker", b"alive", lease)
    async for value in store.watch(b"python-tour/worker"):
        if value is None:
            break
        print("the worker is", value, "and now stops renewing its lease")
        renewing.cancel()
    print("the lease has ended, and its key is gone")


if __name__ == "__main__":
    try:
        asyncio.run(capnp.run(main()))
    except Error as error:
        sys.exit(f"tour: {error}" + ("; the write may have been applied" if error.is_unknown else ""))
