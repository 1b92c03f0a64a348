// SPDX-License-Identifier: Apache-2.0
// Addresses a part of a record: `user.name`, `items[0]`, `items[*].sku`, `"dotted.name"`, `.`, `$key`, `$headers.name`.
#pragma once

#include "runtime/transform/event.hpp"

namespace sluice::transform {

// On a tombstone, a path into the payload finds nothing and changes nothing.
class Path {
 public:
  enum class Matches : std::uint8_t { kOne, kMany };
  struct Segment {
    enum class Type : std::uint8_t { kName, kIndex, kEvery };
    Type type = Type::kName;
    std::string name{};
    std::size_t index = 0;
    bool operator==(const Segment& other) const = default;
  };
  using Segments = std::span<const Segment>;
  using Visitor = std::function<Result<void>(Value&)>;

  // Parses `text`, and reports an error at `key`.
  Path(std::string_view text, Options& options, std::string_view key, Matches matches = Matches::kOne);
  // Reads the required list `fields`.
  [[nodiscard]] static std::vector<Path> list(Options& options);

  [[nodiscard]] const std::string& text() const { return text_; }
  [[nodiscard]] Segments segments() const { return segments_; }
  [[nodiscard]] bool in_payload() const { return !text_.starts_with('$'); }
  [[nodiscard]] bool is_payload() const { return segments_.empty(); }
  [[nodiscard]] bool skips(const Event& event) const { return event.tombstone && in_payload(); }

  // Null if the field is missing.
  [[nodiscard]] const Value* find(Event& event, Arena& arena) const;
  [[nodiscard]] Result<Value> require(Event& event, Arena& arena) const;
  // Creates missing parent objects.
  [[nodiscard]] Result<void> set(Event& event, Arena& arena, Value value) const;
  // Visits every match. A name applied to an array matches in each of its items.
  [[nodiscard]] Result<void> update(Event& event, Arena& arena, const Visitor& visit) const;
  [[nodiscard]] Result<void> erase(Event& event, Arena& arena) const;
  // Moves the field if it exists. It keeps its position when the parent stays the same.
  [[nodiscard]] Result<void> move_to(const Path& target, Event& event, Arena& arena) const;
  // Fails if this path names a field but the payload has no fields. This keeps malformed JSON from slipping past a mask.
  [[nodiscard]] Result<void> check_payload(const Event& event, Arena& arena) const;

 private:
  Value& writable_root(Event& event, Arena& arena) const;

  std::string text_;
  std::vector<Segment> segments_;
};

// Text with `{path}` placeholders. `{{` and `}}` are literal braces.
class TextTemplate {
 public:
  TextTemplate(std::string_view text, Options& options, std::string_view key);
  [[nodiscard]] Result<std::string_view> render(Event& event, Arena& arena) const;
  // The text with "x" for each placeholder.
  [[nodiscard]] std::string sample() const;

 private:
  std::vector<std::string> literals_{""};  // one more than paths_
  std::vector<Path> paths_;
};

}  // namespace sluice::transform
