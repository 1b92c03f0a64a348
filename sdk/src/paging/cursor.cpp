// SPDX-License-Identifier: Apache-2.0
#include <sluice/paging/cursor.hpp>

#include <charconv>

namespace sluice {
namespace {

constexpr std::string_view kOpaquePrefix = "opaque:";

}  // namespace

std::string Cursor::to_string() const {
  if (kind_ == Kind::kOpaque) return std::string(kOpaquePrefix) + id_;
  return kind_ == Kind::kNumber ? std::to_string(value_) : std::to_string(value_) + ":" + id_;
}

std::optional<Cursor> Cursor::parse(std::string_view text) {
  if (text.starts_with(kOpaquePrefix)) return opaque(std::string(text.substr(kOpaquePrefix.size())));
  std::int64_t value = 0;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc{}) return std::nullopt;
  if (rest == end) return number(value);
  if (*rest != ':') return std::nullopt;
  return timestamp(value, std::string(rest + 1, end));
}

}  // namespace sluice
