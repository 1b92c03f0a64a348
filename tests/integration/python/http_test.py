# SPDX-License-Identifier: Apache-2.0
"""The Python SDK's HTTP client, and its classification of other clients' errors. It needs httpx, requests and sdk/python on PYTHONPATH."""
import base64
import json
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from unittest import mock

import httpx
import requests
import sluice
from sluice.errors import classify
from sluice.testing import SinkDriver, TestContext

from tests.support.certificates import make_certificate, write_certificate
from tests.support.command_line import main
from tests.support.quiet_server import QuietHandler, QuietServer

HANG_UP = (0, b"", {})


class WithApi(unittest.TestCase):
    """Each refresh token is valid once, and only the newest access token is valid. `script` may respond first."""

    def setUp(self):
        self.seen, self.generation, self.refreshes, self.script = [], 0, 0, lambda path, body: None
        test = self

        class Handler(QuietHandler):
            def do_GET(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
                test.seen.append((self.path, self.headers, body))
                status, reply, headers = test.script(self.path, body) or test.respond(self.path, self.headers["Authorization"], body)
                self.close_connection = True
                if status:
                    reply = reply if isinstance(reply, bytes) else json.dumps(reply).encode()
                    self.send_response(status)
                    for name, value in {"Content-Length": len(reply), "Connection": "close", **headers}.items():
                        self.send_header(name, str(value))
                    self.end_headers()
                    self.wfile.write(reply)

            do_POST = do_GET

        self.handler, self.server = Handler, QuietServer(Handler)
        self.addCleanup(self.server.stop)
        self.url, self.context = self.server.url.removesuffix("/records"), TestContext()

    def respond(self, path, login, body):
        if path != "/token":
            return (200, [1], {}) if login in (None, f"Bearer access-token-{self.generation}") else (401, f"unknown {login}".encode(), {})
        self.refreshes += 1
        if dict(urllib.parse.parse_qsl(body)).get("refresh_token", f"refresh-token-{self.generation}") != f"refresh-token-{self.generation}":
            return 400, {"error": "invalid_grant"}, {}
        self.generation += 1
        return 200, {"expires_in": 100, "access_token": f"access-token-{self.generation}", "refresh_token": f"refresh-token-{self.generation}"}, {}

    def always(self, status, body=b"", headers=None):
        self.script = lambda path, _: (status, body, headers or {})

    def api(self, **keys):
        return sluice.HttpApi(sluice.HttpApiSettings.parse({"url": f"{self.url}/v1?k=1", **keys}), self.context)

    def error_of(self, call):
        with self.assertRaises(Exception) as raised:
            call()
        return classify(raised.exception, "poll")


class Client(WithApi):
    def test_a_response_has_exact_numbers_and_headers(self):
        self.always(200, b'{"price": 19.90}', {"Link": "next"})
        page = self.api(username="u", password="p", headers={"X-Tenant": "t"}).get_json("items?a=b", {"q": "x y&", "none": None, "all": True})
        self.assertEqual((page, page.headers["link"]), ({"price": Decimal("19.90")}, "next"))
        path, headers, _ = self.seen[0]
        self.assertEqual((path, headers["X-Tenant"]), ("/v1/items?k=1&a=b&q=x%20y%26&all=true", "t"))
        self.assertEqual(headers["Authorization"], f"Basic {base64.b64encode(b'u:p').decode()}")

    def test_another_origin_and_redirects_are_not_followed(self):
        api = self.api()
        self.assertIn("leads to", self.error_of(lambda: api.get_json(self.url.replace("http:", "https:"))).text)
        self.always(302, headers={"Location": "/other"})
        self.assertEqual((self.error_of(api.get_json).http_status, len(self.seen)), (302, 1))

    def test_a_wrong_shape_is_retried(self):
        api = self.api(max_response_size="1KiB")
        for body in (b"", b"<html>", b"\xff", b"null", b"[]", b'{"error": 1}', b'{"items": {}}', b'{"items": []}' + b" " * 2000):
            self.always(200, body)
            self.assertEqual(self.error_of(lambda: sluice.require_array(api.get_json()["items"])).code, "http.invalid_response", body)

    def test_an_error_does_not_show_the_token(self):
        self.assertEqual(self.error_of(self.api(token="a-wrong-token").get_json).text, "the server answered 401: unknown Bearer ***")

    def test_a_post_is_classified_for_a_sink(self):
        api = self.api()
        for status, kind in {400: sluice.RecordError, 404: sluice.ConnectorError, 503: sluice.TransientError, 0: sluice.AmbiguousError}.items():
            self.always(status)
            self.assertRaises(kind, api.post, "/events", [])
        self.assertRaisesRegex(sluice.RecordError, "NaN", api.post, "/events", [float("nan")])
        self.assertEqual(len(self.seen), 4)

    def test_nothing_is_sent_before_retry_after(self):
        api = self.api()
        self.always(429, headers={"Retry-After": 900})
        self.assertEqual(self.error_of(api.get_json).retry_after, 900)
        for client in (api, self.api()):
            self.assertEqual((self.error_of(client.get_json).http_status, len(self.seen)), (429, 1))

    def test_the_limit_waits_briefly_and_otherwise_asks_the_daemon_to(self):
        with mock.patch("time.monotonic", return_value=5.0):
            for api in [self.api(max_requests_per_second=4)] * 3:
                api.get_json()
            self.assertEqual(self.context.sleeps, [0.25, 0.25])
            slow = self.api(max_requests_per_second=0.01)
            slow.get_json()
            error = self.error_of(slow.get_json)
        self.assertEqual((error.code, error.retry_after), ("http.rate_limited", 100))

    def test_a_hanging_request_times_out_or_is_cancelled(self):
        released = threading.Event()
        self.addCleanup(released.set)
        self.script = lambda *_: released.wait() and HANG_UP
        self.assertEqual(self.error_of(self.api(timeout="50ms", connect_timeout="1m").get_json).outcome_class, "transient")
        self.script = lambda *_: self.context.stop.set() or (released.wait() and HANG_UP)
        self.assertRaises(sluice.CancelledError, self.api(timeout="1h").get_json)

    def test_a_proxy_gets_the_request(self):
        self.api(url=f"{self.url}/direct", proxy=self.url).get_json()
        self.assertEqual(self.seen[0][0], f"{self.url}/direct")

    def test_tls_verifies_the_server_and_sends_a_client_certificate(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        server_files, client_files = make_certificate(folder, "server"), make_certificate(folder, "client", "sesame")
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=client_files[0])
        tls.verify_mode = ssl.CERT_REQUIRED
        tls.load_cert_chain(*server_files)
        server = QuietServer(self.handler, tls)
        self.addCleanup(server.stop)
        self.assertIn("certificate verify failed", self.error_of(self.api(url=server.url).get_json).text)
        files = {"ca_file": server_files[0], "cert_file": client_files[0], "key_file": client_files[1], "key_password": "sesame"}
        self.assertEqual(self.api(url=server.url, tls=files).get_json(), [1])

    def test_a_private_ca_needs_no_key_usage(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        ca, ca_key = make_certificate(folder, "ca")
        write_certificate(f"{folder}/server.pem", f"{folder}/server.key", "server", "-CA", ca, "-CAkey", ca_key)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{folder}/server.pem", f"{folder}/server.key")
        server = QuietServer(self.handler, tls)
        self.addCleanup(server.stop)
        self.assertEqual(self.api(url=server.url, tls={"ca_file": ca}).get_json(), [1])
        other_ca, _ = make_certificate(folder, "other")
        self.assertIn("certificate verify failed", self.error_of(self.api(url=server.url, tls={"ca_file": other_ca}).get_json).text)

    def test_client_credentials_are_renewed_after_a_401(self):
        api = self.api(oauth2={"token_url": f"{self.url}/token", "client_id": "c", "client_secret": "s", "scope": "a b"})
        api.get_json()
        self.assertEqual(self.seen[0][2], "grant_type=client_credentials&scope=a%20b")
        self.generation = 9
        self.assertEqual((api.get_json(), self.refreshes, self.context.secrets), ([1], 2, {}))

    def test_invalid_settings_are_refused(self):
        for keys in ({"url": "example.com"}, {"url": "http://u:p@localhost"}, {"token": "t", "username": "u"}, {"token": "a\nb"}, {"headers": {"a b": "c"}},
                     {"oauth2": {"refresh_token": "r"}}, {"token": "t", "headers": {"authorization": "x"}}, {"tls": {"key_file": "k"}}):
            self.assertRaises(sluice.ConfigError, self.api, **keys)

    def test_only_the_client_needs_httpx(self):
        code = "import sys, sluice; sluice.HttpApiSettings.schema(); assert 'httpx' not in sys.modules"
        subprocess.run([sys.executable, "-c", code], check=True)
        with mock.patch.dict(sys.modules, httpx=None):
            self.assertIn("pip install", self.error_of(self.api).hint)


class RefreshGrant(WithApi):
    def request(self, configured="refresh-token-0", **keys):
        return self.api(oauth2={"token_url": f"{self.url}/token", "client_id": "c", "refresh_token": configured, **keys}).get_json()

    def stored(self):
        return self.context.secrets["oauth2"].split("\n")[:2]

    def fail_writes(self):
        self.context.replace_secret_state = mock.Mock(side_effect=sluice.ConnectorError("secret_state.failed", "the disk is full"))

    def test_a_restart_reuses_the_stored_token_and_a_new_secret_keeps_it(self):
        self.request()
        self.assertEqual(self.seen[0][2], "grant_type=refresh_token&refresh_token=refresh-token-0&client_id=c")
        self.request(client_secret="new")
        self.assertEqual(self.refreshes, 1)
        self.request(scope="more")
        self.assertEqual(self.stored(), ["refresh-token-2", "access-token-2"])

    def test_a_401_replaces_the_stored_token_even_if_the_limit_forbids_the_repeat(self):
        self.request()
        self.script = lambda path, _: None if path == "/token" else (401, b"", {})
        oauth2 = {"token_url": f"{self.url}/token", "client_id": "c", "refresh_token": "refresh-token-0"}
        self.assertEqual(self.error_of(self.api(oauth2=oauth2, max_requests_per_second=0.01).get_json).http_status, 401)
        self.assertEqual(self.stored(), ["refresh-token-2", "access-token-2"])

    def test_reads_the_specified_format_and_ignores_an_expired_lease(self):
        self.generation, self.context.secrets["oauth2"] = 7, "refresh-token-7\naccess-token-6\nv1 0 1000 5 0 5549121170806454189"
        self.assertEqual(self.request(), [1])

    def test_a_new_configured_token_wins_and_a_rollback_keeps_the_newest(self):
        self.request()
        rejected = self.error_of(lambda: self.request("a-typing-error"))
        self.assertEqual(("oauth2.refresh_token" in rejected.hint, rejected.retry_after), (True, 900))
        self.request()
        self.generation = 50
        self.request("refresh-token-50")
        self.request()
        self.assertEqual(self.refreshes, 3)

    def test_a_401_refreshes_once_and_a_response_without_a_refresh_token_keeps_it(self):
        self.request()
        self.script = lambda path, _: (200, {"access_token": "other"}, {}) if path == "/token" else (401, b"", {})
        self.assertEqual((self.error_of(self.request).http_status, len(self.seen), self.stored()), (401, 5, ["refresh-token-1", "other"]))

    def test_a_refresh_without_a_response_is_not_resent(self):
        self.always(0)
        self.assertEqual((self.error_of(self.request).code, len(self.seen)), ("http.oauth", 1))

    def test_a_missing_token_endpoint_does_not_look_like_a_missing_resource(self):
        self.always(404)
        error = self.error_of(self.request)
        self.assertEqual((error.text, error.http_status), ("cannot get an OAuth2 token: the server answered 404", 0))

    def test_concurrent_workers_refresh_once(self):
        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(list(pool.map(lambda _: self.request(), range(4))), [[1]] * 4)
        self.assertEqual(self.refreshes, 1)

    def test_nothing_is_spent_without_a_writable_store(self):
        self.fail_writes()
        self.assertEqual(self.error_of(self.request).code, "secret_state.failed")
        self.context.secret_state = mock.Mock(side_effect=sluice.FatalError("secret_state.unavailable", "no store"))
        self.assertEqual((self.error_of(self.request).code, self.seen), ("secret_state.unavailable", []))

    def test_unstored_tokens_are_not_used_and_survive_the_client(self):
        self.script = lambda *_: self.fail_writes()
        self.assertEqual((self.error_of(self.request).code, len(self.seen)), ("secret_state.failed", 1))
        del self.context.replace_secret_state
        self.assertEqual((self.request(), self.refreshes), ([1], 1))

    def test_a_cancellation_lets_the_refresh_finish(self):
        self.script = lambda *_: self.context.stop.set()
        self.assertRaises(sluice.CancelledError, self.request)
        self.assertEqual(self.stored()[0], "refresh-token-1")


def with_urllib(url, body=None):
    with sluice.urlopen(urllib.request.Request(url, body)) as response:
        return sluice.from_json(response.read())


def with_httpx(url, body=None):
    response = httpx.post(url, content=body, trust_env=False)
    response.raise_for_status()
    return response.json()


def with_requests(url, body=None):
    response = requests.post(url, body, timeout=60)
    response.raise_for_status()
    return response.json()


class OtherClients(WithApi):
    def errors(self):
        return {(error.code, error.text, error.retry_after)
                for error in (self.error_of(lambda send=send: send(f"{self.url}/?key=hidden")) for send in (with_urllib, with_httpx, with_requests))}

    def test_a_status_shows_the_title_of_a_page(self):
        self.always(503, b"<!DOCTYPE html><html><style>a > b {}</style><title> Back soon </title><p>More", {"Retry-After": 900})
        self.assertEqual(self.errors(), {("http.status", "the server answered 503: Back soon", 900)})

    def test_an_unreadable_or_missing_response_is_retried(self):
        for reply, code in (((200, b"<html>Back soon"), "http.invalid_response"), ((0,), "python.io"), (None, "python.io")):
            if reply:
                self.always(*reply)
            else:
                self.server.stop()
            errors = self.errors()
            self.assertEqual({error[0] for error in errors}, {code})
            self.assertNotRegex(str(errors), "Traceback|hidden")

    def test_a_document_that_may_not_be_a_response_is_not_quoted(self):
        with self.assertRaises(ValueError) as raised:
            json.loads('{"client_secret": "hunter2",}')
        errors = [classify(raised.exception, call) for call in ("poll", "write")]
        self.assertEqual([error.code for error in errors], ["http.invalid_response", "plugin.exception"])
        self.assertNotIn("client_secret", errors[0].text)

    def test_by_default_a_status_rejects_no_record(self):
        class LoggingIn(sluice.ChunkedSink):
            def push(self, batch, records, url=self.url):
                with_urllib(url, b"grant_type=client_credentials")

        self.always(400, {"error": "invalid_client"})
        self.assertRaises(sluice.ConnectorError, SinkDriver(LoggingIn, {}).write, [sluice.Record("a")])

    def test_a_403_with_retry_after_is_no_wrong_login(self):
        for headers, advice in ({}, "credentials"), ({"Retry-After": "60"}, "max_requests_per_second"):
            self.script = lambda *_, headers=headers: (403, b"no", headers)
            api = sluice.HttpApi(sluice.HttpApiSettings.parse({"url": self.url}), TestContext())
            for request in api.get_json, api.get_json, lambda: with_urllib(self.url):
                self.assertIn(advice, self.error_of(request).hint)

    def test_a_sink_dead_letters_only_a_rejected_record(self):
        for send in (with_urllib, with_httpx, with_requests):
            class Posting(sluice.ChunkedSink):
                http_errors_reject_records = True

                def push(self, batch, records, url=self.url, send=send):
                    send(url, b" ".join(record.payload for record in records))

            for status in (400, 413, 422, 401, 403, 404, 302):
                self.script = lambda _, body, status=status: (status, b"too long", {}) if "bad" in body else None
                driver, records = SinkDriver(Posting, {}), [sluice.Record(text) for text in ("a", "bad", "c")]
                if status in (400, 413, 422):
                    driver.write(records)
                    self.assertEqual([(record.offset, error.text) for record, error in driver.dead_letters], [(1, f"the server answered {status}: too long")])
                else:
                    self.assertRaises(sluice.ConnectorError, driver.write, records)
                    self.assertEqual(driver.dead_letters, [])

    def test_a_tls_error_of_nginx_blames_no_record(self):
        api = sluice.HttpApi(sluice.HttpApiSettings.parse({"url": self.url}), TestContext())
        for code, title in ((495, "The SSL certificate error"), (496, "No required SSL certificate was sent"),
                            (497, "The plain HTTP request was sent to HTTPS port")):
            for reply in (400, f"<html>\r\n<head><title>400 {title}</title></head>".encode(), {}), (code, b"", {}):
                self.script = lambda *_, reply=reply: reply
                with self.assertRaises(sluice.ConnectorError) as raised:
                    api.post_json("", {})
                self.assertEqual(raised.exception.http_status, code)


if __name__ == "__main__":
    main()
