# SPDX-License-Identifier: Apache-2.0
"""A loopback server that rejects every client and quotes its credentials, in HTTP, Redis, NATS or PostgreSQL. It echoes other protocols."""
import base64
import contextlib
import html
import json
import re
import select
import socketserver
import struct
import threading
import urllib.parse


class Rejection(socketserver.BaseRequestHandler):
    def receive(self):
        data = self.request.recv(65536)
        self.server.received.append(data)
        return data

    def handle(self):
        with contextlib.suppress(OSError):
            self.request.settimeout(10)
            if not select.select([self.request], [], [], 1)[0]:  # the client waits for a greeting
                self.request.sendall(b'INFO {"server_id":"echo","headers":true,"jetstream":true,"max_payload":1048576,"nonce":"n"}\r\n')
            data = self.receive()
            if b" HTTP/1.1\r\n" in data:
                self.request.sendall(self.reject_http(data))
            elif data.startswith((b"*", b"CONNECT {")):
                self.request.sendall(b"-ERR '" + data.replace(b"\r\n", b" ") + b"'\r\n")
            elif data[4:6] in (b"\x04\xd2", b"\0\3") and struct.unpack("!I", data[:4])[0] == len(data):
                self.reject_postgres(data)
            else:
                self.request.sendall(data)

    def reject_http(self, data):
        while b"\r\n\r\n" not in data and (more := self.receive()):
            data += more
        length = re.search(rb"(?i)content-length: (\d+)", data)
        while length and len(data.partition(b"\r\n\r\n")[2]) < int(length[1]) and (more := self.receive()):
            data += more
        text = data.decode(errors="replace")
        lines = [line for line in text.split("\r\n") if re.search("(?i)HTTP/|authorization|token|secret|x-planted", line)]
        lines += [base64.b64decode(basic).decode() for basic in re.findall(r"Basic (\S+)", text)]
        quote = " ".join(lines)
        # The forms rotate and repeat beyond every excerpt's length, so that some are cut.
        forms = [quote, json.dumps(quote), urllib.parse.quote_plus(quote), html.escape(quote), base64.b64encode(quote.encode()).decode()]
        turn = len(self.server.received) % len(forms)
        body = " ".join(3 * (forms[turn:] + forms[:turn])).encode()
        if "aws4" in text.lower():
            body = f"<Error><Code>InvalidArgument</Code><Message>{html.escape(quote)}</Message></Error>".encode()
        return b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)

    def reject_postgres(self, data):
        while data[4:6] == b"\x04\xd2":  # a request for TLS or GSS
            self.request.sendall(b"N")
            data = self.receive()
        self.request.sendall(b"R" + struct.pack("!II", 8, 3))  # asks for the password in clear text
        fields = b"SFATAL\0C28P01\0Mwrong password " + self.receive()[5:-1] + b"\0\0"
        self.request.sendall(b"E" + struct.pack("!I", len(fields) + 4) + fields)


class EchoServer(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 512

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Rejection)
        self.port = self.server_address[1]
        self.received = []
        threading.Thread(target=self.serve_forever, name="echo-server").start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
