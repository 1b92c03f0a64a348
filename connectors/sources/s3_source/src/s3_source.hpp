// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <memory>

#include <sluice/plugin.hpp>

#include "object_reader.hpp"
#include "source_settings.hpp"
#include "source_state.hpp"

namespace sluice::s3 {

// One pass over the listing.
struct Scan {
  std::uint64_t due_ns = 0;
  std::string token{};
  bool listed_all = false;
  bool over_limit = false;
  std::set<ObjectId> unlisted{};  // tracked objects that this pass has not come across yet
  std::deque<std::pair<ObjectId, ObjectInfo>> queue{};
  std::unique_ptr<ObjectReader> reader{};  // of the queue's front
};

// Lists a prefix page by page and emits the records of each object that its state does not cover.
class S3Source final : public Source {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor{.id = "s3_source", .summary = "Reads the lines of new objects in an S3 bucket"};

  S3Source(Config settings, Context& context) : settings_(std::move(settings)), context_(context), client_(settings_, context) {}

  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) override;

 private:
  struct Unreadable {
    std::string key{};
    bool retry = false;  // false if the content itself is at fault
  };

  // These two make at most one request, and return false if the poll should end.
  [[nodiscard]] bool step(SourceWriter& writer);
  [[nodiscard]] bool read_object(SourceWriter& writer);
  void list_page();
  void finish_scan();
  void next_object();
  void skip_unreadable(const std::string& reason, bool retry);
  void clear_unreadable(ObjectId id);

  Config settings_;
  readers::Options reader_options_ = settings_.reader_options();
  Context& context_;
  Client client_;
  SourceState state_;
  bool state_changed_ = false;
  std::string stored_state_;  // where a nack rewinds to
  std::string pending_state_;
  Scan scan_;
  std::map<ObjectId, Unreadable> unreadable_;
};

}  // namespace sluice::s3
