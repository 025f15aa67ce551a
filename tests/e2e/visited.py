"""A small web server for load balancer tests: persistent connections, slow responses, bodies and WebSockets.

Usage: visited.py, with HOST and PORT in the environment, as for tasks. It responds with its task's id, and exits
immediately on its stop signal, by which time it should have drained.
"""
import asyncio
import base64
import hashlib
import os
import signal

MAGIC = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
TASK = os.environ.get("CAIS_TASK_ID", "none")
VERSION = os.environ.get("VERSION", "1")


async def read_head(reader):
    """The first line's words, and the headers in small letters; None at the connection's end."""
    try:
        head = await reader.readuntil(b"\r\n\r\n")
    except asyncio.IncompleteReadError:
        return None
    first, *lines = head.decode("latin-1").split("\r\n")
    return first.split(" "), {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines if line)}


async def echo_frames(reader, writer):
    """WebSocket frames of up to 125 bytes go back without their mask."""
    while True:
        first, second = await reader.readexactly(2)
        mask = await reader.readexactly(4)
        data = await reader.readexactly(second & 0x7F)
        writer.write(bytes((first, len(data))) + bytes(byte ^ mask[i % 4] for i, byte in enumerate(data)))
        await writer.drain()
        if first & 0x0F == 8:
            return


async def upgrade(reader, writer, headers):
    accept = base64.b64encode(hashlib.sha1(headers["sec-websocket-key"].encode() + MAGIC).digest()).decode()
    writer.write(f"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                 f"Sec-WebSocket-Accept: {accept}\r\n\r\n".encode())
    await echo_frames(reader, writer)


async def answer(writer, method, path, headers, body):
    if path.startswith("/slow"):
        await asyncio.sleep(2)
    status = "500 Sick" if path == "/health" and os.path.exists(os.environ.get("SICK", "/nowhere")) else "200 OK"
    text = body if method == "POST" else f"task {TASK} version {VERSION} path {path} host {headers.get('host')}".encode()
    writer.write(f"HTTP/1.1 {status}\r\nContent-Length: {len(text)}\r\nX-Task: {TASK}\r\n"
                 f"X-Forwarded: {headers.get('x-forwarded-for')}\r\n\r\n".encode() + text)
    await writer.drain()


async def serve(reader, writer):
    try:
        while (head := await read_head(reader)) is not None:
            (method, path, _), headers = head
            if headers.get("upgrade", "").lower() == "websocket":
                await upgrade(reader, writer, headers)
                break
            body = await reader.readexactly(int(headers.get("content-length", 0)))
            await answer(writer, method, path, headers, body)
            if headers.get("connection", "").lower() == "close":
                break
    except (ConnectionError, asyncio.IncompleteReadError, ValueError):
        pass
    finally:
        writer.close()


async def main():
    server = await asyncio.start_server(serve, os.environ["HOST"], int(os.environ["PORT"]), backlog=1024)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, os._exit, 0)
    async with server:
        await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
