// SPDX-License-Identifier: Apache-2.0
#include <sluice/json_document.hpp>

#include <boost/json/basic_parser_impl.hpp>
#include <charconv>
#include <utility>
#include <vector>

#include <sluice/outcome.hpp>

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

namespace detail {

// A handler for boost::json::basic_parser, which passes the text of each number. Boost's own DOM drops that text.
class JsonTreeBuilder {
 public:
  using Text = boost::json::string_view;
  using Status = boost::system::error_code;

  // NOLINTBEGIN(readability-identifier-naming): Boost.JSON requires these names
  static constexpr std::size_t max_array_size = SIZE_MAX;
  static constexpr std::size_t max_object_size = SIZE_MAX;
  static constexpr std::size_t max_string_size = SIZE_MAX;
  static constexpr std::size_t max_key_size = SIZE_MAX;
  // NOLINTEND(readability-identifier-naming)

  [[nodiscard]] const JsonTree& tree() const { return tree_; }

  bool on_document_begin(Status&) {
    tree_.nodes.clear();
    tree_.characters.clear();
    open_.clear();
    key_begin_ = text_begin_ = 0;
    return true;
  }
  static bool on_document_end(Status&) { return true; }
  bool on_object_begin(Status&) { return open(JsonKind::kObject); }
  bool on_object_end(std::size_t, Status&) { return close(); }
  bool on_array_begin(Status&) { return open(JsonKind::kArray); }
  bool on_array_end(std::size_t, Status&) { return close(); }
  bool on_key_part(Text part, std::size_t, Status&) { return keep(part); }
  bool on_key(Text part, std::size_t, Status&) {
    keep(part);
    text_begin_ = tree_.characters.size();
    return true;
  }
  bool on_string_part(Text part, std::size_t, Status&) { return keep(part); }
  bool on_string(Text part, std::size_t, Status&) { return add(JsonKind::kString, part); }
  bool on_number_part(Text part, Status&) { return keep(part); }
  bool on_int64(std::int64_t, Text part, Status&) { return add(JsonKind::kNumber, part); }
  bool on_uint64(std::uint64_t, Text part, Status&) { return add(JsonKind::kNumber, part); }
  bool on_double(double, Text part, Status&) { return add(JsonKind::kNumber, part); }
  bool on_bool(bool value, Status&) { return add(JsonKind::kBool, value ? "true" : "false"); }
  bool on_null(Status&) { return add(JsonKind::kNull, ""); }
  static bool on_comment_part(Text, Status&) { return true; }
  static bool on_comment(Text, Status&) { return true; }

 private:
  bool keep(Text part) {
    tree_.characters.append(part.data(), part.size());
    return true;
  }
  bool add(JsonKind kind, Text last_part) {
    keep(last_part);
    tree_.nodes.push_back({kind, key_begin_, text_begin_, tree_.characters.size(), tree_.nodes.size() + 1});
    key_begin_ = text_begin_ = tree_.characters.size();
    return true;
  }
  bool open(JsonKind kind) {
    open_.push_back(tree_.nodes.size());
    return add(kind, "");
  }
  bool close() {
    tree_.nodes[open_.back()].next = tree_.nodes.size();
    open_.pop_back();
    return true;
  }

  JsonTree tree_;
  std::vector<std::size_t> open_;  // the unfinished arrays and objects
  std::size_t key_begin_ = 0;
  std::size_t text_begin_ = 0;
};

}  // namespace detail

struct JsonDocument::Parser : boost::json::basic_parser<detail::JsonTreeBuilder> {
  using basic_parser::basic_parser;
};

JsonDocument::JsonDocument() {
  boost::json::parse_options options;
  options.max_depth = kJsonNestingMax;
  parser_ = std::make_unique<Parser>(options);
}

JsonDocument::~JsonDocument() = default;

JsonValue JsonDocument::parse(std::string_view text) & {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  std::size_t offset = text.starts_with(kMark) ? kMark.size() : 0;
  boost::system::error_code error;
  parser_->reset();
  offset += parser_->write_some(/*more=*/false, text.data() + offset, text.size() - offset, error);
  if (!error && offset == text.size()) return {&parser_->handler().tree(), 0};
  std::string reason = error ? error.message() : "unexpected text after the value";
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

void append_json_string(std::string_view utf8, std::string& out) {
  constexpr std::string_view kWithShortEscape = "\"\\\b\f\n\r\t";
  constexpr std::string_view kShortEscapes = "\"\\bfnrt";
  out += '"';
  std::size_t copied = 0;
  for (std::size_t i = 0; i < utf8.size(); ++i) {
    const auto byte = static_cast<unsigned char>(utf8[i]);
    if (byte >= 0x20 && byte != '"' && byte != '\\') continue;
    out.append(utf8.substr(copied, i - copied)).push_back('\\');
    copied = i + 1;
    if (const std::size_t at = kWithShortEscape.find(utf8[i]); at != std::string_view::npos) {
      out += kShortEscapes[at];
    } else {
      out.append(byte < 0x10 ? "u000" : "u001").push_back("0123456789abcdef"[byte & 15U]);
    }
  }
  out.append(utf8.substr(copied)).push_back('"');
}

}  // namespace sluice
