# SPDX-License-Identifier: Apache-2.0
"""Stands in for the login of a managed Kafka: it ends TLS, answers SASL/OAUTHBEARER itself, and relays all else to the test broker."""
import contextlib
import socket
import socketserver
import ssl
import struct
import threading

from tests.servers.kafka.admin import framed, read_frame, string

API_VERSIONS, SASL_HANDSHAKE, SASL_AUTHENTICATE, AUTHENTICATION_FAILED = 18, 17, 36, 58


class SaslGateway(socketserver.ThreadingTCPServer):
    """`accepts(fields)` decides a login from the client's key=value pairs, of which "auth" holds "Bearer TOKEN". `rewrite` edits requests."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, broker, accepts, rewrite=bytes):
        self.broker, self.accepts, self.rewrite, self.clients = broker, accepts, rewrite, []
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(broker.certificate, broker.key)
        super().__init__(("127.0.0.1", broker.advertised_ports["GATEWAY"]), socketserver.BaseRequestHandler)
        threading.Thread(target=self.serve_forever, args=(0.05,)).start()

    def disconnect_all(self):
        while self.clients:
            with contextlib.suppress(OSError):
                socket.socket.shutdown(self.clients.pop(), socket.SHUT_RDWR)

    def stop(self):
        self.shutdown()
        self.disconnect_all()
        self.server_close()

    def finish_request(self, request, _address):
        with contextlib.suppress(OSError), self.tls.wrap_socket(request, server_side=True) as client, client.makefile("rb") as requests, \
                socket.create_connection(("127.0.0.1", self.broker.ports["GATEWAY"])) as upstream, upstream.makefile("rb") as responses:
            self.clients.append(client)
            logged_in = False
            while message := read_frame(requests):
                api, version, _, name_size = struct.unpack_from(">hhih", message)
                if api == SASL_HANDSHAKE:
                    response = message[4:8] + struct.pack(">hi", 0, 1) + string("OAUTHBEARER")
                elif api == SASL_AUTHENTICATE:
                    logged_in = self.accepts(dict(pair.split("=", 1) for pair in message[14 + name_size:].decode().split("\1") if "=" in pair))
                    error = struct.pack(">h", 0 if logged_in else AUTHENTICATION_FAILED) + string("" if logged_in else "Access denied")
                    response = message[4:8] + error + bytes(12 if version else 4)
                elif logged_in or api == API_VERSIONS:
                    upstream.sendall(framed(self.rewrite(message)))
                    response = read_frame(responses)
                else:
                    return
                client.sendall(framed(response))
