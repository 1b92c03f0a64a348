// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace sluice {

// An item's place in the order of its back end. All cursors of one source have the same kind.
class Cursor {
 public:
  enum class Kind : std::uint8_t { kNumber, kTimestamp, kOpaque };

  // A unique number that grows with each item, such as an auto-increment id.
  [[nodiscard]] static Cursor number(std::int64_t value) { return {Kind::kNumber, value, {}}; }
  // A time in any unit, which several items may share, and the id that distinguishes them. Ids are never compared for order.
  // rfc3339_to_us in <sluice/time/rfc3339.hpp> converts a textual time.
  [[nodiscard]] static Cursor timestamp(std::int64_t time, std::string id) { return {Kind::kTimestamp, time, std::move(id)}; }
  [[nodiscard]] static Cursor timestamp(std::int64_t time, std::int64_t id) { return timestamp(time, std::to_string(id)); }
  // A unique text that only the back end can order, such as a UUID for `starting_after`.
  [[nodiscard]] static Cursor opaque(std::string id) { return {Kind::kOpaque, 0, std::move(id)}; }

  [[nodiscard]] Kind kind() const { return kind_; }
  // The number or the time. 0 for an opaque cursor.
  [[nodiscard]] std::int64_t value() const { return value_; }
  // The id of a timestamp cursor, or the text of an opaque one.
  [[nodiscard]] const std::string& id() const { return id_; }

  // "<number>", "<time>:<id>" or "opaque:<id>".
  [[nodiscard]] std::string to_string() const;
  // The inverse of to_string. Returns nothing for any other text.
  [[nodiscard]] static std::optional<Cursor> parse(std::string_view text);

  friend bool operator==(const Cursor&, const Cursor&) = default;

 private:
  Cursor(Kind kind, std::int64_t value, std::string id) : kind_(kind), value_(value), id_(std::move(id)) {}

  Kind kind_;
  std::int64_t value_;
  std::string id_;
};

}  // namespace sluice
