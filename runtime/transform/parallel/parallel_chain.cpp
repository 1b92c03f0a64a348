// SPDX-License-Identifier: Apache-2.0
// A batch is cut into slices. The caller transforms and delivers the next slice itself, unless a helper has claimed it. So a batch never
// waits for a helper to start.
#include "runtime/transform/parallel/parallel_chain.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "core/base/clock.hpp"
#include "runtime/transform/parallel/helper_pool.hpp"
#include "runtime/transform/parallel/result_buffer.hpp"

namespace sluice::transform {
namespace {

constexpr std::size_t kSliceRecordsMax = 128;
constexpr std::size_t kSliceBytes = 64U << 10;
// Waking a helper costs as much as a short slice.
constexpr std::size_t kSharedSlicesMin = 3;
// Every thread would need many times the size of such a record, and its result would not fit a buffer.
constexpr std::size_t kSharedRecordBytesMax = ResultBuffer::kBytesMax / 4;

// Transforms one slice ahead of its turn, and holds the results until they are delivered.
struct Workspace {
  std::unique_ptr<Chain> chain;
  ResultBuffer results{};
};

struct Slice {
  std::size_t first = 0;
  std::size_t count = 0;
  Workspace* workspace = nullptr;  // set once the results are in it
};

// Empty if the batch is not worth sharing.
std::vector<Slice> cut_into_slices(std::span<const RecordView> records) {
  std::vector<Slice> slices;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < records.size(); ++i) {
    const std::size_t size = records[i].payload.value_or(Bytes()).size();
    if (size > kSharedRecordBytesMax) return {};
    if (slices.empty() || slices.back().count == kSliceRecordsMax || bytes >= kSliceBytes) {
      slices.push_back({.first = i});
      bytes = 0;
    }
    ++slices.back().count;
    bytes += size;
  }
  if (slices.size() < kSharedSlicesMin) slices.clear();
  return slices;
}

// One batch. A helper may hold it after the batch has ended, and then finds no slice to claim.
class SharedBatch {
 public:
  SharedBatch(std::span<const RecordView> records, const RunOptions& options, std::vector<Slice> slices, std::span<Workspace> workspaces)
      : records_(records), options_(options), slices_(std::move(slices)) {
    for (Workspace& workspace : workspaces) free_.push_back(&workspace);
  }

  void help() {
    std::unique_lock lock(mutex_);
    while (claimed_ < slices_.size()) {
      if (!work_ahead(lock)) changed_.wait(lock);
    }
  }

  void deliver_all(Chain& own, const Chain::Receiver& receive) {
    for (std::size_t index = 0; index < slices_.size(); ++index) {
      Workspace* const workspace = await(index);
      const Slice& slice = slices_[index];
      const std::size_t delivered = workspace != nullptr ? workspace->results.deliver(slice.first, receive) : 0;
      if (workspace != nullptr) release(*workspace);
      const std::size_t first = slice.first + delivered;
      if (delivered < slice.count)
        run(own, first, slice.count - delivered, [&](std::size_t i, const Transformed& result) { receive(first + i, result); });
    }
  }

  // Returns when no helper uses the records or the workspaces any more.
  void end() {
    std::unique_lock lock(mutex_);
    claimed_ = slices_.size();
    changed_.notify_all();
    changed_.wait(lock, [this] { return working_ == 0; });
  }

 private:
  void run(Chain& chain, std::size_t first, std::size_t count, const Chain::Receiver& receive) const {
    RunOptions options = options_;
    options.stored_at = options_.stored_at.subspan(first, count);
    if (!options.places.empty()) options.places = options_.places.subspan(first, count);
    chain.run(records_.subspan(first, count), options, receive);
  }

  // Returns the slice's results, or null if the caller must transform it.
  Workspace* await(std::size_t index) {
    std::unique_lock lock(mutex_);
    if (claimed_ == index) {
      ++claimed_;
      return nullptr;
    }
    while (slices_[index].workspace == nullptr) {
      if (!work_ahead(lock)) changed_.wait(lock);
    }
    return slices_[index].workspace;
  }

