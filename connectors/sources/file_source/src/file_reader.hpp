// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include <sluice/context.hpp>
#include <sluice/split_source.hpp>

#include "file_set.hpp"
#include "reading/batch_reader.hpp"
#include "shared_watch.hpp"

namespace sluice::file_source {

// Tails the files of one split. It decides when to rescan the FileSet, when to read a batch and when to wait.
class FileReader final : public SplitReader {
 public:
  // `folder` is empty if the reader has all files. The reader is in `readers` while it exists.
  FileReader(std::string folder, FileSetOptions options, const SourceState& positions, Context& context, SharedWatch& watch,
             BlockWriter& blocks, std::set<FileReader*>& readers);
  ~FileReader() override;

  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) override;
  // Scans for files if polls have stopped, so that rotation cannot delete a file unnoticed.
  void look_if_paused();

 private:
  // The end counts only after one more scan, which finds late files and reports the errors of the last reads.
  enum class End : std::uint8_t { kNotReached, kReached, kConfirmed };

  [[nodiscard]] Now now() const { return {context_.monotonic_ns(), context_.wall_us() * 1000}; }
  [[nodiscard]] bool is_late() const;
  void report_missed();
  void look_for_files(FileSet::Occasion occasion);
  void pace(const PollRequest& request, const BatchReader::Result& batch);
  // Tells a one-off job whether all files are read. Returns true if another round should follow at once.
  [[nodiscard]] bool track_end(bool is_quiet);
  // Returns true if the poll is over.
  [[nodiscard]] bool poll_once(const PollRequest& request, SourceWriter& writer, bool may_overrun);

  const std::string folder_;
  Context& context_;
  SharedWatch& watch_;
  std::set<FileReader*>& readers_;
  FileSet files_;
  BatchReader batches_;
  std::uint64_t earliest_look_ns_ = 0;
  std::uint64_t next_look_ns_ = 0;
  std::uint64_t next_batch_ns_ = 0;
  std::uint64_t changes_seen_ = 0;
  std::uint32_t small_batches_ = 0;
  End end_ = End::kNotReached;
  bool must_save_ = false;
  bool was_paused_ = false;  // at the last scan
};

}  // namespace sluice::file_source
