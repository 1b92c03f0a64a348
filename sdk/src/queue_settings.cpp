// SPDX-License-Identifier: Apache-2.0
#include <sluice/queue/settings.hpp>

#include <algorithm>
#include <cctype>
#include <charconv>

namespace sluice {

BrokerAddress BrokerAddress::parse(std::string_view text, std::uint16_t default_port) {
  // The message omits the text, which may be a URL with a password.
  const auto invalid = [] {
    return ConfigError("/address", "the address must be host, host:port or [IPv6]:port",
                       "name one server; `address` takes no scheme, login or path");
  };
  const bool bracketed = text.starts_with('[');
  const std::size_t end = text.find(bracketed ? ']' : ':');
  if (bracketed && end == std::string_view::npos) throw invalid();
  BrokerAddress address{std::string(bracketed ? text.substr(1, end - 1) : text.substr(0, end)), default_port};
  const auto allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || c == ':' || c == '%'; };
  if (address.host.empty() || !std::ranges::all_of(address.host, allowed)) throw invalid();
  text.remove_prefix(address.host.size() + (bracketed ? 2 : 0));
  if (text.empty()) return address;
  const auto parsed = std::from_chars(text.data() + 1, text.data() + text.size(), address.port);
  if (text[0] != ':' || parsed.ec != std::errc() || parsed.ptr != text.data() + text.size() || address.port == 0) throw invalid();
  return address;
}

std::string BrokerAddress::to_string() const {
  return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + std::to_string(port);
}

}  // namespace sluice