  // Returns false if no slice or no workspace is free.
  bool work_ahead(std::unique_lock<std::mutex>& lock) {
    if (claimed_ == slices_.size() || free_.empty()) return false;
    Slice& slice = slices_[claimed_++];
    Workspace& workspace = *free_.back();
    free_.pop_back();
    ++working_;
    lock.unlock();
    workspace.results.clear();
    try {
      run(*workspace.chain, slice.first, slice.count,
          [&](std::size_t i, const Transformed& result) { workspace.results.add(records_[slice.first + i], options_.topic, result); });
    } catch (const std::exception&) {
      workspace.results.clear();  // the caller transforms the slice again, and gets the exception if it recurs
    }
    lock.lock();
    --working_;
    slice.workspace = &workspace;
    changed_.notify_all();
    return true;
  }

  void release(Workspace& workspace) {
    const std::lock_guard lock(mutex_);
    free_.push_back(&workspace);
    changed_.notify_all();
  }

  const std::span<const RecordView> records_;
  const RunOptions options_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<Slice> slices_;
  std::vector<Workspace*> free_;
  std::size_t claimed_ = 0;
  std::size_t working_ = 0;
};

// Adds the reports of one more copy of the chain. A step and its condition may report on the same field, and then count the same records.
void merge_field_reports(std::vector<FieldReport> reports, std::vector<FieldReport>& all) {
  for (auto report = reports.begin(); report != reports.end(); ++report) {
    const auto same_field = [&](const FieldReport& other) { return other.step == report->step && other.path == report->path; };
    const auto known = std::ranges::find_if(all, same_field);
    if (known == all.end()) {
      all.push_back(*report);
      continue;
    }
    known->found = known->found || report->found;
    if (known->similar.empty()) known->similar = report->similar;
    if (std::none_of(reports.begin(), report, same_field)) known->misses += report->misses;
  }
}

class ParallelChain final : public Chain {
 public:
  ParallelChain(std::unique_ptr<Chain> own, ChainCopier copy, std::size_t helpers)
      : own_(std::move(own)), copy_(std::move(copy)), helpers_(helpers) {}

  void run(std::span<const RecordView> records, const RunOptions& options, const Receiver& receive) override {
    std::vector<Slice> slices = options.trace ? std::vector<Slice>() : cut_into_slices(records);
    if (slices.empty()) {
      own_->run(records, options, receive);
    } else {
      share(records, options, std::move(slices), receive);
    }
    position_ += records.size();
  }

  [[nodiscard]] std::uint64_t position() const override { return position_; }
  void forget_from(std::uint64_t /*position*/) override {}
  [[nodiscard]] bool routes() const override { return own_->routes(); }
  [[nodiscard]] bool is_stateless() const override { return true; }
  void cancel() override { own_->cancel(); }

  std::vector<FieldReport> take_field_reports() override {
    std::vector<FieldReport> all = own_->take_field_reports();
    for (const Workspace& workspace : workspaces_) merge_field_reports(workspace.chain->take_field_reports(), all);
    return all;
  }

 private:
  void share(std::span<const RecordView> records, RunOptions options, std::vector<Slice> slices, const Receiver& receive) {
    make_workspaces();
    // One reading of the clock keeps $timestamp from going back between slices.
    const std::vector<TimestampUs> now(options.stored_at.empty() ? records.size() : 0, system_clock().wall());
    if (options.stored_at.empty()) options.stored_at = now;
    const std::size_t helpers = std::min(helpers_, slices.size() - 1);
    const auto batch = std::make_shared<SharedBatch>(records, options, std::move(slices), workspaces_);
    const std::unique_ptr<SharedBatch, decltype([](SharedBatch* ended) { ended->end(); })> end(batch.get());
    for (std::size_t i = 0; i < helpers; ++i) offer_to_helper([batch] { batch->help(); });
    batch->deliver_all(*own_, receive);
  }

  // Each thread can fill one workspace while another waits for its turn.
  void make_workspaces() {
    const ChainCopier copy = std::exchange(copy_, nullptr);
    for (std::size_t i = 0; copy && i < 2 * (helpers_ + 1); ++i) {
      if (auto chain = copy()) workspaces_.push_back({std::move(chain)});
    }
  }

  std::unique_ptr<Chain> own_;
  ChainCopier copy_;  // null once the workspaces are made
  std::size_t helpers_;
  std::vector<Workspace> workspaces_;
  std::uint64_t position_ = 0;
};

}  // namespace

std::unique_ptr<Chain> in_parallel(std::unique_ptr<Chain> chain, ChainCopier copy, std::size_t helpers) {
  if (helpers == 0 || !chain->is_stateless()) return chain;
  return std::make_unique<ParallelChain>(std::move(chain), std::move(copy), helpers);
}

}  // namespace sluice::transform
