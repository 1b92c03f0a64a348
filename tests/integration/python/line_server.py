# SPDX-License-Identifier: Apache-2.0
"""The server of plugins/lines.py. It keeps its connections open, and each has a transaction."""
import contextlib
import socketserver
import threading


class LineServer(socketserver.ThreadingTCPServer):
    """Takes the lines `add N...`, `commit`, `put N...` (both at once) and `count`. Each response is the number of rows."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), None)
        self.rows, self.port = [], self.server_address[1]
        self.failing_commits = 0  # they roll back, and keep the connection
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def finish_request(self, request, _):
        pending = []
        with contextlib.suppress(OSError), request.makefile() as lines:
            for verb, *numbers in map(str.split, lines):
                pending += map(int, numbers)
                fails = verb == "commit" and pending and self.failing_commits
                if fails:
                    self.failing_commits -= 1
                    pending = []
                elif verb in ("commit", "put"):
                    self.rows += pending
                    pending = []
                request.sendall(b"rolled back\n" if fails else b"%d\n" % len(self.rows))
