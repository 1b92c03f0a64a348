// SPDX-License-Identifier: Apache-2.0
#include <sluice/listener/settings.hpp>

#include <arpa/inet.h>

namespace sluice::listeners {

void Settings::validate_listener() const {
  validate_gaps();
  in6_addr parsed{};
  if (inet_pton(AF_INET, address.c_str(), &parsed) != 1 && inet_pton(AF_INET6, address.c_str(), &parsed) != 1) {
    throw ConfigError("/address", '"' + address + "\" is not an IP address, such as 127.0.0.1");
  }
  if (!tls.cert_file.empty() && protocol != Protocol::kTcp) {
    throw ConfigError("/protocol", "TLS does not protect UDP", "Set protocol = \"tcp\".");
  }
}

}  // namespace sluice::listeners
