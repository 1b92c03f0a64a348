// SPDX-License-Identifier: Apache-2.0
// The decoded form of a payload: JSON's data model plus bytes. Numbers keep their text and objects keep their field order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace sluice::transform {

inline constexpr std::size_t kDepthMax = 128;             // nested arrays and objects
inline constexpr std::size_t kFanOutMax = 100'000;        // records made from one record
inline constexpr std::size_t kWorkBytesMax = 256U << 20;  // arena memory for one record and everything made from it

// A bump allocator. Everything it returns is valid until reset(). Not thread-safe.
class Arena {
 public:
  [[nodiscard]] void* allocate(std::size_t bytes) {
    bytes = (bytes + 7) & ~std::size_t{7};
    if (bytes > free_.size()) grow(bytes);
    void* const start = free_.data();
    free_ = free_.subspan(bytes);
    used_ += bytes;
    return start;
  }
  [[nodiscard]] std::string_view copy(std::string_view text);
  // Allocation never fails. Code that can amplify its input checks this and fails the record.
  [[nodiscard]] bool over_limit() const { return used_ > kWorkBytesMax; }
  void reset();

 private:
  void grow(std::size_t bytes);

  std::vector<std::unique_ptr<std::byte[]>> blocks_;
  std::span<std::byte> free_;
  std::size_t used_ = 0;
};

enum class Kind : std::uint8_t { kNull, kBool, kNumber, kString, kBytes, kArray, kObject };
// "a string", "an object": for error messages.
[[nodiscard]] std::string_view describe(Kind kind);

// As operator==, but tells most names apart without a call to memcmp.
[[nodiscard]] inline bool same_name(std::string_view a, std::string_view b) {
  return a.size() == b.size() && (a.empty() || (a.front() == b.front() && a.back() == b.back() && a == b));
}

struct Field;

// A 16-byte handle. Text and field names are views, so they must point into the payload, the arena or something that outlives both.
// A copy shares its children with the original: use clone() before placing one container in two places.
class Value {
 public:
  Value() = default;  // null
  [[nodiscard]] static Value boolean(bool truth) { return {Kind::kBool, truth ? "true" : "false"}; }
  // `literal` must be a JSON number.
  [[nodiscard]] static Value number(std::string_view literal) { return {Kind::kNumber, literal}; }
  [[nodiscard]] static Value integer(Arena& arena, std::int64_t number);
  [[nodiscard]] static Value unsigned_integer(Arena& arena, std::uint64_t number);
  // The shortest text that reads back the same. Non-finite values become the strings "NaN", "Infinity" and "-Infinity".
  [[nodiscard]] static Value real(Arena& arena, double number);
  // `text` must be UTF-8.
  [[nodiscard]] static Value string(std::string_view text) { return {Kind::kString, text}; }
  // JSON output writes bytes as a base64 string.
  [[nodiscard]] static Value bytes(std::string_view data) { return {Kind::kBytes, data}; }
  [[nodiscard]] static Value array() { return {Kind::kArray, {}}; }
  [[nodiscard]] static Value object() { return {Kind::kObject, {}}; }

  [[nodiscard]] Kind kind() const { return kind_; }
  [[nodiscard]] bool is(Kind kind) const { return kind_ == kind; }
  [[nodiscard]] bool is_container() const { return kind_ >= Kind::kArray; }
  // The text of a boolean, number, string or bytes value; empty for other kinds.
  [[nodiscard]] std::string_view text() const {
    return is_container() ? std::string_view{} : std::string_view{static_cast<const char*>(data_), size_};
  }
  [[nodiscard]] bool is_true() const { return is(Kind::kBool) && text() == "true"; }
  // Empty unless this is a whole number that fits; 1.0 and 1e3 are whole.
  [[nodiscard]] std::optional<std::int64_t> to_int64() const;
  // The nearest double. Empty unless this is a number in range.
  [[nodiscard]] std::optional<double> to_double() const;

  // Identifies the schema type that a decoder read this value as, so that an encoder can choose the same union branch. 0 is none.
  // Copies and edits in place keep it. Code that rebuilds an object should pass it on.
  [[nodiscard]] std::uint16_t type_tag() const { return type_tag_; }
  void set_type_tag(std::uint16_t tag) { type_tag_ = tag; }

  // Empty for other kinds. push(), append() and set() invalidate them.
  [[nodiscard]] std::span<Value> items() const;
  [[nodiscard]] std::span<Field> fields() const;
  // Null if the field is missing or this is not an object. Linear in the number of fields.
  [[nodiscard]] Value* find(std::string_view name) const;

  void push(Arena& arena, Value item);
  // Adds a field. The caller guarantees that the name is new, or calls merge_duplicates() afterwards.
  void append(Arena& arena, std::string_view name, Value value);
  // Replaces a field in place, or adds it at the end.
  void set(Arena& arena, std::string_view name, Value value);
  // Removes the field or item at `index`.
  void erase(std::size_t index);
  // Keeps only the first `count` fields or items.
  void truncate(std::size_t count) { size_ = static_cast<std::uint32_t>(count); }
  // Gives each repeated field name its first position and its last value. Returns one of the repeated names, if there is any.
  std::optional<std::string_view> merge_duplicates();
  // Copies containers recursively. Text stays shared.
  [[nodiscard]] Value clone(Arena& arena) const;

 private:
  Value(Kind kind, std::string_view text) : data_(text.data()), size_(static_cast<std::uint32_t>(text.size())), kind_(kind) {}
  template <typename T>
  void add(Arena& arena, const T& element);

  const void* data_ = nullptr;
  std::uint32_t size_ = 0;
  Kind kind_ = Kind::kNull;
  std::uint8_t capacity_log2_ = 0;
  std::uint16_t type_tag_ = 0;
};

struct Field {
  std::string_view name{};
  Value value{};
};

inline std::span<Value> Value::items() const {
  if (!is(Kind::kArray)) return {};
  return {static_cast<Value*>(const_cast<void*>(data_)), size_};
}

inline std::span<Field> Value::fields() const {
  if (!is(Kind::kObject)) return {};
  return {static_cast<Field*>(const_cast<void*>(data_)), size_};
}

}  // namespace sluice::transform
