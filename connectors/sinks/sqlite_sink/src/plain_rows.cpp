// SPDX-License-Identifier: Apache-2.0
#include "plain_rows.hpp"

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sqlite {
namespace {

[[noreturn]] void refuse_lost_transaction(const std::string& cause) {
  sql::refuse_load("the load's transaction was rolled back: " + cause);
}

}  // namespace

template <typename Partition>
std::string PlainRows::offset_key(const Partition& part) const {
  return fmt::format("{}:offset:{}:{}/{}/{}/{}", connector_, cluster_, part.stream(), part.topic(), part.partition(), part.incarnation());
}

std::optional<std::uint64_t> PlainRows::stored_offset(const std::string& key) {
  const std::optional<std::string> text = target_.read_state(key);
  if (!text) return std::nullopt;
  std::uint64_t offset = 0;
  if (std::from_chars(text->data(), text->data() + text->size(), offset).ec == std::errc()) return offset;
  throw FatalError(kError, fmt::format("the value of {} in sluice_state is not an offset", key));
}

void PlainRows::assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) {
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (settings_.load.direct && !load_rules_ && parts[i].committed_next() > 0) refuse_lost_transaction("the sink has restarted");
    cluster_ = parts[i].cluster_id();
    resume_next[i] = stored_offset(offset_key(parts[i])).value_or(resume_next[i]);
  }
  if (!settings_.load.is_set || load_rules_) return;
  load_rules_ = load_.start();
  load_rules_->alters = settings_.create_tables;
}

RowWriter& PlainRows::writer_for(const Batch& batch, const Record& record) {
  if (load_rules_) {
    if (const std::string_view cause = header_or_empty(record, sql::kBadRowHeader); !cause.empty())
      throw RecordError("sqlite.rejected", std::string(cause));
    const bool has_template = !settings_.load.has_plan() && settings_.table.find('{') != std::string::npos;
    if (!has_template) return writers_.try_emplace("", target_, context_, misfits_, *load_rules_).first->second;
  }
  const std::string table = target_.table_of(batch, record);
  const WriteRules rules{.table = table,
                         .shown = table,
                         .upserts = settings_.mode == sql::Mode::kUpsert,
                         .key = settings_.key_columns,
                         .alters = settings_.create_tables,
                         .infers_types = settings_.infer_types};
  return writers_.try_emplace(sql::lower_case(table), target_, context_, misfits_, rules).first->second;
}

void PlainRows::in_savepoint(const std::function<void()>& work) {
  if (sqlite3_get_autocommit(target_.handle()) != 0) refuse_lost_transaction("an earlier statement has failed");
  target_.run("SAVEPOINT batch");
  try {
    work();
  } catch (const std::exception& error) {
    if (sqlite3_get_autocommit(target_.handle()) != 0) refuse_lost_transaction(error.what());
    target_.run("ROLLBACK TO batch");
    target_.run("RELEASE batch");
    throw;
  }
  target_.run("RELEASE batch");
}

std::optional<Outcome> PlainRows::transact(const Batch& batch, std::uint64_t next, const Work& work) {
  const auto write_with_offset = [&] {
    writers_.clear();
    const std::string key = offset_key(batch);
    const std::uint64_t stored = stored_offset(key).value_or(0);
    const std::uint64_t rows = work(stored);
    if (load_rules_) load_.add_rows(rows);
    target_.write_state(key, std::to_string(std::max(stored, next)));
  };
  try {
    settings_.load.direct ? in_savepoint(write_with_offset) : target_.transact(write_with_offset);
  } catch (const OutcomeError& error) {
    if (error.outcome().scope != OutcomeScope::kRecord) throw;
    Outcome fault = error.outcome();
    if (settings_.load.is_staged() && fault.hint.empty()) fault.hint = sql::kBadRowsHint;
    return fault;
  }
  return std::nullopt;
}

void PlainRows::write(const Batch& batch, WriteResult& result) {
  write_in_transactions(batch, result, [&](const Batch& /*batch*/, std::uint32_t begin, std::uint32_t end, bool /*first_attempt*/) {
    return transact(batch, batch[end - 1].offset() + 1, [&](std::uint64_t stored_next) {
      while (begin < end && batch[begin].offset() < stored_next) ++begin;
      for (std::uint32_t i = begin; i < end; ++i) writer_for(batch, batch[i]).write(batch[i]);
      return end - begin;
    });
  });
}

// After a fault, the rows come again as records.
void PlainRows::write_blocks(const BlockBatch& batch, BlockResult& result) {
  const Batch& firsts = batch.first_records();
  std::uint32_t count = 0;
  while (count < batch.size() && batch[count].block.shape().is_plain_row() && batch[count].block.shape().has_constant_headers()) ++count;
  if (count == 0) return;
  const std::uint64_t next = batch[count - 1].next_offset();
  const std::optional<Outcome> fault = transact(firsts, next, [&](std::uint64_t stored_next) {
    if (stored_next > batch[0].offset) throw TransientError(kError, "the table has some of these rows");
    for (std::uint32_t i = 0; i < count; ++i) writer_for(firsts, firsts[i]).write(firsts[i], batch[i]);
    return next - batch[0].offset;
  });
  if (!fault) result.deliver_until(next);
}

std::string PlainRows::commit_load(std::string_view arguments) {
  if (!load_rules_) load_rules_ = load_.start();
  JsonDocument document;
  const JsonValue request = document.parse(arguments);
  load_.commit_direct(compare::integer_argument<std::uint64_t>(request["rows"].text(), "rows"),
                      request["commit"].as_bool().value_or(false));
  return R"({"token":""})";
}

}  // namespace sluice::sqlite
