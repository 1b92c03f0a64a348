// SPDX-License-Identifier: Apache-2.0
#include "clickhouse_sink.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>

namespace sluice::clickhouse_sink {

ClickhouseSink::ClickhouseSink(Config config, Context& context)
    : settings_(std::move(config)),
      context_(context),
      on_cancel_(context.stop(), [this] { stop_.request_stop(); }),
      payload_(settings_.text_field, "payload_column"),
      server_(settings_, context, stop_.get_token()),
      catalog_(settings_, context, server_),
      writer_server_(settings_, context, stop_.get_token()),
      writer_(writer_server_, settings_.max_request_size) {}

void ClickhouseSink::open() {
  server_.negotiate();
  catalog_.check_target();
  if (settings_.mode == Mode::kCdc) mirror_.emplace(settings_, context_, stop_.get_token(), server_.dialect());
  writer_server_.set_dialect(server_.dialect());
  thread_ = std::jthread([this] { run(); });
}

void ClickhouseSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> /*resume_next*/) {
  for (const Assignment& part : parts) ordered_ = part.ordering() != Ordering::kNone;
  if (mirror_) mirror_->assign(parts);
}

void ClickhouseSink::encode_row(QueuedBatch& queued, const Record& record, std::string& out) {
  const JsonValue row = payload_.read(record);
  if (!settings_.id_column.empty() && row[settings_.id_column].exists()) {
    throw RecordError("clickhouse.rejected", "the record already has the field " + settings_.id_column,
                      {.hint = "choose another id_column"});
  }
  const Table* table = nullptr;
  catalog_.with_table(queued.batch, record, row, [this, &table](const Table& found, const SourceRow& source) {
    table = &found;
    return encoder_.encode(found, source);
  });
  if (!encoder_.defaulted_column().empty()) report_null(*table, encoder_.defaulted_column());
  if (queued.runs.empty() || queued.runs.back().table != table->name) queued.runs.push_back({queued.rows.size(), table->name});
  queued.runs.back().conversion = table->conversion;
  const std::string id = settings_.id_column.empty() ? "" : dedup_key(queued.batch, record);
  if (!encoder_.has_converted()) {
    payload_.append_to(out, settings_.id_column, id);
  } else {
    JsonWriter json(out, JsonWriter::Text::kUnchecked);
    json.begin_object().raw_members(encoder_.object());
    if (!id.empty()) json.key(settings_.id_column).string(id);
    json.end_object();
  }
  out += '\n';
}

// Many tables avoid Nullable on purpose, so the row is stored.
void ClickhouseSink::report_null(const Table& table, std::string_view column) {
  constexpr std::size_t kReportedTablesMax = 100;
  if (!server_.dialect().replaces_nulls || reported_nulls_.size() >= kReportedTablesMax) return;
  if (!reported_nulls_.insert(table.name).second) return;
  context_.set_condition(
      {.code = "clickhouse.null_replaced",
       .subject = table.name,
       .text = fmt::format("the column {} of {} is not Nullable, so the server stores its default instead of a null", column, table.name),
       .hint = fmt::format(R"(make the column Nullable and restart the connector, or set settings.{} to "1" to accept defaults or )"
                           R"(to "0" to dead-letter such records)",
                           kNullSetting)});
}

void ClickhouseSink::encode(QueuedBatch& queued) {
  catalog_.begin_batch();
  bool blocked = false;
  for (std::uint32_t index = 0; index < queued.batch.size() && !blocked; ++index) {
    queued.rows.add([&](std::string& out) {
      try {
        encode_row(queued, queued.batch[index], out);
      } catch (const TransientError& error) {
        queued.rows.reject(index, error.outcome());
        blocked = ordered_;
      } catch (const ConnectorError& error) {
        throw OutcomeError(writer_.without_reopening(error.outcome()));
      }
    });
  }
  queued.bytes = queued.rows.bytes(0, queued.rows.size()).size();
}

void ClickhouseSink::submit(const Batch& batch, Completion completion) {
  QueuedBatch queued{batch, std::move(completion)};
  if (settings_.mode == Mode::kInsert) {
    encode(queued);
  } else {
    for (const Record record : batch) queued.bytes += record.payload_or_empty().size();
  }
  std::unique_lock lock(mutex_);
  if (!changed_.wait(lock, stop_.get_token(), [this] { return !queue_is_full(); })) throw CancelledError();
  queued_rows_ += batch.size();
  queued_bytes_ += queued.bytes;
  queue_.push_back(std::move(queued));
  changed_.notify_all();
}

void ClickhouseSink::send_gathered() {
  const std::scoped_lock lock(mutex_);
  flush_ = !queue_.empty();
  changed_.notify_all();
}

void ClickhouseSink::drop_unwanted() {
  std::erase_if(queue_, [this](const QueuedBatch& encoded) {
    if (encoded.completion.wanted()) return false;
    queued_rows_ -= encoded.batch.size();
    queued_bytes_ -= encoded.bytes;
    return true;
  });
}

void ClickhouseSink::revoke(std::span<const Assignment> parts) {
  if (mirror_) mirror_->revoke(parts);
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
    const std::vector<QueuedBatch> batches = std::exchange(queue_, {});
    queued_rows_ = queued_bytes_ = 0;
    flush_ = false;
    changed_.notify_all();
    lock.unlock();
    mirror_ ? mirror_->write(batches, ordered_) : writer_.write(batches, ordered_);
  }
}

void ClickhouseSink::close() {
  stop_.request_stop();
  thread_.join();
  queue_.clear();
  mirror_.reset();
}

std::string ClickhouseSink::act_detached(const Config& config, Context& context, const ActionRequest& request) {
  if (config.mode != Mode::kCdc) compare::reject_request("the sink is not a mirror; it needs `mode = \"cdc\"`");
  Settings settings = config;
  settings.ignore_unknown_fields = false;  // so that the result names the columns that a table lacks
  Server server(settings, context, context.stop());
  server.negotiate();
  MirrorTarget target(settings, context, context.stop(), server.dialect());
  return mirror::verify_action(target, context, request, /*shared=*/!config.apply_truncates);
}

}  // namespace sluice::clickhouse_sink
