// SPDX-License-Identifier: Apache-2.0
#include "position.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

namespace sluice::http_source {
namespace {

constexpr std::array kTextMembers{std::pair{"page", &Position::page}, std::pair{"cursor", &Position::cursor},
                                  std::pair{"last_cursor", &Position::last_cursor}, std::pair{"etag", &Position::etag}};
constexpr std::array kNumberMembers{std::pair{"query", &Position::query}, std::pair{"emitted", &Position::emitted},
                                    std::pair{"digest", &Position::digest}};

[[noreturn]] void throw_corrupt(const std::string& reason) {
  throw FatalError("http.corrupt_state", "the stored position is corrupt: " + reason,
                   {.hint = "run `sluice state reset KEY` to read from the first page again"});
}

// The userinfo, long query values, and path segments that look generated. States refer to them by index, so the rules must not change.
std::vector<std::string_view> possible_credentials(std::string_view url) {
  std::vector<std::string_view> parts;
  if (const std::size_t scheme = url.find("//"); scheme != std::string_view::npos) url.remove_prefix(scheme + 2);
  const std::string_view authority = url.substr(0, url.find_first_of("/?"));
  if (const std::size_t at = authority.rfind('@'); at != std::string_view::npos && at > 0) parts.push_back(authority.substr(0, at + 1));
  bool in_query = false;
  for (url.remove_prefix(authority.size()); !url.empty();) {
    in_query = in_query || url.front() == '?';
    url.remove_prefix(1);
    std::string_view part = url.substr(0, url.find_first_of(in_query ? "&#" : "/?"));
    url.remove_prefix(part.size());
    if (in_query) part.remove_prefix(part.find('=') + 1);
    const bool has_digit = part.find_first_of("0123456789") != std::string_view::npos;
    if (part.size() >= (in_query || has_digit ? 8U : 16U)) parts.push_back(part);
  }
  std::ranges::sort(parts, std::greater(), [](std::string_view part) { return std::pair(part.size(), part); });  // longest first
  return parts;
}

std::string placeholder_of(std::size_t index) {
  return "<" + std::to_string(index) + ">";
}

void replace_in_page(std::string& page, std::string_view from, std::string_view to) {
  for (std::size_t at = page.find(from); at != std::string::npos; at = page.find(from, at + to.size())) page.replace(at, from.size(), to);
}

std::string with_credentials(std::string page, const std::vector<std::string_view>& parts) {
  for (std::size_t i = 0; i < parts.size(); ++i) replace_in_page(page, placeholder_of(i), parts[i]);
  return page;
}

// Returns `page` itself if the replacement could not be undone.
std::string without_credentials(const std::string& page, const std::vector<std::string_view>& parts) {
  std::string out = page;
  for (std::size_t i = 0; i < parts.size(); ++i) replace_in_page(out, parts[i], placeholder_of(i));
  return with_credentials(out, parts) == page ? out : page;
}

}  // namespace

std::string Position::encode(std::string_view url) const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  if (std::string hidden = without_credentials(page, possible_credentials(url)); hidden != page) {
    Position inner = *this;
    inner.page = std::move(hidden);
    // Release 0.1 ignores the extra member and continues at the first page, which repeats records and loses none.
    json.raw_members(Position{.query = query, .cursor = cursor}.encode()).key("masked").string(inner.encode());
  } else {
    for (const auto& [name, member] : kTextMembers) json.key(name).string(this->*member);
    for (const auto& [name, member] : kNumberMembers) json.key(name).number(this->*member);
    if (query_without_url != 0) json.key("query_without_url").number(query_without_url);
  }
  json.end_object();
  return out;
}

Position Position::decode(std::string_view state, std::string_view url) {
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(state);
  } catch (const RecordError& error) {
    throw_corrupt(error.what());
  }
  Position position;
  if (root["masked"].kind() == JsonKind::kString) {
    position = decode(root["masked"].text());
    position.page = with_credentials(std::move(position.page), possible_credentials(url));
    return position;
  }
  for (const auto& [name, member] : kTextMembers) {
    if (root[name].kind() != JsonKind::kString) throw_corrupt(std::string(name) + " is not a string");
    position.*member = root[name].text();
  }
  const auto read_number = [&](const char* name, std::uint64_t& number) {
    const std::string_view digits = root[name].text();
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
    if (error != std::errc() || end != digits.data() + digits.size()) throw_corrupt(std::string(name) + " is not an integer");
  };
  for (const auto& [name, member] : kNumberMembers) read_number(name, position.*member);
  if (root["query_without_url"].exists()) read_number("query_without_url", position.query_without_url);
  return position;
}

}  // namespace sluice::http_source
