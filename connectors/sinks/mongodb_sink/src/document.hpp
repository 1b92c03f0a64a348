// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bson/bson.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/json_document.hpp>

namespace sluice::mongodb_sink {

inline constexpr std::uint32_t kDocumentBytesMax = 16 << 20;

// The fields at or below one value that are stored as dates. It views the paths that it was made from.
class DatePaths {
 public:
  DatePaths() = default;
  explicit DatePaths(const std::vector<std::string>& paths) : paths_(paths.begin(), paths.end()) {}

  // A dot in a path matches a level of nesting, or a dot in a name.
  [[nodiscard]] DatePaths below(std::string_view name) const;
  [[nodiscard]] bool is_date() const { return is_date_; }
  [[nodiscard]] bool has_paths() const { return !paths_.empty(); }

 private:
  std::vector<std::string_view> paths_;
  bool is_date_ = false;
};

// Owns a BSON document. The `add` functions append a field, and throw RecordError if BSON cannot represent it.
class Document {
 public:
  Document() = default;
  explicit Document(bson_t* owned) : bson_(owned) {}
  Document(Document&& other) noexcept : bson_(std::exchange(other.bson_, nullptr)) {}
  Document& operator=(Document&& other) noexcept {
    std::swap(bson_, other.bson_);
    return *this;
  }
  ~Document() { bson_destroy(bson_); }

  [[nodiscard]] bson_t* get() const { return bson_; }

  // Plain JSON, except for {"$date": …}. `dates` applies to the value, and to each element of an array.
  void add(std::string_view name, JsonValue value, const DatePaths& dates = {});
  // A string, or binary data if the bytes are not UTF-8.
  void add(std::string_view name, std::string_view bytes);
  void add(std::string_view name, const Document& child);
  // Copies the `_id` of another document.
  void add_id(std::string_view name, const Document& from);

  // These take a dotted path.
  [[nodiscard]] std::string text(const char* path) const;
  [[nodiscard]] std::optional<std::int64_t> integer(const char* path) const;
  [[nodiscard]] std::optional<Document> child(const char* path) const;
  // The documents of an array.
  [[nodiscard]] std::vector<Document> children(const char* path) const;
  // Binary data as hexadecimal digits.
  [[nodiscard]] std::string hex(const char* path) const;

 private:
  bson_t* bson_ = bson_new();
};

// {name: value}
template <typename T>
[[nodiscard]] Document single(std::string_view name, const T& value) {
  Document out;
  out.add(name, value);
  return out;
}

// Throws RecordError if two of the object's members have the same name.
void check_names(JsonValue fields);
// A filter that never reads the `_id` as an operator.
[[nodiscard]] Document same_id(const Document& document);

[[noreturn]] void reject_record(std::string reason);

}  // namespace sluice::mongodb_sink
