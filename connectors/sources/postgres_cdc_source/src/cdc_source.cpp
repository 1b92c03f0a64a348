// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

#include <algorithm>
#include <random>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr Duration kBacklogWait{2'000};

}  // namespace

CdcSource::CdcSource(Config config, Context& context)
    : config_(std::move(config)),
      context_(context),
      lag_bytes_(context.gauge("slot_lag_bytes", "WAL bytes between the server's position and the last position stored in the log.")) {
  config_.set_default_names(context.connector_key());
}

void CdcSource::open(std::optional<std::string_view> state) {
  if (state) state_ = CdcState::decode(*state);
  if (state && state_.capture->slot != config_.slot) {
    context_.log(LogLevel::kWarn,
                 fmt::format("starting over with slot {}; drop the old slot {} to release its WAL", config_.slot, state_.capture->slot));
    state_ = {};
  }
  durable_ = state_.position;
  check_connectivity(context_, config_.connect.policy(), [this] { Catalog(config_, context_).check(state_); });
}

void CdcSource::poll(const PollRequest& request, SourceWriter& writer) {
  if (request.partitions > 1 && !catalog_) {
    context_.set_condition({.code = "postgres.partitions",
                            .text = "change events are written only to partition 0, to keep each table in order",
                            .hint = "Remove `partitions` from [[streams]]."});
  }
  draining_ = draining_ && !outbox_.empty();
  try {
    if (!draining_) fill(request);
  } catch (const OutcomeError&) {
    disconnect();
    throw;
  }
  outbox_.send(writer);
}

void CdcSource::fill(const PollRequest& request) {
  if (!catalog_) prepare();
  if (draining_) return;
  if (snapshot_) {
    while (!snapshot_->done() && !outbox_.fills(request)) snapshot_->step(state_, outbox_);
    if (snapshot_->done()) snapshot_.reset();
    return;
  }
  if (!stream_) start_stream();
  read_stream(request);
}

void CdcSource::prepare() {
  catalog_ = std::make_unique<Catalog>(config_, context_);
  catalog_->check_slot(state_);
  listed_lsn_ = catalog_->wal_end();
  tables_ = catalog_->publish();  // before the slot: pgoutput fails on changes that are older than the publication
  context_.set_condition(
      {.code = "postgres.snapshot", .severity = Severity::kInfo, .text = "waiting for open write transactions on the server to end"});
  CdcState next = state_;
  Capture& capture = next.edit();
  if (!state_.capture) {
    std::random_device entropy;
    capture.slot = config_.slot;
    capture.system_id = catalog_->system_id();
    capture.generation = fmt::format("{:08x}{:08x}", entropy(), entropy());
    next.position.lsn = catalog_->ensure_slot();
  }
  auto known = std::exchange(capture.snapshots, {});
  std::vector<TableName> missing;
  for (const TableName& table : tables_) {
    if (auto entry = known.extract(table.id(config_)); entry && entry.mapped().version == table.version) {
      capture.snapshots.insert(std::move(entry));
    } else if (config_.snapshot) {
      missing.push_back(table);
    }
  }
  if (!missing.empty()) {
    snapshot_ = std::make_unique<Snapshot>(config_, context_, std::move(missing));
    capture.last_snapshot_lsn = snapshot_->lsn();
  }
  // The generation must be durable before any event carries it. And a deposed instance cannot store state, so it never emits a snapshot
  // that is newer than its successor's.
  draining_ = !state_.capture || snapshot_ != nullptr;
  state_ = std::move(next);
  if (draining_) outbox_.checkpoint(state_);
}

void CdcSource::start_stream() {
  context_.clear_condition("postgres.snapshot");
  stream_ = std::make_unique<ReplicationStream>(config_, context_, state_.position.lsn);
  // The server silently starts later than requested if the slot has moved. Nobody else can move it from here on.
  catalog_->check_slot(state_);
  stream_->confirm(durable_.lsn);
  reader_ = std::make_unique<ChangeReader>(config_, *catalog_, state_, outbox_, listed_lsn_);
  context_.log(LogLevel::kInfo, fmt::format("streaming from slot {} at {}", config_.slot, format_lsn(state_.position.lsn)));
}

void CdcSource::read_stream(const PollRequest& request) {
  const std::uint64_t backlog_deadline = deadline_after(context_, kBacklogWait);
  while (!outbox_.fills(request) && !reader_->needs_snapshot()) {
    std::uint64_t deadline = outbox_.empty() ? request.wait_until_ns : 0;
    // More is certain to follow during the initial backlog, so wait for a full batch.
    if (state_.position.lsn < listed_lsn_ && !outbox_.in_flight()) deadline = backlog_deadline;
    const auto message = stream_->read(deadline);
    if (!message) break;
    std::visit(*reader_, pgoutput::decode(*message));
    // Skipped changes never fill a batch.
    context_.throw_if_cancelled();
    if (context_.monotonic_ns() >= backlog_deadline) break;
  }
  bool tables_changed = reader_->needs_snapshot();
  if (context_.monotonic_ns() >= next_check_ns_) {
    next_check_ns_ = deadline_after(context_, config_.idle_interval);
    if (state_.position > durable_) outbox_.checkpoint(state_);
    lag_bytes_.set(static_cast<double>(std::max(catalog_->wal_end(), durable_.lsn) - durable_.lsn));
    tables_changed = tables_changed || catalog_->publish() != tables_;
  }
  if (tables_changed) disconnect();
}

void CdcSource::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  const std::optional<CdcState> stored = outbox_.settle(result);
  if (!stored) return;
  durable_ = stored->position;
  if (stream_) {
    stream_->confirm(durable_.lsn);
  }
  context_.wake();
}

// An open stream that confirms nothing would keep the server from shutting down.
void CdcSource::pause() {
  if (stream_) disconnect();
}

void CdcSource::disconnect() {
  reader_.reset();
  stream_.reset();
  snapshot_.reset();
  catalog_.reset();
  draining_ = true;
  context_.clear_condition("postgres.snapshot");
}

}  // namespace sluice::postgres
