// SPDX-License-Identifier: Apache-2.0
// SqlSink's steps of TransactionLoop. A direct load is one transaction without offsets, with a savepoint for each batch.
#include "connectors/lib/sql/load_steps.hpp"
#include "connectors/lib/sql/sql_sink.hpp"

namespace sluice::sql {

OffsetRow& SqlSink::offsets_of(const Batch& batch) {
  return offsets_.at(partition_of(batch));
}

std::optional<Outcome> SqlSink::write_range(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt) {
  const bool is_tracked = settings_.mode == Mode::kCdc && mirror_.accepts(batch, begin, end);
  std::optional<Outcome> fault;
  if (!is_tracked) fault = TransactionLoop::write_range(batch, begin, end, first_attempt);
  auto session = take_session(is_tracked ? "BEGIN" : "");
  if (is_tracked) fault = mirror_.write(*session, offsets_of(batch), batch, begin, end);
  mirror_.marks().raise();
  session_ = std::move(session);
  if (fault) name_load_target(*fault);
  return fault;
}

Progress SqlSink::begin_transaction(const Batch& batch) {
  if (!settings_.load.direct) {
    session_ = take_session("BEGIN");
  } else if (session_) {
    session_->query("SAVEPOINT sluice_rows");
  } else {
    refuse_lost_transaction("the connection was closed");
  }
  session_->start_transaction();
  return settings_.load.direct ? Progress() : offsets_of(batch).lock(*session_);
}

OrderStore* SqlSink::order_store(const Batch& batch) {
  if (settings_.mode == Mode::kCdc) return mirror_.order_store();
  if (!mirror_.orders_rows() || !offsets_of(batch).is_stored()) return nullptr;
  return &offset_notes_.emplace(*session_, offsets_of(batch));
}

std::uint32_t SqlSink::apply_record(const Batch& batch, std::uint32_t index, std::uint32_t end, AppliedChanges& applied,
                                    const Attempt& attempt) {
  const Record record = settings_.mode == Mode::kCdc ? mirror_.untracked().take(batch, index, end) : batch[index++];
  session_->apply(record, tables_.table_or_topic(batch, record), applied, attempt.is_first);
  return index;
}

std::uint32_t SqlSink::apply_block(const BlockBatch& batch, std::uint32_t index) {
  const Batch& firsts = batch.first_records();
  return session_->apply_block(firsts[index], batch[index], tables_.table_or_topic(firsts, firsts[index]));
}

void SqlSink::commit_transaction(const Batch& batch, const Progress& progress, std::uint64_t rows) {
  if (settings_.load.direct) {
    session_->query("RELEASE SAVEPOINT sluice_rows");
    direct_rows_ += rows;
    return;
  }
  mirror_.marks().before_commit();
  offsets_of(batch).commit(*session_, progress, /*keeps_note=*/mirror_.orders_rows());
}

std::optional<Outcome> SqlSink::row_fault(const OutcomeError& error, const Attempt& attempt) {
  if (dynamic_cast<const RecordError*>(&error) != nullptr) return error.outcome();
  const auto* const response = dynamic_cast<const ConnectorError*>(&error);
  if (response == nullptr) return std::nullopt;
  if (session_->is_record_fault(*response))
    return RecordError(std::string(dialect_.record_error), session_->record_fault_text(*response)).outcome();
  if (settings_.load.direct || (!tables_.is_used() && !attempt.has_blocks) || !session_->is_table_fault(*response)) return std::nullopt;
  // Only the records of that table wait, under the failure policy.
  Outcome fault = error.outcome();
  fault.scope = OutcomeScope::kRecord;
  return fault;
}

void SqlSink::roll_back(const Attempt& attempt) {
  session_->rollback(attempt.is_first);
  if (settings_.load.direct) session_->query("RELEASE SAVEPOINT sluice_rows");
}

void SqlSink::abandon(const std::exception& error) {
  auto session = std::move(session_);
  if (dynamic_cast<const RepeatTransaction*>(&error) == nullptr) {
    if (settings_.load.direct && dynamic_cast<const ConnectorError*>(&error) != nullptr) refuse_lost_transaction(error.what());
    return;
  }
  if (settings_.load.direct) {
    // MySQL has rolled the transaction back to create or alter the table.
    if (direct_rows_ > 0) refuse_load("a row needed other columns, which the table now has", "Run the command again.");
    direct_token_ = session->begin_direct_load(context_.connector_key());
  }
  session_ = std::move(session);
}

}  // namespace sluice::sql
