// SPDX-License-Identifier: Apache-2.0
#include "transactions.hpp"

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sqlite {

template <typename Partition>
std::string Transactions::offset_key(const Partition& part) const {
  return fmt::format("{}:offset:{}:{}/{}/{}/{}", connector_, cluster_, part.stream(), part.topic(), part.partition(), part.incarnation());
}

std::string Transactions::note_key(const sql::OrderedPartition& partition) const {
  return fmt::format("{}:order:{}:{}", connector_, mirror::job_of(cluster_), partition.name());
}

std::optional<std::uint64_t> Transactions::stored_offset(const std::string& key) {
  const std::optional<std::string> text = target_.read_state(key);
  if (!text) return std::nullopt;
  std::uint64_t offset = 0;
  if (std::from_chars(text->data(), text->data() + text->size(), offset).ec == std::errc()) return offset;
  throw FatalError(kError, fmt::format("the value of {} in sluice_state is not an offset", key));
}

void Transactions::assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) {
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (settings_.load.direct && !load_rules_ && parts[i].committed_next() > 0) refuse_lost_transaction("the sink has restarted");
    cluster_ = parts[i].cluster_id();
    resume_next[i] = stored_offset(offset_key(parts[i])).value_or(resume_next[i]);
    const sql::OrderedPartition partition = sql::ordered_partition(parts[i].abi());
    if (!target_.read_state(note_key(partition))) continue;
    // The rows of another mode bypass the note.
    if (settings_.mode != sql::Mode::kUpsert) target_.write_state(note_key(partition), std::nullopt);
    noted_.insert(partition.name());
  }
  if (!settings_.load.is_set || load_rules_) return;
  load_rules_ = load_.start();
  load_rules_->settings.create_tables = settings_.create_tables;
}

RowWriter& Transactions::writer_for(const Batch& batch, const Record& record) {
  if (load_rules_) {
    const bool has_template = !settings_.load.has_plan() && settings_.table.find('{') != std::string::npos;
    if (!has_template) return writers_.try_emplace("", target_, context_, misfits_, *load_rules_).first->second;
  }
  const std::string table = target_.table_of(batch, record);
  const WriteRules rules{.table = table,
                         .shown = table,
                         .upserts = settings_.mode == sql::Mode::kUpsert,
                         .key = settings_.key_columns,
                         .adds_key_columns = settings_.add_key_columns,
                         .settings = settings_};
  return writers_.try_emplace(sql::lower_case(table), target_, context_, misfits_, rules).first->second;
}

mirror::Progress Transactions::begin_transaction(const Batch& batch) {
  if (settings_.load.direct && !has_transaction()) refuse_lost_transaction("an earlier statement has failed");
  settings_.load.direct ? target_.run("SAVEPOINT batch") : target_.begin();
  has_savepoint_ = settings_.load.direct;
  writers_.clear();
  stored_next_ = stored_offset(offset_key(batch)).value_or(0);
  return {.next_offset = stored_next_};
}

std::uint32_t Transactions::apply_record(const Batch& batch, std::uint32_t index, std::uint32_t /*end*/, AppliedChanges& /*applied*/,
                                         const Attempt& /*attempt*/) {
  const Record record = batch[index];
  RowWriter& writer = writer_for(batch, record);
  if (settings_.mode != sql::Mode::kUpsert || !retry_order().concerns(record) || admit(batch, record, writer)) writer.write(record);
  return index + 1;
}

bool Transactions::admit(const Batch& batch, const Record& record, RowWriter& writer) {
  const std::string table = sql::lower_case(target_.table_of(batch, record));
  mirror::RowChange change{.operation = record.is_tombstone() ? ChangeOperation::kDelete : ChangeOperation::kUpsert, .table = table};
  const JsonValue row = record.is_tombstone() ? JsonValue() : document_.parse(record.payload_or_empty());
  for (const JsonValue field : row) change.values.push_back({.name = field.key(), .value = field});
  return retry_order().admit_row(record, change, writer.key_of(record));
}

std::uint32_t Transactions::apply_block(const BlockBatch& batch, std::uint32_t index) {
  const Batch& firsts = batch.first_records();
  writer_for(firsts, firsts[index]).write(firsts[index], batch[index]);
  return batch[index].count;
}

void Transactions::commit_transaction(const Batch& batch, const mirror::Progress& progress, std::uint64_t rows) {
  if (load_rules_) load_.add_rows(rows);
  if (progress.next_offset > stored_next_) target_.write_state(offset_key(batch), std::to_string(progress.next_offset));
  has_savepoint_ ? target_.run("RELEASE batch") : target_.commit();
  has_savepoint_ = false;
}

std::optional<Outcome> Transactions::row_fault(const OutcomeError& error, const Attempt& /*attempt*/) {
  // A trigger can roll the whole load back.
  if (error.outcome().scope != OutcomeScope::kRecord || (has_savepoint_ && !has_transaction())) return std::nullopt;
  Outcome fault = error.outcome();
  if (settings_.load.is_staged() && fault.hint.empty()) fault.hint = sql::kBadRowsHint;
  return fault;
}

void Transactions::roll_back(const Attempt& /*attempt*/) {
  if (!settings_.load.direct) return target_.rollback();
  if (!std::exchange(has_savepoint_, false)) return;
  target_.run("ROLLBACK TO batch");
  target_.run("RELEASE batch");
}

void Transactions::abandon(const std::exception& error) {
  if (!has_transaction() && std::exchange(has_savepoint_, false)) refuse_lost_transaction(error.what());
  roll_back({});
}

bool Transactions::has_note(const sql::OrderedPartition& partition) const {
  return !noted_.empty() && noted_.contains(partition.name());
}

// The transaction has locked the whole file.
std::string Transactions::lock_note(const sql::OrderedPartition& partition) {
  return target_.read_state(note_key(partition)).value_or("");
}

void Transactions::update_note(const sql::OrderedPartition& partition, const std::string& note) {
  noted_.insert(partition.name());
  target_.write_state(note_key(partition), note);
}

std::string Transactions::commit_load(std::string_view arguments) {
  if (!load_rules_) load_rules_ = load_.start();
  JsonDocument document;
  const JsonValue request = document.parse(arguments);
  load_.commit_direct(compare::integer_argument<std::uint64_t>(request["rows"].text(), "rows"),
                      request["commit"].as_bool().value_or(false));
  return R"({"token":""})";
}

}  // namespace sluice::sqlite
