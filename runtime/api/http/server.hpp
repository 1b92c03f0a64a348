// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>

#include "core/base/result.hpp"
#include "runtime/api/http/access/credentials.hpp"
#include "runtime/api/http/access/request_audit.hpp"
#include "runtime/api/http/router.hpp"

namespace sluice::http {

inline constexpr std::size_t kConnectionsMax = 128;                    // per listener; one more evicts an anonymous or idle one
inline constexpr std::uint32_t kHeaderBytesMax = 16u << 10;            // request line and headers
inline constexpr std::uint64_t kBodyBytesMax = 16ULL << 20;            // the largest body of any route
inline constexpr std::uint64_t kBodyBytesInFlightMax = 64ULL << 20;    // of all requests together; beyond it 503
inline constexpr std::uint64_t kAnswerBytesInFlightMax = 64ULL << 20;  // of answers that are not written yet; beyond it a GET gets 503
inline constexpr std::size_t kRequestsInFlightMax = 64;                // handed to workers; beyond it 503
inline constexpr std::size_t kWorkers = 8;
inline constexpr std::size_t kWaitingRequestsMax = 6;    // long polls; the other workers stay free for everything else
inline constexpr std::chrono::seconds kHeadTimeout{30};  // also how long an idle connection is kept
inline constexpr std::chrono::seconds kBodyTimeout{60};
inline constexpr std::chrono::seconds kWriteTimeout{60};
inline constexpr std::chrono::seconds kStopGrace{2};  // for answers that are being written when the server stops

// The daemon's HTTP endpoint: a TCP port, a Unix socket of mode 0660 and a port for health and metrics, each optional.
//
// Guarantees: every request passes Router::admit before its body is read; connections, sizes, times and requests in flight are bounded
// by the constants above; handlers run on kWorkers threads and never on the I/O thread; nothing outlives stop().
// Owned by the daemon. start() binds (so that a taken port is an error of the start) and serves at once; stop() and the destructor join
// every session, worker and thread. All members may be called from any thread; stop() only once at a time.
class Server {
 public:
  struct Options {
    std::string address;                // "host:port"; port 0 = any free one; empty = none
    std::filesystem::path socket = {};  // empty = none; a stale socket is replaced, a live one refused
    RequestAudit::Write audit = {};     // receives the requests that may change something, and those refused for lack of permission
    std::string metrics_address = {};   // empty = none
    Credentials credentials = {};       // both parts are required unless `address` is loopback or there is an anonymous role
    bool audit_records = false;         // also audit permitted requests that append records
    // Set for another product's API, and rewrites each response. Its clients may use Basic logins, chunked bodies, a trailing slash and
    // any JSON media type, and need no X-Sluice-Request. Requests from web pages are refused instead.
    std::function<Response(Response)> foreign_api = {};
    Role anonymous_role = Role::kAnonymous;  // of requests to `address` that have no login
  };

  [[nodiscard]] static Result<std::unique_ptr<Server>> start(Options options, Router router);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // From now on requests are for these routes; those that are being served keep the ones they came for.
  void replace_routes(Router router);
  // The keys apply from the next request and the certificate from the next connection. An absent part keeps its current value.
  void replace_credentials(Credentials credentials);
  // 0 if there is no such listener.
  [[nodiscard]] std::uint16_t port() const;
  [[nodiscard]] std::uint16_t metrics_port() const;
  // Refuses new connections, lets running answers finish within kStopGrace, joins. Long polls see their stop token.
  void stop();

 private:
  struct Impl;
  explicit Server(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

// Binds "host:port" and releases it again.
[[nodiscard]] Result<void> check_port_is_free(const std::string& address);

}  // namespace sluice::http
