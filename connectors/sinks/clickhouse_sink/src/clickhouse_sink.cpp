// SPDX-License-Identifier: Apache-2.0
#include "clickhouse_sink.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace sluice::clickhouse_sink {

ClickhouseSink::ClickhouseSink(Config config, Context& context)
    : settings_(std::move(config)),
      context_(context),
      on_cancel_(context.stop(), [this] { stop_.request_stop(); }),
      payload_(settings_.text_field),
      table_(settings_, stop_.get_token()),
      writer_(table_, settings_.max_request_size) {}

void ClickhouseSink::open() {
  check_connectivity(context_, settings_.connect.policy(), [this] { table_.prepare(); });
  thread_ = std::jthread([this] { run(); });
}

void ClickhouseSink::encode(const Batch& batch, const Record& record, std::string& out) {
  const JsonValue row = payload_.read(record);
  if (settings_.id_column.empty()) {
    payload_.append_to(out);
  } else if (row[settings_.id_column].exists()) {
    throw RecordError("clickhouse.rejected", "the record already has the field " + settings_.id_column,
                      {.hint = "choose another id_column"});
  } else {
    payload_.append_to(out, settings_.id_column, dedup_key(batch, record));
  }
  out += '\n';
}

void ClickhouseSink::submit(const Batch& batch, Completion completion) {
  BulkBody rows;
  for (const Record record : batch) rows.add([&](std::string& out) { encode(batch, record, out); });
  std::unique_lock lock(mutex_);
  if (!changed_.wait(lock, stop_.get_token(), [this] { return !queue_is_full(); })) throw CancelledError();
  queued_rows_ += rows.size();
  queued_bytes_ += rows.bytes(0, rows.size()).size();
  queue_.push_back({batch, std::move(completion), std::move(rows)});
  changed_.notify_all();
}

void ClickhouseSink::send_gathered() {
  const std::scoped_lock lock(mutex_);
  flush_ = !queue_.empty();
  changed_.notify_all();
}

void ClickhouseSink::drop_unwanted() {
  std::erase_if(queue_, [this](const EncodedBatch& encoded) {
    if (encoded.completion.wanted()) return false;
    queued_rows_ -= encoded.rows.size();
    queued_bytes_ -= encoded.rows.bytes(0, encoded.rows.size()).size();
    return true;
  });
}

void ClickhouseSink::revoke(std::span<const Assignment> /*parts*/) {
  const std::scoped_lock lock(mutex_);
  drop_unwanted();
}

void ClickhouseSink::run() {
  const std::stop_token stop = stop_.get_token();
  // A short wait lets a burst fill the block, instead of using up the interval on its first batch.
  const Duration linger = settings_.insert_interval / 50;
  auto small_insert_due = std::chrono::steady_clock::now();
  while (true) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, stop, [this] { return !queue_.empty(); });
    const auto due = std::max(small_insert_due, std::chrono::steady_clock::now() + linger);
    changed_.wait_until(lock, stop, due, [this] { return flush_ || block_is_ready(); });
    if (stop.stop_requested()) return;
    // The remainder of a backlog follows the last full block without waiting for the interval.
    small_insert_due = std::chrono::steady_clock::now() + (block_is_ready() ? Duration{0} : settings_.insert_interval);
    drop_unwanted();
    const std::vector<EncodedBatch> batches = std::exchange(queue_, {});
    queued_rows_ = queued_bytes_ = 0;
    flush_ = false;
    changed_.notify_all();
    lock.unlock();
    if (!batches.empty()) writer_.write(batches);
  }
}

void ClickhouseSink::close() {
  stop_.request_stop();
  thread_.join();
  queue_.clear();
}

}  // namespace sluice::clickhouse_sink
