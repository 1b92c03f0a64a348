// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <sluice/source.hpp>

#include "departures.hpp"
#include "lookups.hpp"

namespace sluice::mongodb_source {

// Follows a database for a mirror. It reads the chunks of one snapshot at a time, between the batches of the change stream. A chunk is
// never older than the changes that were sent before it, and every later change follows it, so the last event of a document is right.
class Capture {
 public:
  // The references must outlive this object. Throws FatalError if the state is not a capture's.
  Capture(const Settings& settings, const cdc::CaptureSettings& emitter_settings, Context& context, DocumentRows& rows,
          std::optional<std::string_view> state);

  void open();
  void poll(const PollRequest& request, SourceWriter& writer);
  void on_result(BatchResult result);

  // The selected collections, as the server lists them now.
  [[nodiscard]] const Catalog& refresh_catalog();
  [[nodiscard]] std::string table_state(const std::string& name) const { return board_.state_of(name); }
  void request_snapshots(const std::set<std::string>& names);
  // Sends these documents again, or a delete for each one that is missing.
  void request_documents(const std::string& collection, std::vector<std::string> keys);
  // The response to the action `position`, in cluster times.
  [[nodiscard]] std::string position();

 private:
  // A batch of the change stream whose lookups are unfinished.
  struct Batch {
    std::string token;
    std::int64_t through = 0;
    std::uint64_t repairs = 0;
    bool has_events = false;
  };

  // Connects if necessary, and disconnects if `work` fails.
  void with_server(const std::function<void()>& work);
  void connect();
  void list_collections();
  [[nodiscard]] std::optional<std::string> next_snapshot() const;
  void fill(const PollRequest& request);
  void read_snapshot();
  void read_changes(Duration wait, std::uint32_t events_max);
  void take_event(const BsonValue& event);
  void take_catalog_event(const BsonValue& event, std::int64_t time);
  void finish_batch();
  void show_status();

  const Settings& settings_;
  Context& context_;
  TableEvents events_;
  cdc::StatusBoard board_{context_};
  std::optional<Database> database_;
  std::optional<Cursor> stream_;
  Lookups lookups_;
  std::optional<Batch> batch_;
  std::deque<std::pair<std::string, std::vector<std::string>>> repairs_;  // the requests that the state does not count yet
  Catalog catalog_;
  Departures departures_{settings_};
  std::int64_t listed_at_ = 0;  // `catalog_` has every change up to this cluster time
  std::uint64_t next_listing_ns_ = 0;
  std::uint64_t next_changes_ns_ = 0;  // while a snapshot is due
  std::uint64_t next_checkpoint_ns_ = 0;
  std::uint64_t next_status_ns_ = 0;
  std::int64_t started_at_ = 0;  // the cluster time up to which a one-off job reads
  std::int64_t awaited_ = 0;     // progress is stored at once until it reaches this cluster time
  std::uint64_t estimated_rows_ = 0;
  std::int64_t lag_ms_ = 0;
  bool has_read_all_ = false;
};

}  // namespace sluice::mongodb_source
