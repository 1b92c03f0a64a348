// SPDX-License-Identifier: Apache-2.0
#include "file_reader.hpp"

#include <algorithm>
#include <utility>

namespace sluice::file_source {
namespace {

// Also without a sign from inotify.
constexpr std::uint64_t kLookIntervalNs = 1'000'000'000;
// A source that is polled never delays a scan for so long.
constexpr std::uint64_t kLateLookNs = 3'000'000'000;
// A rescan costs time per file, and a busy directory can ask for one after every batch.
constexpr std::uint64_t kLookPausePer100FilesNs = 10'000'000;
// Every batch stores the positions of all files. Unless there is a backlog, a large state is stored less often.
constexpr std::size_t kUnpacedStateBytes = 2048;
constexpr std::uint64_t kPausePerStateByteNs = 15'000;
// Rounds that a poll may make after its deadline, to get past a rotation without a trip through the host.
constexpr int kOverrunRounds = 3;

}  // namespace

FileReader::FileReader(std::string folder, FileSetOptions options, const SourceState& positions, Context& context, SharedWatch& watch,
                       BlockWriter& blocks, std::set<FileReader*>& readers)
    : folder_(std::move(folder)),
      context_(context),
      watch_(watch),
      readers_(readers),
      files_(std::move(options), positions, context),
      batches_(files_, blocks, context) {
  watch_.set_finished(folder_, false);
  look_for_files(FileSet::Occasion::kOnTime);
  readers_.insert(this);
}

FileReader::~FileReader() {
  readers_.erase(this);
  report_missed();
  files_.report_abandoned();
  watch_.forget(folder_);
}

void FileReader::report_missed() {
  for (const std::string& path : watch_.missed_files(folder_)) files_.report_missed(path);
  for (const std::string& path : watch_.take_deleted_containers()) files_.report_deleted_container(path);
}

bool FileReader::is_late() const {
  return context_.monotonic_ns() >= earliest_look_ns_ + kLateLookNs;
}

void FileReader::look_if_paused() {
  if (!is_late() || batches_.has_batches_in_flight()) return;
  look_for_files(FileSet::Occasion::kPaused);
  next_look_ns_ = earliest_look_ns_;
}

void FileReader::look_for_files(FileSet::Occasion occasion) {
  report_missed();
  const FileSet::Rescan rescan = files_.rescan(now(), occasion);
  was_paused_ = occasion == FileSet::Occasion::kPaused;
  must_save_ = must_save_ || rescan.must_save;
  const std::uint64_t now_ns = context_.monotonic_ns();
  earliest_look_ns_ = now_ns + files_.files().size() / 100 * kLookPausePer100FilesNs;
  next_look_ns_ = std::max(earliest_look_ns_, rescan.incomplete ? now_ns : now_ns + kLookIntervalNs);
  watch_.show(folder_, {.directories = files_.directories(),
                        .open_files = files_.open_files().size(),
                        .problems = files_.conditions().errors(),
                        .conditions = files_.conditions().list()});
}

void FileReader::pace(const PollRequest& request, const BatchReader::Result& batch) {
  if (batch.full || batch.state_bytes <= kUnpacedStateBytes || request.partitions == 0) {
    small_batches_ = 0;
  } else if (++small_batches_ >= request.partitions && !batch.unblocked) {
    small_batches_ = 0;
    next_batch_ns_ = context_.monotonic_ns() + std::min(kLookIntervalNs, batch.state_bytes * kPausePerStateByteNs);
  }
}

bool FileReader::track_end(bool is_quiet) {
  if (!files_.options().tail.is_one_off) return false;
  const End before = end_;
  const auto is_exhausted = [](const auto& file) { return file.second->is_exhausted(); };
  if (!is_quiet || batches_.has_batches_in_flight() || !std::ranges::all_of(files_.files(), is_exhausted)) {
    end_ = End::kNotReached;
  } else if (before == End::kNotReached) {
    end_ = End::kReached;
    next_look_ns_ = 0;
  } else {
    end_ = End::kConfirmed;
  }
  watch_.set_finished(folder_, end_ == End::kConfirmed);
  return end_ == End::kReached;
}

bool FileReader::poll_once(const PollRequest& request, SourceWriter& writer, bool may_overrun) {
  const std::uint64_t changes = watch_.changes();
  if (std::exchange(changes_seen_, changes) != changes) next_look_ns_ = earliest_look_ns_;
  if (context_.monotonic_ns() >= next_look_ns_) {
    if (batches_.has_batches_in_flight()) {
      watch_.skip_next_wait();
      return true;
    }
    look_for_files(was_paused_ || is_late() ? FileSet::Occasion::kLate : FileSet::Occasion::kOnTime);
  }
  const Now time = now();
  if (time.monotonic_ns < next_batch_ns_) {
    context_.wait_until_ns(std::min({request.wait_until_ns, next_batch_ns_, next_look_ns_}));
    return time.monotonic_ns >= request.wait_until_ns;
  }
  const BatchReader::Result batch = batches_.fill(request, writer, time);
  if (batch.needs_rescan) next_look_ns_ = earliest_look_ns_;
  const bool must_save = std::exchange(must_save_, false);
  const End end_before = end_;
  const bool confirms_end = track_end(writer.handed_out() == 0 && !batch.full && !batch.more && !batch.unblocked && !must_save);
  if (end_ == End::kConfirmed && end_before != End::kConfirmed) return true;
  if (writer.handed_out() > 0) {
    pace(request, batch);
    return true;
  }
  if (must_save) {
    writer.set_state(encode_state(files_.state()));
    context_.wake();
    return true;
  }
  // The host can also be full without having taken a record: it is stopping at one that it refused.
  if (batch.full) return true;
  const bool more = confirms_end || batch.more || batch.unblocked || time.monotonic_ns >= next_look_ns_;
  if (time.monotonic_ns >= request.wait_until_ns && !(more && may_overrun)) {
    if (more) watch_.skip_next_wait();
    return true;
  }
  if (more) return false;
  // The periodic scan shares the wake-up at the end of the poll, if that is near. Otherwise it runs now, so that the next one can.
  const bool is_periodic = next_look_ns_ > earliest_look_ns_;
  const bool defers_look = is_periodic && request.wait_until_ns <= next_look_ns_ + (kLookIntervalNs / 2);
  if (is_periodic && !defers_look && request.wait_until_ns <= time.monotonic_ns + kLookIntervalNs)
    next_look_ns_ = std::max(earliest_look_ns_, time.monotonic_ns);
  watch_.wait((defers_look ? request.wait_until_ns : std::min(request.wait_until_ns, next_look_ns_)) - time.monotonic_ns);
  return false;
}

void FileReader::poll(const PollRequest& request, SourceWriter& writer) {
  for (int round = 0;; ++round) {
    context_.throw_if_cancelled();
    if (poll_once(request, writer, round < kOverrunRounds)) return;
  }
}

void FileReader::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  batches_.on_result(result);
}

}  // namespace sluice::file_source
