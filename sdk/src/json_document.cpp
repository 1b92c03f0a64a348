// SPDX-License-Identifier: Apache-2.0
#include <sluice/json_document.hpp>

#include <charconv>
#include <utility>
#include <vector>

#include <sluice/outcome.hpp>

#include "json_reader.hpp"
#include "json_tree.hpp"

namespace sluice {

// Builds the tree for read_json. One copy of the whole input is cheaper than a copy of each token.
struct JsonDocument::Parser {
  void begin() {
    tree.nodes.clear();
    decoded.clear();
    unfinished.clear();
    next_key = "";
  }
  void key(std::string_view name) { next_key = name; }
  void scalar(JsonKind kind, std::string_view text) {
    detail::JsonTree::Node& node = tree.nodes.emplace_back();
    node.key = std::exchange(next_key, "");
    node.text = text;
    node.next = tree.nodes.size() & kIndexMask;
    node.kind = kind;
  }
  bool open(JsonKind kind) {
    unfinished.push_back(tree.nodes.size());
    scalar(kind, "");
    return true;
  }
  void close() {
    tree.nodes[unfinished.back()].next = tree.nodes.size() & kIndexMask;
    unfinished.pop_back();
  }
  // Decoding never lengthens a string, so `decoded` does not move once it has the input's size.
  std::string_view keep(std::string_view text) {
    if (decoded.empty()) decoded.reserve(input.size());
    const std::size_t start = decoded.size();
    return std::string_view(decoded.append(text)).substr(start);
  }

  static constexpr std::size_t kIndexMask = SIZE_MAX >> 8U;

  detail::JsonTree tree;
  std::vector<std::size_t> unfinished;  // arrays and objects
  std::string_view next_key;
  std::string input;
  std::string decoded;  // the strings that have escapes
};

JsonDocument::JsonDocument() : parser_(std::make_unique<Parser>()) {}
JsonDocument::~JsonDocument() = default;

JsonValue JsonDocument::parse(std::string_view text) & {
  const auto [error, offset] = detail::read_json(parser_->input.assign(text), *parser_);
  if (!error) return {&parser_->tree, 0};
  std::string reason = error == boost::json::error::extra_data ? "unexpected text after the value" : error.message();
  if (error == boost::json::error::too_deep) reason = "more than " + std::to_string(kJsonNestingMax) + " levels of nesting";
  throw RecordError("record.invalid_json", "invalid JSON at byte " + std::to_string(offset) + ": " + reason);
}

JsonValue::Iterator& JsonValue::Iterator::operator++() {
  index_ = tree_->nodes[index_].next;
  return *this;
}

JsonValue::Iterator JsonValue::begin() const {
  return {tree_, exists() ? index_ + 1 : 0};
}

JsonValue::Iterator JsonValue::end() const {
  return {tree_, exists() ? tree_->nodes[index_].next : 0};
}

JsonKind JsonValue::kind() const {
  return exists() ? tree_->nodes[index_].kind : JsonKind::kMissing;
}

std::string_view JsonValue::key() const {
  return exists() ? tree_->nodes[index_].key : std::string_view();
}

std::string_view JsonValue::text() const {
  return exists() ? tree_->nodes[index_].text : std::string_view();
}

std::optional<std::int64_t> JsonValue::as_int64() const {
  if (kind() != JsonKind::kNumber) return std::nullopt;
  const std::string_view digits = text();
  std::int64_t value = 0;
  const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (parsed.ec != std::errc() || parsed.ptr != digits.data() + digits.size()) return std::nullopt;
  return value;
}

std::optional<bool> JsonValue::as_bool() const {
  if (kind() != JsonKind::kBool) return std::nullopt;
  return text() == "true";
}

JsonValue JsonValue::operator[](std::string_view name) const {
  JsonValue found;
  if (kind() != JsonKind::kObject) return found;
  for (const JsonValue member : *this) {
    const std::string_view key = member.key();
    // The first character saves most calls of memcmp.
    if (key.size() == name.size() && (key.empty() || key.front() == name.front()) && key == name) found = member;
  }
  return found;
}

void JsonValue::append_json(std::string& out) const {
  if (kind() == JsonKind::kString) return append_json_string(text(), out);
  const bool is_object = kind() == JsonKind::kObject;
  if (!is_object && kind() != JsonKind::kArray) {
    out += text().empty() ? "null" : text();
    return;
  }
  out += is_object ? '{' : '[';
  bool is_first = true;
  for (const JsonValue child : *this) {
    if (!std::exchange(is_first, false)) out += ',';
    if (is_object) {
      append_json_string(child.key(), out);
      out += ':';
    }
    child.append_json(out);
  }
  out += is_object ? '}' : ']';
}

}  // namespace sluice
