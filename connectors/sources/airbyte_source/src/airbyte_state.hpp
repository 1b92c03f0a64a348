// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <compare>
#include <map>
#include <optional>
#include <string>

#include <sluice/json_document.hpp>

namespace sluice::airbyte {

struct StreamId {
  std::string space;  // the namespace
  std::string name;

  // Reads the members `namespace` and `name_key`.
  [[nodiscard]] static StreamId of(JsonValue object, std::string_view name_key = "name");
  [[nodiscard]] std::string full_name() const { return space.empty() ? name : space + "." + name; }
  friend auto operator<=>(const StreamId&, const StreamId&) = default;
};

// Looks up a stream that a message names. Some sources leave the namespace out of their messages.
template <typename Map>
[[nodiscard]] auto find_stream(Map& streams, const StreamId& id) {
  const auto exact = streams.find(id);
  const auto has_name = [&](const auto& stream) { return stream.first.name == id.name; };
  if (exact != streams.end() || !id.space.empty() || std::ranges::count_if(streams, has_name) != 1) return exact;
  return std::ranges::find_if(streams, has_name);
}

// The sync mode and cursor of each selected stream. A stream's state is valid only for the selection that it was written with.
using Selection = std::map<StreamId, std::string>;

// Merges STATE messages. A source has one legacy state, one global state, or a state per stream.
class SourceState {
 public:
  // Throws FatalError unless `stored` is a result of encode().
  void restore(JsonValue stored);
  [[nodiscard]] std::string encode() const;

  // Drops the states that are not valid for the next run.
  void select(const Selection& selection);
  // Returns the content of the state file, or nothing.
  [[nodiscard]] std::optional<std::string> file(const Selection& selection) const;
  // `state` is the member `state` of a message. Throws an OutcomeError if it is invalid.
  void merge(JsonValue state, const Selection& selection);
  // Returns whether the stream had a state.
  bool forget(const StreamId& stream);
  [[nodiscard]] bool has(const StreamId& stream) const { return streams_.contains(stream); }
  [[nodiscard]] bool is_legacy() const { return !legacy_.empty(); }
  [[nodiscard]] bool is_global() const { return !shared_.empty(); }

 private:
  struct Entry {
    std::string selection;
    std::string state;
  };

  void merge_stream(JsonValue stream, const Selection& selection);

  std::string legacy_;
  std::string shared_;  // not empty for a global state
  std::map<StreamId, Entry> streams_;
};

}  // namespace sluice::airbyte
