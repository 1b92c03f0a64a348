// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <sluice/mirror/verify.hpp>
#include <sluice/plugin.hpp>

#include "block_writer.hpp"
#include "catalog.hpp"
#include "mirror_writer.hpp"
#include "row_encoder.hpp"

namespace sluice::clickhouse_sink {

// Queues the batches of all partitions, so that a thread can insert them in few large blocks. Each INSERT creates a part on the server.
class ClickhouseSink : public AsyncSink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{
      .id = "clickhouse_sink", .summary = "Inserts JSON records or applies change events in ClickHouse", .parallel = true};
  static constexpr auto kActions = mirror::kVerifyActions;

  ClickhouseSink(Config config, Context& context);
  ~ClickhouseSink() override { stop_.request_stop(); }

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void submit(const Batch& batch, Completion completion) override;
  void send_gathered() override;
  void revoke(std::span<const Assignment> parts) override;
  void close() override;
  [[nodiscard]] static std::string act_detached(const Config& config, Context& context, const ActionRequest& request);

 private:
  void encode(QueuedBatch& queued);
  void encode_row(QueuedBatch& queued, const Record& record, std::string& out);
  void report_null(const Table& table, std::string_view column);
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
  Server server_;
  Catalog catalog_;
  RowEncoder encoder_{settings_, context_, server_};
  std::set<std::string> reported_nulls_;  // tables
  std::atomic<bool> ordered_ = true;
  std::optional<MirrorWriter> mirror_;  // in cdc mode

  // These belong to thread_.
  Server writer_server_;
  BlockWriter writer_;

  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::vector<QueuedBatch> queue_;
  std::size_t queued_rows_ = 0;
  std::size_t queued_bytes_ = 0;
  bool flush_ = false;
  std::jthread thread_;
};

}  // namespace sluice::clickhouse_sink
