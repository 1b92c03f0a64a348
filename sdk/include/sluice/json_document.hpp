// SPDX-License-Identifier: Apache-2.0
// Reads fields of a JSON payload. Numbers keep their exact text and never pass through a double.
//
//   sluice::JsonDocument document;  // reuse it: it keeps its buffers
//   const sluice::JsonValue row = document.parse(record.payload_or_empty())["after"];
//   for (const sluice::JsonValue column : row) bind(column.key(), column.text());
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace sluice {

enum class JsonKind : std::uint8_t { kMissing, kNull, kBool, kNumber, kString, kArray, kObject };

inline constexpr std::size_t kJsonNestingMax = 128;

namespace detail {
struct JsonTree;
}

// A view of one value, valid until its document parses again or is destroyed. A lookup that finds nothing returns a missing value, on which
// every function is safe to call.
class JsonValue {
 public:
  class Iterator {
   public:
    Iterator(const detail::JsonTree* tree, std::size_t index) : tree_(tree), index_(index) {}
    [[nodiscard]] JsonValue operator*() const { return {tree_, index_}; }
    Iterator& operator++();
    friend bool operator==(const Iterator&, const Iterator&) = default;

   private:
    const detail::JsonTree* tree_;
    std::size_t index_;
  };

  JsonValue() = default;

  [[nodiscard]] JsonKind kind() const;
  [[nodiscard]] bool exists() const { return tree_ != nullptr; }
  [[nodiscard]] bool is_null() const { return kind() == JsonKind::kNull; }
  // The member's name, if the value is in an object.
  [[nodiscard]] std::string_view key() const;
  // A string without quotes and escapes, a number as written, "true" or "false". Empty for every other kind.
  [[nodiscard]] std::string_view text() const;
  // Nothing unless the value is a number written as an integer that fits.
  [[nodiscard]] std::optional<std::int64_t> as_int64() const;
  [[nodiscard]] std::optional<bool> as_bool() const;

  // The last member of that name. It scans the object, so iterate to read many members.
  [[nodiscard]] JsonValue operator[](std::string_view name) const;
  // The members of an object or the elements of an array, in order.
  [[nodiscard]] Iterator begin() const;
  [[nodiscard]] Iterator end() const;

  // Appends the value as compact JSON; a missing value as null.
  void append_json(std::string& out) const;

 private:
  friend class JsonDocument;
  JsonValue(const detail::JsonTree* tree, std::size_t index) : tree_(tree), index_(index) {}

  const detail::JsonTree* tree_ = nullptr;
  std::size_t index_ = 0;
};

// One thread at a time.
class JsonDocument {
 public:
  JsonDocument();
  JsonDocument(const JsonDocument&) = delete;
  JsonDocument& operator=(const JsonDocument&) = delete;
  ~JsonDocument();

  // Parses one JSON value in UTF-8, with or without a byte order mark, and copies what it needs. Throws RecordError with the byte offset if
  // the text is invalid or nested deeper than kJsonNestingMax.
  [[nodiscard]] JsonValue parse(std::string_view text) &;

 private:
  struct Parser;
  std::unique_ptr<Parser> parser_;
};

// Appends `utf8` as a quoted JSON string. Check bytes of unknown encoding with is_utf8 first.
void append_json_string(std::string_view utf8, std::string& out);

}  // namespace sluice
