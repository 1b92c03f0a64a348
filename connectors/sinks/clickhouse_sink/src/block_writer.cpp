// SPDX-License-Identifier: Apache-2.0
#include "block_writer.hpp"

#include <algorithm>
#include <utility>

namespace sluice::clickhouse_sink {
namespace {

constexpr std::size_t kFailedBlocksMax = 64;
constexpr Duration kBlockRetryDelay{2'000};

bool is_retried(const Outcome* failure) {
  return failure != nullptr && failure->outcome_class != OutcomeClass::kPermanent;
}

}  // namespace

void BlockWriter::write(std::span<const QueuedBatch> batches, bool ordered) {
  rows_.clear();
  outcomes_.clear();
  conversions_.clear();
  const Outcome* outage = nullptr;
  for (const auto& [table, rows] : gather(batches, ordered)) {
    if (outage != nullptr) {
      for (const std::size_t row : rows) rows_[row].failure = outage;
    } else if (const Outcome* failure = write_table(std::string(table), rows); failure && failure->scope == OutcomeScope::kConnector) {
      outage = failure;
    }
  }
  complete(batches.size(), ordered);
  prevents_duplicates_ = !failed_.empty() || !inserted_.empty();
  if (outage == nullptr) return;
  for (const QueuedBatch& queued : batches) queued.completion.fail_rest(*outage);
}

Outcome BlockWriter::without_reopening(Outcome failure) const {
  const bool would_reopen = failure.scope == OutcomeScope::kConnector && failure.outcome_class == OutcomeClass::kTransient &&
                            (failure.http_status == 0 || failure.http_status == 401) && failure.retry_after == Duration{0};
  if (would_reopen && prevents_duplicates_) failure.retry_after = kBlockRetryDelay;
  return failure;
}

BlockWriter::RowsByTable BlockWriter::gather(std::span<const QueuedBatch> batches, bool ordered) {
  RowsByTable tables;
  const std::vector<std::size_t> partitions = number_partitions(batches);
  std::vector<bool> blocked(batches.size());
  for (std::size_t i = 0; i < batches.size(); ++i) {
    const QueuedBatch& queued = batches[i];
    for (const QueuedBatch::Run& each : queued.runs) conversions_[each.table] = each.conversion;
    auto run = queued.runs.begin();
    std::vector<std::size_t>* table = nullptr;
    for (std::uint32_t index = 0; index < queued.rows.size() && !blocked[partitions[i]]; ++index) {
      if (run != queued.runs.end() && run->first == index) table = &tables[run++->table];
      Row& row = rows_.emplace_back(Row{&queued, index, partitions[i]});
      if (const auto rejected = queued.rows.rejected().find(index); rejected != queued.rows.rejected().end()) {
        row.failure = &rejected->second;
        blocked[row.partition] = ordered && is_retried(row.failure);
      } else if (table != nullptr) {
        table->push_back(rows_.size() - 1);
      }
    }
  }
  return tables;
}

const Outcome* BlockWriter::write_table(const std::string& table, std::span<const std::size_t> rows) {
  body_.clear();
  std::optional<Outcome> failure = failure_of([&] {
    repeat_failed_block(table, rows);
    for (const std::size_t number : rows) {
      const Row& row = rows_[number];
      body_.add([&](std::string& out) {
        if (inserted_.empty() || !inserted_.contains(row.key())) out += row.source->rows.bytes(row.index, row.index + 1);
      });
    }
    body_.send(max_request_, [&](std::uint32_t first, std::uint32_t end) { insert(table, rows, first, end); });
  });
  for (const auto& [row, outcome] : body_.rejected()) rows_[rows[row]].failure = &outcomes_.emplace_back(outcome);
  if (!failure) return nullptr;
  const Outcome* const kept = &outcomes_.emplace_back(without_reopening(*std::move(failure)));
  for (const std::size_t row : rows.subspan(body_.settled())) rows_[row].failure = kept;
  return kept;
}

void BlockWriter::note_blame(const Row& row) {
  if (failed_.empty() || row.failure->scope != OutcomeScope::kRecord) return;
  const std::string key = row.key();
  for (auto& [table, block] : failed_) block.blamed = block.blamed || block.records.contains(key);
}

void BlockWriter::repeat_failed_block(const std::string& table, std::span<const std::size_t> rows) {
  const auto found = failed_.find(table);
  if (found == failed_.end()) return;
  FailedBlock& block = found->second;
  const auto in_block = [&](std::size_t row) { return block.records.contains(rows_[row].key()); };
  if (block.blamed && std::cmp_less(std::ranges::count_if(rows, in_block), block.records.size())) {
    failed_.erase(found);  // it could store a dead letter
    return;
  }
  try {
    server_.insert(table, block.rows, block.token, conversions_.at(table));
  } catch (const RecordError&) {
    block.records.clear();  // the bad row is isolated when the records are submitted again
  }
  inserted_.merge(block.records);
  failed_.erase(found);
}

void BlockWriter::insert(const std::string& table, std::span<const std::size_t> rows, std::uint32_t first, std::uint32_t end) {
  const std::string token = server_.new_token();
  try {
    server_.insert(table, body_.bytes(first, end), token, conversions_.at(table));
  } catch (const OutcomeError& error) {
    if (error.outcome().outcome_class != OutcomeClass::kTransient) throw;
    // The records of a forgotten block are inserted with a new token.
    if (failed_.size() >= kFailedBlocksMax) failed_.erase(failed_.begin());
    prevents_duplicates_ = true;
    FailedBlock& block = failed_[table] = FailedBlock{.rows = std::string(body_.bytes(first, end)), .token = token};
    for (std::uint32_t row = first; row < end; ++row) {
      if (!body_.bytes(row, row + 1).empty()) block.records.insert(rows_[rows[row]].key());
    }
    throw;
  }
}

// The daemon submits the records after a retried one again. Those that another table has stored are remembered, and then skipped.
void BlockWriter::complete(std::size_t partitions, bool ordered) {
  std::vector<bool> blocked(partitions);
  for (std::size_t next = 0; next < rows_.size();) {
    const Row& row = rows_[next];
    if (blocked[row.partition]) {
      if (row.failure == nullptr) inserted_.insert(row.key());
      ++next;
    } else if (row.failure != nullptr) {
      note_blame(row);
      row.source->completion.fail(row.index, *row.failure);
      blocked[row.partition] = ordered && is_retried(row.failure);
      ++next;
    } else {
      std::uint32_t count = 0;
      for (; next < rows_.size() && rows_[next].source == row.source && rows_[next].failure == nullptr; ++next, ++count) {
        if (!inserted_.empty()) inserted_.erase(rows_[next].key());
      }
      row.source->completion.deliver(row.index, count);
    }
  }
}

}  // namespace sluice::clickhouse_sink
