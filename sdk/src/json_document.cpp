// SPDX-License-Identifier: Apache-2.0
#include <sluice/json_document.hpp>

#include <charconv>
#include <utility>
#include <vector>

#include <sluice/outcome.hpp>

#include "json_reader.hpp"

namespace sluice {

// Values in document order. Each one's key is followed by its text in `characters`.
struct detail::JsonTree {
  struct Node {
    JsonKind kind;
    std::size_t key_begin;
    std::size_t text_begin;
    std::size_t text_end;
    std::size_t next;  // index of the first node after this value and its children
  };
  std::vector<Node> nodes;
  std::string characters;
};

// Builds the tree for read_json.
struct JsonDocument::Parser {
  void begin() {
    tree.nodes.clear();
    tree.characters.clear();
    unfinished.clear();
    key_begin = 0;
  }
  void key(std::string_view name) { tree.characters += name; }
  void scalar(JsonKind kind, std::string_view text) {
    const std::size_t text_begin = tree.characters.size();
    tree.characters += text;
    tree.nodes.push_back({kind, key_begin, text_begin, tree.characters.size(), tree.nodes.size() + 1});
    key_begin = tree.characters.size();
  }
  bool open(JsonKind kind) {
    unfinished.push_back(tree.nodes.size());
    scalar(kind, "");
    return true;
  }
  void close() {
    tree.nodes[unfinished.back()].next = tree.nodes.size();
    unfinished.pop_back();
  }
  std::string_view keep(std::string_view text) { return decoded = text; }

  detail::JsonTree tree;
  std::vector<std::size_t> unfinished;  // arrays and objects
  std::size_t key_begin = 0;
  std::string decoded;
};

JsonDocument::JsonDocument() : parser_(std::make_unique<Parser>()) {}
JsonDocument::~JsonDocument() = default;

JsonValue JsonDocument::parse(std::string_view text) & {
  const auto [error, offset] = detail::read_json(text, *parser_);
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
  if (!exists()) return {};
  const auto& node = tree_->nodes[index_];
  return {tree_->characters.data() + node.key_begin, node.text_begin - node.key_begin};
}

std::string_view JsonValue::text() const {
  if (!exists()) return {};
  const auto& node = tree_->nodes[index_];
  return {tree_->characters.data() + node.text_begin, node.text_end - node.text_begin};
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
    if (member.key() == name) found = member;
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
