// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include <sluice/source.hpp>

#include "file_set.hpp"
#include "reading/block_writer.hpp"

namespace sluice::file_source {

// Fills batches from the files of a FileSet in turn, and rewinds the files if a batch is rejected.
//
// All records of a batch go to one partition. The host then stores them in one log entry with the state, so each line is stored exactly
// once. Files whose keys hash to the same partition share a batch.
class BatchReader final : private readers::Consumer {
 public:
  struct Result {
    bool full = false;
    bool more = false;       // another call would make progress at once
    bool unblocked = false;  // a file that waited for another one can be read now
    std::size_t state_bytes = 0;
    bool needs_rescan = false;  // a file has moved or was truncated
  };

  BatchReader(FileSet& files, BlockWriter& blocks, const Context& context);

  // If it throws, nothing has moved. Otherwise a batch is in flight if `writer` has records.
  [[nodiscard]] Result fill(const PollRequest& request, SourceWriter& writer, const Now& now);
  // Settles the oldest batch in flight.
  void on_result(BatchResult result);
  [[nodiscard]] bool has_batches_in_flight() const { return !in_flight_.empty(); }

 private:
  using Undo = std::vector<std::pair<TrackedFilePtr, Point>>;

  // Surveys all new CSV files. Returns false if it has paused.
  [[nodiscard]] bool survey_files(const Now& now);
  [[nodiscard]] Result read_round(const PollRequest& request, const Now& now, Undo& undo);
  [[nodiscard]] bool is_blocked(const TrackedFilePtr& file) const;
  [[nodiscard]] ScanResult read_file(const TrackedFilePtr& file, const Now& now, Undo& undo);
  [[nodiscard]] bool consume(const readers::Record& record) override;
  [[nodiscard]] bool takes_cells() const override { return true; }
  // The key, headers and timestamp of the next record.
  [[nodiscard]] SourceRecord envelope() const;
  [[nodiscard]] bool append_record(const readers::Record& record);
  void note_limits(const readers::Record& record);
  void line_skipped() override;
  void warn(std::string_view text) override;
  static void rewind(Undo& undo);

  FileSet& files_;
  BlockWriter& blocks_;
  const Context& context_;
  Counter cut_lines_;
  Counter skipped_lines_;
  std::deque<Undo> in_flight_;
  FileId last_served_;
  std::weak_ptr<TrackedFile> last_full_;
  std::weak_ptr<TrackedFile> last_compressed_;
  bool awaits_split_rest_ = false;  // file.record_split explains the next continued record

  // Valid during fill.
  SourceWriter* writer_ = nullptr;
  const TrackedFile* file_ = nullptr;
  std::vector<Header> headers_;
  Route route_;
  std::optional<Condition> long_line_;  // the warnings about the last such line and record
  std::optional<Condition> split_record_;
};

}  // namespace sluice::file_source
