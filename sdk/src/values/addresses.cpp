// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/addresses.hpp>

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <span>

namespace sluice::values {
namespace {

void append_address_groups(std::span<const unsigned> groups, std::string& out) {
  std::array<char, 4> digits{};
  for (const unsigned& group : groups) {
    if (&group != groups.data()) out += ':';
    out.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), group, 16).ptr);
  }
}

}  // namespace

void append_address(std::string_view bytes, std::string& out) {
  const auto byte = [&](std::size_t i) -> unsigned { return static_cast<unsigned char>(bytes.at(i)); };
  if (bytes.size() == 4) {
    for (std::size_t i = 0; i < bytes.size(); ++i) out.append(i == 0 ? "" : ".").append(std::to_string(byte(i)));
    return;
  }
  std::array<unsigned, 8> groups{};
  std::size_t gap_end = 0;
  std::size_t gap = 0;
  for (std::size_t i = 0, run = 0; i < groups.size(); ++i) {
    groups[i] = (byte(2 * i) << 8U) | byte((2 * i) + 1);
    run = groups[i] == 0 ? run + 1 : 0;
    if (run > gap) gap_end = i + 1;
    gap = std::max(gap, run);
  }
  if (gap == gap_end && (gap == 6 || (gap == 5 && groups[5] == 0xFFFF)))
    return append_address(bytes.substr(12), out += gap == 6 ? "::" : "::ffff:");
  append_address_groups(std::span(groups).first(gap_end - gap), out);
  append_address_groups(std::span(groups).subspan(gap_end), out += gap == 0 ? "" : "::");
}

std::string respell_address(std::string_view text) {
  std::string spelled(text);
  std::array<char, 16> bytes{};
  if (::inet_pton(AF_INET6, spelled.c_str(), bytes.data()) == 1) append_address({bytes.data(), bytes.size()}, spelled.erase());
  return spelled;
}

}  // namespace sluice::values
