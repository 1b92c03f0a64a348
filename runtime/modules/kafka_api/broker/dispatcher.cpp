// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/broker/dispatcher.hpp"

#include <fmt/format.h>

namespace sluice::kafka_api {

bool RawCall::check_version(const Api& api) const {
  if (header.version >= api.first && header.version <= api.last) return true;
  exchange->close(fmt::format("it sent version {} of {}; Sluice supports {} to {}", header.version, api.name, api.first, api.last));
  return false;
}

void RawCall::close_as_malformed(const Api& api) const {
  exchange->close(fmt::format("its {} request is malformed or has more than {} array elements", api.name, kElementsMax));
}

void Dispatcher::dispatch(RawCall call) const {
  const auto found = routes_.find(call.header.key);
  if (found == routes_.end()) return call.exchange->close(fmt::format("it sent API key {}, which Sluice does not serve", call.header.key));
  found->second.handle(std::move(call));
}

std::vector<Api> Dispatcher::apis() const {
  std::vector<Api> out;
  out.reserve(routes_.size());
  for (const auto& [key, route] : routes_) out.push_back(route.api);
  return out;
}

}  // namespace sluice::kafka_api
