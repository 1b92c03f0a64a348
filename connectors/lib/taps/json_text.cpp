// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/json_text.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <optional>

#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

namespace sluice::taps {
namespace {

constexpr std::size_t kEscapeBytes = 6;
// Each starts with the noncharacter U+FDD0. The first precedes a word such as NaN, and the second the four digits of a surrogate.
constexpr std::string_view kNumberMark = "\xEF\xB7\x90sluice.number:";
constexpr std::string_view kSurrogateMark = "\xEF\xB7\x90sluice.surrogate:";
constexpr std::array<std::string_view, 3> kNonFinite{"NaN", "Infinity", "-Infinity"};

// Returns the position after the string that starts at `at`.
std::size_t skip_string(std::string_view text, std::size_t at) {
  for (++at; at < text.size() && text[at] != '"';) at += text[at] == '\\' ? 2U : 1U;
  return std::min(at + 1, text.size());
}

std::string quote_non_finite(std::string_view text, std::string_view mark) {
  std::string out;
  for (std::size_t at = 0; at < text.size();) {
    std::size_t end = text[at] == '"' ? skip_string(text, at) : at + 1;
    bool is_word = false;
    for (const std::string_view word : kNonFinite) {
      if (!text.substr(at).starts_with(word)) continue;
      end = at + word.size();
      is_word = true;
    }
    out += is_word ? json_string(std::string(mark).append(text.substr(at, end - at))) : std::string(text.substr(at, end - at));
    at = end;
  }
  return out;
}

// The code unit of the \u escape at `at`, or 0.
unsigned escaped_unit(std::string_view text, std::size_t at) {
  unsigned unit = 0;
  if (at + kEscapeBytes > text.size() || text.substr(at, 2) != "\\u") return 0;
  const char* const end = text.data() + at + kEscapeBytes;
  return std::from_chars(text.data() + at + 2, end, unit, 16).ptr == end ? unit : 0;
}

std::string mark_lone_surrogates(std::string_view text) {
  std::string out;
  std::size_t copied = 0;
  const auto is_high = [](unsigned unit) { return unit >= 0xD800 && unit < 0xDC00; };
  const auto is_low = [](unsigned unit) { return unit >= 0xDC00 && unit < 0xE000; };
  for (std::size_t at = text.find('\\'); at != std::string_view::npos; at = text.find('\\', at + 2)) {
    const unsigned unit = escaped_unit(text, at);
    if (is_high(unit) && is_low(escaped_unit(text, at + kEscapeBytes))) {
      at += kEscapeBytes;
    } else if (is_high(unit) || is_low(unit)) {
      out.append(text.substr(copied, at - copied)).append(kSurrogateMark);
      copied = at + 2;
    }
  }
  return out.append(text.substr(copied));
}

std::string replace_each(std::string text, std::string_view from, std::string_view to) {
  std::string out;
  std::size_t copied = 0;
  for (std::size_t at = text.find(from); at != std::string::npos; at = text.find(from, copied)) {
    out.append(text, copied, at - copied).append(to);
    copied = at + from.size();
  }
  if (copied == 0) return text;
  return out.append(text, copied);
}

// `text` is valid JSON, and `object` is its parsed form.
std::string_view raw_member(std::string_view text, JsonValue object, std::string_view name) {
  if (object.kind() != JsonKind::kObject) return {};
  std::optional<std::size_t> wanted;
  std::size_t count = 0;
  for (const JsonValue member : object) {
    if (member.key() == name) wanted = count;
    ++count;
  }
  if (!wanted) return {};
  std::size_t index = 0;
  std::size_t depth = 0;
  std::size_t begin = 0;
  for (std::size_t at = 0; at < text.size(); at = text[at] == '"' ? skip_string(text, at) : at + 1) {
    const char c = text[at];
    if (depth == 1 && c == ':') begin = at + 1;
    if (depth == 1 && (c == ',' || c == '}') && index++ == *wanted) {
      constexpr std::string_view kSpace = " \t\r\n";
      begin = text.find_first_not_of(kSpace, begin);
      return text.substr(begin, text.find_last_not_of(kSpace, at - 1) + 1 - begin);
    }
    if (c == '{' || c == '[') ++depth;
    if (c == '}' || c == ']') --depth;
  }
  return {};
}

}  // namespace

std::string to_json(JsonValue value) {
  std::string out;
  value.append_json(out);
  return out;
}

std::string as_payload(std::string json) {
  return replace_each(replace_each(std::move(json), kSurrogateMark, "\\u"), kNumberMark, "");
}

std::string as_written(std::string json) {
  for (const std::string_view word : kNonFinite)
    json = replace_each(std::move(json), json_string(std::string(kNumberMark).append(word)), word);
  return as_payload(std::move(json));
}

std::string as_strict(std::string json) {
  return replace_each(replace_each(std::move(json), kSurrogateMark, "\\\\u"), kNumberMark, "");
}

std::string json_string(std::string_view text) {
  std::string out;
  append_json_string(text, out);
  return out;
}

std::string json_array(const std::vector<std::string>& items) {
  std::string out;
  JsonWriter json(out);
  json.begin_array();
  for (const std::string& item : items) json.raw(item);
  json.end_array();
  return out;
}

std::string json_strings(const std::vector<std::string>& texts) {
  std::string out;
  JsonWriter(out, JsonWriter::Text::kUnchecked).strings(texts);
  return out;
}

std::vector<std::string> strings_of(JsonValue value) {
  if (value.kind() == JsonKind::kString) return {std::string(value.text())};
  std::vector<std::string> out;
  for (const JsonValue item : value) {
    if (item.kind() == JsonKind::kString) out.emplace_back(item.text());
  }
  return out;
}

JsonValue field_at(JsonValue object, const std::vector<std::string>& path) {
  for (const std::string& name : path) object = object[name];
  return object;
}

std::string lower_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return out;
}

// FNV-1a, and then a step of MurmurHash3's finaliser, so that the last bytes affect every bit.
std::uint64_t text_hash(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325U;
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3U;
  hash = (hash ^ (hash >> 33U)) * 0xff51afd7ed558ccdU;
  return hash ^ (hash >> 33U);
}

ObjectText::ObjectText(JsonValue object) {
  if (object.kind() != JsonKind::kObject) return;
  for (const JsonValue member : object) members_.emplace_back(member.key(), to_json(member));
}

ObjectText& ObjectText::set(std::string_view name, std::string json) {
  erase(name);
  members_.emplace_back(name, std::move(json));
  return *this;
}

ObjectText& ObjectText::erase(std::string_view name) {
  std::erase_if(members_, [&](const auto& member) { return member.first == name; });
  return *this;
}

std::string ObjectText::text() const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (const auto& [name, value] : members_) json.key(name).raw(value);
  json.end_object();
  return out;
}

void Message::parse(std::string_view text) {
  text_ = text;
  root_ = {};
  try {
    root_ = document_.parse(text);
  } catch (const RecordError&) {
    text_ = repaired_ = quote_non_finite(text, "");
    root_ = document_.parse(mark_lone_surrogates(quote_non_finite(text, kNumberMark)));
  }
  if (root_.kind() != JsonKind::kObject) throw RecordError("record.invalid_json", "not a JSON object");
}

std::string_view Message::raw(std::string_view name, std::string_view inner) const {
  const std::string_view member = raw_member(text_, root_, name);
  return inner.empty() ? member : raw_member(member, root_[name], inner);
}

}  // namespace sluice::taps
