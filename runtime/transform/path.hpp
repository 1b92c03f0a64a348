// SPDX-License-Identifier: Apache-2.0
// Addresses a part of a record: `user.name`, `items[0]`, `items[*].sku`, `"dotted.name"`, `.`, `$key`, `$headers.name`.
#pragma once

#include "runtime/transform/event.hpp"

namespace sluice::transform {

struct FieldMatch;
struct WalkResult;
using MatchVisitor = std::function<Result<void>(FieldMatch&)>;

// `a.b` also matches a field whose own name is "a.b", and continues into a string that holds JSON. On a tombstone, a path into the payload
// finds nothing and changes nothing. A path remembers whether it has ever found its field, and the chain reports that to the status.
class Path {
 public:
  // kWithFlattened is kMany, and `a` also matches a field named "a.b", which is a part of `a` in flattened form.
  enum class Matches : std::uint8_t { kOne, kMany, kWithFlattened };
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
  [[nodiscard]] static std::vector<Path> list(Options& options, Matches matches = Matches::kMany);

  [[nodiscard]] const std::string& text() const { return text_; }
  [[nodiscard]] Segments segments() const { return segments_; }
  [[nodiscard]] bool in_payload() const { return !text_.starts_with('$'); }
  [[nodiscard]] bool is_payload() const { return segments_.empty(); }
  [[nodiscard]] bool skips(const Event& event) const { return event.tombstone && in_payload(); }

  // Null if the field is missing. A path into an unchanged TOAST value gives its placeholder.
  [[nodiscard]] const Value* find(Event& event, Arena& arena) const;
  // Like find(), but a missing field does not show in the status.
  [[nodiscard]] const Value* peek(Event& event, Arena& arena) const;
  // find(), and check_payload() if that finds nothing.
  [[nodiscard]] Result<const Value*> lookup(Event& event, Arena& arena) const;
  [[nodiscard]] Result<Value> require(Event& event, Arena& arena) const;
  // Visits every match without changing it. A name applied to an array matches in each of its items.
  [[nodiscard]] Result<void> read(Event& event, Arena& arena, const Visitor& visit) const;
  // Visits every match to change it, except for the placeholder of an unchanged TOAST value.
  [[nodiscard]] Result<void> update(Event& event, Arena& arena, const Visitor& visit) const;
  // Converts every match in place if `target` is the same path, otherwise one field into `target`. Skips null and placeholders.
  [[nodiscard]] Result<void> convert_to(const Path& target, Event& event, Arena& arena, const Visitor& convert) const;
  // Replaces the field that find() gives, or else calls create().
  [[nodiscard]] Result<void> set(Event& event, Arena& arena, Value value) const;
  // Sets a nested field, and creates missing parent objects. Below $headers, the rest of the path is one name.
  [[nodiscard]] Result<void> create(Event& event, Arena& arena, Value value) const;
  [[nodiscard]] Result<void> erase(Event& event, Arena& arena) const;
  // Moves the field if it exists. When the parent stays the same, every match is renamed and keeps its position.
  [[nodiscard]] Result<void> move_to(const Path& target, Event& event, Arena& arena, bool overwrite) const;
  // Fails if this path names a field but the payload or key has no fields. This keeps malformed JSON from slipping past a mask.
  // Also fails if a path for one field matches inside the items of an array.
  [[nodiscard]] Result<void> check_payload(Event& event, Arena& arena) const;

  // Tells the status whether the field exists, for a step that searches by itself.
  void observe(Event& event, Arena& arena) const;
  // The status then reports the missing field only if records have a similar one.
  void allow_missing() const;

 private:
  [[nodiscard]] bool starts_at(std::string_view metadata) const;
  [[nodiscard]] bool is_sibling_of(const Path& other) const;
  [[nodiscard]] Value& root(Event& event, Arena& arena) const;
  [[nodiscard]] Result<void> check_root(Event& event, Arena& arena) const;
  WalkResult locate(Event& event, Arena& arena, const Value*& found) const;
  void note(const WalkResult& walked, Event& event, Arena& arena) const;
  [[nodiscard]] Result<void> edit(Event& event, Arena& arena, const MatchVisitor& visit) const;
  [[nodiscard]] Result<void> erase_found(Event& event, Arena& arena) const;
  [[nodiscard]] Result<void> rename_in_place(const Path& target, Event& event, Arena& arena, bool overwrite) const;

  std::string text_;
  Matches matches_;
  std::shared_ptr<FieldWatch> watch_;
  std::vector<Segment> segments_;
  std::vector<Segment> flat_header_;  // for $headers.a.b: headers, "a.b"
};

// The segments as one field name, such as `user.email`.
[[nodiscard]] std::string dotted_name(Path::Segments segments);

}  // namespace sluice::transform
