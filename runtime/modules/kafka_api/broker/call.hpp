// SPDX-License-Identifier: Apache-2.0
// A request as its handler sees it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>

#include "core/base/clock.hpp"
#include "runtime/api/http/access/api_keys.hpp"
#include "runtime/modules/kafka_api/protocol/wire.hpp"

namespace sluice::kafka_api {

class FetchSession;

using Task = std::move_only_function<void()>;

struct Endpoint {
  std::string host{};  // an IPv6 address has no brackets
  std::uint16_t port = 0;
};

// One address that the node listens on. The manual and Kafka call it a listener.
struct Port {
  std::string name{};     // empty for the default one
  std::string address{};  // "host:port"; port 0 takes any free one
  // By member, which is also the broker id. An empty host or port 0 stands for that of the address which the client connected to.
  std::vector<Endpoint> advertised{Endpoint()};
  bool tls = false;
  bool accepts_login = true;
  http::Role anonymous_role = http::Role::kAnonymous;  // as configured

  // The role of a client that has not logged in. Without API keys or a configured role, the port is bound to loopback.
  [[nodiscard]] http::Role role_without_login(bool has_keys) const {
    return anonymous_role == http::Role::kAnonymous && !has_keys ? http::Role::kAdmin : anonymous_role;
  }
};

// The other end of a connection.
struct Caller {
  http::ApiKeys::Key key{};  // has no name if the client did not log in
  Endpoint peer{};
  Endpoint local{};  // the address that the client connected to; with TLS, the host may be a name in the certificate
  std::shared_ptr<const Port> port = std::make_shared<const Port>();
  Clock::Monotonic connected_at = system_clock().monotonic();  // before the first response on this connection

  [[nodiscard]] bool may(http::Role role, std::string_view stream) const { return key.role >= role && key.may_use(stream); }
};

// One request on its connection. Thread-safe. If it is destroyed before finish(), the connection closes. Once the connection is closed,
// the calls do nothing.
class Exchange {
 public:
  virtual ~Exchange() = default;

  // Sends the frame after the responses to all earlier requests. An empty frame sends nothing.
  virtual void finish(ByteVector frame) = 0;
  // Closes the connection and logs the reason.
  virtual void close(std::string reason) = 0;
  // Lets the next Produce request start before this one is finished. `bytes` count against the listener's memory limit until then.
  virtual void allow_next(std::size_t bytes) = 0;
  // Runs the task on the connection's thread, never inside the call.
  virtual void post(Task task) = 0;
  // The same after a delay, unless the request is finished first. Replaces the previous one. [connection's thread]
  virtual void after(std::chrono::milliseconds delay, Task task) = 0;
  // [connection's thread]
  [[nodiscard]] virtual FetchSession& fetch_session() = 0;
};

// A decoded request. It owns the frame that its `Bytes` fields point into, and may move to any thread.
template <typename Request>
struct Call {
  Request request;
  std::int16_t version = 0;
  std::int32_t correlation_id = 0;
  std::string client_id;
  std::shared_ptr<const Caller> caller;
  std::shared_ptr<Exchange> exchange;
  std::shared_ptr<const void> frame;

  // Call it once. It encodes the response before it returns.
  void respond(const typename Request::Response& response, std::size_t size_hint = 0) const {
    exchange->finish(encode_response<Request>(version, correlation_id, response, size_hint));
  }
};

}  // namespace sluice::kafka_api
