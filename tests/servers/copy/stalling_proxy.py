# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy that withholds the responses once it has forwarded many bytes, so that the server has rows that the client cannot commit."""
import contextlib
import select
import socket
import socketserver
import threading


class StallingProxy(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, target_port, budget):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.target_port, self.budget, self.has_stalled = self.server_address[1], target_port, budget, False
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_close(self):
        self.shutdown()
        super().server_close()

    def finish_request(self, request, client_address):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target_port)) as target:
            while data := (sender := select.select([request, target], [], [])[0][0]).recv(1 << 16):
                if sender is request:
                    self.budget -= len(data)
                    target.sendall(data)
                elif self.budget > 0:
                    request.sendall(data)
                else:
                    self.has_stalled = True
