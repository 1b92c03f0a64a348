// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <memory>

#include <sluice/plugin.hpp>

#include "connectors/lib/readers/survey/survey.hpp"
#include "late_key_audit.hpp"
#include "ledger.hpp"
#include "object_reader.hpp"
#include "source_settings.hpp"
#include "source_state.hpp"

namespace sluice::s3 {

using ListedObject = std::pair<ObjectId, ObjectInfo>;

// One pass over the listing.
struct Scan {
  std::uint64_t due_ns = 0;
  std::string token{};
  bool begun = false;
  bool listed_all = false;
  bool over_limit = false;
  std::string upload{};           // the key of one that was skipped
  std::set<ObjectId> unlisted{};  // tracked objects that this pass has not come across yet
  std::deque<ListedObject> queue{};
  std::size_t surveyed = 0;                // objects at the start of the queue whose survey is over
  std::unique_ptr<ObjectReader> reader{};  // of the queue's front
  int failures = 0;                        // of the queue's front, in a row
  std::set<std::string> skipped{};         // ascending discovery: keys to look up again
  // Modified discovery reads the oldest objects first, once the listing has ended.
  std::vector<ListedObject> unread{};
  std::vector<ListedObject> retries{};
  std::int64_t started_us = 0;                                   // on the server's clock; 0 for a listing of one page
  bool truncated = false;                                        // `unread` has dropped newer objects
  bool deferred = false;                                         // an object was too new for this pass
  std::map<std::string, std::vector<std::string>> table_logs{};  // the first keys in them
};

// Lists a prefix page by page and emits the records of each object that its state does not cover.
class S3Source final : public Source {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor{
      .id = "s3_source", .summary = "Reads the lines of new objects in an S3 bucket", .records = {.kind = RecordKind::kObjects}};
  static constexpr std::array kActions{readers::kSurvey};

  S3Source(Config settings, Context& context) : settings_(std::move(settings)), context_(context), client_(settings_, context) {}

  [[nodiscard]] static std::string act_detached(const Config& settings, Context& context, const ActionRequest& request);
  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) override;

 private:
  struct Unreadable {
    std::string key{};
    bool retry = false;  // false if the content itself is at fault
  };

  // These four make few requests, and return false if the poll should end.
  [[nodiscard]] bool step(SourceWriter& writer);
  [[nodiscard]] bool survey_object();
  [[nodiscard]] bool read_object(SourceWriter& writer);
  [[nodiscard]] bool audit_page();
  [[nodiscard]] readers::Position start_of(ObjectId id) const;
  [[nodiscard]] readers::CsvTable& csv_table(const ListedObject& listed);
  [[nodiscard]] bool is_at_object_limit() const;
  [[nodiscard]] bool is_audit_due() const;
  // Reads one byte, so that `sluice doctor` finds a missing permission.
  void check_read_permission();
  void list_page();
  void begin_scan();
  void consider(ObjectInfo object);
  void look_up_skipped();
  void drop_newest_unread();
  void queue_by_time();
  void rebuild_ledger();
  void finish_scan();
  // True for an object that start_from skips, or that another kind of discovery has read.
  [[nodiscard]] bool counts_as_read(const ObjectInfo& object) const;
  // Throws std::runtime_error if the object is a data file of a Delta Lake, Iceberg or Hudi table.
  void refuse_logged_table(const std::string& key);
  void finish_object();
  // Rethrows the error unless it is the fault of the queue's front.
  void handle_read_error(const S3Error& error);
  void report_gap(const std::string& text) const;
  // `found_us` is 0 for a new occurrence.
  void raise_gap(const std::string& text, std::int64_t count, std::int64_t found_us) const;
  // Warns that a late object cannot be ruled out.
  void raise_unverified(const std::string& text, std::int64_t found_us = 0) const;
  void next_object();
  void skip_unreadable(const std::string& reason, bool retry);
  void clear_unreadable(ObjectId id);

  Config settings_;
  readers::Options reader_options_ = settings_.reader_options();
  Context& context_;
  Client client_;
  SourceState state_;
  Ledger ledger_{state_.ledger};
  bool state_changed_ = false;
  bool relocated_ = false;    // the settings changed, so that tracked objects may be missing from the first scan
  std::string stored_state_;  // where a nack rewinds to
  std::string pending_state_;
  readers::CsvColumns csv_columns_;
  std::map<ObjectId, readers::CsvTable> csv_tables_;  // outlives a rejected batch, which ends the scan
  Scan scan_;
  bool has_read_listing_ = false;  // a pass has ended that left no object for the next one
  bool has_rescanned_ = false;     // for the objects that the first pass deferred
  parquet::PartitionTypes partition_types_;
  ReadKeys read_keys_;
  std::optional<LateKeyAudit> audit_;
  std::uint64_t audit_due_ns_ = 0;
  std::map<ObjectId, Unreadable> unreadable_;
};

}  // namespace sluice::s3
