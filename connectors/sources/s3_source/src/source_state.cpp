// SPDX-License-Identifier: Apache-2.0
#include "source_state.hpp"

#include <fmt/format.h>

#include <charconv>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>

namespace sluice::s3 {
namespace {

void require_valid(bool valid) {
  if (!valid)
    throw FatalError("s3.corrupt_state", "the stored state of s3_source is corrupt",
                     {.hint = "reset the connector's state to read all objects again"});
}

std::uint64_t state_number(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  require_valid(error == std::errc() && end == text.data() + text.size());
  return number;
}

}  // namespace

std::string SourceState::encode() const {
  std::string out = fmt::format(R"({{"done":{},"location":)", done.size());
  append_json_string(location, out);
  out += R"(,"after":)";
  append_json_string(after, out);
  out += R"(,"partial":{)";
  for (const auto& [id, at] : partial) out += fmt::format(R"({}"{}":{})", out.back() == '{' ? "" : ",", id, at.offset);
  out += R"(},"detail":{)";
  for (const auto& [id, at] : partial) out += fmt::format(R"({}"{}":{})", out.back() == '{' ? "" : ",", id, at.detail);
  out += "}}\n";
  for (const ObjectId id : done) {
    for (std::size_t byte = 0; byte < sizeof id; ++byte) out += static_cast<char>(id >> (8 * byte));
  }
  return out;
}

SourceState SourceState::decode(std::string_view bytes) {
  const std::size_t newline = bytes.find('\n');
  require_valid(newline != std::string_view::npos);
  JsonDocument document;
  JsonValue header;
  try {
    header = document.parse(bytes.substr(0, newline));
  } catch (const RecordError&) {
    require_valid(false);
  }
  require_valid(header["location"].exists() && header["after"].exists() && header["partial"].kind() == JsonKind::kObject);
  SourceState state{.location = std::string(header["location"].text()), .after = std::string(header["after"].text())};
  for (const JsonValue entry : header["partial"]) state.partial[state_number(entry.key())].offset = state_number(entry.text());
  for (const JsonValue entry : header["detail"]) state.partial[state_number(entry.key())].detail = state_number(entry.text());
  for (bytes.remove_prefix(newline + 1); bytes.size() >= sizeof(ObjectId); bytes.remove_prefix(sizeof(ObjectId))) {
    ObjectId id = 0;
    for (std::size_t byte = 0; byte < sizeof id; ++byte) id |= ObjectId{static_cast<unsigned char>(bytes[byte])} << (8 * byte);
    state.done.insert(id);
  }
  require_valid(bytes.empty() && state.done.size() == state_number(header["done"].text()));
  return state;
}

}  // namespace sluice::s3
