// SPDX-License-Identifier: Apache-2.0
// Detects that a server has lost changes which the source has read, as after a restore from a backup.
#pragma once

#include <optional>
#include <string>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "session.hpp"

namespace sluice::mongodb_source {

// The latest known change event. The token of an idle stream names only a time, which a restored server accepts too.
struct Landmark {
  std::string scope{};       // the watched database and collection; empty until they have been searched
  std::int64_t time = 0;     // the event's cluster time; 0 if none is known
  std::int64_t wall_ms = 0;  // tells it from another server's event with that cluster time; 0 if it is unknown

  void write(JsonWriter& json) const;
  [[nodiscard]] static Landmark read(JsonValue value);
  bool operator==(const Landmark&) const = default;
};

// Finds and checks landmarks with short change streams, so it needs no access to the oplog. It throws as Session::command does.
class History {
 public:
  // An empty name stands for all. The references must outlive this object.
  History(Session& session, const Context& context, std::string database, std::string collection);

  // Says what the server has lost, if the landmark's event is missing. An event that is older than the oplog does not count as missing.
  [[nodiscard]] std::optional<std::string> find_loss(const Landmark& landmark);
  // Returns `known` if it belongs to this scope. Otherwise searches for the last event, since a copy shows changes from before its start.
  [[nodiscard]] Landmark establish(const Landmark& known);
  // Returns the landmark after a batch of the source's change stream. `last` is its last event.
  [[nodiscard]] Landmark follow(const Landmark& known, const BsonValue& last, bool trusts_wall_time);
  // Searches for a later event, unless it has done so lately. Call it while reads can see changes that the source's stream has not had.
  [[nodiscard]] Landmark refresh(const Landmark& known);

 private:
  enum class Scan : std::uint8_t { kComplete, kPartial, kBeforeOplog, kTimedOut };

  [[nodiscard]] Bson request(std::int64_t from, std::int32_t first_batch) const;
  [[nodiscard]] Cursor open(Bson request) { return {session_, database_.empty() ? "admin" : database_, std::move(request)}; }
  [[nodiscard]] bool has_event(const Landmark& landmark);
  // Reads one batch of the events between two times, and moves `last` to its end.
  [[nodiscard]] Scan scan(std::int64_t from, std::int64_t until, std::uint64_t deadline_ns, Landmark& last);
  [[nodiscard]] Landmark search(Landmark last);

  Session& session_;
  const Context& context_;
  const std::string database_;
  const std::string collection_;
  const std::string scope_ = database_ + '.' + collection_;
  std::int64_t searched_until_ = 0;  // cluster time
  std::uint64_t next_search_ns_ = 0;
};

}  // namespace sluice::mongodb_source
