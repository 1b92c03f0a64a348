// SPDX-License-Identifier: Apache-2.0
// The tokens of SASL/OAUTHBEARER: a fixed one, one from an OAuth2 server, or a signed request for Amazon MSK.
#pragma once

#include <functional>
#include <stop_token>

#include "connectors/lib/kafka/client_settings.hpp"

namespace sluice::kafka {

struct BearerToken {
  Secret value{};
  Duration lifetime{};
};

// Gets a new token. Throws ConnectorError or CancelledError. [any thread]
using TokenSource = std::function<BearerToken()>;

// Returns an empty function if the settings name no token. The settings must outlive the result. `stop` cancels a request.
[[nodiscard]] TokenSource make_token_source(const ClientSettings& settings, const std::stop_token& stop);

// Returns the region in a host name of Amazon MSK, or "".
[[nodiscard]] std::string msk_region_of(std::string_view broker);

}  // namespace sluice::kafka
