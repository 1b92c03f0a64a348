// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/errc.hpp"

#include <array>

namespace sluice::http {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 22> kTable{{
      {"http.bad_request", ErrorKind::kInvalidInput, "The request is invalid. The message names the header, field or parameter to fix."},
      {"http.unknown_host", ErrorKind::kInvalidInput,
       "The Host header is not an allowed host name. Use localhost, or add the name to [http] allowed_hosts."},
      {"http.header_missing", ErrorKind::kInvalidInput, "POST, PUT and DELETE requests need the header X-Sluice-Request (any value)."},
      {"http.no_such_route", ErrorKind::kNotFound, "No route matches this path. docs/reference/http.md lists every route."},
      {"http.method_not_allowed", ErrorKind::kInvalidInput, "The path exists but not for this method; the Allow header lists the methods."},
      {"http.unsupported_media_type", ErrorKind::kInvalidInput,
       "POST, PUT and DELETE requests need Content-Type: application/json and an uncompressed body."},
      {"http.body_too_large", ErrorKind::kInvalidInput,
       "The request body exceeds the size limit of this route. Send the records in several requests."},
      {"http.length_required", ErrorKind::kInvalidInput, "A request body needs a Content-Length; chunked bodies are not supported."},
      {"http.busy", ErrorKind::kRetry,
       "Too many requests are waiting or too many bytes are in flight. Try again after the seconds in Retry-After. The daemon serves 64 "
       "requests with 64 MiB of bodies at a time, and 6 slow ones, such as reads, actions and reloads. Each listener keeps 128 "
       "connections, and closes idle ones after 30 s."},
      {"http.not_ready", ErrorKind::kRetry, "The daemon is still starting, or it is stopping. Try again."},
      {"http.address_not_allowed", ErrorKind::kInvalidInput,
       "[http] address must be an IP address with a port. A non-loopback address also requires [http.tls] and [[http.api_keys]]."},
      {"http.address_in_use", ErrorKind::kConflict,
       "Another process listens on this port. Stop it, or set another [http] address; port 0 picks a free port. One-off jobs, and job "
       "files without an address, do that by themselves."},
      {"http.socket_in_use", ErrorKind::kConflict,
       "Another process is listening on this Unix socket. Stop it, or set another [http] socket."},
      {"http.no_daemon", ErrorKind::kRetry,
       "No daemon is listening at this address. Start it with `sluice run`, or give another address with --server or --config."},
      {"http.protocol", ErrorKind::kGiveUp,
       "The response was invalid or the connection was lost. Check that the address belongs to a running Sluice daemon."},
      {"http.remote", ErrorKind::kGiveUp, "The daemon rejected the request. The message includes its error code."},
      {"http.remote_unavailable", ErrorKind::kRetry,
       "The daemon is temporarily unable to serve the request. The message includes its error code. Try again."},
      {"http.unauthorized", ErrorKind::kInvalidInput,
       "Send a key from [[http.api_keys]] as `Authorization: Bearer KEY`. With the CLI, use --api-key-file or SLUICE_API_KEY."},
      {"http.forbidden", ErrorKind::kInvalidInput,
       "The API key's `role` or `streams` in [[http.api_keys]] do not allow this request. Use another key."},
      {"http.tls", ErrorKind::kInvalidInput,
       "[http.tls] needs PEM files that the daemon can read. The private key must be unencrypted and match the first certificate."},
      {"http.untrusted_server", ErrorKind::kGiveUp,
       "Give --server a host name that the certificate lists. For a private or self-signed certificate, set --ca-file or SLUICE_CA_FILE."},
      {"http.login_throttled", ErrorKind::kRetry,
       "Too many requests from this address had an invalid API key. Check the key, and try again after the seconds in Retry-After. After "
       "10 different invalid keys, an address may try one every 2 seconds on that node. Clients behind one proxy share an address. A Kafka "
       "client that repeats an old SCRAM password can also lock out that user name, and occasionally another, at its address."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::http
