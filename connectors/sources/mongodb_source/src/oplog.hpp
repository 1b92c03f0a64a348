// SPDX-License-Identifier: Apache-2.0
// Examines the oplog of one replica set through change streams, because the role `read` cannot query it.
#pragma once

#include <optional>
#include <string>

#include "session.hpp"

namespace sluice::mongodb_source {

// What an oplog has had, and lacks after a restore that loses a change. The token of an idle stream names only a time, which a restored
// server accepts too.
struct Landmark {
  // Oplog entries of any kind, between two cluster times.
  struct Span {
    std::int64_t from = 0;
    std::int64_t until = 0;
    std::int64_t entries = 0;  // at least this many; 0 if there is no span
    bool operator==(const Span&) const = default;
  };

  std::int64_t time = 0;     // the cluster time of the latest known change event; 0 if none is known
  std::int64_t wall_ms = 0;  // tells it from another server's event with that cluster time; 0 if it is unknown
  Span span{};               // follows the events that a search could not reach

  // Takes a change event if it is the later one.
  void advance(const BsonValue& event, bool trusts_wall_time = true);
  bool operator==(const Landmark&) const = default;
};

// The watched database and collection. An empty name stands for all.
struct Scope {
  std::string database;
  std::string collection;
};

// Its functions throw as Session::command does.
class Oplog {
 public:
  // An empty `shard` stands for the session's server. The references must outlive this object.
  Oplog(Session& session, const Context& context, const Scope& scope, std::string shard)
      : session_(session), context_(context), scope_(scope), shard_(std::move(shard)) {}

  // Returns the cluster time of a missing part of the landmark. A part that is older than the oplog does not count as missing.
  // `position` is the time of the source's resume token.
  [[nodiscard]] std::optional<std::int64_t> find_loss(const Landmark& landmark, std::int64_t position);
  // Extends a landmark, which covers the changes up to `covered`, to those up to `now`. A new landmark has 0 for `covered`.
  [[nodiscard]] Landmark search(Landmark landmark, std::int64_t covered, std::int64_t now, Duration limit);
  // The server's plan for a change stream.
  [[nodiscard]] Bson plan() { return explain(session_.time(), "queryPlanner", session_.request_limit()); }

 private:
  enum class Scan : std::uint8_t { kComplete, kPartial, kBeforeOplog, kTimedOut };

  [[nodiscard]] std::string database() const { return scope_.database.empty() ? "admin" : scope_.database; }
  [[nodiscard]] Bson request(std::int64_t from, Bson stage, std::int32_t first_batch) const;
  [[nodiscard]] Bson explain(std::int64_t from, const char* verbosity, Duration limit);
  [[nodiscard]] bool has_event(const Landmark& landmark);
  [[nodiscard]] bool has_span(const Landmark::Span& span, std::int64_t position);
  // Reads one batch of the events between two times, and moves `landmark` to its end.
  [[nodiscard]] Scan scan(std::int64_t from, std::int64_t until, std::int32_t events_max, std::uint64_t deadline_ns, Landmark& landmark);
  // Counts the entries from a cluster time to the oplog's end, unless the server cannot tell within `limit`.
  [[nodiscard]] std::optional<std::int64_t> count_entries(std::int64_t from, Duration limit);
  // Counts the entries between two cluster times, or those of a later part.
  [[nodiscard]] Landmark::Span measure(std::int64_t from, std::int64_t until);

  Session& session_;
  const Context& context_;
  const Scope& scope_;
  const std::string shard_;
};

}  // namespace sluice::mongodb_source
