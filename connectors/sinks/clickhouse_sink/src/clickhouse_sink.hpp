// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <span>
#include <stop_token>
#include <thread>
#include <vector>

#include <sluice/plugin.hpp>

#include "block_writer.hpp"
#include "settings.hpp"
#include "table.hpp"

namespace sluice::clickhouse_sink {

// Queues the batches of all partitions, so that a thread can insert them in few large blocks. Each INSERT creates a part on the server.
class ClickhouseSink : public AsyncSink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{
      .id = "clickhouse_sink", .summary = "Inserts JSON records into a ClickHouse table", .parallel = true};

  ClickhouseSink(Config config, Context& context);
  ~ClickhouseSink() override { stop_.request_stop(); }

  void open() override;
  void submit(const Batch& batch, Completion completion) override;
  void send_gathered() override;
  void revoke(std::span<const Assignment> parts) override;
  void close() override;

 private:
  void encode(const Batch& batch, const Record& record, std::string& out);
  void run();
  // The caller of these three holds mutex_.
  [[nodiscard]] bool queue_is_full() const { return queued_bytes_ >= settings_.max_request_size.bytes; }
  [[nodiscard]] bool block_is_ready() const { return queued_rows_ >= settings_.insert_rows || queue_is_full(); }
  void drop_unwanted();

  Settings settings_;
  Context& context_;
  std::stop_source stop_;  // requested by cancel and by close
  std::stop_callback<std::function<void()>> on_cancel_;
  PayloadObject payload_;
  Table table_;
  BlockWriter writer_;

  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::vector<EncodedBatch> queue_;
  std::size_t queued_rows_ = 0;
  std::size_t queued_bytes_ = 0;
  bool flush_ = false;
  std::jthread thread_;
};

}  // namespace sluice::clickhouse_sink
