// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>

#include "runtime/modules/kafka_api/broker/call.hpp"

namespace sluice::kafka_api {

// A request before its body is decoded.
struct RawCall {
  RequestHeader header;
  std::shared_ptr<const Caller> caller;
  std::shared_ptr<Exchange> exchange;
  std::shared_ptr<const void> frame;

  // Closes the connection and returns nothing if the version is unsupported or the body is malformed.
  template <typename Request>
  [[nodiscard]] std::optional<Call<Request>> decode() && {
    if (!check_version(Request::kApi)) return std::nullopt;
    std::optional<Request> request = decode_request<Request>(header);
    if (!request) {
      close_as_malformed(Request::kApi);
      return std::nullopt;
    }
    return Call<Request>{*std::move(request), header.version,      header.correlation_id, std::move(header.client_id),
                         std::move(caller),   std::move(exchange), std::move(frame)};
  }

 private:
  [[nodiscard]] bool check_version(const Api& api) const;
  void close_as_malformed(const Api& api) const;
};

// Maps each request type to its handler. Filled before the listener starts, and then constant.
class Dispatcher {
 public:
  // `handle(Call<Request>)` runs on a connection's thread, which it must not block. Several threads call it at once.
  template <typename Request, typename Handle>
  void add(Handle handle) {
    routes_[Request::kApi.key] = {Request::kApi, [handle = std::move(handle)](RawCall raw) {
                                    if (auto call = std::move(raw).decode<Request>()) handle(*std::move(call));
                                  }};
  }

  void dispatch(RawCall call) const;
  [[nodiscard]] std::vector<Api> apis() const;

 private:
  struct Route {
    Api api;
    std::function<void(RawCall)> handle;
  };
  std::map<std::int16_t, Route> routes_;
};

}  // namespace sluice::kafka_api
