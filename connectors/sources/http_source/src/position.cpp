// SPDX-License-Identifier: Apache-2.0
#include "position.hpp"

#include <array>
#include <bit>
#include <charconv>
#include <cstring>
#include <utility>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>

namespace sluice::http_source {
namespace {

constexpr std::array kTextMembers{std::pair{"page", &Position::page}, std::pair{"cursor", &Position::cursor},
                                  std::pair{"last_cursor", &Position::last_cursor}, std::pair{"etag", &Position::etag}};
constexpr std::array kNumberMembers{std::pair{"query", &Position::query}, std::pair{"emitted", &Position::emitted},
                                    std::pair{"digest", &Position::digest}};

// The SplitMix64 output function.
std::uint64_t mix(std::uint64_t value) {
  value += 0x9e3779b97f4a7c15;
  value = (value ^ (value >> 30U)) * 0xbf58476d1ce4e5b9;
  value = (value ^ (value >> 27U)) * 0x94d049bb133111eb;
  return value ^ (value >> 31U);
}

[[noreturn]] void throw_corrupt(const std::string& reason) {
  throw FatalError("http.corrupt_state", "the stored position is corrupt: " + reason,
                   {.hint = "change the connector's key to read from the first page again"});
}

}  // namespace

std::uint64_t extend_digest(std::uint64_t digest, std::string_view text) {
  static_assert(std::endian::native == std::endian::little);
  digest = mix(digest ^ text.size());
  std::uint64_t word = 0;
  for (; text.size() >= sizeof word; text.remove_prefix(sizeof word)) {
    std::memcpy(&word, text.data(), sizeof word);
    digest = mix(digest ^ word);
  }
  word = 0;
  for (const char c : text) word = (word << 8U) | static_cast<unsigned char>(c);
  return mix(digest ^ word);
}

std::string Position::encode() const {
  std::string out = "{";
  for (const auto& [name, member] : kTextMembers) {
    append_json_string(this->*member, out.append("\"").append(name).append("\":"));
    out += ',';
  }
  for (const auto& [name, member] : kNumberMembers)
    out.append("\"").append(name).append("\":").append(std::to_string(this->*member)) += ',';
  out.back() = '}';
  return out;
}

Position Position::decode(std::string_view state) {
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(state);
  } catch (const RecordError& error) {
    throw_corrupt(error.what());
  }
  Position position;
  for (const auto& [name, member] : kTextMembers) {
    if (root[name].kind() != JsonKind::kString) throw_corrupt(std::string(name) + " is not a string");
    position.*member = root[name].text();
  }
  for (const auto& [name, member] : kNumberMembers) {
    const std::string_view digits = root[name].text();
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), position.*member);
    if (error != std::errc() || end != digits.data() + digits.size()) throw_corrupt(std::string(name) + " is not an integer");
  }
  return position;
}

}  // namespace sluice::http_source
