// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "capture_state.hpp"
#include "connectors/lib/cdc/emitter.hpp"
#include "database.hpp"
#include "document_rows.hpp"

namespace sluice::mongodb_source {

// Queues the events of a mirror, and keeps the state that describes them. It does no I/O.
//
// No position is used twice. After a crash, sinks therefore apply the repeated changes again, which ends in the same rows.
class TableEvents {
 public:
  // The references must outlive this object.
  TableEvents(const cdc::CaptureSettings& settings, const Context& context, DocumentRows& rows, CaptureState state);
  TableEvents(const TableEvents&) = delete;
  TableEvents& operator=(const TableEvents&) = delete;

  // The state after the queued events, and the last one that the log has.
  [[nodiscard]] const CaptureState& state() const { return state_; }
  [[nodiscard]] const CaptureState& stored() const { return *stored_.state; }
  [[nodiscard]] cdc::Outbox<SharedCaptureState>& outbox() { return outbox_; }
  void begin_poll(const PollRequest& request, bool takes_blocks) { emitter_.begin_poll(request, takes_blocks); }
  void settle(BatchResult result);

  // Call it before any event, and again to abandon the change stream. `token` is the stream's start.
  void start(std::string token, Landmarks landmarks);
  // Stores the landmarks before the events that follow.
  void set_landmarks(Landmarks landmarks);
  // The change stream has been read up to `token`. Only checkpoint() stores that.
  void advance(std::string token, std::int64_t through, std::uint64_t repairs);
  void checkpoint();

  // Ends the tables that the catalog lacks, and invalidates those whose name belongs to another collection. A table for which `vacancy`
  // returns nothing is only invalidated.
  void follow(const Catalog& catalog, const std::function<std::optional<cdc::Vacancy>(const std::string&)>& vacancy);
  // Makes a snapshot due, and skips the table's changes until then.
  void invalidate(const std::string& name);
  // Makes snapshots due.
  void request(const std::set<std::string>& names);
  // Whether the change at this cluster time is to be sent.
  [[nodiscard]] bool takes_change(std::string_view name, std::int64_t time) const;

  // The snapshot must read every write up to `since`.
  void begin_snapshot(const std::string& name, const Catalog& catalog, std::int64_t since);
  void snapshot_rows(const std::vector<BsonValue>& documents);
  void end_snapshot();
  // `op` is c or u.
  void put(const std::string& name, char op, std::string key, const BsonValue& document, std::int64_t time_us);
  void remove(const std::string& name, std::string key, std::int64_t time_us);

 private:
  // Moves to a position that no event has had, and waits until the log has it.
  void renew_position();
  [[nodiscard]] const cdc::EventTable& describe(const std::string& name, bool is_swapped = false);
  [[nodiscard]] const cdc::Tuple& row(const std::string& name, std::string key, const BsonValue& document);
  void change(const std::string& name, char op, const cdc::RowImages& rows, std::int64_t time_us);
  void mark(const std::string& name, cdc::Marker::Kind kind, cdc::Vacancy vacancy = cdc::Vacancy::kDropped);

  const Context& context_;
  DocumentRows& rows_;
  CaptureState state_;
  SharedCaptureState queued_;  // as of the last checkpoint
  SharedCaptureState stored_;
  cdc::Outbox<SharedCaptureState> outbox_;
  cdc::Emitter emitter_;
  std::map<std::string, cdc::EventTable, std::less<>> described_;
  decltype(Catalog::definitions) definitions_;
  std::int64_t index_ = 0;
};

}  // namespace sluice::mongodb_source
